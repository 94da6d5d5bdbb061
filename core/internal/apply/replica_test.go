package apply_test

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const startMillis = 1_000_000_000

// replica is the only owner of all keys, and the leader of their log. It stores each result at once.
type replica struct {
	input apply.Input
	store *store.Store
	log   *log

	millis   int64
	clock    hlc.Clock
	plain    causal.Dot // the next plain write
	position uint64
}

// log implements apply.Log and apply.Leader.
type log struct {
	slots     shard.Set
	next      causal.Dot
	stalled   bool // new entries stay unapplied
	unapplied map[string]*store.Version
	awaited   string
	held      string
}

func (l *log) Slots() *shard.Set                   { return &l.slots }
func (l *log) Unapplied(key string) *store.Version { return l.unapplied[key] }
func (l *log) HasUnapplied() bool                  { return len(l.unapplied) > 0 }
func (l *log) UnappliedBytes() int                 { return 0 }
func (l *log) CommittedReached() int64             { return 0 }
func (l *log) IsAwaited(key string) bool           { return key == l.awaited }
func (l *log) IsHeld(key string) bool              { return key == l.held }
func (l *log) CanDecide(*store.Version) bool       { return true }

var oneShard = oneShardAt(release.Formats)

func oneShardAt(minRelease release.Number) *view.Configuration {
	return view.InitialConfiguration(view.BootstrapProposal{
		ShardCount: 1,
		MinRelease: minRelease,
		Founders:   []view.InitialMember{{Address: "n1", Life: 1}},
	})
}

func newReplica() *replica {
	limits := apply.Limits{
		RepeatWindow: time.Hour,
		BriefWindow:  5 * time.Minute,
		ClockSlack:   250,
		MaxClockSkew: 10 * time.Second,
		MaxSetBytes:  16,
		CommandBytes: 3000,
		ChunkBytes:   1000,
	}
	open := &oneShard.Logs[0]
	keys := store.New()
	keys.AddSlots(&open.Slots)
	return &replica{
		input:  apply.Input{Limits: limits, Configuration: oneShard},
		store:  keys,
		log:    &log{slots: open.Slots, next: causal.Dot{Replica: open.Replica, Seq: 1}, unapplied: map[string]*store.Version{}},
		millis: startMillis,
		plain:  causal.Dot{Replica: oneShard.Assignments[0].Replica, Seq: 1},
	}
}

func (r *replica) now() hlc.Time { return hlc.At(r.millis) }

// run evaluates a request, and stores its writes.
func (r *replica) run(request apply.Request) *apply.Result {
	keys := apply.View{Store: r.store, Watermark: &causal.Context{}}
	next := &r.plain
	if request.Mode != apply.Plain {
		keys.Log = r.log
		keys.Leader = r.log
		next = &r.log.next
	}
	in := r.input
	in.Next = *next
	in.Times.Next = max(r.now(), r.clock.Highest()+1)
	in.Times.Passed = r.now()
	in.Times.Start = max(in.Times.Start, r.now())
	in.Times.Latest = in.Times.Start
	request.Slot = shard.SlotOf(request.Key)

	var result apply.Result
	apply.Run(&in, &keys, &request, &result)
	r.position++
	for _, v := range result.Writes {
		next.Seq++
		r.clock.Observe(v.Clock())
		if r.log.stalled && request.Mode != apply.Plain {
			r.log.unapplied[v.Key] = &v
			continue
		}
		r.store.MarkReceived(&r.log.slots, v.Dot.Seq-1, v.Dot)
		r.store.PutIfNewer(&v, r.position)
	}
	return &result
}

// sweep removes the expired values and records, as a node does in the background.
func (r *replica) sweep() { r.store.Expire(r.now(), 1000, r.position, func(*store.Version) {}) }

// newStep returns a step as a coordinator would send it. home is the first key, and id the idempotency key or "".
func newStep(kind hidden.Kind, home, id string, changes ...wire.Change) *hidden.Step {
	step := &hidden.Step{Kind: kind}
	if kind == hidden.Apply || kind == hidden.Prepare {
		step.Change = changes[0]
	} else {
		step.Changes = changes
	}
	if id != "" {
		step.ID = hidden.ClientIDOf("", home, id)
		step.Print = hidden.PrintOf(changes)
		step.Digest = hidden.DigestOf(changes)
		step.Call = hidden.StreamCallOf(id)
		step.Brief = step.Call.Exists()
		step.KnowsStreams = step.Brief
		step.Deadline = step.Call.End
	}
	return step
}

// newAttempt returns an attempt of the transaction that step identifies.
func (r *replica) newAttempt(step *hidden.Step, home string, nonce uint64) hidden.Attempt {
	key := hidden.DecisionKey(home, cmp.Or(step.ID, hidden.IDOf(home, fmt.Sprint(nonce))))
	if step.Call.Exists() {
		key = step.Call.DecisionKey(home)
	}
	return hidden.Attempt{Decision: key, Time: r.now() + hlc.Time(nonce), Nonce: nonce, Arbiter: hidden.ByLog}
}

// streamID returns the idempotency key of a call on a stream that ends so many seconds after the start, or never.
func streamID(call, end int) string {
	name := wire.StreamIDPrefix + strings.Repeat("s", 22)
	if end != 0 {
		name += fmt.Sprint("-", startMillis+1000*end)
	}
	return fmt.Sprint(name, ".", call)
}
