package coordinator

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A transaction that spans shards first puts an intent on each key. Then one more write commits it, and names all
// intents in its context. Last, each key gets its value, with the time and the context of the commit. A client that
// has seen one key therefore depends on all intents (§24).

// transaction is a write of several keys, at the node that its client has contacted.
type transaction struct {
	*write
	tries  int
	try    hidden.Attempt // the current attempt
	whole  hidden.Step    // the transaction as one request, without its attempt
	groups []keyGroup     // its changes, in the order in which their locks are taken

	locksHome bool // it has sent its Commit, so any further attempt locks the home shard
}

// keyGroup is the part of a transaction that one request prepares: the keys of one shard or, without a quorum, one key.
type keyGroup struct {
	indexes []int  // into Changes, ascending
	result  Result // the zero value until it is prepared
}

// startTransaction runs a write of several keys.
func startTransaction(w *write) {
	t, c := &transaction{write: w}, w.in.Configuration
	if w.ID == "" || c == nil || c.UpgradedAt == 0 || w.in.Wall-c.UpgradedAt.Millis() > w.config.RepeatWindow.Milliseconds() {
		t.attempt()
		return
	}
	// Release 0.4.0 kept the decision under the first key of the request, with a fingerprint of the request's order.
	first := w.Changes[0].Key
	query := hidden.Decision{Attempt: hidden.Attempt{Decision: hidden.DecisionKey(first, hidden.IDOf(first, w.ID))}}
	t.decide(&query, &hidden.Step{}, t.seen, func(d *hidden.Decision, r Result) {
		switch {
		case d == nil && r.Status == wire.StatusUnknown:
			t.respondToClient(Result{Status: wire.StatusBusy, Reason: reasonNoResponse})
		case d == nil:
			t.respondToClient(r)
		case d.Verdict != hidden.Undecided && d.Attempt.Arbiter == 0:
			t.respondWithDecision(d, r)
		default:
			t.attempt()
		}
	})
}

const reasonNoResponse = "A replica of one of the transaction's keys did not respond in time" + NothingWritten

// attempt begins an attempt. The first one prepares all keys at once, and backs off if any key is locked. Later ones
// wait for locks, and take them in the order of the shards, so that no two wait for each other.
func (t *transaction) attempt() {
	c := t.in.Configuration
	if t.gone || t.in.Ended || c == nil {
		t.respondToClient(Result{Status: wire.StatusUnsatisfied})
		return
	}
	t.tries++
	t.try = hidden.Attempt{
		Time: max(t.attemptTime(), t.try.Time+1), Nonce: t.config.Random.Uint64() | 1, Life: t.in.Life,
		Arbiter: hidden.ByLog,
	}
	home := t.homeKey()
	t.whole = hidden.Step{Kind: hidden.Transact, Changes: t.Changes}
	t.identify(&t.whole, home)
	if !t.admitAttempt(&t.whole) {
		t.respondToClient(Result{Status: wire.StatusUnknown})
		return
	}
	id := t.whole.ID
	if t.ID == "" {
		binary.BigEndian.PutUint64(id[:], t.try.Nonce)
	}
	t.try.Decision = hidden.DecisionKey(home, id)
	if t.whole.Call.Exists() {
		t.try.Decision = t.whole.Call.DecisionKey(home)
	}
	if t.Alone {
		t.note(WithoutQuorum)
		t.try.Arbiter = t.in.Arbiter
		if t.try.Arbiter == 0 {
			t.respondToClient(Result{Status: wire.StatusShardDown})
			return
		}
	} else if !c.HasShardLogs() {
		t.respondToClient(Result{Status: wire.StatusNoMajority, Reason: Upgrading + NothingWritten})
		return
	}
	t.groups = t.groups[:0:0]
	for _, indexes := range GroupKeys(c, len(t.Changes), func(i int) string { return t.Changes[i].Key }, t.Alone) {
		t.groups = append(t.groups, keyGroup{indexes: indexes})
	}
	switch {
	case len(t.groups) == 1 && !t.Alone:
		t.transact(home)
	case t.canCommitAtHome():
		t.lockOtherShard(home)
	case t.tries > 1 && !t.Alone:
		t.prepareInTurn(0)
	default:
		left := len(t.groups)
		for i := range t.groups {
			t.prepare(&t.groups[i], false, func() {
				left--
				if left == 0 {
					t.judge()
				}
			})
		}
	}
}

