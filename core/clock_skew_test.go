package core_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// wantLock creates key with a command unless it exists, and checks the status.
func (c *cluster) wantLock(node, key string, ttl uint32, want core.Status) core.Response {
	c.t.Helper()
	id := c.do(node, core.Request{Op: wire.OpPut, Key: key, Value: []byte("1"), TTL: ttl, If: core.Condition{Asked: true, Not: true}})
	c.advance(100 * time.Millisecond)
	r := c.replies[id]
	if r.Status != want {
		c.t.Fatalf("lock %s at %s: got %v %s, want %v", key, node, r.Status, r.Reason, want)
	}
	return r
}

// newClusterAfterPowerCut returns a cluster that holds the lock "held" for an hour. Only n1 is running again, with a
// wrong clock, and it has made a plain write.
func newClusterAfterPowerCut(t *testing.T, skew time.Duration) *cluster {
	t.Helper()
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.wantLock("n1", "held", 3600, wire.StatusCreated)
	for _, name := range c.names {
		c.crash(name)
	}
	c.nodes["n1"].skew = skew
	c.restart("n1")
	c.advance(5 * time.Second)
	c.put("n1", "x", "1", "")
	c.advance(time.Second)
	return c
}

func TestWrongClockAtBoot(t *testing.T) {
	for _, skew := range []time.Duration{8 * time.Hour, -8 * time.Hour, 9 * time.Second, -9 * time.Second} {
		t.Run(skew.String(), func(t *testing.T) {
			c := newClusterAfterPowerCut(t, skew)
			c.restart("n2")
			c.restart("n3")
			c.advance(3 * time.Second)
			c.wantLock("n2", "held", 3600, wire.StatusUnmet)
			c.wantLock("n2", "new", 3, wire.StatusCreated)
			c.advance(2500 * time.Millisecond)
			c.wantLock("n3", "new", 3, wire.StatusUnmet)
			c.advance(500 * time.Millisecond)
			c.wantLock("n3", "new", 3, wire.StatusCreated)

			c.advance(10 * time.Second)
			for _, name := range c.names {
				m := c.nodes[name].machine
				if held := m.Lookup("held"); held == nil || held.Deleted {
					t.Errorf("%s has expired the lock", name)
				}
				if m.Lookup("new") != nil {
					t.Errorf("%s has not dropped the tombstone", name)
				}
			}
		})
	}
}

// Two clocks that disagree make a quorum, but nobody knows the time.
func TestDisputedTime(t *testing.T) {
	for _, skew := range []time.Duration{8 * time.Hour, -8 * time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			c := newClusterAfterPowerCut(t, skew)
			c.restart("n2")
			c.advance(5 * time.Second)
			c.wantLock("n2", "permanent", 0, wire.StatusCreated)
			c.wantLock("n2", "held", 0, wire.StatusUnmet)
			c.wantReplayed(increment([]string{"n"}, "id", "ada"), false)
			if r := c.wantLock("n2", "new", 3, wire.StatusNoMajority); !strings.Contains(r.Reason, "synchronize") {
				t.Errorf("the reason %q has no remedy", r.Reason)
			}
			if got := c.nodes["n2"].machine.Stats().ClockDispute; got.Round(time.Second) != skew.Abs() {
				t.Errorf("n2 reports a dispute of %v", got)
			}

			c.restart("n3")
			c.advance(3 * time.Second)
			c.wantLock("n2", "new", 3, wire.StatusCreated)
			c.wantReplayed(increment([]string{"n"}, "id", "ada"), true)
		})
	}
}

// newClusterAroundShard returns a cluster of shards with three nodes each. owners are those of the key "lock".
func newClusterAroundShard(t *testing.T, shards int) (c *cluster, owners, others []string) {
	t.Helper()
	c = newCluster(t, 3*shards, shards, nil)
	c.advance(3 * time.Second)
	c.wantLock("n1", "lock", 1, wire.StatusCreated)
	for _, name := range c.names {
		if c.nodes[name].machine.Lookup("lock") != nil {
			owners = append(owners, name)
		} else {
			others = append(others, name)
		}
	}
	c.advance(2 * time.Second)
	return c, owners, others
}

// restartAlone stops all nodes, and starts the given ones with a clock error.
func (c *cluster) restartAlone(names []string, skew time.Duration) {
	for _, name := range c.names {
		c.crash(name)
	}
	for _, name := range names {
		c.nodes[name].skew = skew
		c.restart(name)
	}
	c.advance(6 * time.Second)
}

