package consensus_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
)

// leader runs the world until all running members agree on one leader, and returns it.
func (w *world) leader() *slot {
	w.t.Helper()
	for range 200 {
		w.runFor(100 * time.Millisecond)
		for _, s := range w.slots {
			if s.log != nil && s.log.IsLeader() && !slices.ContainsFunc(w.slots, func(o *slot) bool {
				return o.log != nil && slices.Contains(w.known.members, o.life) && o.log.Status().Leader != s.life
			}) {
				return s
			}
		}
	}
	w.t.Fatalf("no leader:\n%s", w.describe())
	return nil
}

// others returns all slots except but.
func (w *world) others(but ...*slot) []*slot {
	return slices.DeleteFunc(slices.Clone(w.slots), func(s *slot) bool { return slices.Contains(but, s) })
}

func (w *world) stop(s *slot) {
	s.log, s.unsynced = nil, nil
}

func (w *world) sever(from, to *slot) { w.cut[[2]int{from.index, to.index}] = true }

// mustCommit repeats proposals until they are committed.
func (w *world) mustCommit(wishes ...string) {
	w.t.Helper()
	w.proposals = append(w.proposals, wishes...)
	for range 100 {
		for _, wish := range slices.Clone(w.proposals) {
			for _, s := range w.slots {
				if s.log != nil && s.log.IsLeader() {
					w.propose(s, wish)
				}
			}
		}
		w.runFor(100 * time.Millisecond)
		if len(w.proposals) == 0 {
			return
		}
	}
	w.t.Fatalf("%q do not come true:\n%s", w.proposals, w.describe())
}

func ids(from, to consensus.ID) []consensus.ID {
	var all []consensus.ID
	for id := from; id <= to; id++ {
		all = append(all, id)
	}
	return all
}

func TestGenesis(t *testing.T) {
	w := newCluster(t, 9, 100)
	for _, s := range w.slots {
		status := s.log.Status()
		if !slices.Equal(status.Voters, ids(1, 7)) || !slices.Equal(status.Learners, ids(8, 9)) ||
			status.Term != 1 || status.Applied != 1 || status.Last != 1 || status.LastTerm != 1 || status.Leader != 0 {
			t.Errorf("node %d begins with %+v", s.life, status)
		}
		if !slices.Equal(s.state.members, ids(1, 9)) || len(s.unsynced[0].records) == 0 {
			t.Errorf("node %d begins with %v and %d records", s.life, s.state, len(s.unsynced[0].records))
		}
		if s.log.Propose([]byte("op")) {
			t.Errorf("node %d takes a proposal without a leader", s.life)
		}
	}
}

func TestJoinerWaits(t *testing.T) {
	w := newCluster(t, 1, 100)
	w.add(2, nil)
	s := w.slots[1]
	if status := s.log.Status(); len(status.Voters) > 0 || status.Term != 0 || len(s.unsynced[0].records) > 0 {
		t.Errorf("a node that joins begins with %+v and %d records", status, len(s.unsynced[0].records))
	}
	for range 100 {
		w.now += election
		w.act(s, func() {})
	}
	if s.log.NextTickTime() != math.MaxInt64 || len(s.log.Status().Voters) > 0 || s.log.Status().Term != 0 {
		t.Errorf("it does something by itself: due %v, %+v", s.log.NextTickTime(), s.log.Status())
	}
	w.lives = 2
	w.mustCommit("join 2")
	w.runFor(5 * time.Second)
	if status := s.log.Status(); !slices.Equal(status.Voters, ids(1, 2)) || s.log.NextTickTime() == math.MaxInt64 {
		t.Errorf("after it joined: due %v, %+v", s.log.NextTickTime(), status)
	}
}

// TestAloneAtOnce checks that a sole voter leads without waiting for an election timeout.
func TestAloneAtOnce(t *testing.T) {
	w := newCluster(t, 1, 100)
	s := w.slots[0]
	w.act(s, func() {})
	w.propose(s, "op 1")
	if !s.log.IsLeader() || len(s.state.applied) != 1 {
		t.Errorf("after two steps at one time: %+v", s.log.Status())
	}
	if s.log.Propose(nil) {
		t.Error("an empty proposal is taken")
	}
}