func compareKeys(a, b wire.Change) int { return strings.Compare(a.Key, b.Key) }

// GroupKeys groups the indexes of count keys by shard, in the order of the shards. If singly is set or c is nil, each
// key is a group of its own.
func GroupKeys(c *view.Configuration, count int, keyAt func(int) string, singly bool) (groups [][]int) {
	var shards []shard.ID // parallel to groups
	for i := range count {
		if singly || c == nil {
			groups = append(groups, []int{i})
			continue
		}
		id := c.Layout.Owner(shard.SlotOf(keyAt(i)))
		at, found := slices.BinarySearch(shards, id)
		if !found {
			shards, groups = slices.Insert(shards, at, id), slices.Insert(groups, at, nil)
		}
		groups[at] = append(groups[at], i)
	}
	return groups
}

// transact runs a transaction within one shard as a single command.
func (t *transaction) transact(home string) {
	step := t.whole
	step.Attempt = t.try
	t.send(Request{Key: home, Step: &step, Context: t.follows, Command: true, IsWhole: true}, func(r Result) {
		t.recordResult(&r)
		if r.Status.Succeeded() {
			d := hidden.DecisionOf(r.Value)
			t.respondWithDecision(&d, r)
		} else if t.doubt && t.ID == "" {
			t.respondToClient(r)
		} else {
			t.giveWay(r)
		}
	})
}

func (t *transaction) prepare(g *keyGroup, waits bool, then func()) {
	context := t.follows
	context.Clock = max(context.Clock, t.try.Time)
	isSenior := waits && t.tries > 2
	step := &hidden.Step{Kind: hidden.Lock, Attempt: t.try, Waits: waits, Senior: isSenior}
	if t.Alone { // an owner has to know the arbiter
		context.Epoch = max(context.Epoch, t.in.Configuration.Epoch)
		step.Kind = hidden.Prepare
		step.Change = t.Changes[g.indexes[0]]
	} else {
		step.Changes = t.changesOf(g)
	}
	t.send(Request{Key: t.Changes[g.indexes[0]].Key, Step: step, Context: context, Command: !t.Alone}, func(r Result) {
		g.result = r
		then()
	})
}

func (t *transaction) changesOf(g *keyGroup) []wire.Change {
	changes := make([]wire.Change, len(g.indexes))
	for k, i := range g.indexes {
		changes[k] = t.Changes[i]
	}
	return changes
}

func (t *transaction) prepareInTurn(i int) {
	t.prepare(&t.groups[i], true, func() {
		if i == len(t.groups)-1 || !t.groups[i].result.isWrite() || t.gone {
			t.judge()
		} else {
			t.prepareInTurn(i + 1)
		}
	})
}

// judge continues an attempt once all its requests to prepare keys have returned.
func (t *transaction) judge() {
	outcome := wire.Outcome{Effects: make([]wire.Effect, len(t.Changes))}
	failure := wire.Outcome{Failed: len(t.Changes)}
	refusal := Result{}
	for _, g := range t.groups {
		part, _ := wire.ReadOutcome(g.result.Value)
		switch {
		case g.result.isWrite() && len(part.Effects) == len(g.indexes):
			for k, i := range g.indexes {
				outcome.Effects[i] = part.Effects[k]
			}
		case g.result.Status == wire.StatusUnmet && part.Failed < len(g.indexes):
			part.Failed = g.indexes[part.Failed]
			if part.Failed < failure.Failed {
				failure = part
			}
		case refusal.Status == 0, g.result.Status == wire.StatusOverloaded: // another attempt would add to the load
			refusal = g.result
		}
	}
	switch {
	case failure.Effects != nil:
		t.undo()
		t.fail(failure)
	case t.hasStoppedWaiting():
		t.awaitDependencies()
	case refusal.Status != 0:
		t.giveWay(refusal)
	case t.gone:
		t.giveWay(Result{Status: wire.StatusUnsatisfied})
	case !t.Alone && t.isDependencyMissing():
		t.follows = t.seen.Clone()
		t.awaitDependencies()
	default:
		proposal := NewDecision(t.try, &t.whole, outcome)
		for i := range t.Changes {
			proposal.Keys = append(proposal.Keys, t.Changes[i].Key)
		}
		t.propose(&proposal, nil, false)
	}
}

