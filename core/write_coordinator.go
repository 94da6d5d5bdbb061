package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The node that gets a wire.Write runs it as an internal task. One key takes one step. With an id that step is repeated until its
// outcome is known. Several keys take the steps of transaction_coordinator.go.

// changer is the part that runs the writes of this node's clients.
type changer struct {
	*replicaState
	host interface {
		respond(*call, callResult)
		cancelRequest(RequestID)
	}
	errands *taskRunner

	running  map[RequestID]*writing
	upgraded bool           // no member that was up has been of an earlier release
	starts   []*delayedFunc // of writes that wait for members to tell their releases
	answered call           // working memory
}

// writing is a wire.Write under way.
type writing struct {
	internalTask
	changer *changer
	wire.Write
	request RequestID
	follows causal.Context // what the client has seen
	copies  Copies
	print   uint32

	gone    bool      // the client waits no more
	doubt   bool      // a step may have taken effect
	pending RequestID // the one step of a write of one key, while it is under way
}

// begin takes the call of a client. The call ends here; the answer is that of the task.
func (ch *changer) begin(c *call) {
	write, err := wire.ReadWrite(c.value)
	if problem := problemOf(&write, err); problem != "" {
		ch.host.respond(c, callResult{status: wire.StatusInvalid, reason: problem})
		return
	}
	if ch.stopRequested && (len(write.Changes) > 1 || !write.Alone) {
		ch.host.respond(c, callResult{status: wire.StatusForming, reason: reasonStopping})
		return
	}
	if len(ch.running) >= ch.config.MaxWaiting {
		ch.probe(ProbeOverloaded)
		ch.host.respond(c, callResult{status: wire.StatusOverloaded})
		return
	}
	w := &writing{changer: ch, Write: write, request: c.request, follows: c.context.Clone(), copies: c.copies}
	w.internalTask = internalTask{
		taskRunner: ch.errands, seen: c.context.Clone(),
		until: ch.mono + 2*ch.config.ForwardTimeout, limit: ch.mono + ch.config.DependencyWait + 2*ch.config.ForwardTimeout,
	}
	if w.ID != "" {
		w.print = hidden.PrintOf(w.Changes)
	}
	ch.running[w.request] = w
	w.enqueue(w.start)
}

// problemOf says why a write is none, "" if it is one.
func problemOf(w *wire.Write, err error) string {
	if err != nil {
		return "The write is malformed"
	}
	for i := range w.Changes {
		key := w.Changes[i].Key
		if shard.IsHidden(key) {
			return reservedKey
		}
		if slices.ContainsFunc(w.Changes[:i], func(c wire.Change) bool { return c.Key == key }) {
			return fmt.Sprintf("The key %q appears in more than one change", key)
		}
	}
	if w.Alone && w.NeedsQuorum() {
		return "The write needs a quorum, so it cannot use w=1"
	}
	return ""
}

const reservedKey = "The key begins with a prefix that is reserved for system keys"

// start waits until no member is of an earlier release, and takes the first step.
func (w *writing) start() {
	old, waits := w.changer.findEarlier()
	switch {
	case w.gone:
		w.answer(callResult{status: wire.StatusUnsatisfied})
	case old != "":
		w.answer(callResult{status: wire.StatusTooOld, reason: old + " runs an earlier release, which does not support this kind of write; update it" + nothingWritten})
	case waits:
		w.changer.awaits(w.schedule(w.config.RetryInterval/4, w.start))
	case len(w.Changes) == 1:
		w.apply()
	default:
		newJoint(w).attempt()
	}
}

// findEarlier names a member that is up, and has not told its release though it was asked for long. waits says that an answer
// may still come. A store that has such writes already asks no more: an earlier release cannot follow it anyway.
func (ch *changer) findEarlier() (address string, waits bool) {
	if ch.upgraded || ch.store.Traces() != 0 || ch.configuration == nil || ch.errands.abandoned {
		return "", false
	}
	for _, i := range ch.others {
		p := &ch.peers[i]
		if !ch.isPeerAvailable(i) || ch.incarnationOf(i) == 0 || p.release >= release.V040 {
			p.releaseAsked = 0
			continue
		}
		// Silence counts only while this node keeps requesting the release. A conclusion stands for a while, after which
		// the member may have been upgraded.
		gap := ch.mono - p.releaseAsked
		if p.releaseAsked == 0 || gap > ch.config.DependencyWait || gap > ch.config.RetryInterval && !p.releaseIsEarlier {
			p.releaseDoubted, p.releaseIsEarlier = ch.mono, false
		}
		if p.releaseAsked == 0 || ch.mono-p.releaseAsked >= ch.config.RetryInterval/4 {
			p.releaseAsked = max(ch.mono, 1)
			ch.sendToMember(i, 0, &wire.Release{Number: release.Current, Asked: true})
		}
		if waits = true; ch.mono-p.releaseDoubted > ch.config.SuspectAfter+ch.config.HeartbeatInterval {
			address, p.releaseIsEarlier = ch.addressOf(i), true
		}
	}
	ch.upgraded = !waits
	return address, waits
}

