package watch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// keyIn returns a key with the given prefix in the shard with index i.
func (s *scene) keyIn(i int, prefix string) string {
	slots := &s.node.Configuration().Shards[i].Slots
	for !slots.Has(shard.SlotOf(prefix)) {
		prefix += "x"
	}
	return prefix
}

// ownerOf returns an owner of the shard with index i.
func (s *scene) ownerOf(i, owner int) *machineNode {
	return s.nodes[s.node.Configuration().Shards[i].Serving[owner]]
}

func (s *scene) want(c *testClient, events string) {
	s.t.Helper()
	s.settle()
	if got := c.received(true); got != events || c.ended.Load() {
		s.t.Errorf("got events %q, want %q; ended: %t", got, events, c.ended.Load())
	}
}

// A write of another key that only the watcher's node has must not bind the watcher to that node.
func TestResumeWithoutUnrelatedWrite(t *testing.T) {
	withCluster(t, 3, core.Config{}, func(s *scene) {
		s.put("w/a", "1")
		s.watch(Query{Prefix: "other"}, false)
		first := s.watch(Query{Prefix: "w/", Values: true}, false)
		s.isolate(s.node)
		s.put("other", "1")
		time.Sleep(2 * time.Second)

		s.node = s.nodes[1]
		s.write(core.Request{Op: wire.OpPut, Key: "w/b", Value: []byte("2"), Tokens: first.last().Token})
		s.want(s.watch(Query{Prefix: "w/", Values: true, LastEventID: first.last().ID}, false), "b=2")
	})
}

func TestWatcherIgnoresDependenciesOfOthers(t *testing.T) {
	withCluster(t, 6, core.Config{ShardCount: 2}, func(s *scene) {
		home := s.ownerOf(0, 0)
		s.node = home
		stuck := s.watch(Query{Prefix: "other"}, false)
		free := s.watch(Query{Prefix: "w/", Values: true}, false)
		s.node = s.ownerOf(1, 2)
		s.isolate(s.node)
		time.Sleep(4 * time.Second)
		s.put(s.keyIn(1, "other"), "1")

		s.node = home
		s.write(core.Request{Op: wire.OpPut, Key: s.keyIn(0, "other"), Value: []byte("1"), Tokens: s.token})
		s.put("w/a", "1")
		s.want(free, "a=1")
		s.want(stuck, "")
	})
}

func TestFeedsFetchOnlyWatchedKeys(t *testing.T) {
	withCluster(t, 4, core.Config{ShardCount: 2}, func(s *scene) {
		former := s.watch(Query{}, false)
		byPrefix := s.watch(Query{Prefix: "w/", Values: true}, false)
		byName := s.watch(Query{Keys: []string{"k", "w/b"}, Values: true}, false)
		former.cancel()
		time.Sleep(2 * time.Second)
		s.node.received.Store(0)
		s.node.queries.Store(0)
		const size = 10_000
		for i := range 50 {
			s.put(fmt.Sprint("k", i), strings.Repeat("1", size))
		}
		s.put("w/a", "1")
		s.settle()
		s.put("w/b", "2")
		s.want(byPrefix, "a=1, b=2")
		s.want(byName, "b=2")
		if bytes, queries := s.node.received.Load(), s.node.queries.Load(); bytes >= size || queries > 0 {
			t.Errorf("the node has received %d bytes, and the watchers have sent %d queries", bytes, queries)
		}
	})
}

func TestOnlyWatchesOfUnreadableKeyFail(t *testing.T) {
	withScene(t, func(s *scene) {
		query := Query{Prefix: "lost/", Values: true}
		open := s.watch(query, false)
		other := s.watch(Query{Prefix: "w/", Values: true}, false)
		s.node.unreadable.Store(new("lost/key"))
		s.put("lost/key", "1")
		time.Sleep(time.Second)
		s.put("w/a", "1")
		s.want(other, "a=1")

		query.LastEventID = open.last().ID
		resumed := s.watch(query, false)
		fresh := s.watch(Query{Keys: []string{"lost/key"}, Values: true}, false)
		time.Sleep(2 * shardTimeout)
		for name, c := range map[string]*testClient{"open": open, "resumed": resumed, "fresh": fresh} {
			if !c.ended.Load() || !strings.Contains(c.err.Error(), `"lost/key"`) {
				t.Errorf("the %s watch has not ended with an error that names the key", name)
			}
		}
		s.want(s.watch(Query{Prefix: "lost/", LastEventID: query.LastEventID}, false), "lost/key=")
		s.node.unreadable.Store(nil)
		s.want(s.watch(query, false), "lost/key=1")
	})
}

func TestResumeAfterDeletions(t *testing.T) {
	withCluster(t, 2, core.Config{}, func(s *scene) {
		s.put("w/a", "1")
		s.put("w/b", "1")
		s.write(core.Request{Op: wire.OpPut, Key: "w/c", Value: []byte("1"), TTL: 5})
		first := s.watch(Query{Prefix: "w/"}, false)
		first.cancel()
		resume := Query{Prefix: "w/", Values: true, LastEventID: first.last().ID}
		s.write(core.Request{Op: wire.OpDelete, Key: "w/a"})

		s.node = s.nodes[1]
		time.Sleep(9 * time.Minute)
		s.want(s.watch(resume, false), "-a -c")
		time.Sleep(2 * time.Minute)
		late := s.watch(resume, false)
		s.settle()
		s.want(late, "b=1")
	})
}

func TestStartOverAfterLostWrite(t *testing.T) {
	withCluster(t, 3, core.Config{}, func(s *scene) {
		s.put("w/a", "1")
		first := s.watch(Query{Prefix: "w/", Values: true}, false)
		s.isolate(s.node)
		s.put("w/a", "2")
		s.want(first, "a=1, a=2")
		first.cancel()
		resume := Query{Prefix: "w/", Values: true, LastEventID: first.last().ID}
		s.node.boot()
		s.isolate(nil)
		time.Sleep(20 * time.Second)

		s.node = s.nodes[1]
		second := s.watch(resume, false)
		s.want(second, "a=1")
		resume.LastEventID = second.last().ID
		s.want(s.watch(resume, false), "")
	})
}

// TestWidenFilter checks that a filter stays valid and small, and includes all its selectors.
func TestWidenFilter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var filter wire.Filter
		var added []wire.Selector
		for range rapid.IntRange(1, 3*maxSelectors).Draw(t, "count") {
			s := wire.Selector{Prefix: fmt.Sprint(rapid.IntRange(10, 99999).Draw(t, "prefix")), Exact: rapid.Bool().Draw(t, "exact")}
			filter = widenFilter(filter, s)
			added = append(added, s)
		}
		if _, err := wire.ReadListing(wire.AppendListing(nil, &wire.Listing{Filter: filter})); err != nil || len(filter) > maxSelectors {
			t.Fatalf("filter %v: %v", filter, err)
		}
		for _, s := range added {
			if !filter.Includes(s) || filter.Selects("other") {
				t.Fatalf("filter %v lacks %v, or selects all keys", filter, s)
			}
		}
	})
}

// TestBatchDelay checks that a feed pauses after many writes, but not after a single one.
func TestBatchDelay(t *testing.T) {
	for entries, want := range map[int]time.Duration{1: 0, 2 * busyEntries: maxBatchDelay + wakeDelay} {
		if got := batchDelay(entries, 1); got != want {
			t.Errorf("after %d writes the feed pauses for %v, want %v", entries, got, want)
		}
	}
}