func TestFastShardKeepsLease(t *testing.T) {
	c, owners, others := newClusterAroundShard(t, 3)
	c.wantLock("n1", "lock", 3600, wire.StatusCreated)
	c.restartAlone(owners, 8*time.Hour)
	c.wantLock(owners[0], "lock", 0, wire.StatusUnmet)
	for _, name := range others {
		c.restart(name)
	}
	c.advance(3 * time.Second)
	c.wantLock(owners[0], "lock", 3600, wire.StatusUnmet)
}

func TestSlowShardDatesNothing(t *testing.T) {
	c, owners, others := newClusterAroundShard(t, 3)
	c.restartAlone(owners, -8*time.Hour)
	if r := c.wantLock(owners[0], "lock", 60, wire.StatusNoMajority); !strings.Contains(r.Reason, "start the missing nodes") {
		t.Errorf("the reason %q has no remedy", r.Reason)
	}
	c.wantWriteStatus(owners[0], increment([]string{"lock"}, "id", "ada"), wire.StatusNoMajority)
	reportsIt := func(name string) bool { return c.nodes[name].machine.Stats().TimeUnknown }
	if !slices.ContainsFunc(owners, reportsIt) {
		t.Error("no owner reports that the time is unknown")
	}

	for _, name := range others {
		c.restart(name)
	}
	c.advance(3 * time.Second)
	c.wantLeaseOnTime(owners[0])
	if slices.ContainsFunc(owners, reportsIt) {
		t.Error("an owner still reports that the time is unknown")
	}
}

func TestSlowShardCommitsWithDeadlines(t *testing.T) {
	c, owners, others := newClusterAroundShard(t, 3)
	c.restartAlone(owners, -8*time.Hour)
	callEndingIn := func(d time.Duration) wire.Write {
		now, _ := c.nodes[owners[0]].machine.DeadlineTime()
		end := now + d.Milliseconds()
		return endingStream{c, []string{"lock"}, end}.callUntil(1, end)
	}
	c.wantWriteStatus(owners[0], callEndingIn(9*time.Hour), wire.StatusNoMajority) // the window would cut its record short
	w := callEndingIn(time.Minute)
	c.wantWriteStatus(owners[0], w, wire.StatusAnswered)
	for _, name := range others {
		c.restart(name)
	}
	c.advance(70 * time.Second)
	c.wantWriteStatus(owners[1], w, wire.StatusLate)
	c.wantValues([]string{"lock"}, "1")
}

// wantLeaseOnTime checks that the key "lock" is free, and can be locked for three seconds.
func (c *cluster) wantLeaseOnTime(node string) {
	c.t.Helper()
	c.wantLock(node, "lock", 3, wire.StatusCreated)
	c.advance(2500 * time.Millisecond)
	c.wantLock(node, "lock", 3, wire.StatusUnmet)
	c.advance(500 * time.Millisecond)
	c.wantLock(node, "lock", 3, wire.StatusCreated)
}

func TestHalfOfTheClocksSuffice(t *testing.T) {
	c, owners, _ := newClusterAroundShard(t, 2)
	c.restartAlone(owners, 0)
	c.wantLeaseOnTime(owners[0])
}

func TestIsolatedShardKeepsTimeAcrossRestarts(t *testing.T) {
	c, owners, others := newClusterAroundShard(t, 3)
	for _, name := range others {
		c.crash(name)
	}
	for _, name := range owners {
		c.crash(name)
		c.nodes[name].skew = -time.Hour
		c.restart(name)
		c.advance(6 * time.Second)
	}
	c.wantLeaseOnTime(owners[0])
	for _, name := range owners {
		if off := c.nodes[name].machine.Stats().ClockError; off.Round(time.Second) != -time.Hour {
			t.Errorf("%s reports a clock error of %v", name, off)
		}
	}
}

// A node that misses the correction of most clocks does not wait for their next periodic notices.
func TestMissedClockCorrection(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	setClocks := func(skew time.Duration) {
		c.nodes["n1"].skew = skew
		c.nodes["n2"].skew = skew
		c.advance(1200 * time.Millisecond)
	}
	timeError := func() int64 { return c.nodes["n3"].machine.AgreedTimeMillis() - epochMillis - c.now.Milliseconds() }
	if setClocks(5 * time.Second); timeError() < 4000 {
		t.Fatalf("n3 is %d ms ahead, and has not followed the majority", timeError())
	}
	c.cut["*->n3 notice"] = true
	setClocks(0)
	clear(c.cut)
	if c.advance(600 * time.Millisecond); timeError() > 0 {
		t.Errorf("n3 is still %d ms ahead", timeError())
	}
}