// TestFirstFounderLeadsAtOnce checks that a new cluster does not wait for an election timeout, and that the first
// initial member retries until enough others have started.
func TestFirstFounderLeadsAtOnce(t *testing.T) {
	w := newCluster(t, 3, 100)
	first := w.slots[0]
	w.runFor(heartbeat)
	if !first.log.IsLeader() {
		t.Errorf("after one interval: %+v", first.log.Status())
	}
	w = newCluster(t, 3, 100)
	first = w.slots[0]
	late := w.others(first)
	for _, s := range late {
		w.stop(s)
	}
	w.runFor(election / 2)
	for _, s := range late {
		w.boot(s)
	}
	w.runFor(2 * heartbeat)
	if term := first.log.Status().Term; !first.log.IsLeader() || term != 2 {
		t.Errorf("two intervals after the others began it is in term %d, leading: %v", term, first.log.IsLeader())
	}
	// Afterwards it has no special role.
	w.stop(first)
	w.leader()
	w.boot(first)
	w.act(first, func() {})
	if due := first.log.NextTickTime() - w.now; due < election {
		t.Errorf("when it returns it stands after %v", due)
	}
}

// TestFirstFounderWaitsForVotes checks that it is elected even if votes take longer than a heartbeat interval.
func TestFirstFounderWaitsForVotes(t *testing.T) {
	w := newCluster(t, 3, 100)
	first := w.slots[0]
	for range 20 {
		late := w.inFlight
		w.inFlight = nil
		w.now += heartbeat * 3 / 4
		for _, s := range w.slots {
			w.act(s, func() {})
		}
		for _, p := range late {
			w.deliver(p)
		}
		for _, s := range w.slots {
			w.sync(s, len(s.unsynced))
		}
	}
	if status := first.log.Status(); !first.log.IsLeader() || status.Term != 2 {
		t.Errorf("it is in term %d, leading: %v", status.Term, first.log.IsLeader())
	}
}

// TestFirstFounderIsDown checks that the others eventually elect another leader.
func TestFirstFounderIsDown(t *testing.T) {
	w := newCluster(t, 3, 100)
	w.stop(w.slots[0])
	leader := w.leader()
	if w.now < election || w.now > 4*election {
		t.Errorf("node %d leads after %v", leader.life, w.now)
	}
}

// TestDeafLeader checks that a leader that can send but not receive steps down.
func TestDeafLeader(t *testing.T) {
	w := newCluster(t, 3, 100)
	deaf := w.leader()
	for _, s := range w.others(deaf) {
		w.sever(s, deaf)
	}
	w.runFor(3 * election)
	if deaf.log.IsLeader() {
		t.Error("the deaf leader still leads")
	}
	w.runFor(3 * election)
	for _, s := range w.others(deaf) {
		if leader := s.log.Status().Leader; leader == 0 || leader == deaf.life {
			t.Errorf("node %d follows %d", s.life, leader)
		}
	}
}

// TestIsolatedVoterCausesNoElection checks that a voter cut off from the leader wins no votes from nodes that still hear
// the leader.
func TestIsolatedVoterCausesNoElection(t *testing.T) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	lonely := w.others(leader)[0]
	w.sever(leader, lonely)
	w.sever(lonely, leader)
	term := leader.log.Status().Term
	w.runFor(20 * election)
	if s := leader.log.Status(); !leader.log.IsLeader() || s.Term != term {
		t.Errorf("it led in term %d, now: %+v", term, s)
	}
	w.healLink()
	w.mustCommit("op 1")
	w.runFor(election)
	if len(lonely.state.applied) != 1 {
		t.Errorf("the voter does not catch up: %+v", lonely.log.Status())
	}
}

