package consensus_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
)

// loseDataAndNotify wipes the victims, and informs all other nodes.
func (w *world) loseDataAndNotify(victims ...*slot) {
	w.t.Helper()
	for _, s := range victims {
		w.loseData(s)
	}
	for _, s := range w.slots {
		if s.log != nil {
			w.markDead(s, w.dead...)
		}
	}
}

// TestHalfLosesData checks that when half of the voters lose their data, the other half admits their successors and
// nothing is lost.
func TestHalfLosesData(t *testing.T) {
	for _, voters := range []int{2, 4, 6} {
		for _, leads := range []bool{true, false} {
			w := newCluster(t, voters, 100)
			leader := w.leader()
			w.mustCommit("op 1", "op 2")
			w.runFor(election)
			victims := w.others(leader)[:voters/2]
			if leads {
				victims[0] = leader
			}
			begin := w.now
			w.loseDataAndNotify(victims...)
			w.heal()
			if took := w.now - begin; took > 10*election {
				t.Errorf("%d voters, leader among the dead: %v: it took %v", voters, leads, took)
			}
			if voters := w.leader().log.Status().Voters; len(voters) != len(w.slots) {
				t.Errorf("voters are %d", voters)
			}
			for _, s := range w.slots {
				for key := range s.disk {
					if key[0] == 'd' {
						t.Errorf("node %d still has a death on record: %x", s.life, key)
					}
				}
			}
			// Then the other half loses its data.
			w.runFor(election)
			w.loseDataAndNotify(w.others(victims...)...)
			w.heal()
			w.mustCommit("op 3")
		}
	}
}

// TestOtherHalfIsUnanimous checks that both elections and commits need every voter outside the dead half.
func TestOtherHalfIsUnanimous(t *testing.T) {
	w := newCluster(t, 4, 100)
	leader := w.leader()
	other := w.others(leader)[0]
	w.runFor(election)
	w.lost = func(p packet) bool { return p.to == other.life || p.from == other.life }
	w.loseDataAndNotify(w.others(leader, other)...)
	w.propose(leader, "op 1")
	w.runFor(election / 2)
	if !leader.log.IsLeader() {
		t.Error("a leader gives up before it can know that anybody is silent")
	}
	if len(w.history) > 0 {
		t.Error("an entry is committed that one voter lacks")
	}
	w.runFor(10 * election)
	for _, s := range []*slot{leader, other} {
		if status := s.log.Status(); s.log.IsLeader() || len(w.history) > 0 || status.Lost {
			t.Errorf("node %d decides alone: %+v", s.life, status)
		}
	}
	both := func(id consensus.ID) bool { return id == leader.life || id == other.life }
	if !leader.log.HasQuorum(both) || leader.log.HasQuorum(func(id consensus.ID) bool { return id != other.life }) {
		t.Error("who decides is not who is left")
	}
	w.lost = nil
	w.heal()
}

// TestMoreThanHalfIsLost checks that the log stops, since no survivor may have all committed entries.
func TestMoreThanHalfIsLost(t *testing.T) {
	w := newCluster(t, 4, 100)
	leader := w.leader()
	w.mustCommit("op 1")
	w.runFor(election)
	w.loseDataAndNotify(w.others(leader)...)
	w.runFor(20 * election)
	if status := leader.log.Status(); leader.log.IsLeader() || !status.Lost || leader.log.HasQuorum(func(consensus.ID) bool { return true }) {
		t.Errorf("one of four goes on: %+v", status)
	}
	// Nor can a learner replace the only voter.
	w = newCluster(t, 1, 100)
	w.leader()
	w.lives++
	w.add(w.lives, nil)
	promoted := func(s *slot) bool { return slices.Contains(s.log.Status().Voters, 2) }
	w.lost = func(packet) bool { return promoted(w.slots[0]) } // no other node learns of the promotion
	w.mustCommit("join 2")
	w.runFor(5 * election)
	if promoted(w.slots[1]) {
		t.Fatal("the learner knows that it votes")
	}
	w.lost = nil
	w.loseDataAndNotify(w.slots[0])
	w.runFor(20 * election)
	if status := w.slots[1].log.Status(); w.slots[1].log.IsLeader() || !status.Lost {
		t.Errorf("a learner goes on: %+v", status)
	}
}