// newClusterWithFastClock returns a cluster that has restarted without n3, and with one clock 5 s ahead.
func newClusterWithFastClock(t *testing.T, fast string) *cluster {
	t.Helper()
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.restartAlone([]string{fast}, 5*time.Second)
	c.restart(map[string]string{"n1": "n2", "n2": "n1"}[fast])
	c.advance(5 * time.Second)
	c.wantLock("n1", "first", 3, wire.StatusCreated) // clocks that still disagree do not hold it up
	return c
}

func TestLeaseAfterHiddenClockCorrection(t *testing.T) {
	for _, fast := range []string{"n1", "n2"} { // one of them is the follower
		c := newClusterWithFastClock(t, fast)
		c.cut["*->* notice"] = true
		c.nodes[fast].skew = 0
		c.advance(6 * time.Second)
		clear(c.cut)
		c.wantLeaseOnTime("n1")
	}
}

// advanceWithSlowNotices is like advance, but delays each notice to the node by at least delay.
func (c *cluster) advanceWithSlowNotices(d time.Duration, node string, delay time.Duration) {
	const tick = 100 * time.Millisecond
	c.held["*->"+node+" notice"] = true
	due := map[time.Duration][]envelope{}
	for end := c.now + d; c.now < end; {
		c.advance(tick)
		due[c.now+delay] = c.inflight
		c.inflight = nil
		for _, e := range due[c.now] {
			c.deliver(e)
		}
	}
	clear(c.held)
}

func TestSlowMemberConfirmsUpperBound(t *testing.T) {
	for _, test := range []struct {
		delay time.Duration
		want  core.Status
	}{
		{1500 * time.Millisecond, wire.StatusCreated},
		{4 * time.Second, wire.StatusNoMajority}, // too slow for the command
		{time.Minute, wire.StatusNoMajority},     // too slow for a reading
	} {
		t.Run(test.delay.String(), func(t *testing.T) {
			c, leader := newClusterWithFastClock(t, "n2"), "n1"
			if c.nodes[leader].machine.ShardLeader() != leader { // the follower must have the fast clock
				c, leader = newClusterWithFastClock(t, "n1"), "n2"
			}
			m := c.nodes[leader].machine
			c.advanceWithSlowNotices(time.Second, leader, test.delay)
			c.held["*->"+leader+" notice"] = true
			id := c.do(leader, core.Request{Op: wire.OpPut, Key: "lock", Value: []byte("1"), TTL: 3, If: core.Condition{Asked: true, Not: true}})
			c.advanceWithSlowNotices(6*time.Second, leader, test.delay)
			if r := c.replies[id]; r.Status != test.want {
				t.Errorf("got %v %s, want %v", r.Status, r.Reason, test.want)
			}
			if got, want := m.Stats().TimeUnknown, test.want == wire.StatusNoMajority; got != want {
				t.Errorf("TimeUnknown is %v, want %v", got, want)
			}
			c.advance(time.Second)
			if m.Stats().TimeUnknown {
				t.Error("the time is still unknown after the delay has ended")
			}
		})
	}
}

func TestAdoptedBoundOutlastsSuspendedMember(t *testing.T) {
	for _, delay := range []time.Duration{0, 800 * time.Millisecond} { // of the notice that the bound is adopted from
		c := newCluster(t, 5, 1, nil)
		c.advance(3 * time.Second)
		c.restartAlone([]string{"n3"}, -30*time.Second) // this leaves the lower bound of n1 far behind
		c.restart("n1")
		c.restart("n4")
		c.advance(3 * time.Second)
		c.crash("n3")
		c.crash("n4")
		c.advance(3 * time.Second)
		c.nodes["n2"].skew = -time.Hour
		c.restart("n2")
		c.advanceWithSlowNotices(3*time.Second, "n2", delay)

		suspended := c.nodes["n1"]
		suspended.paused = true
		c.advance(20 * time.Second)
		suspended.paused = false
		suspended.stoodStill = 20 * time.Second
		suspended.skew = -suspended.stoodStill
		c.advance(3 * time.Second)

		early := int64(math.MaxInt64)
		c.hooks.delivered = func(e envelope, m *wire.Message, _ bool) {
			if e.from == "n2" && e.kind == "notice" {
				early = epochMillis + c.now.Milliseconds() - m.Times.Latest
			}
		}
		c.advance(time.Second)
		if early > 0 {
			t.Errorf("delay %v: the upper bound is %d ms early", delay, early)
		}
	}
}