// TestPromotion checks that a silent or lagging learner is not promoted.
func TestPromotion(t *testing.T) {
	const appendMessage = 3 // raftpb.MsgApp
	for name, hinder := range map[string]func(w *world, learner *slot){
		"silent": func(w *world, learner *slot) {
			w.stop(learner)
			w.runFor(2 * election)
		},
		"behind": func(w *world, learner *slot) {
			w.lost = func(p packet) bool { return p.to == learner.life && p.payload[1] == appendMessage }
			w.mustCommit("op 1")
		},
	} {
		w := newCluster(t, 8, 100)
		leader := w.leader()
		hinder(w, w.slots[7])
		w.mustCommit(fmt.Sprintf("leave %d", w.others(leader)[0].life))
		w.runFor(5 * election)
		if voters := leader.log.Status().Voters; len(voters) != 6 || slices.Contains(voters, 8) {
			t.Errorf("%s: voters are %d", name, voters)
		}
		w.lost = nil
		w.heal()
		if voters := w.leader().log.Status().Voters; len(voters) != 7 || !slices.Contains(voters, 8) {
			t.Errorf("%s no more: voters are %d", name, voters)
		}
	}
}

// TestLearnerForgetsSilentLeader checks that a learner stops sending proposals to a silent leader.
func TestLearnerForgetsSilentLeader(t *testing.T) {
	w := newCluster(t, 8, 100)
	leader := w.leader()
	learner := w.slots[7]
	for _, s := range w.others(learner) {
		w.sever(s, learner)
	}
	if learner.log.Status().Leader != leader.life || !learner.log.Propose([]byte("op 1")) {
		t.Fatalf("the learner knows no leader: %+v", learner.log.Status())
	}
	w.runFor(3 * election)
	if learner.log.Status().Leader != 0 || learner.log.Propose([]byte("op 2")) {
		t.Errorf("the learner holds on to %+v", learner.log.Status())
	}
}

// TestOverwritten checks that entries overwritten by a new leader are deleted from the disk, even if the new log is
// shorter.
func TestOverwritten(t *testing.T) {
	w := newCluster(t, 3, 100)
	old := w.leader()
	for _, s := range w.others(old) {
		w.sever(old, s)
		w.sever(s, old)
	}
	for i := range 5 {
		w.propose(old, fmt.Sprintf("op %d", i))
	}
	w.runFor(5 * election)
	had := old.log.Status().Last
	w.healLink()
	w.leader()
	w.runFor(election)
	if last := old.log.Status().Last; last >= had || len(old.disk) != int(last)-1+2 {
		t.Errorf("the log ended at %d, ends at %d and has %d records", had, last, len(old.disk))
	}
	w.stop(old)
	w.boot(old)
	w.mustCommit("op 9")
}

// TestMajorityIsKept checks that a live voter is not removed if the remaining live voters would lack a majority.
func TestMajorityIsKept(t *testing.T) {
	w := newCluster(t, 5, 100)
	w.leader()
	down := w.slots[3:]
	for _, s := range down {
		w.stop(s)
	}
	w.runFor(2 * election)
	leader := w.leader()
	leaving := w.others(append(down, leader)...)[0]
	w.mustCommit(fmt.Sprintf("leave %d", leaving.life))
	w.runFor(5 * election)
	// A new leader does not know yet which voters are silent.
	w.stop(leader)
	w.boot(leader)
	next := w.leader()
	w.runFor(5 * election)
	if voters := next.log.Status().Voters; !slices.Equal(voters, ids(1, 5)) {
		t.Errorf("voters are %d", voters)
	}
	w.mustCommit("op 1") // there is still a majority
	w.heal()
	if voters := w.leader().log.Status().Voters; len(voters) != 4 || slices.Contains(voters, leaving.life) {
		t.Errorf("voters are %d", voters)
	}
}

// TestNewLeaderStaysForMajority checks that a leader does not count on a voter from which it has yet to hear.
func TestNewLeaderStaysForMajority(t *testing.T) {
	w := newCluster(t, 3, 100)
	w.stop(w.leader())
	next := w.leader()
	w.mustCommit(fmt.Sprintf("leave %d", next.life))
	w.runFor(5 * election)
	if voters := next.log.Status().Voters; !slices.Equal(voters, ids(1, 3)) {
		t.Fatalf("voters are %d", voters)
	}
	w.mustCommit("op 1")
}

