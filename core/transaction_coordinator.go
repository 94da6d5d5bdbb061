package core

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A transaction that spans shards first puts an intent on each key. Then one more write commits it, and names all
// intents in its context. Last, each key gets its value, with the time and the context of the commit. A client that
// has seen one key therefore depends on all intents (§24).

// joint is a transaction at the node that its client has contacted.
type joint struct {
	*coordinatedWrite
	tries  int
	try    hidden.Attempt // the current attempt
	whole  hidden.Step    // the transaction as one request, without its attempt
	groups []keyGroup     // its changes, in the order in which their locks are taken
}

// keyGroup is the part of a transaction that one request prepares: the keys of one shard or, without a quorum, one key.
type keyGroup struct {
	indexes []int      // into Changes, ascending
	result  callResult // the zero value until it is prepared
}

// startTransaction runs a write of several keys.
func startTransaction(w *coordinatedWrite) {
	j, c := &joint{coordinatedWrite: w}, w.changer.configuration
	if w.ID == "" || c == nil || c.UpgradedAt == 0 || w.wall-c.UpgradedAt.Millis() > w.config.RepeatWindow.Milliseconds() {
		j.attempt()
		return
	}
	// Release 0.4.0 kept the decision under the first key of the request, with a fingerprint of the request's order.
	first := w.Changes[0].Key
	query := hidden.Decision{Attempt: hidden.Attempt{Decision: hidden.DecisionKey(first, hidden.IDOf(first, w.ID))}}
	j.decide(&query, &hidden.Step{}, j.seen, func(d *hidden.Decision, r callResult) {
		switch {
		case d == nil && r.status == wire.StatusUnknown:
			j.respondToClient(callResult{status: wire.StatusBusy, reason: reasonNoResponse})
		case d == nil:
			j.respondToClient(r)
		case d.Verdict != hidden.Undecided && d.Attempt.Arbiter == 0:
			j.respondWithDecision(d, r)
		default:
			j.attempt()
		}
	})
}

const reasonNoResponse = "A replica of one of the transaction's keys did not respond in time" + nothingWritten

// attempt begins an attempt. The first one prepares all keys at once, and backs off if any key is locked. Later ones
// wait for locks, and take them in the order of the shards, so that no two wait for each other.
func (j *joint) attempt() {
	ch := j.changer
	if j.gone || j.abandoned || ch.configuration == nil {
		j.respondToClient(callResult{status: wire.StatusUnsatisfied})
		return
	}
	j.tries++
	j.try = hidden.Attempt{
		Time: max(j.attemptTime(), j.try.Time+1), Nonce: j.random.Uint64() | 1, Life: j.identity.Life,
		Arbiter: hidden.ByLog,
	}
	home := slices.MinFunc(j.Changes, compareKeys).Key
	j.whole = hidden.Step{Kind: hidden.Transact, Changes: j.Changes}
	j.identify(&j.whole, home)
	id := j.whole.ID
	if j.ID == "" {
		binary.BigEndian.PutUint64(id[:], j.try.Nonce)
	}
	if j.try.Decision = hidden.DecisionKey(home, id); j.whole.Call.Exists() {
		j.try.Decision = j.whole.Call.DecisionKey(home)
	}
	if j.Alone = j.Alone || !ch.configuration.HasShardLogs() && !j.NeedsQuorum(); j.Alone {
		if j.try.Arbiter = ch.arbiterOf(shard.SlotOf(home)); j.try.Arbiter == 0 {
			j.respondToClient(callResult{status: wire.StatusShardDown})
			return
		}
	} else if !ch.configuration.HasShardLogs() {
		j.respondToClient(callResult{status: wire.StatusNoMajority, reason: reasonUpgrading + nothingWritten})
		return
	}
	j.groups = j.groups[:0:0]
	for _, indexes := range ch.groupKeys(len(j.Changes), func(i int) string { return j.Changes[i].Key }, j.Alone) {
		j.groups = append(j.groups, keyGroup{indexes: indexes})
	}
	switch {
	case len(j.groups) == 1 && j.NeedsQuorum(): // any other transaction is prepared first, so that it can still fall back
		j.transact(home)
	case j.tries > 1 && !j.Alone:
		j.prepareInTurn(0)
	default:
		left := len(j.groups)
		for i := range j.groups {
			j.prepare(&j.groups[i], false, func() {
				if left--; left == 0 {
					j.judge()
				}
			})
		}
	}
}