// undo removes the intents of an attempt that will never commit. Owners recover those that are still in flight.
func (t *transaction) undo() {
	for _, g := range t.groups {
		if r := &g.result; r.isWrite() || r.Status == wire.StatusUnknown {
			keys := make([]string, len(g.indexes))
			for k, i := range g.indexes {
				keys[k] = t.Changes[i].Key
			}
			t.resolve(keys, t.try, 0, r.Context.Unpack(), CopiesOne, func(Result) {})
		}
	}
	t.groups = nil
}

// giveWay ends an attempt that was rejected, and makes another one if that may succeed.
func (t *transaction) giveWay(r Result) {
	t.undo()
	isBrief := r.Status == wire.StatusBusy || r.Status == wire.StatusForming && !r.Unreadable
	again := isBrief || r.Status == wire.StatusUnknown || t.doubt && !r.rejectsKey() && !t.leavesRetryToClient(&r)
	if r.Status == wire.StatusNoMajority && t.Alone { // one of its keys is guarded
		t.Alone = false
		again = true
	}
	switch {
	case again && t.tries == 1 && t.in.Now < t.until:
		t.note(SecondAttempt)
		t.attempt()
	case again && t.retry(t.attempt):
	case r.Status == wire.StatusUnknown: // an intent is not a write
		t.respondToClient(Result{Status: wire.StatusBusy, Reason: reasonNoResponse})
	default:
		t.respondToClient(r)
	}
}

// fail responds that a change could not be made. With an idempotency key, that has to be the decision: an earlier
// request may have committed, and a late one must not.
func (t *transaction) fail(outcome wire.Outcome) {
	if t.ID == "" {
		t.respondWithOutcome(Result{Value: wire.AppendOutcome(nil, &outcome)})
		return
	}
	whole := NewDecision(t.try, &t.whole, outcome)
	proposal := WithoutLargeValue(whole)
	t.propose(&proposal, &whole, false)
}

// propose requests the decision until it is known. For a failure, whole is the proposal with its value, however large.
// inDoubt is set if an earlier request may have been executed.
func (t *transaction) propose(proposal, whole *hidden.Decision, inDoubt bool) {
	proposedAt := t.seen.Clock
	t.decide(proposal, &t.whole, t.seen, func(d *hidden.Decision, r Result) {
		inDoubt = inDoubt || r.Status == wire.StatusUnknown
		switch {
		case inDoubt && t.mayHaveExpired(d, &r, proposedAt):
			t.endWithoutDecision()
		case d == nil && (!inDoubt || r.rejectsKey()):
			t.giveWay(r)
		case d == nil && !t.leavesRetryToClient(&r) && t.retry(func() { t.propose(proposal, whole, true) }):
			t.note(Repeated)
		case d == nil:
			t.respondToClient(Result{Status: wire.StatusUnknown})
		default:
			t.follow(d, whole, r)
		}
	})
}

// mayHaveExpired reports whether d, which the result r has carried, is an abort that came too late to rule out a commit
// after the time since. The decision of such a commit may have expired. d may be nil.
func (t *transaction) mayHaveExpired(d *hidden.Decision, r *Result, since hlc.Time) bool {
	return d != nil && d.Verdict == hidden.Undecided && t.exceedsHalfWindow(&t.whole, since, r.Clock)
}

// endWithoutDecision ends an attempt that can no longer commit, but may have done so before its decision was removed.
// Only a finished decision is removed, so any intent that is left belongs to no commit.
func (t *transaction) endWithoutDecision() {
	t.undo()
	t.respondToClient(Result{Status: wire.StatusUnknown})
}

// follow acts on the decision d, which the result r has carried. whole is as in propose.
func (t *transaction) follow(d, whole *hidden.Decision, r Result) {
	switch {
	case d.Verdict == hidden.Undecided:
		t.note(Fenced)
		t.fence = d.Fence
		t.giveWay(Result{Status: wire.StatusBusy, Reason: "The transaction took too long and was aborted" + NothingWritten})
	case d.Attempt.Nonce != t.try.Nonce:
		t.undo()
		t.respondWithDecision(d, r)
	default:
		t.respondWithDecision(cmp.Or(whole, d), r)
	}
}