// TestRecentFailureKeepsVoters checks that a leader does not count on a voter that failed just before a removal.
func TestRecentFailureKeepsVoters(t *testing.T) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	w.runFor(2 * election)
	w.stop(w.others(leader)[0])
	w.mustCommit(fmt.Sprintf("leave %d", leader.life))
	w.runFor(5 * election)
	if voters := leader.log.Status().Voters; !slices.Equal(voters, ids(1, 3)) {
		t.Fatalf("voters are %d", voters)
	}
	w.mustCommit("op 1")
}

// TestSilentGoFirst checks that of two voters to remove, the silent one is removed before the live one.
func TestSilentGoFirst(t *testing.T) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	others := w.others(leader)
	alive, silent := others[0], others[1] // the live one has the lower ID
	w.stop(silent)
	w.runFor(2 * election)
	w.mustCommit(fmt.Sprintf("leave %d", alive.life), fmt.Sprintf("leave %d", silent.life), "op 1")
	w.runFor(5 * election)
	if voters := leader.log.Status().Voters; !slices.Equal(voters, []consensus.ID{leader.life}) {
		t.Errorf("voters are %d", voters)
	}
}

// TestLeaderLeavesLast checks that a leader completes all other membership changes before it removes itself.
func TestLeaderLeavesLast(t *testing.T) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	for range 3 {
		w.lives++
		w.add(w.lives, nil)
	}
	w.mustCommit("join 4", "join 5", "join 6", "leave 1", "leave 2", "leave 3")
	for range 1000 {
		w.runFor(25 * time.Millisecond)
		if !leader.log.IsLeader() {
			break
		}
	}
	if status := leader.log.Status(); !slices.Equal(status.Voters, ids(4, 6)) {
		t.Errorf("when the leader goes, it leaves %+v", status)
	}
	w.mustCommit("op 1")
	w.runFor(5 * election)
	if leader := leader.log.Status().Leader; leader != 0 {
		t.Errorf("who left still believes in leader %d", leader)
	}
}

// TestRollback checks that a disk that lost durable data is detected.
func TestRollback(t *testing.T) {
	w := newCluster(t, 3, 100)
	w.forgetful = true
	leader := w.leader()
	w.mustCommit("op 1", "op 2")
	follower := w.others(leader)[0]
	old, had := maps.Clone(follower.disk), follower.durable
	w.mustCommit("op 3")
	w.runFor(election)
	w.stop(follower)
	follower.disk, follower.durable = old, had
	w.boot(follower)
	w.runFor(election / 2)
	if w.counts["rollback"] == 0 {
		t.Errorf("rollback not detected: %+v", follower.log.Status())
	}
}

// TestTwoLeadersInOneTerm covers a voter that forgets its vote, and elects another leader in the same term. The entries
// of both leaders have equal indexes and terms, so Raft alone treats them as identical.
func TestTwoLeadersInOneTerm(t *testing.T) {
	w := newCluster(t, 3, 100)
	w.forgetful = true
	first, liar, third := w.slots[0], w.slots[1], w.slots[2]
	w.sync(liar, len(liar.unsynced))
	old, had := maps.Clone(liar.disk), liar.durable
	w.stop(third)
	w.leader()
	term := first.log.Status().Term
	w.stop(liar)
	w.propose(first, "lost")
	w.runFor(heartbeat)
	w.stop(first)
	delete(w.leaders, term)

	liar.disk, liar.durable = old, had
	w.boot(liar)
	w.boot(third)
	if second := w.leader().log.Status().Term; second != term {
		t.Fatalf("the second leader has term %d, want %d", second, term)
	}
	w.mustCommit("op 1")
	w.boot(first)
	w.runFor(election / 2)
	if w.counts["rollback"] == 0 {
		t.Errorf("second leader not detected: %+v", first.log.Status())
	}
}