func compareKeys(a, b wire.Change) int { return strings.Compare(a.Key, b.Key) }

// groupKeys groups the indexes of count keys by shard, in the order of the shards. If singly is set, each key is a
// group of its own.
func (pl *placement) groupKeys(count int, keyAt func(int) string, singly bool) (groups [][]int) {
	var shards []shard.ID // parallel to groups
	for i := range count {
		if singly || pl.configuration == nil {
			groups = append(groups, []int{i})
			continue
		}
		id := pl.configuration.Layout.Owner(shard.SlotOf(keyAt(i)))
		at, found := slices.BinarySearch(shards, id)
		if !found {
			shards, groups = slices.Insert(shards, at, id), slices.Insert(groups, at, nil)
		}
		groups[at] = append(groups[at], i)
	}
	return groups
}

// arbiterOf picks a replica of a slot that can write. It returns zero if none is up.
func (pl *placement) arbiterOf(slot shard.Slot) causal.ReplicaID {
	c := &call{op: wire.OpStep, slot: slot, shard: pl.configuration.Layout.Owner(slot)}
	owner, _ := pl.pickOwner(c, 0)
	if pl.servesSlot(slot) && !pl.readOnly && pl.siblingWithSpace(c) < 0 {
		owner = pl.self
	}
	if owner < 0 {
		return 0
	}
	return pl.configuration.Members[owner].Replica
}

// transact runs a transaction within one shard as a single command.
func (j *joint) transact(home string) {
	step := j.whole
	step.Attempt = j.try
	j.pending = j.sendRequest(internalRequest{key: home, step: &step, context: j.follows, decided: true}, func(r callResult) {
		j.recordResult(&r)
		if r.status.Succeeded() {
			d := hidden.DecisionOf(r.value)
			j.respondWithDecision(&d, r)
		} else if j.doubt && j.ID == "" {
			j.respondToClient(r)
		} else {
			j.giveWay(r)
		}
	})
}

func (j *joint) prepare(g *keyGroup, waits bool, then func()) {
	context := j.follows
	context.Clock = max(context.Clock, j.try.Time)
	step := &hidden.Step{Kind: hidden.Lock, Attempt: j.try, Waits: waits, Senior: waits && j.tries > 2 && j.changer.isAtLeast(release.V060)}
	if j.Alone { // an owner has to know the arbiter
		context.Epoch = max(context.Epoch, j.changer.epoch())
		step.Kind, step.Change = hidden.Prepare, j.Changes[g.indexes[0]]
	} else {
		for _, i := range g.indexes {
			step.Changes = append(step.Changes, j.Changes[i])
		}
	}
	j.sendRequest(internalRequest{key: j.Changes[g.indexes[0]].Key, step: step, context: context, decided: !j.Alone}, func(r callResult) {
		g.result = r
		then()
	})
}

func (pl *placement) epoch() uint64 {
	if pl.configuration == nil {
		return 0
	}
	return pl.configuration.Epoch
}

// isAtLeast reports whether the cluster's minimum release is r or later.
func (pl *placement) isAtLeast(r release.Number) bool {
	return pl.configuration != nil && pl.configuration.MinRelease >= r
}

func (j *joint) prepareInTurn(i int) {
	j.prepare(&j.groups[i], true, func() {
		if i == len(j.groups)-1 || !j.groups[i].result.isWrite() || j.gone {
			j.judge()
		} else {
			j.prepareInTurn(i + 1)
		}
	})
}

