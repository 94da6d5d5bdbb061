package coordinator

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A write of one key takes one request to an owner of the key. If the write has an idempotency key, that request is
// retried until its outcome is known. A write of several keys is a transaction.

// write is a client's wire.Write.
type write struct {
	Task
	wire.Write
	follows causal.Context // what the client has seen
	copies  Copies
	print   uint32
	digest  hidden.Digest

	doubt  bool     // an earlier attempt may have taken effect
	fence  hlc.Time // attempts up to this time are known to be rejected
	sentAt hlc.Time // of the latest attempt or, if doubt is set, of the first one that may have taken effect
}

// NewWrite returns the task for a valid request of a client that has seen the given context. now is the monotonic time.
func NewWrite(config *Config, now time.Duration, request wire.Write, seen causal.Context, copies Copies) *Task {
	w := &write{Write: request, follows: seen.Clone(), copies: copies}
	w.Task = Task{config: config, begin: w.start, seen: seen.Clone(), until: now + 2*config.ForwardTimeout}
	w.isTransaction = len(w.Changes) > 1
	if w.isTransaction {
		w.home = shard.SlotOf(w.homeKey())
	}
	if w.ID != "" {
		w.print, w.digest = fingerprintOf(w.Changes)
	}
	return &w.Task
}

// homeKey returns the key whose slot keeps the decision and the idempotency record. The home shard usually takes no
// locks, so that is the smallest counter, which many transactions may share. Releases before 0.7.0 stored each record
// under the smallest key, so an idempotency key allows this only on a stream with an end, which they did not have.
func (w *write) homeKey() string {
	candidates := w.Changes
	mayChoose := w.ID == "" || hidden.StreamCallOf(w.ID).End != 0
	if mayChoose && slices.ContainsFunc(candidates, isAddition) {
		candidates = slices.DeleteFunc(slices.Clone(candidates), func(c wire.Change) bool { return !isAddition(c) })
	}
	return slices.MinFunc(candidates, compareKeys).Key
}

func isAddition(c wire.Change) bool { return c.Action == wire.Add }

// start sends the first request of the write.
func (w *write) start() {
	switch {
	case w.gone:
		w.respondToClient(Result{Status: wire.StatusUnsatisfied})
	case len(w.Releases) > 0:
		w.releaseStreams()
	case len(w.Changes) == 1:
		w.sendSingleKeyWrite()
	default:
		startTransaction(w)
	}
}

// sendSingleKeyWrite sends a write that changes only one key to an owner of that key.
func (w *write) sendSingleKeyWrite() {
	change := &w.Changes[0]
	step := &hidden.Step{Kind: hidden.Apply, Change: *change}
	if w.ID != "" {
		w.identify(step, change.Key)
		step.Attempt.Time = w.attemptTime()
		if w.Client != "" {
			step.OldID = hidden.IDOf(change.Key, w.ID)
		}
	}
	if w.gone || !w.admitAttempt(step) { // a late retry could overwrite what its client has written since
		w.respondToClient(Result{Status: wire.StatusUnknown})
		return
	}
	request := Request{Key: change.Key, Step: step, Context: w.follows, Command: !w.Alone, Copies: w.copies, IsWhole: true}
	w.send(request, w.handleSingleKeyResult)
}

// identify sets the fields of step that the write's record needs. home is the write's home key.
func (w *write) identify(step *hidden.Step, home string) {
	step.Digest = w.digest
	step.Brief = w.ID == "" || strings.HasPrefix(w.ID, wire.GeneratedIDPrefix)
	if w.ID != "" {
		step.ID = hidden.ClientIDOf(w.Client, home, w.ID)
		step.Print = w.print
	}
	step.KnowsStreams = step.Brief
	if step.Brief {
		step.Call = hidden.StreamCallOf(w.ID)
	}
	step.Deadline = min(step.Call.End, cmp.Or(w.Deadline, step.Call.End))
	step.Account = store.AccountOf(w.Client)
	if w.ID != "" && w.Credential != 0 && !step.Call.Exists() {
		step.Sender = hidden.Sender{Credential: w.Credential, Name: w.Client, Home: home, Key: w.ID}
	}
}

// attemptTime returns the time of a new attempt.
func (w *write) attemptTime() hlc.Time {
	return max(hlc.At(w.in.Wall), w.in.Clock, w.seen.Clock, w.fence) + 1
}

// admitAttempt reports whether another attempt, which step identifies, is sure to find the record of an earlier one. That
// record may have expired while this node was paused. The leader allows the other half of the window for the transit.
func (w *write) admitAttempt(step *hidden.Step) bool {
	if !w.doubt {
		w.sentAt = w.attemptTime()
	}
	return !w.exceedsHalfWindow(step, w.sentAt, w.attemptTime())
}