// TestUnsettledIsLost checks that half of the new voters do not continue alone while the previous voters may have
// decided more.
func TestUnsettledIsLost(t *testing.T) {
	w := newCluster(t, 1, 100)
	w.leader()
	w.lives++
	w.add(w.lives, nil)
	s := w.slots[1]
	w.lost = func(p packet) bool { return p.to == s.life && len(s.log.Status().Voters) == 2 }
	w.mustCommit("join 2")
	w.runFor(5 * election)
	if status := s.log.Status(); !slices.Equal(status.Voters, ids(1, 2)) || status.Settled || status.Lost {
		t.Fatalf("it knows of its promotion, and of nothing after it: %+v", status)
	}
	w.lost = nil
	w.loseDataAndNotify(w.slots[0])
	w.runFor(20 * election)
	if status := s.log.Status(); s.log.IsLeader() || !status.Lost {
		t.Errorf("it goes on: %+v", status)
	}
}

// promotion adds node 3 to a cluster of two, and then drops all messages from the leader, node 2, to the nodes for
// which deaf is true.
func promotion(t *testing.T, deaf func(consensus.ID) bool) *world {
	w := newCluster(t, 2, 100)
	w.lost = func(p packet) bool { return p.from == 1 && p.payload[1] == 17 } // raftpb.MsgPreVote
	leader := w.leader()
	if leader.life != 2 {
		t.Fatalf("node %d leads", leader.life)
	}
	w.lives++
	w.add(w.lives, nil)
	w.lost = func(p packet) bool { return deaf(p.to) && len(leader.log.Status().Voters) == 3 }
	w.mustCommit("join 3")
	w.runFor(5 * election)
	if status := w.slots[0].log.Status(); !slices.Equal(status.Voters, ids(1, 2)) || !slices.Equal(leader.log.Status().Voters, ids(1, 3)) ||
		status.Last == status.Applied {
		t.Fatalf("node 1 has %+v", status)
	}
	return w
}

// TestPendingVoterCounts checks that node 1 needs the vote of node 3, which may already be a voter.
//
//	node 1  … i      i: node 3 becomes a voter
//	node 2  … i k    then loses its data
//	node 3  … i k    k is committed by nodes 2 and 3
func TestPendingVoterCounts(t *testing.T) {
	w := promotion(t, func(id consensus.ID) bool { return id == 1 })
	w.mustCommit("op 1")
	w.lost = func(p packet) bool { return p.from == 3 || p.to == 3 }
	w.loseDataAndNotify(w.slots[1])
	w.runFor(10 * election)
	if status := w.slots[0].log.Status(); w.slots[0].log.IsLeader() || status.Lost {
		t.Errorf("node 1 leads without node 3, or gives up: %+v", status)
	}
	w.lost = nil
	w.heal()

	w = promotion(t, func(id consensus.ID) bool { return id == 1 })
	w.mustCommit("op 1")
	w.lost = nil
	w.loseDataAndNotify(w.slots[1], w.slots[2])
	w.runFor(10 * election)
	if status := w.slots[0].log.Status(); w.slots[0].log.IsLeader() || !slices.Equal(status.Voters, ids(1, 2)) || !status.Lost {
		t.Errorf("node 1 led or goes on waiting, although two of perhaps three forgot: %+v", status)
	}
}

// TestPendingVoterIsAsked covers the case in which node 3 does not know that it is a voter either, and would never
// campaign.
func TestPendingVoterIsAsked(t *testing.T) {
	w := promotion(t, func(consensus.ID) bool { return true })
	if voters := w.slots[2].log.Status().Voters; !slices.Equal(voters, ids(1, 2)) {
		t.Fatalf("node 3 knows the voters %d", voters)
	}
	w.lost = nil
	w.loseDataAndNotify(w.slots[1])
	w.heal()
}

// TestDeathIsPersisted checks that MarkDead survives a restart.
func TestDeathIsPersisted(t *testing.T) {
	w := newCluster(t, 2, 100)
	leader := w.leader()
	w.runFor(election)
	s := w.others(leader)[0]
	w.loseData(leader)
	w.markDead(s, w.dead...)
	w.sync(s, len(s.unsynced))
	w.stop(s)
	w.boot(s)
	for range 10 {
		w.runFor(election)
		for _, wish := range slices.Clone(w.proposals) {
			w.propose(s, wish)
		}
	}
	if !s.log.IsLeader() || len(w.proposals) > 0 {
		t.Errorf("after its restart: %+v", s.log.Status())
	}
}

