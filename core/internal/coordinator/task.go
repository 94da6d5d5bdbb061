package coordinator

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Task is a write or a recovery in progress. Create one with NewWrite or NewRecovery.
type Task struct {
	config *Config
	begin  func()
	next   []func(Result) // what follows each request and timer, by ID less one

	home          shard.Slot
	isTransaction bool

	seen      causal.Context // its dependencies, and everything that it has observed
	until     time.Duration  // it makes no retries after this time
	gone      bool           // its client has disconnected
	responded bool
	uncertain bool // one of its requests has had an unknown outcome

	// The arguments of the current call.
	in  Input
	out *Output
}

// Home returns the slot that holds the decision of a client's transaction. ok is false for any other task.
func (t *Task) Home() (slot shard.Slot, ok bool) { return t.home, t.isTransaction }

// Start begins the task, and stores the results in out.
func (t *Task) Start(in Input, out *Output) {
	out.reset()
	t.in, t.out = in, out
	t.begin()
}

// Resume continues the task after the request or timer id has ended, and stores the results in out. It must be called
// at most once for each id.
func (t *Task) Resume(in Input, id ID, r Result, out *Output) {
	out.reset()
	t.in, t.out = in, out
	then := t.next[id-1]
	t.next[id-1] = nil
	then(r)
}

// Cancel records that the client has disconnected. The task then makes no further attempt, but it still completes a
// transaction that may have committed.
func (t *Task) Cancel() { t.gone = true }

func (t *Task) await(then func(Result)) ID {
	t.next = append(t.next, then)
	return ID(len(t.next))
}

// send makes a request, and later passes its result to then.
func (t *Task) send(q Request, then func(Result)) {
	isAside := q.IsAside
	q.ID = t.await(func(r Result) {
		if r.Status.RevealsState() && !isAside {
			r.Context.MergeInto(&t.seen)
		}
		t.uncertain = t.uncertain || r.Status == wire.StatusUnknown
		then(r)
	})
	t.out.Requests = append(t.out.Requests, q)
}

// after calls then after a delay.
func (t *Task) after(delay time.Duration, then func()) ID {
	id := t.await(func(Result) { then() })
	t.out.Timers = append(t.out.Timers, Timer{ID: id, Delay: delay})
	return id
}

// retry calls again after a short delay. It returns false if it is too late to retry.
func (t *Task) retry(again func()) bool {
	now := t.in.Now
	if t.in.Stopping { // the node does not exit until its clients' writes have ended
		t.until = min(t.until, now+t.config.RetryInterval)
	}
	if now >= t.until || t.in.Ended {
		return false
	}
	t.after(t.config.HeartbeatInterval/8, again)
	return true
}

func (t *Task) note(e Event) { t.out.Events = append(t.out.Events, e) }

// respond outputs the response, unless there has been one.
func (t *Task) respond(r Result) {
	if !t.responded {
		t.responded, t.out.HasResponse, t.out.Response = true, true, r
	}
}
