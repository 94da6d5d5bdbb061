package coordinator_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestWriteIsRetriedOnlyWithIdempotencyKey(t *testing.T) {
	n := newNode(t)
	n.write("", add(n.home))
	n.replyWith(wire.StatusUnknown)
	n.expectResponse(wire.StatusUnknown)

	n = newNode(t)
	n.write("id", add(n.home))
	id := n.expect(hidden.Apply).Step.ID
	n.replyWith(wire.StatusUnknown)
	for len(n.responses) == 0 {
		if n.wait(); n.expect(hidden.Apply).Step.ID != id {
			t.Fatal("the retry has another ID")
		}
		n.replyWith(wire.StatusNoMajority)
	}
	if n.expectResponse(wire.StatusUnknown); n.in.Now < 2*n.config.ForwardTimeout { // a later rejection proves nothing
		t.Errorf("the retries have ended after %v", n.in.Now)
	}
}

func TestTwoPhaseCommit(t *testing.T) {
	n := newNode(t)
	n.in.HomeHasSpareVoter = false
	n.write("id", add(n.other), add(n.home))
	n.expect(hidden.Lock, hidden.Lock)
	n.grant()
	n.grant()
	d := n.expect(hidden.Decide).Step.Proposal
	d.Keys = []string{n.other}
	n.decide(d, 0)
	n.expect(hidden.Resolve)
	n.wait() // the response waits only briefly for the resolution
	n.expectResponse(wire.StatusAnswered)
	n.replyWith(wire.StatusDeleted)
	n.expect(hidden.Finish)
	n.expectResponse(wire.StatusAnswered)
}

// startCommit returns a node that has locked the other shard, and the Commit that it has sent.
func startCommit(t *testing.T, id string) (*node, coordinator.Request) {
	t.Helper()
	n := newNode(t)
	n.write(id, add(n.other), add(n.home))
	if key := n.expect(hidden.Lock).Key; key != n.other {
		t.Fatalf("the attempt locks %q", key)
	}
	n.grant()
	return n, n.expect(hidden.Commit)
}

func TestCommitAtHome(t *testing.T) {
	n, commit := startCommit(t, "id")
	n.decide(n.commitOf(commit), 0)
	if q := n.expect(hidden.Resolve); q.Key != n.other || q.Step.At == 0 || len(n.responses) > 0 {
		t.Fatalf("%q is resolved at %v, after %d responses", q.Key, q.Step.At, len(n.responses))
	}
	n.replyWith(wire.StatusDeleted)
	n.expect(hidden.Finish)
	effects := n.expectResponse(wire.StatusAnswered).Effects
	if len(effects) != 2 || effects[0].Status != wire.StatusCreated || effects[1].Status != wire.StatusReplaced {
		t.Errorf("the effects are not in the order of the request: %+v", effects)
	}
	if len(n.timers) > 0 {
		t.Error("a timer is still running")
	}
}

func TestCommitInDoubtKeepsItsLocks(t *testing.T) {
	startDoubt := func() (*node, coordinator.Request) {
		n, commit := startCommit(t, "")
		n.replyWith(wire.StatusUnknown)
		n.expect(hidden.Decide)
		n.replyWith(wire.StatusNoMajority)
		n.expect()
		if n.wait(); n.expect(hidden.Decide).Step.Proposal.Verdict != hidden.Undecided {
			t.Fatal("the coordinator proposes a verdict without knowing the outcome at home")
		}
		return n, commit
	}
	n, commit := startDoubt()
	if n.decide(n.commitOf(commit), time.Second); n.expect(hidden.Resolve).Step.At == 0 {
		t.Error("a committed attempt is released")
	}

	n, commit = startDoubt()
	if n.decide(hidden.Decision{Fence: commit.Step.Attempt.Time}, time.Second); n.expect(hidden.Resolve, hidden.Lock).Step.At != 0 {
		t.Error("an aborted attempt is written")
	}

	n, commit = startDoubt()
	n.decide(hidden.Decision{Fence: commit.Step.Attempt.Time}, briefWindow) // its commit may have expired
	n.expect(hidden.Resolve)
	n.expectResponse(wire.StatusUnknown)
}

// A new leader of the home shard may lack a plain write that the client has seen.
func TestAbortDependsOnNoWrite(t *testing.T) {
	n, plain := newNode(t), causal.Dot{Replica: 4, Seq: 1}
	seen := causal.Context{Epoch: 1, Vector: causal.Vector{plain}}
	n.start(coordinator.NewWrite(&n.config, n.in.Now, wire.Write{Changes: []wire.Change{add(n.other), add(n.home)}}, seen, coordinator.CopiesOne))
	n.grant()
	commit := n.expect(hidden.Commit)
	n.replyWith(wire.StatusUnknown)
	if got, want := n.expect(hidden.Decide).Context, commit.Context; len(got.Vector) > 0 || got.Epoch != want.Epoch || got.Clock != want.Clock {
		t.Fatalf("the abort has the context %+v, want only the epoch and the clock of %+v", got, want)
	}
	d := n.commitOf(commit)
	d.Context = commit.Context.Clone()
	if n.decide(d, time.Second); !n.expect(hidden.Resolve).Context.Vector.Covers(plain) {
		t.Error("the keys are written without the client's dependency")
	}
	if n.replyWith(wire.StatusDeleted); !n.responses[0].Context.Unpack().Vector.Covers(plain) {
		t.Error("the response has lost the client's dependency")
	}
}

