package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newClusterThatDrops returns a cluster in which n1 has just given up about half of its keys in a reshard. It needs
// several seconds to delete their records.
func newClusterThatDrops(t *testing.T) *cluster {
	c := newCluster(t, 4, 1, func(c *core.Config) { c.Limits.Dropped, c.CopyPause = 2, 2*time.Second })
	c.advance(3 * time.Second)
	for i := range 1000 {
		c.put("n1", fmt.Sprint("key", i), "1", "")
		c.settle()
	}
	c.do("n1", core.Request{Op: wire.OpReshard, Count: 2})
	c.advanceUntil("n1 drops keys", func() bool { return c.nodes["n1"].machine.LiveKeys() < 1000 })
	if n := c.surplusRecords("n1"); n < 400 {
		t.Fatalf("n1 has only %d records left to delete", n)
	}
	return c
}

// advanceUntil advances time until done returns true, for at most a minute.
func (c *cluster) advanceUntil(what string, done func() bool) {
	c.t.Helper()
	for deadline := c.now + time.Minute; !done(); c.advance(10 * time.Millisecond) {
		if c.now > deadline {
			c.t.Fatalf("waited a minute until %s", what)
		}
	}
}

// diskRecords returns the records that are on a node's disk, in the order of their keys.
func (c *cluster) diskRecords(name string) []core.Record {
	return slices.DeleteFunc(compacted(c.records(name)), func(r core.Record) bool { return len(r.Value) == 0 })
}

// surplusRecords returns the number of versions on a node's disk whose keys are not in its store.
func (c *cluster) surplusRecords(name string) (n int) {
	for _, r := range c.diskRecords(name) {
		if r.Key[0] == 'v' && c.nodes[name].machine.Lookup(string(r.Key[1:])) == nil {
			n++
		}
	}
	return n
}

func (c *cluster) wantRestorable(name string) {
	c.t.Helper()
	n := c.nodes[name]
	next, err := core.New(n.config, c.records(name), core.Position(len(n.log)))
	if err == nil {
		err = n.machine.CheckRestored(next)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// mostDeletions returns the largest number of versions that one step of a node has deleted from its disk.
func (c *cluster) mostDeletions(name string) (most int) {
	for _, step := range c.nodes[name].log {
		deletions := slices.DeleteFunc(slices.Clone(step), func(r core.Record) bool { return r.Key[0] != 'v' || len(r.Value) > 0 })
		most = max(most, len(deletions))
	}
	return most
}

// A restart continues the deletion, but not while the disk is full.
func TestDroppedRecordsAreDeletedInBoundedSteps(t *testing.T) {
	c := newClusterThatDrops(t)
	keys := c.nodes["n1"].machine.LiveKeys()
	for _, full := range []bool{false, true, false} {
		c.crash("n1")
		c.nodes["n1"].full = full
		c.restart("n1")
		if got := c.nodes["n1"].machine.LiveKeys(); got != keys {
			t.Fatalf("n1 has %d keys after a restart, want %d", got, keys)
		}
		c.advance(3 * time.Second)
		c.wantRestorable("n1")
	}
	c.advance(20 * time.Second)
	c.wantRestorable("n1")
	if left, most := c.surplusRecords("n1"), c.mostDeletions("n1"); left != 0 || most != 2 {
		t.Errorf("%d records are left, and a step deleted %d; want 0 and 2", left, most)
	}
}

// A restart would take the remaining records for current versions.
func TestRegainedSlotsLoseTheirOldRecords(t *testing.T) {
	c := newClusterThatDrops(t)
	keys := c.nodes["n1"].machine.LiveKeys()
	c.held["*->n1 state"] = true
	c.do("n1", core.Request{Op: wire.OpReshard, Count: 1})
	c.advance(time.Second)
	c.crash("n1")
	c.restart("n1")
	if got, left := c.nodes["n1"].machine.LiveKeys(), c.surplusRecords("n1"); got != keys || left != 0 {
		t.Errorf("n1 has %d keys and %d other records before the transfer, want %d and 0", got, left, keys)
	}
}

func TestBackupOmitsDroppedSlots(t *testing.T) {
	c := newClusterThatDrops(t)
	var keys uint64
	scanner := core.BackupScanner{Emit: func(*core.BackupEntry) error { keys++; return nil }}
	for _, r := range c.diskRecords("n1") {
		if err := scanner.Add(r); err != nil {
			t.Fatal(err)
		}
	}
	if want := c.nodes["n1"].machine.LiveKeys(); keys != want {
		t.Errorf("the backup has %d keys, want %d", keys, want)
	}
}
