package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The node that receives a wire.Write from a client coordinates it as an internal task. A write of one key takes one
// request to an owner of the key. If the write has an idempotency key, that request is retried until its outcome is
// known. A write of several keys is a transaction; see transaction_coordinator.go.

// writeCoordinator runs the wire.Write requests of this node's clients, such as transactions and idempotent writes.
type writeCoordinator struct {
	*replicaState
	host interface {
		respond(*call, callResult)
		cancelRequest(RequestID)
	}
	errands *taskRunner

	running  map[RequestID]*coordinatedWrite
	answered call // reused for each response
}

// coordinatedWrite is a client's wire.Write that this node is coordinating.
type coordinatedWrite struct {
	internalTask
	changer *writeCoordinator
	wire.Write
	request RequestID
	follows causal.Context // what the client has seen
	copies  WriteConcern
	print   uint32
	digest  hidden.Digest

	decided bool      // the write of one key was last sent as a command
	gone    bool      // the client has disconnected
	doubt   bool      // an earlier attempt may have taken effect
	fence   hlc.Time  // attempts up to this time are known to be rejected
	pending RequestID // the request in flight for a write that takes only one, or zero
}

// startWrite validates a client's OpChange request and starts an internal task for it. The call c ends here, and the
// task sends the response later.
func (ch *writeCoordinator) startWrite(c *call) {
	write, err := wire.ReadWrite(c.value)
	if problem := invalidWriteReason(&write, err); problem != "" {
		ch.host.respond(c, callResult{status: wire.StatusInvalid, reason: problem})
		return
	}
	if ch.configuration.MinRelease < release.V060 && slices.ContainsFunc(write.Changes, func(c wire.Change) bool { return c.KeepsValueOrExpiry() }) {
		ch.host.respond(c, callResult{status: wire.StatusTooOld, reason: "touch and keep-ttl require that all members run release 0.6.0 or later" + nothingWritten})
		return
	}
	if len(ch.running) >= ch.config.MaxWaiting {
		ch.probe(ProbeOverloaded)
		ch.host.respond(c, callResult{status: wire.StatusOverloaded})
		return
	}
	w := &coordinatedWrite{changer: ch, Write: write, request: c.request, follows: c.context.Clone(), copies: c.copies}
	w.internalTask = internalTask{
		taskRunner: ch.errands, seen: c.context.Clone(),
		until: ch.mono + 2*ch.config.ForwardTimeout, limit: ch.mono + ch.config.DependencyWait + 2*ch.config.ForwardTimeout,
	}
	if w.ID != "" {
		w.print, w.digest = fingerprintOf(w.Changes)
	}
	ch.running[w.request] = w
	w.enqueue(w.start)
}

