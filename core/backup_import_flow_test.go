package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// slowLinks runs a cluster whose messages take time to arrive.
type slowLinks struct {
	*cluster
	delay   func(from, to string) time.Duration
	perByte time.Duration            // time for which a byte occupies its link
	free    map[string]time.Duration // when each link is idle again
	due     map[time.Duration][]envelope
}

// tick advances time by a millisecond.
func (l *slowLinks) tick() {
	l.now += time.Millisecond
	for _, e := range l.due[l.now] {
		l.deliver(e)
	}
	delete(l.due, l.now)
	for _, name := range l.names {
		for l.nodes[name].wake <= l.now {
			l.step(name, core.Input{Kind: core.InputWake})
		}
	}
	for _, e := range l.inflight {
		sent := max(l.now, l.free[e.link()]) + time.Duration(len(e.data))*l.perByte
		at := (sent + l.delay(e.from, e.to)).Truncate(time.Millisecond) + time.Millisecond
		l.free[e.link()], l.due[at] = sent, append(l.due[at], e)
	}
	l.inflight = nil
}

// startRestore returns a cluster of two shards, in which n1 has begun to import a backup with keys of the given size.
func startRestore(t *testing.T, keys, size int, end func(uint64) []core.Record, delay func(from, to string) time.Duration) *slowLinks {
	c := newCluster(t, 0, 0, nil)
	c.names, c.unchecked = []string{"n1", "n2", "n3", "n4"}, true
	value := []byte(strings.Repeat("1", size))
	for _, name := range c.names {
		c.nodes[name] = &node{name: name, config: core.Config{Address: name, View: c.names, ShardCount: 2}, syncTime: 2 * time.Millisecond}
		var log [][]core.Record
		if name == "n1" {
			records := end(uint64(keys))
			for i := range keys {
				records = append(records, core.ImportRecord(uint64(i+1), &core.BackupEntry{Key: fmt.Sprint("key", i), Value: value, Time: hlc.At(epochMillis)}))
			}
			log = append(log, records)
		}
		c.boot(name, log, core.Position(len(log)))
	}
	l := &slowLinks{cluster: c, delay: delay, free: map[string]time.Duration{}, due: map[time.Duration][]envelope{}}
	for c.nodes["n1"].machine.Configuration() == nil {
		l.tick()
	}
	return l
}

// finishRestore runs the cluster until n1 has imported all keys, calls each after every tick, and returns the time taken.
func (l *slowLinks) finishRestore(each func()) time.Duration {
	began := l.now
	for s := l.nodes["n1"].machine.Stats(); s.Restored < s.ToRestore && l.now < time.Minute; s = l.nodes["n1"].machine.Stats() {
		each()
		l.tick()
	}
	if n := l.probes[core.ProbeImportFailed]; n > 0 && len(l.cut) == 0 {
		l.t.Errorf("%d imports have failed", n)
	}
	return l.now - began
}

// With 64 imports in flight, each of these restores would take more than 10 s.
func TestRestoreFillsLongLinks(t *testing.T) {
	allFar := func(_, _ string) time.Duration { return 75 * time.Millisecond }
	oneFar := func(from, to string) time.Duration {
		if from == "n4" || to == "n4" {
			return allFar(from, to)
		}
		return 0
	}
	for _, test := range []struct {
		name  string
		end   func(uint64) []core.Record
		delay func(from, to string) time.Duration
	}{
		{"node backup", core.EndOfImportRecords, allFar},
		{"snapshot", core.EndOfSnapshotImportRecords, allFar},
		{"snapshot with near and far owners", core.EndOfSnapshotImportRecords, oneFar},
	} {
		if took := startRestore(t, 10_000, 100, test.end, test.delay).finishRestore(func() {}); took > 1800*time.Millisecond {
			t.Errorf("%s: the restore took %v, want at most 12 round trips of 150 ms", test.name, took)
		}
	}
}

// The imports must use links of 8 Mbit/s well, but not queue up in front of the messages for clients. Half of the
// 5 MB crosses the link from n1 to the other replica of its shard, for which a plain import does not wait.
func TestRestoreKeepsQueuesShort(t *testing.T) {
	l := startRestore(t, 5000, 1000, core.EndOfImportRecords, func(_, _ string) time.Duration { return 40 * time.Millisecond })
	l.perByte = time.Microsecond
	var queue time.Duration
	took := l.finishRestore(func() {
		for _, free := range l.free {
			queue = max(queue, free-l.now)
		}
	})
	if took > 4*time.Second || queue > 300*time.Millisecond {
		t.Errorf("the restore took %v, and delayed messages by up to %v; want at most 4s and 300ms", took, queue)
	}
}

// A cluster that serves during the import does not wait for a replica that is down.
func TestRestoreSkipsDownReplica(t *testing.T) {
	l := startRestore(t, 5000, 1000, core.EndOfImportRecords, func(_, _ string) time.Duration { return 40 * time.Millisecond })
	l.cut["n2->*"], l.cut["*->n2"] = true, true
	if took := l.finishRestore(func() {}); took > 7*time.Second {
		t.Errorf("the restore took %v, want little more than one ForwardTimeout", took)
	}
}

// Nor does it wait for a replica that drops the imported values, because its disk is low on space.
func TestRestoreSkipsLowDisk(t *testing.T) {
	l := startRestore(t, 1000, 1000, core.EndOfImportRecords, func(_, _ string) time.Duration { return 40 * time.Millisecond })
	l.nodes["n2"].space = core.DiskScarce
	if took := l.finishRestore(func() {}); took > 7*time.Second {
		t.Errorf("the restore took %v, want little more than one ForwardTimeout", took)
	}
}