// exceedsHalfWindow reports whether more than half the lifetime of the record of step lies between two times.
func (w *write) exceedsHalfWindow(step *hidden.Step, from, to hlc.Time) bool {
	window := w.config.RepeatWindow
	if step.Brief {
		window = w.config.BriefWindow
	}
	return to.Millis()-from.Millis() > window.Milliseconds()/2
}

// recordResult records the result of the request in flight, and reports whether the leader has rejected it as outdated.
func (w *write) recordResult(r *Result) (outdated bool) {
	w.doubt = w.doubt || r.Status == wire.StatusUnknown
	if outdated = r.Status == wire.StatusBusy && r.Clock != 0; outdated {
		w.fence = r.Clock
	}
	return outdated
}

func (w *write) handleSingleKeyResult(r Result) {
	if r.Status == wire.StatusUnknown && w.Changes[0].IsQueueing() { // it has no effect on the key
		r.Status = wire.StatusNoAnswer
	}
	switch outdated := w.recordResult(&r); {
	case outdated && !w.gone && w.retry(w.sendSingleKeyWrite):
	case w.Alone && !r.Committed && foundExpiringValue(&r):
		w.Alone = false
		w.follows = w.seen.Clone()
		w.sendSingleKeyWrite()
	case r.Status.RevealsState():
		w.respondWithOutcome(r)
	case r.rejectsKey() || !w.doubt, w.leavesRetryToClient(&r):
		w.respondToClient(r)
	case w.ID != "" && w.retry(w.sendSingleKeyWrite):
		w.note(Repeated)
	default:
		w.respondToClient(Result{Status: wire.StatusUnknown})
	}
}

// leavesRetryToClient reports whether the write should end with the rejection r, although its outcome is unknown. A
// client library retries by itself, and may reach the quorum that this node lacks.
func (w *write) leavesRetryToClient(r *Result) bool {
	return (r.Status == wire.StatusNoMajority || r.Status == wire.StatusShardDown) && strings.HasPrefix(w.ID, wire.GeneratedIDPrefix)
}

// foundExpiringValue reports whether an owner has rejected a plain update because its key has a time to live. Only a
// command can update such a key.
func foundExpiringValue(r *Result) bool {
	if r.Status != wire.StatusUnmet && r.Status != wire.StatusUnconfirmed {
		return false
	}
	outcome, _ := wire.ReadOutcome(r.Value)
	return len(outcome.Effects) == 1 && outcome.Effects[0].Status == wire.StatusUnfit && outcome.Effects[0].Expires != 0
}

// respondWithOutcome responds to the client with r, whose value is an encoded wire.Outcome. It derives the status of
// the response from that outcome.
func (w *write) respondWithOutcome(r Result) {
	outcome, _ := wire.ReadOutcome(r.Value)
	outcome.Committed = !w.Alone || r.Committed
	failed := len(outcome.Effects) > 0 && outcome.Effects[0].Failed()
	if !failed {
		setWrittenRevisions(outcome.Effects, r.Clock)
	}
	if outcome.Committed || !failed {
		r.Value = wire.AppendOutcome(make([]byte, 0, len(r.Value)+len(outcome.Effects)*binary.MaxVarintLen64), &outcome)
	}
	switch {
	case failed:
		r.Status = outcome.Effects[0].Status
		r.Reason = ""
		if r.Status == wire.StatusUnfit {
			change := &w.Changes[min(outcome.Failed, len(w.Changes)-1)]
			r.Reason = change.UnfitReason(outcome.Effects[0].Value, w.config.MaxSetBytes) + NothingWritten
		}
	case r.Status != wire.StatusUnconfirmed:
		r.Status = wire.StatusAnswered
	}
	if !r.Merged && w.in.Configuration != nil {
		w.seen.Vector = w.in.Configuration.RemoveRetiredReplicas(w.seen.Vector, w.seen.Epoch)
		r.Context = causal.Pack(w.seen)
		r.Merged = true
	}
	w.respondToClient(r)
}

// respondToClient ends the write with the result r, unless it has ended.
func (w *write) respondToClient(r Result) {
	if w.doubt && !r.Status.RevealsState() && r.Status != wire.StatusReused {
		r = Result{Status: wire.StatusUnknown}
	}
	if r.rejectsKey() && w.mayHaveLostRecord() {
		r = Result{Status: wire.StatusUnknown}
	}
	w.respond(r)
}

// mayHaveLostRecord reports whether the write may have been applied, and its record has expired or been replaced
// since. A copy of the client's process can continue the stream at any time. The client resends a rejected write on
// another stream, so the rejection must be certain.
func (w *write) mayHaveLostRecord() bool {
	return w.uncertain && hidden.StreamCallOf(w.ID).Exists()
}
