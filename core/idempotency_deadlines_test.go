package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// endingStream is a stream with an end, whose calls add 1 to each of keys.
type endingStream struct {
	*cluster
	keys []string
	end  int64
}

func (c *cluster) deadlineIn(d time.Duration) int64 {
	now, _ := c.nodes["n1"].machine.DeadlineTime()
	return now + d.Milliseconds()
}

func (c *cluster) recordBytes() (sum uint64) {
	for _, n := range c.nodes {
		sum += n.machine.Stats().Records.Total()
	}
	return sum
}

func (c *cluster) wantNoRecords() {
	c.t.Helper()
	if size := c.recordBytes(); size != 0 {
		c.t.Errorf("the records still use %d bytes", size)
	}
}

func (s endingStream) call(n int) wire.Write { return s.callUntil(n, s.deadlineIn(5*time.Second)) }

func (s endingStream) callUntil(n int, deadline int64) wire.Write {
	w := addOnStream(n, s.keys)
	w.ID = fmt.Sprintf("%s0123456789abcdefABCDEF-%d.%d", wire.StreamIDPrefix, s.end, n)
	w.Deadline = deadline
	return w
}

func (s endingStream) release(last wire.Write, checksum uint64) {
	s.t.Helper()
	stream := wire.StreamRelease{ID: last.ID, Slot: shard.SlotOf(slices.Min(s.keys)), Checksum: checksum}
	s.wantWriteStatus("n2", wire.Write{Deadline: last.Deadline, Releases: []wire.StreamRelease{stream}}, wire.StatusAnswered)
}

func TestRecordExpiresAtEndOfStream(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		s := endingStream{c, keys, c.deadlineIn(12 * time.Second)}
		w := s.call(1)
		c.wantReplayed(w, false)
		c.advance(7 * time.Second)
		c.wantReplayed(w, true)
		c.advance(7 * time.Second)
		c.wantNoRecords()
		c.wantWriteStatus("n3", w, wire.StatusLate)
		c.wantWriteStatus("n3", s.call(1), wire.StatusLate) // its deadline is after the end
		w.Deadline = 0
		c.wantWriteStatus("n3", w, wire.StatusLate)
		c.wantValues(keys, "1")
		for _, name := range c.names {
			if open := c.openTransactions(name); open != 0 {
				c.t.Errorf("the late copies have left %d intents at %s", open, name)
			}
		}
	})
}

func TestCopyAfterReleaseIsLate(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		s := endingStream{c, keys, c.deadlineIn(time.Minute)}
		c.wantReplayed(s.call(4), false)
		last := s.call(9)
		c.wantReplayed(last, false)
		s.release(last, 4^9)
		for range 8 { // across the deadline
			c.wantWriteStatus("n3", last, wire.StatusLate)
		}
		c.wantNoRecords()
		c.wantValues(keys, "2")
	})
}

// Two processes that have resumed from one snapshot share a stream. One closes while the other still retries.
func TestReleaseKeepsCallOfAnotherProcess(t *testing.T) {
	for other, want := range map[int]wire.Status{6: wire.StatusReused, 12: wire.StatusAnswered} {
		forEachShape(t, nil, func(c *cluster, keys []string) {
			s := endingStream{c, keys, c.deadlineIn(time.Minute)}
			for _, n := range []int{4, min(other, 9), max(other, 9)} {
				c.wantReplayed(s.call(n), false)
			}
			s.release(s.call(9), 4^9)
			c.advance(8 * time.Second)
			c.wantWriteStatus("n3", s.call(other), want)
			c.wantValues(keys, "3")
		})
	}
}

func TestLateCopyAfterAllClocksGoBack(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	w := endingStream{c, nil, c.deadlineIn(3 * time.Second)}.call(1)
	w.Changes = putOnStream(1).Changes
	c.wantReplayed(w, false)
	c.wantWriteStatus("n1", wire.Write{Changes: putOnStream(2).Changes}, wire.StatusAnswered)
	c.advance(5 * time.Second)
	c.wantNoRecords()
	for _, name := range c.names {
		c.crash(name)
		c.nodes[name].skew = -time.Minute
	}
	for _, name := range c.names {
		c.restart(name)
	}
	c.advance(5 * time.Second)
	for _, name := range c.names {
		c.wantWriteStatus(name, w, wire.StatusLate)
	}
	c.wantValues([]string{"k"}, "2")
}

func TestReleaseAfterReshard(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		s := endingStream{c, keys, c.deadlineIn(time.Minute)}
		w := s.call(1)
		c.wantReplayed(w, false)
		c.do("n1", core.Request{Op: wire.OpReshard, Count: 1})
		c.advance(10 * time.Second)
		c.wantReplayed(w, true)
		s.release(w, 1)
		c.advance(2 * time.Second)
		c.wantNoRecords()
		c.wantWriteStatus("n4", w, wire.StatusLate)
	})
}

func TestNoDeadlinesWhileTimestampsAreAhead(t *testing.T) {
	c := newCluster(t, 1, 1, nil)
	n := c.nodes["n1"]
	n.skew = time.Hour
	c.advance(3 * time.Second)
	c.put("n1", "k", "1", "")
	n.skew = 0
	c.advance(3 * time.Second)
	if now, ok := n.machine.DeadlineTime(); now != 0 || !ok {
		t.Errorf("DeadlineTime() = %d, %t, want 0, true", now, ok)
	}
}