// TestRollbackToOtherEntries covers a disk that rolls back to entries of an earlier leader, which no other node has.
// The leader knows only how many entries the node had, so the old ones could be mistaken for them.
func TestRollbackToOtherEntries(t *testing.T) {
	w := newCluster(t, 3, 100)
	w.forgetful = true
	liar := w.leader()
	others := w.others(liar)
	for _, n := range others {
		w.stop(n)
	}
	for _, op := range []string{"lost 1", "lost 2", "lost 3", "lost 4"} {
		w.propose(liar, op)
	}
	w.runFor(election / 2)
	old, had := maps.Clone(liar.disk), liar.durable
	w.stop(liar)
	for _, n := range others {
		w.boot(n)
	}
	w.leader()
	w.mustCommit("op 1")
	w.boot(liar)
	w.runFor(5 * election)
	w.stop(liar)
	liar.disk, liar.durable = old, had
	w.boot(liar)
	w.runFor(5 * election)
	w.mustCommit("op 2")
	w.runFor(election)
	if w.counts["rollback"] == 0 {
		t.Errorf("rollback not detected: %+v", liar.log.Status())
	}
}

// TestOneHop checks that a proposal is not forwarded again by a node that is not the leader.
func TestOneHop(t *testing.T) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	follower := w.others(leader)[0]
	w.propose(follower, "op 1")
	forwarded := slices.Clone(follower.unsynced[len(follower.unsynced)-1].messages)
	w.runFor(election)
	if len(forwarded) != 1 || forwarded[0].To != leader.life || len(leader.state.applied) != 1 {
		t.Fatalf("%d messages forward a proposal; applied: %v", len(forwarded), leader.state.applied)
	}
	w.stop(leader)
	w.leader()
	w.boot(leader)
	w.leader()
	if result := leader.log.Step(follower.life, forwarded[0].Payload); result != consensus.Ignored {
		t.Errorf("a former leader takes a proposal: %d", result)
	}
	other := w.others(leader, follower)[0]
	if result := other.log.Step(follower.life, forwarded[0].Payload); result != consensus.Misdirected {
		t.Errorf("a message for another incarnation: %d", result)
	}
	for _, payload := range [][]byte{nil, {}, {9}, forwarded[0].Payload[:5]} {
		if result := other.log.Step(follower.life, payload); result != consensus.Malformed {
			t.Errorf("payload %x: %d", payload, result)
		}
	}
	if result := leader.log.Step(leader.life, forwarded[0].Payload); result != consensus.Malformed {
		t.Errorf("a message of oneself: %d", result)
	}
}

// TestBounds checks that the records and a leader's uncommitted entries are bounded.
func TestBounds(t *testing.T) {
	w := newCluster(t, 2, 8)
	for i := range 300 {
		w.mustCommit(fmt.Sprintf("op %d", i))
	}
	w.runFor(election)
	for _, s := range w.slots {
		if len(s.disk) > 8+2+2 {
			t.Errorf("node %d has %d records", s.life, len(s.disk))
		}
		w.stop(s)
		w.boot(s)
	}
	leader := w.leader()
	w.stop(w.others(leader)[0])
	taken := 0
	for taken < 100 && leader.log.Propose(bytes.Repeat([]byte("x"), 256<<10)) {
		taken++
	}
	if taken > 17 {
		t.Errorf("a leader without a majority takes %d proposals of 256 KiB", taken)
	}
}

// TestRepeatedProposals checks that a leader appends a repeated proposal once while it is uncommitted, and again
// after its commit.
func TestRepeatedProposals(t *testing.T) {
	w := newCluster(t, 2, 100)
	w.mustCommit("op 0")
	leader := w.leader()
	follower := w.others(leader)[0]
	before := leader.log.Status().Last
	w.sever(leader, follower)
	for range 3 {
		w.propose(leader, "op 1")
		w.propose(follower, "op 1")
		w.propose(follower, "op 2")
		w.runFor(10 * time.Millisecond)
	}
	w.propose(leader, "op 0")
	if grown := leader.log.Status().Last - before; grown != 3 {
		t.Errorf("the log has grown by %d entries, want 3", grown)
	}
}