// judge continues an attempt once all its requests to prepare keys have returned.
func (j *joint) judge() {
	outcome := wire.Outcome{Effects: make([]wire.Effect, len(j.Changes))}
	failure, refusal := wire.Outcome{Failed: len(j.Changes)}, callResult{}
	for _, g := range j.groups {
		part, _ := wire.ReadOutcome(g.result.value)
		switch {
		case g.result.isWrite() && len(part.Effects) == len(g.indexes):
			for k, i := range g.indexes {
				outcome.Effects[i] = part.Effects[k]
			}
		case g.result.status == wire.StatusUnmet && part.Failed < len(g.indexes):
			if part.Failed = g.indexes[part.Failed]; part.Failed < failure.Failed {
				failure = part
			}
		case refusal.status == 0:
			refusal = g.result
		}
	}
	switch {
	case failure.Effects != nil:
		j.undo()
		j.fail(failure)
	case j.hasStoppedWaiting():
		j.awaitDependencies()
	case refusal.status != 0:
		j.giveWay(refusal)
	case j.gone:
		j.giveWay(callResult{status: wire.StatusUnsatisfied})
	case !j.Alone && j.isDependencyMissing():
		j.follows = j.seen.Clone()
		j.awaitDependencies()
	default:
		proposal := newDecision(j.try, &j.whole, outcome)
		for i := range j.Changes {
			proposal.Keys = append(proposal.Keys, j.Changes[i].Key)
		}
		j.propose(&proposal, nil, false)
	}
}

// undo removes the intents of an attempt that will never commit. Owners recover those that are still in flight.
func (j *joint) undo() {
	for _, g := range j.groups {
		if r := &g.result; r.isWrite() || r.status == wire.StatusUnknown {
			keys := make([]string, len(g.indexes))
			for k, i := range g.indexes {
				keys[k] = j.Changes[i].Key
			}
			j.resolve(j.changer.placement, keys, j.try, 0, r.context.Unpack(), CopiesOne, func(callResult) {})
		}
	}
	j.groups = nil
}

// giveWay ends an attempt that was rejected, and makes another one if that may succeed.
func (j *joint) giveWay(r callResult) {
	j.undo()
	again := r.status == wire.StatusBusy || r.status == wire.StatusUnknown || r.status == wire.StatusForming || j.doubt && r.status != wire.StatusReused && !j.leavesRetryToClient(&r)
	if r.status == wire.StatusNoMajority && !j.Alone && !j.NeedsQuorum() {
		j.probe(ProbeJointAlone)
		j.Alone, again = true, true
	}
	switch {
	case again && j.tries == 1 && j.mono < j.until:
		j.probe(ProbeJointAgain)
		j.attempt()
	case again && j.scheduleRetry(j.attempt):
	case r.status == wire.StatusUnknown: // an intent is not a write
		j.respondToClient(callResult{status: wire.StatusBusy, reason: reasonNoResponse})
	default:
		j.respondToClient(r)
	}
}

// fail responds that a change could not be made. With an idempotency key, that has to be the decision: an earlier
// request may have committed, and a late one must not.
func (j *joint) fail(outcome wire.Outcome) {
	if j.ID == "" {
		j.respondWithOutcome(callResult{value: wire.AppendOutcome(nil, &outcome)})
		return
	}
	whole := newDecision(j.try, &j.whole, outcome)
	proposal := withoutLargeValue(whole)
	j.propose(&proposal, &whole, false)
}

// propose requests the decision until it is known. For a failure, whole is the proposal with its value, however large.
// inDoubt is set if an earlier request may have been executed.
func (j *joint) propose(proposal, whole *hidden.Decision, inDoubt bool) {
	j.decide(proposal, &j.whole, j.seen, func(d *hidden.Decision, r callResult) {
		inDoubt = inDoubt || r.status == wire.StatusUnknown
		switch {
		case d == nil && (!inDoubt || r.status == wire.StatusReused):
			j.giveWay(r)
		case d == nil && !j.leavesRetryToClient(&r) && j.scheduleRetry(func() { j.propose(proposal, whole, true) }):
			j.probe(ProbeWriteRepeated)
		case d == nil:
			j.respondToClient(callResult{status: wire.StatusUnknown})
		case d.Verdict == hidden.Undecided:
			j.probe(ProbeJointFenced)
			j.fence = d.Fence
			j.giveWay(callResult{status: wire.StatusBusy, reason: "The transaction took too long and was aborted" + nothingWritten})
		case d.Attempt.Nonce != j.try.Nonce:
			j.undo()
			j.respondWithDecision(d, r)
		default:
			j.respondWithDecision(cmp.Or(whole, d), r)
		}
	})
}
