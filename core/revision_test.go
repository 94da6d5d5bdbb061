package core_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// writeTwice applies change to all keys, checks that a retry has the same effects, and returns the last of them.
func (c *cluster) writeTwice(keys []string, change wire.Change, want wire.Status) wire.Effect {
	c.t.Helper()
	w := wire.Write{ID: fmt.Sprint(c.request), Changes: changeEach(keys, change)}
	status, first := c.write(w)
	_, second := c.write(w)
	if status != want || !second.Repeated || !reflect.DeepEqual(first.Effects, second.Effects) {
		c.t.Fatalf("%+v got %v %+v, and then %+v; want %v and a replay", change, status, first, second, want)
	}
	return first.Effects[len(first.Effects)-1]
}

// wantRevision checks the revision of keys in plain reads, and in a read with a quorum.
func (c *cluster) wantRevision(keys []string, want hlc.Time) {
	c.t.Helper()
	keys = slices.Sorted(slices.Values(keys))
	part, _ := wire.ReadPart(c.awaitResponse(c.startQuorumRead("n2", 1<<20, keys...)).Value)
	for _, key := range keys {
		listed, _ := part.Next()
		read := c.awaitResponse(c.get("n2", key, ""))
		if read.Clock != want || listed.Clock != want {
			c.t.Errorf("%s has the revision %v, and %v with a quorum; want %v", key, read.Clock, listed.Clock, want)
		}
	}
}

func TestRevisionsOfCommands(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		put := wire.Change{Action: wire.Put, Value: []byte("1")}
		last := c.writeTwice(keys, put, wire.StatusAnswered).Revision
		large := wire.Change{Action: wire.Put, Value: []byte(strings.Repeat("1", 2000))} // the record of a failure omits it
		for _, change := range []wire.Change{put, {Action: wire.Add}, {Action: wire.Touch, TTL: 600}, large} {
			change.Revision = last
			last = c.writeTwice(keys, change, wire.StatusAnswered).Revision
			c.wantRevision(keys, last)
			failure := c.writeTwice(keys, change, wire.StatusUnmet)
			check := c.writeTwice(keys, wire.Change{Action: wire.Check, Revision: last}, wire.StatusAnswered)
			if last <= change.Revision || failure.Revision != last || check.Revision != last {
				c.t.Errorf("%v followed %v; a failure found %v, and a check %v", last, change.Revision, failure.Revision, check.Revision)
			}
		}
	})
}

func TestRevisionOfWriteWithoutQuorum(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		w := wire.Write{Alone: true, Changes: changeEach(keys, wire.Change{Action: wire.Put, Value: []byte("1")})}
		for range 2 {
			_, outcome := c.write(w)
			c.wantRevision(keys, outcome.Effects[0].Revision)
		}
	})
}

func TestRevisionsRiseWithinOneEntry(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	w := wire.Write{Changes: []wire.Change{{Key: "a", Action: wire.Add, Amount: 1}}}
	first := c.request + 1
	for range 5 {
		c.do("n1", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)})
	}
	var last hlc.Time
	for id := first; id <= c.request; id++ {
		outcome, _ := wire.ReadOutcome(c.awaitResponse(id).Value)
		if effect := outcome.Effects[0]; effect.Revision <= last {
			t.Errorf("the value %s has the revision %v, want more than %v", effect.Value, effect.Revision, last)
		}
		last = outcome.Effects[0].Revision
	}
}

// The key leaves no trace, and then all nodes restart with clocks that are an hour behind.
func TestRevisionsRiseAfterCollectedTombstones(t *testing.T) {
	for _, end := range []wire.Change{{Action: wire.Delete}, {Action: wire.Touch, TTL: 1}} {
		c := newCluster(t, 3, 1, nil)
		c.advance(3 * time.Second)
		keys := []string{"a"}
		put := wire.Change{Action: wire.Put, Value: []byte("1")}
		c.writeTwice(keys, put, wire.StatusAnswered)
		last := c.writeTwice(keys, end, wire.StatusAnswered).Revision
		c.advanceUntil("the tombstones are gone", func() bool { return c.countTombstones() == 0 })
		for _, name := range c.names {
			c.crash(name)
			c.nodes[name].skew = -time.Hour
		}
		for _, name := range c.names {
			c.restart(name)
		}
		c.advance(5 * time.Second)
		if next := c.writeTwice(keys, put, wire.StatusAnswered).Revision; next <= last {
			t.Errorf("the revision %v follows %v", next, last)
		}
	}
}

func TestPreviousValues(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		largest := strings.Repeat("1", wire.MaxPreviousBytes)
		previous := ""
		for _, value := range []string{"1", largest, largest + "1"} {
			effect := c.writeTwice(keys, wire.Change{Action: wire.Put, Value: []byte(value), Previous: true}, wire.StatusAnswered)
			if string(effect.Value) != previous {
				c.t.Errorf("the previous value has %d bytes, want %d", len(effect.Value), len(previous))
			}
			previous = value
		}
		take := wire.Change{Action: wire.Delete, Previous: true}
		c.writeTwice(keys, take, wire.StatusUnfit)
		c.wantValues(keys, previous)

		c.writeTwice(keys, wire.Change{Action: wire.Put, Value: []byte(largest)}, wire.StatusAnswered)
		c.setPressure(core.RecordsFull, core.MemoryFree) // unlike other deletions, this one leaves its value in a record
		c.wantWriteStatus("n1", wire.Write{ID: "take", Changes: changeEach(keys, take)}, wire.StatusFull)
		c.wantValues(keys, largest)
	})
}

func TestLimitOfPreviousValues(t *testing.T) {
	c := newCluster(t, 2, 1, nil)
	c.advance(3 * time.Second)
	var changes []wire.Change
	for i := range wire.MaxPreviousChanges + 1 {
		changes = append(changes, wire.Change{Key: fmt.Sprint(i), Action: wire.Delete, Previous: true})
	}
	c.wantWriteStatus("n1", wire.Write{Changes: changes}, wire.StatusInvalid)
	c.wantWriteStatus("n1", wire.Write{Changes: changes[1:]}, wire.StatusAnswered)
}

func TestFingerprintCoversRevisionAndPrevious(t *testing.T) {
	forEachShape(t, nil, func(c *cluster, keys []string) {
		c.wantReplayed(wire.Write{ID: "a", Changes: changeEach(keys, wire.Change{Action: wire.Delete})}, false)
		for _, change := range []wire.Change{{Action: wire.Delete, Previous: true}, {Action: wire.Delete, Revision: 1}} {
			c.wantWriteStatus("n1", wire.Write{ID: "a", Changes: changeEach(keys, change)}, wire.StatusReused)
		}
	})
}

// A write that keeps an expiry time must not be restored with the revision of the write that has set it.
func TestBackupEntryHasNoEarlierRevision(t *testing.T) {
	first := hlc.At(1_000_000)
	expires := first + hlc.At(60_000)
	for _, later := range []hlc.Time{0, 1, hlc.At(300), hlc.At(2000), hlc.At(2300)} {
		e := core.BackupEntry{Time: first + later}
		e.SetExpiry(expires)
		isUnused := e.Time < first+later && e.Time.EndsMillisecond()
		if e.Time != first+later && !isUnused || e.Time.Millis()+1000*int64(e.TTL) != expires.Millis() {
			t.Errorf("a write at %v that expires at %v has the entry %+v", first+later, expires, e)
		}
	}
}