// invalidWriteReason returns the reason why the write w is invalid, or "" if it is valid. err is the error from
// decoding w.
func invalidWriteReason(w *wire.Write, err error) string {
	if err != nil {
		return "The write is malformed"
	}
	for i := range w.Changes {
		key := w.Changes[i].Key
		if shard.IsSystemKey(key) {
			return reservedKey
		}
		if w.Changes[i].IsQueueing() && len(w.Changes) > 1 {
			return "A transaction cannot wait for a lease"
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

// start sends the first request of the write.
func (w *coordinatedWrite) start() {
	switch {
	case w.gone:
		w.respondToClient(callResult{status: wire.StatusUnsatisfied})
	case len(w.Changes) == 1:
		w.sendSingleKeyWrite()
	default:
		startTransaction(w)
	}
}

// sendSingleKeyWrite sends a write that changes only one key to an owner of that key.
func (w *coordinatedWrite) sendSingleKeyWrite() {
	change := &w.Changes[0]
	step := &hidden.Step{Kind: hidden.Apply, Change: *change}
	if w.ID != "" {
		if w.identify(step, change.Key); w.Client != "" && step.Digest != (hidden.Digest{}) {
			step.OldID = hidden.IDOf(change.Key, w.ID)
		}
	}
	if w.gone { // a late retry could overwrite what its client has written since
		w.respondToClient(callResult{status: wire.StatusUnknown})
		return
	}
	w.decided = w.RequireQuorum || change.NeedsQuorum() || w.ID != "" && (!w.Alone || w.doubt)
	if w.decided && step.Digest != (hidden.Digest{}) {
		step.Attempt.Time = w.attemptTime()
	}
	w.pending = w.sendRequest(internalRequest{key: change.Key, step: step, context: w.follows, decided: w.decided, copies: w.copies}, w.handleSingleKeyResult)
}

// identify sets the fields of step that the write's record needs. home is the write's smallest key. It sets only
// those that the cluster's minimum release knows.
func (w *coordinatedWrite) identify(step *hidden.Step, home string) {
	c, client := w.changer.configuration, ""
	if c != nil && c.HasShardLogs() {
		client, step.Digest, step.Brief = w.Client, w.digest, w.ID == "" || strings.HasPrefix(w.ID, wire.GeneratedIDPrefix)
	}
	if w.ID != "" {
		step.ID, step.Print = hidden.ClientIDOf(client, home, w.ID), w.print
	}
	if step.KnowsStreams = step.Brief && w.changer.hasStreams(); step.KnowsStreams {
		step.Call = hidden.StreamCallOf(w.ID)
	}
	if w.ID != "" && w.Credential != 0 && !step.Call.Exists() && c != nil && c.MinRelease >= release.V060 {
		step.Sender = hidden.Sender{Credential: w.Credential, Name: client, Home: home, Key: w.ID}
	}
}

// attemptTime returns the time of a new attempt.
func (w *coordinatedWrite) attemptTime() hlc.Time {
	return max(hlc.At(w.wall), w.changer.clock.Highest(), w.seen.Clock, w.fence) + 1
}

// recordResult records the result of the request in flight, and reports whether the leader has rejected it as outdated.
func (w *coordinatedWrite) recordResult(r *callResult) (outdated bool) {
	w.pending, w.doubt = 0, w.doubt || r.status == wire.StatusUnknown
	if outdated = r.status == wire.StatusBusy && r.clock != 0; outdated {
		w.fence = r.clock
	}
	return outdated
}

func (w *coordinatedWrite) handleSingleKeyResult(r callResult) {
	if r.status == wire.StatusUnknown && w.Changes[0].IsQueueing() { // it has no effect on the key
		r.status = wire.StatusNoAnswer
	}
	switch outdated := w.recordResult(&r); {
	case outdated && !w.gone && w.scheduleRetry(w.sendSingleKeyWrite):
	case !w.decided && foundExpiringValue(&r):
		w.RequireQuorum, w.follows = true, w.seen.Clone()
		w.sendSingleKeyWrite()
	case r.status.RevealsState():
		w.respondWithOutcome(r)
	case w.canOmitKey(&r):
		w.respondToClient(callResult{status: wire.StatusTooOld, reason: r.reason + ". The clients of release 0.6.0 and later need fewer records"})
	case r.status == wire.StatusReused || !w.doubt, w.leavesRetryToClient(&r):
		w.respondToClient(r)
	case w.ID != "" && w.scheduleRetryAfter(r.lateAt, w.sendSingleKeyWrite): // or a plain attempt could overwrite later writes
		w.probe(ProbeWriteRepeated)
	default:
		w.respondToClient(callResult{status: wire.StatusUnknown})
	}
}

// leavesRetryToClient reports whether the write should end with the rejection r, although its outcome is unknown. A
// client library retries by itself, and may reach the quorum that this node lacks.
func (w *coordinatedWrite) leavesRetryToClient(r *callResult) bool {
	return (r.status == wire.StatusNoMajority || r.status == wire.StatusShardDown) && strings.HasPrefix(w.ID, wire.GeneratedIDPrefix) &&
		w.changer.configuration != nil && w.changer.configuration.MinRelease >= release.V060
}

// foundExpiringValue reports whether an owner has rejected a plain update because its key has a time to live. Only a
// command can update such a key.
func foundExpiringValue(r *callResult) bool {
	if r.status != wire.StatusUnmet && r.status != wire.StatusUnconfirmed {
		return false
	}
	outcome, _ := wire.ReadOutcome(r.value)
	return len(outcome.Effects) == 1 && outcome.Effects[0].Status == wire.StatusUnfit && outcome.Effects[0].Expires != 0
}

// respondWithOutcome responds to the client with r, whose value is an encoded wire.Outcome. It derives the status of
// the response from that outcome.
func (w *coordinatedWrite) respondWithOutcome(r callResult) {
	outcome, _ := wire.ReadOutcome(r.value)
	if outcome.Committed = w.decided || len(w.Changes) > 1 && !w.Alone; outcome.Committed {
		r.value = wire.AppendOutcome(nil, &outcome)
	}
	switch {
	case len(outcome.Effects) > 0 && outcome.Effects[0].Failed():
		r.status, r.reason = outcome.Effects[0].Status, ""
		if r.status == wire.StatusUnfit {
			r.reason = w.Changes[min(outcome.Failed, len(w.Changes)-1)].UnfitReason(outcome.Effects[0].Value, w.config.MaxSetBytes) + nothingWritten
		}
	case r.status != wire.StatusUnconfirmed:
		r.status = wire.StatusAnswered
	}
	if !r.merged && w.changer.configuration != nil {
		w.seen.Vector = w.changer.configuration.RemoveRetiredReplicas(w.seen.Vector, w.seen.Epoch)
		r.context, r.merged = causal.Pack(w.seen), true
	}
	w.respondToClient(r)
}

// respondToClient finishes the write and sends the result r to its client. It does nothing if the write has already
// finished.
func (w *coordinatedWrite) respondToClient(r callResult) {
	ch := w.changer
	if ch.running[w.request] != w {
		return
	}
	delete(ch.running, w.request)
	if w.doubt && !r.status.RevealsState() && r.status != wire.StatusReused {
		r = callResult{status: wire.StatusUnknown}
	}
	c := &ch.answered
	*c = call{op: wire.OpChange, request: w.request, timerIndex: -1, waitIndex: -1}
	if len(w.Changes) == 1 && ch.configuration != nil {
		c.shard = ch.configuration.Layout.Owner(shard.SlotOf(w.Changes[0].Key))
	}
	r.after = max(r.after, w.after)
	ch.host.respond(c, r)
}

// cancelWrite records that the client of a write has disconnected. The write is abandoned unless it is already being
// executed.
func (ch *writeCoordinator) cancelWrite(id RequestID) {
	w := ch.running[id]
	if w == nil {
		return
	}
	if w.gone = true; w.pending == 0 {
		return
	}
	if ch.host.cancelRequest(w.pending); w.callbacks[w.pending] != nil { // otherwise the request has already completed
		delete(w.callbacks, w.pending)
		delete(ch.running, id)
	}
}