// receiveRelease takes what a member says of its release.
func (ch *changer) receiveRelease(from int, said *wire.Release) {
	p := &ch.peers[from]
	p.release, p.releaseAsked = max(p.release, said.Number), 0 // a notice lowers it again, and the next question begins anew
	if said.Asked {
		ch.sendToMember(from, 0, &wire.Release{Number: release.Current})
	}
	for _, start := range ch.starts {
		if start.then != nil {
			ch.errands.enqueue(start.then)
			ch.errands.unschedule(start)
		}
	}
	ch.starts = nil
}

// awaits has paused work go on as soon as a member tells its release.
func (ch *changer) awaits(start *delayedFunc) {
	ch.starts = append(slices.DeleteFunc(ch.starts, func(p *delayedFunc) bool { return p.then == nil }), start)
}

// apply makes the change of one key.
func (w *writing) apply() {
	change := &w.Changes[0]
	step := &hidden.Step{Kind: hidden.Apply, Change: *change, Print: w.print}
	if w.ID != "" {
		step.ID = hidden.IDOf(change.Key, w.ID)
	}
	if w.gone { // a late repetition could undo what its client has written since
		w.answer(callResult{status: wire.StatusUnknown})
		return
	}
	decided := change.NeedsQuorum() || w.ID != "" && (!w.Alone || w.doubt)
	w.pending = w.sendRequest(internalRequest{key: change.Key, step: step, context: w.follows, decided: decided, copies: w.copies}, w.applied)
}

func (w *writing) applied(r callResult) {
	w.pending, w.doubt = 0, w.doubt || r.status == wire.StatusUnknown
	switch {
	case r.status.RevealsState():
		w.tell(r)
	case r.status == wire.StatusReused || !w.doubt:
		w.answer(r)
	case w.ID != "" && w.scheduleRetry(w.apply):
		w.probe(ProbeWriteRepeated)
	default:
		w.answer(callResult{status: wire.StatusUnknown})
	}
}

// tell answers with a result whose value is a wire.Outcome.
func (w *writing) tell(r callResult) {
	outcome, _ := wire.ReadOutcome(r.value)
	switch {
	case len(outcome.Effects) > 0 && outcome.Effects[0].Failed():
		r.status, r.reason = outcome.Effects[0].Status, ""
		if r.status == wire.StatusUnfit {
			r.reason = unfitFor(&w.Changes[min(outcome.Failed, len(w.Changes)-1)])
		}
	case r.status != wire.StatusUnconfirmed:
		r.status = wire.StatusAnswered
	}
	if !r.merged && w.changer.configuration != nil {
		w.seen.Vector = w.changer.configuration.Trim(w.seen.Vector, w.seen.Epoch)
		r.context, r.merged = causal.Pack(w.seen), true
	}
	w.answer(r)
}

func unfitFor(c *wire.Change) string {
	if c.Action == wire.Add {
		return "Cannot add: the current value must be an integer without a time to live, and the sum must be within ±9007199254740991" + nothingWritten
	}
	return "Cannot change the set: the current value must be an array without a time to live, and the result must not exceed the size limit" + nothingWritten
}

// answer ends the write for its client.
func (w *writing) answer(r callResult) {
	ch := w.changer
	if ch.running[w.request] != w {
		return
	}
	delete(ch.running, w.request)
	c := &ch.answered
	*c = call{op: wire.OpChange, request: w.request, timerIndex: -1, waitIndex: -1}
	if len(w.Changes) == 1 && ch.configuration != nil {
		c.shard = ch.configuration.Layout.Owner(shard.SlotOf(w.Changes[0].Key))
	}
	r.after = max(r.after, w.after)
	ch.host.respond(c, r)
}

// cancel notes that a client is gone. Its write is not made any more, unless it is under way.
func (ch *changer) cancel(id RequestID) {
	w := ch.running[id]
	if w == nil {
		return
	}
	if w.gone = true; w.pending == 0 {
		return
	}
	if ch.host.cancelRequest(w.pending); w.callbacks[w.pending] != nil { // else the step has been answered
		delete(w.callbacks, w.pending)
		delete(ch.running, id)
	}
}