// TestUpdatedProposals checks that a leader holds at most one uncommitted proposal of those that repeat each other.
func TestUpdatedProposals(t *testing.T) {
	w := newCluster(t, 2, 100)
	w.updates = true
	w.mustCommit("a 0")
	leader := w.leader()
	follower := w.others(leader)[0]
	before := leader.log.Status().Last
	w.sever(leader, follower)
	for i := 1; i <= 3; i++ {
		w.propose(leader, fmt.Sprint("a ", i))
		w.propose(follower, fmt.Sprint("b ", i))
		w.runFor(10 * time.Millisecond)
	}
	if grown := leader.log.Status().Last - before; grown != 2 {
		t.Errorf("the log has grown by %d entries, want 2", grown)
	}
}

// TestBytesAskForCompaction checks that a few large entries trigger compaction.
func TestBytesAskForCompaction(t *testing.T) {
	w := newCluster(t, 1, 1000)
	leader := w.leader()
	for i := range 5 {
		w.mustCommit(fmt.Sprintf("op %d %s", i, bytes.Repeat([]byte("x"), 300<<10)))
	}
	if w.counts["compaction"] != 1 {
		t.Errorf("%d compactions, at %+v", w.counts["compaction"], leader.log.Status())
	}
}

func TestConfigErrors(t *testing.T) {
	good := consensus.Config{
		Self: 1, Founders: ids(1, 3), HeartbeatInterval: heartbeat, ElectionTimeout: election,
		Random: rand.New(rand.NewPCG(1, 1)),
	}
	for name, change := range map[string]func(*consensus.Config){
		"nobody":           func(c *consensus.Config) { c.Self = 0 },
		"reserved":         func(c *consensus.Config) { c.Self = math.MaxUint64 },
		"unsorted":         func(c *consensus.Config) { c.Founders = []consensus.ID{2, 1} },
		"repeated":         func(c *consensus.Config) { c.Founders = []consensus.ID{1, 1} },
		"zero founder":     func(c *consensus.Config) { c.Founders = []consensus.ID{0, 1} },
		"no heartbeats":    func(c *consensus.Config) { c.HeartbeatInterval = 0 },
		"hasty elections":  func(c *consensus.Config) { c.ElectionTimeout = heartbeat },
		"no jitter":        func(c *consensus.Config) { c.Random = nil },
		"negative compact": func(c *consensus.Config) { c.CompactAfter = -1 },
		"negative limit":   func(c *consensus.Config) { c.Limits.Inflight = -1 },
	} {
		config := good
		change(&config)
		if _, err := consensus.New(config, nil); !errors.Is(err, consensus.ErrConfig) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := consensus.New(good, nil); err != nil {
		t.Error(err)
	}
}

// TestRecordErrors removes and corrupts each record of a log.
func TestRecordErrors(t *testing.T) {
	w := newCluster(t, 1, 100)
	w.leader()
	w.mustCommit("op 1", "op 2", "op 3")
	config := consensus.Config{
		Self: 1, HeartbeatInterval: heartbeat, ElectionTimeout: election, Random: rand.New(rand.NewPCG(1, 1)),
	}
	disk := w.slots[0].disk
	try := func(name string, change func(disk map[string][]byte), fails bool) {
		t.Helper()
		changed := maps.Clone(disk)
		change(changed)
		var records []consensus.Record
		for key, value := range changed {
			records = append(records, consensus.Record{Key: []byte(key), Value: value})
		}
		if _, err := consensus.New(config, records); errors.Is(err, consensus.ErrRecords) != fails {
			t.Errorf("%s: %v", name, err)
		}
	}
	try("nothing", func(map[string][]byte) {}, false)
	for key, value := range disk {
		entry := key[0] == 'e' && key != slices.Max(slices.Collect(maps.Keys(disk)))
		try("without "+key, func(d map[string][]byte) { delete(d, key) }, key[0] != 'e' || entry)
		try("empty "+key, func(d map[string][]byte) { d[key] = nil }, true)
		try("short "+key, func(d map[string][]byte) { d[key] = value[:len(value)-1] }, true)
		try("other version of "+key, func(d map[string][]byte) { d[key] = append([]byte{2}, value[1:]...) }, true)
		try("long "+key, func(d map[string][]byte) { delete(d, key); d[key+"x"] = value }, true)
	}
	try("unknown", func(d map[string][]byte) { d["z"] = []byte{1} }, true)
	try("no key", func(d map[string][]byte) { d[""] = []byte{1} }, true)
}

// idle returns the leader of an idle cluster of three.
func idle(t testing.TB) (*world, *consensus.Log) {
	w := newCluster(t, 3, 100)
	leader := w.leader()
	w.runFor(heartbeat / 2)
	return w, leader.log
}

func TestIdleAllocatesNothing(t *testing.T) {
	w, l := idle(t)
	var out consensus.Output
	desired := ids(1, 3)
	if n := testing.AllocsPerRun(100, func() {
		l.Tick(w.now)
		l.Ready(&out)
		l.ReconcileMembers(desired)
	}); n != 0 || len(out.Messages) > 0 {
		t.Errorf("%v allocations, %d messages", n, len(out.Messages))
	}
}

func BenchmarkIdle(b *testing.B) {
	w, l := idle(b)
	var out consensus.Output
	for b.Loop() {
		l.Tick(w.now)
		l.Ready(&out)
	}
}

// BenchmarkCommit proposes, persists and commits an entry of 100 bytes in a cluster of three.
func BenchmarkCommit(b *testing.B) {
	var out [3]consensus.Output
	var logs [3]*consensus.Log
	for i := range logs {
		l, err := consensus.New(consensus.Config{
			Self: consensus.ID(i + 1), Founders: ids(1, 3), HeartbeatInterval: heartbeat, ElectionTimeout: election,
			Random: rand.New(rand.NewPCG(1, uint64(i))),
		}, nil)
		if err != nil {
			b.Fatal(err)
		}
		logs[i] = l
	}
	exchange := func() {
		for busy := true; busy; {
			busy = false
			for i, l := range logs {
				out[i].Reset()
				l.Ready(&out[i])
				for _, m := range out[i].Messages {
					logs[m.To-1].Step(consensus.ID(i+1), m.Payload)
					busy = true
				}
				if out[i].Compact {
					l.Compact([]byte("state"), &out[i])
				}
			}
		}
	}
	now := time.Duration(0)
	for !logs[0].IsLeader() && !logs[1].IsLeader() && !logs[2].IsLeader() {
		now += heartbeat
		for _, l := range logs {
			l.Tick(now)
		}
		exchange()
	}
	leader := logs[slices.IndexFunc(logs[:], (*consensus.Log).IsLeader)]
	data := bytes.Repeat([]byte("x"), 100)
	before := leader.Status().Applied
	b.ReportAllocs()
	n := uint64(0)
	for b.Loop() {
		if !leader.Propose(data) {
			b.Fatal("not proposed")
		}
		exchange()
		n++
	}
	if done := leader.Status().Applied - before; done != n {
		b.Fatalf("%d of %d committed", done, n)
	}
}

// TestRollbackOfUncommittedEntries covers a follower that has lost entries which it acknowledged, but which are not
// committed. Heartbeats do not reveal that loss, and the leader never sends entries that were acknowledged.
func TestRollbackOfUncommittedEntries(t *testing.T) {
	w := newCluster(t, 5, 100)
	w.forgetful = true
	leader := w.leader()
	w.mustCommit("op 1")
	w.runFor(election)
	others := w.others(leader)
	liar := others[0]
	old, had := maps.Clone(liar.disk), liar.durable
	for _, n := range others[1:] {
		w.stop(n)
	}
	w.propose(leader, "lost")
	w.runFor(election / 10)
	w.stop(liar)
	liar.disk, liar.durable = old, had
	w.boot(liar)
	w.propose(leader, "op 2")

	// The network duplicates every message, which turns an endless exchange into a storm.
	for range 16 {
		w.inFlight = append(w.inFlight, w.inFlight...)
		if w.runFor(time.Millisecond); len(w.inFlight) > 100 {
			t.Fatalf("%d messages are in flight at %v", len(w.inFlight), w.now)
		}
	}
	if !leader.log.IsLeader() {
		t.Fatal("the leader stepped down too early for this test")
	}
}