func TestLaterAttemptsLockInTheOrderOfTheShards(t *testing.T) {
	n, _ := startCommit(t, "id")
	n.replyWith(wire.StatusBusy)
	n.expect(hidden.Resolve, hidden.Lock)
	n.replyWith(wire.StatusDeleted)
	for _, key := range []string{n.other, n.home} {
		if q := n.expect(hidden.Lock); q.Key != key || !q.Step.Waits {
			t.Fatalf("the attempt locks %q (waiting: %t), want %q", q.Key, q.Step.Waits, key)
		}
		n.grant()
	}
	n.expect(hidden.Decide)
}

func TestMissingDependencyAtHomeLocksAllShards(t *testing.T) {
	n, _ := startCommit(t, "id")
	n.replyWith(wire.StatusUnsatisfied)
	n.expect(hidden.Resolve, hidden.Lock, hidden.Lock)
}

func TestResponseNamesTheFirstFailedChange(t *testing.T) {
	n := newNode(t)
	n.write("", add(n.home), add(n.other))
	n.failCondition()
	n.expect(hidden.Lock)
	if n.failCondition(); n.expectResponse(wire.StatusUnmet).Failed != 0 {
		t.Error("the response names the second change")
	}

	n, _ = startCommit(t, "")
	n.failCondition()
	if n.expect(hidden.Resolve); n.expectResponse(wire.StatusUnmet).Failed != 1 {
		t.Error("the response does not name the change in the home shard")
	}
}

func TestDisconnectBeforeCommit(t *testing.T) {
	n := newNode(t)
	n.write("id", add(n.other), add(n.home))
	n.task.Cancel()
	if n.grant(); n.expect(hidden.Resolve).Step.At != 0 {
		t.Error("the attempt is written")
	}
	n.expectResponse(wire.StatusUnsatisfied)
}

func (n *node) deleteBothKeys(alone bool) {
	w := wire.Write{Alone: alone, Changes: []wire.Change{{Key: n.home, Action: wire.Delete}, {Key: n.other, Action: wire.Delete}}}
	n.start(coordinator.NewWrite(&n.config, n.in.Now, w, causal.Context{}, coordinator.CopiesOne))
}

func TestTransactionFailsWithoutQuorum(t *testing.T) {
	n := newNode(t)
	n.deleteBothKeys(false)
	n.expect(hidden.Lock)
	n.replyWith(wire.StatusNoMajority)
	n.expect()
	n.expectResponse(wire.StatusNoMajority)
}

func TestPlainTransactionStartsOverAtGuardedKey(t *testing.T) {
	n := newNode(t)
	n.deleteBothKeys(true)
	if q := n.expect(hidden.Prepare, hidden.Prepare); q.Command || q.Step.Attempt.Arbiter != n.in.Arbiter {
		t.Errorf("the first attempt has the arbiter %d", q.Step.Attempt.Arbiter)
	}
	n.grant()
	n.replyWith(wire.StatusNoMajority)
	if n.expect(hidden.Settle, hidden.Lock).Step.At != 0 {
		t.Error("the plain attempt is written")
	}
	n.replyWith(wire.StatusDeleted)
	n.replyWith(wire.StatusNoMajority)
	n.expect()
	n.expectResponse(wire.StatusNoMajority)
}

func TestRecoveryFollowsTheDecision(t *testing.T) {
	for _, verdict := range []hidden.Verdict{hidden.Undecided, hidden.Committed, hidden.Failed} {
		n := newNode(t)
		intent := hidden.Intent{Attempt: hidden.Attempt{Decision: hidden.DecisionKey(n.home, hidden.ID{1}), Time: 1, Nonce: 3, Arbiter: hidden.ByLog}}
		v := store.Version{Key: hidden.IntentKey(n.other, intent.Nonce), Value: intent.Encode(), Context: causal.Pack(causal.Context{Epoch: 1})}
		n.start(coordinator.NewRecovery(&n.config, &v))
		n.expect(hidden.Decide)
		n.decide(hidden.Decision{Verdict: verdict, Attempt: intent.Attempt}, 0)
		if q := n.expect(hidden.Resolve); q.Key != n.other || (q.Step.At != 0) != (verdict == hidden.Committed) {
			t.Errorf("with the verdict %d, %q is resolved at %v", verdict, q.Key, q.Step.At)
		}
		n.replyWith(wire.StatusDeleted)
		n.expectResponse(wire.StatusDeleted)
	}
}

// Another attempt would apply the transaction twice if the first proposal has committed.
func TestLateAbortOfRepeatedProposalIsUnknown(t *testing.T) {
	n := newNode(t)
	n.in.HomeHasSpareVoter = false
	n.write("", add(n.home), add(n.other))
	n.grant()
	n.grant()
	n.replyWith(wire.StatusUnknown)
	n.wait()
	n.expect(hidden.Decide)
	n.decide(hidden.Decision{}, briefWindow)
	n.expectResponse(wire.StatusUnknown)
	n.expect(hidden.Resolve, hidden.Resolve)
}

func TestNoRetryOnceTheRecordMayHaveExpired(t *testing.T) {
	for keys := 1; keys <= 2; keys++ {
		n := newNode(t)
		changes := []wire.Change{add(n.home), add(n.keyIn(2, "c"))}
		n.write("own", changes[:keys]...)
		n.in.Wall += n.config.RepeatWindow.Milliseconds() // a suspended machine's monotonic clock stands still
		n.replyWith(wire.StatusUnknown)
		if len(n.timers) > 0 {
			n.wait()
		}
		n.expect()
		n.expectResponse(wire.StatusUnknown)
	}
}