// TestDeadVoterReturns checks that messages from a dead incarnation are ignored if it returns with its old disk.
func TestDeadVoterReturns(t *testing.T) {
	w := newCluster(t, 2, 100)
	leader := w.leader()
	s := w.others(leader)[0]
	var beat packet
	w.lost = func(p packet) bool {
		if p.to == s.life {
			beat = p
		}
		return false
	}
	w.runFor(election)
	if result := s.log.Step(beat.from, beat.payload); result != consensus.Stepped {
		t.Fatalf("a message of the living: %d", result)
	}
	w.loseDataAndNotify(leader)
	if result := s.log.Step(beat.from, beat.payload); result != consensus.Ignored {
		t.Errorf("a message from a dead voter: %d", result)
	}
}

// TestDeadHalfKeepsTheLeader checks that a leader that hears from the surviving half keeps leading while the dead
// voters are still members.
func TestDeadHalfKeepsTheLeader(t *testing.T) {
	w := newCluster(t, 4, 100)
	leader := w.leader()
	w.runFor(election)
	term := leader.log.Status().Term
	w.loseDataAndNotify(w.others(leader)[1:]...)
	for range 10 {
		w.runFor(election)
		if status := leader.log.Status(); !leader.log.IsLeader() || status.Term != term || len(status.Voters) != 4 {
			t.Fatalf("after %v: %+v", w.now, status)
		}
	}
}

// TestDeathsAmongManyChangeLittle checks that a remaining majority decides as usual, and removes dead voters
// without waiting for a timeout.
func TestDeathsAmongManyChangeLittle(t *testing.T) {
	w := newCluster(t, 5, 100)
	old := w.leader()
	w.runFor(election)
	w.loseDataAndNotify(old, w.others(old)[0])
	leader := w.leader()
	for _, wish := range slices.Clone(w.proposals) {
		w.propose(leader, wish)
	}
	w.runFor(election / 2)
	if status := leader.log.Status(); !leader.log.IsLeader() || status.Lost || slices.Contains(status.Voters, w.dead[0]) {
		t.Errorf("after two deaths: %+v", status)
	}
	w.heal()
}

// TestNothingFollowsPendingChange checks that a leader appends nothing while it does not know which voters would
// decide it.
func TestNothingFollowsPendingChange(t *testing.T) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	w.mustCommit("leave 3")
	w.runFor(election / 2)                                                           // node 3 is alive, as far as the leader knows
	w.lost = func(p packet) bool { return p.to == leader.life && p.payload[1] == 4 } // raftpb.MsgAppResp
	for leader.log.Status().Last == leader.log.Status().Applied {
		w.runFor(heartbeat / 4)
	}
	last := leader.log.Status().Last
	w.propose(leader, "op 1")
	for _, s := range w.others(leader) {
		w.propose(s, "op 2")
	}
	w.runFor(heartbeat)
	if status := leader.log.Status(); !leader.log.IsLeader() || status.Last != last {
		t.Errorf("the log ended at %d: %+v", last, status)
	}
	w.lost = nil
	w.mustCommit("op 3")
}

// TestMarkDeadIsForOthers checks that MarkDead ignores the node itself and non-members.
func TestMarkDeadIsForOthers(t *testing.T) {
	w := newCluster(t, 1, 100)
	w.leader()
	w.add(9, nil)
	for _, s := range w.slots {
		had := fmt.Sprintf("%v %+v", s.disk, s.log.Status())
		w.markDead(s, s.life, 0, 1)
		w.sync(s, len(s.unsynced))
		if has := fmt.Sprintf("%v %+v", s.disk, s.log.Status()); has != had {
			t.Errorf("node %d had %s, has %s", s.life, had, has)
		}
	}
	w.mustCommit("op 1")
}

// TestRevivedVoterKeepsItsData checks that a voter does not conclude that it has lost the entries which the leader has
// acknowledged on its behalf.
func TestRevivedVoterKeepsItsData(t *testing.T) {
	for _, delay := range []time.Duration{0, heartbeat} { // after a delay, a heartbeat is pending in UnmarkDead
		w := newCluster(t, 2, 100)
		leader := w.leader()
		w.runFor(election)
		s := w.others(leader)[0]
		w.stop(s)
		w.markDead(leader, s.life)
		w.mustCommit("op 1")

		w.boot(s)
		w.now += delay
		w.act(leader, func() { leader.log.UnmarkDead(s.life) })
		w.mustCommit("op 2")
		w.runFor(election)
		if got, want := s.log.Status().Applied, leader.log.Status().Applied; got != want {
			t.Errorf("the voter has applied %d entries, want %d", got, want)
		}
	}
}