func TestIsolatedShardRefusesUnconfirmedTime(t *testing.T) {
	c, owners, others := newClusterAroundShard(t, 3)
	fast := others[:2]
	c.restartAlone(fast, 5*time.Second)
	for _, name := range owners {
		c.restart(name)
	}
	c.advance(6 * time.Second)
	for _, name := range fast {
		c.crash(name)
		c.nodes[name].skew = 0
	}
	c.advance(6 * time.Second)
	if r := c.wantLock(owners[0], "lock", 3, wire.StatusNoMajority); !strings.Contains(r.Reason, "start the missing nodes") {
		t.Errorf("the reason %q has no remedy", r.Reason)
	}
	if leader := c.nodes[owners[0]].machine.ShardLeader(); !c.nodes[leader].machine.Stats().TimeUnknown {
		t.Error("the leader does not report that the time is unknown")
	}
	for _, name := range fast {
		c.restart(name)
	}
	c.advance(3 * time.Second)
	c.wantLeaseOnTime(owners[0])
}

// The leader does not notice that both of its clocks have stood still. The responses to its barrier show it.
func TestSuspendedLeaderDatesLease(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.wantLock("n1", "first", 0, wire.StatusCreated)
	leader := c.nodes[c.nodes["n1"].machine.ShardLeader()]
	leader.paused = true
	c.advance(900 * time.Millisecond)
	leader.paused = false
	leader.stoodStill = 900 * time.Millisecond
	leader.skew = -leader.stoodStill
	c.cut["*->* notice"] = true

	want := epochMillis + c.now.Milliseconds() + 3000
	c.do(leader.name, core.Request{Op: wire.OpPut, Key: "lock", Value: []byte("1"), TTL: 3, If: core.Condition{Asked: true, Not: true}})
	c.advance(100 * time.Millisecond)
	clear(c.cut)
	c.advance(200 * time.Millisecond)
	if early := want - leader.machine.Lookup("lock").Expires().Millis(); early > 0 {
		t.Errorf("the lease ends %d ms early", early)
	}
}

func TestBoundsOfSuspendedMemberAreNotTrusted(t *testing.T) {
	c := newCluster(t, 5, 1, nil)
	c.advance(3 * time.Second)
	for _, name := range c.names[1:] {
		c.crash(name)
	}
	suspended := c.nodes["n1"]
	suspended.paused = true
	c.advance(time.Hour)
	suspended.paused = false
	suspended.stoodStill = time.Hour
	suspended.skew = -time.Hour
	c.restart("n2")
	c.advance(5 * time.Second)
	if got := c.nodes["n2"].machine.Stats().ClockDispute; got.Round(time.Second) != time.Hour {
		t.Errorf("n2 reports a dispute of %v, want an hour", got)
	}
}

func TestSmallClockErrorsKeepLargeClusterQuiet(t *testing.T) {
	c := newCluster(t, 30, 10, nil)
	c.advance(5 * time.Second)
	before := c.messagesPerNode(4 * time.Second)
	for _, name := range c.names[:12] {
		c.nodes[name].skew = 400 * time.Millisecond
	}
	c.advance(2 * time.Second)
	if after := c.messagesPerNode(4 * time.Second); after > 2*before {
		t.Errorf("the messages per node rise from %.1f to %.1f", before, after)
	}
}

// A node whose own clock is still ahead has no doubt, so it does not request the clocks that it has missed. In some of
// these runs it sends its regular notice while it is cut off, which must not count as a response.
func TestCorrectedClocksReachNodeThatWasCutOff(t *testing.T) {
	for wait := 2 * time.Second; wait < 10*time.Second; wait += time.Second {
		c := newCluster(t, 3, 1, nil)
		c.advance(3250 * time.Millisecond)
		c.restart("n3") // so that its estimate of the others' time never equals the stamp of one of their notices
		for _, name := range c.names {
			c.nodes[name].skew = 800 * time.Millisecond
		}
		c.advance(wait)
		c.nodes["n1"].skew = 0
		c.nodes["n2"].skew = 0
		c.cut["*->n3"] = true
		c.advance(1200 * time.Millisecond)
		clear(c.cut)
		c.advance(time.Second) // two heartbeat intervals

		c.do("n1", core.Request{Op: wire.OpPut, Key: "k", Value: []byte("1"), TTL: 1})
		c.advance(500 * time.Millisecond)
		id := c.get("n3", "k", "")
		c.advance(time.Millisecond)
		if c.replies[id].Status != wire.StatusFound {
			t.Errorf("clocks corrected after %s: k is %s after half of its time to live, want found", wait, c.answer(id))
		}
	}
}
