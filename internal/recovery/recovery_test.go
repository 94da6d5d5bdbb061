package recovery

import (
	"errors"
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestLastWriteWins(t *testing.T) {
	c := newCluster(3, 1)
	p := wantKeys(t, "a=2 b=1 c=1",
		newDisk(c, 1).with(write("a", "1", dot(1, 1), 1), write("b", "1", dot(1, 2), 2), write("d", "1", dot(1, 3), 3)),
		newDisk(c, 2).with(write("a", "2", dot(2, 1), 2), write("c", "1", dot(2, 2), 3), write("d", "", dot(2, 3), 9)))
	wantWarnings(t, p, "shard 1 is missing the data of n3, so its plain writes")
	if p.Clock <= hlc.At(9000) || p.Report.Keys != 3 || p.Report.Disks[0].Note != "lags behind another disk" {
		t.Errorf("got the clock %v and %+v", p.Clock, p.Report)
	}
	wantWarnings(t, wantKeys(t, "", newDisk(c, 1)), "n2 and n3, so its writes, even with a quorum,")
}

// A node was rolled back, and has written a key again under a lower sequence number, or the same one.
func TestWriteAfterRollback(t *testing.T) {
	c := newCluster(2, 1)
	wantKeys(t, "a=2 b=2",
		newDisk(c, 1).with(write("a", "2", dot(1, 1), 8), write("b", "2", dot(1, 2), 9)),
		newDisk(c, 2).with(write("b", "1", dot(1, 2), 2), write("a", "1", dot(1, 5), 3)))
}

// updated returns a counter or set that one write has created.
func updated(key string, d causal.Dot, second int64, update func(*merge.State, merge.Mark)) store.Version {
	v, s := write(key, "0", d, second), merge.State{Writes: causal.Vector{d}}
	update(&s, merge.Mark{Author: d.Replica, Seq: d.Seq})
	v.SetState(&s, nil)
	return v
}

func add(n int64) func(*merge.State, merge.Mark) {
	return func(s *merge.State, by merge.Mark) { s.Add(by, n) }
}

func TestCountersAndSetsMerge(t *testing.T) {
	insert := func(text string) func(*merge.State, merge.Mark) {
		return func(s *merge.State, by merge.Mark) { s.Amend(by, [][]byte{[]byte(text)}, nil) }
	}
	c, five := newCluster(3, 1), updated("n", dot(1, 1), 1, add(5))
	wantKeys(t, "n=7 s=[1,2]",
		newDisk(c, 1).with(five, updated("s", dot(1, 2), 2, insert("1"))),
		newDisk(c, 2).with(updated("n", dot(2, 1), 1, add(2)), updated("s", dot(2, 2), 2, insert("2"))),
		newDisk(c, 3).with(five))
}

func TestGuardsAreKept(t *testing.T) {
	c := newCluster(2, 1) // the log is 3
	applied := write("applied", "1", dot(3, 1), 1)
	applied.Guard()
	counter := updated("counter", dot(3, 2), 2, func(s *merge.State, _ merge.Mark) { s.Add(merge.Mark{Author: merge.Decided, Seq: 1}, 5) })
	logged := write("logged", "1", dot(3, 3), 3)
	logged.Guard()
	d := newDisk(c, 1).with(applied, counter, write("plain", "1", dot(1, 1), 1)).logged(logged)
	r := core.ImportRecord(1, &core.BackupEntry{Key: "imported", Value: []byte("1"), Time: hlc.At(2000), Guarded: true})
	d.records[string(r.Key)] = r.Value
	wantKeys(t, "applied=1 (guarded) counter=5 (guarded) imported=1 (guarded) logged=1 (guarded) plain=1", d)
}

func TestCollectedTombstones(t *testing.T) {
	c := newCluster(3, 1)
	old := func() *testDisk { return newDisk(c, 1).with(write("k", "1", dot(1, 1), 1)) }
	t.Run("deleted", func(t *testing.T) { wantKeys(t, "", old(), newDisk(c, 2).collected(5, dot(1, 1))) })
	t.Run("not replicated", func(t *testing.T) { wantKeys(t, "k=1", old(), newDisk(c, 2).collected(5)) })
	t.Run("reused sequence number", func(t *testing.T) {
		wantKeys(t, "k=1 other=1", old(), newDisk(c, 2).with(write("other", "1", dot(1, 1), 1)))
	})
	t.Run("incomplete copy", func(t *testing.T) {
		learner := newDisk(c, 2).collected(5, dot(1, 1))
		learner.copying = true
		wantKeys(t, "k=1", old(), learner)
	})
	t.Run("new counter", func(t *testing.T) {
		wantKeys(t, "n=2", newDisk(c, 1).with(updated("n", dot(1, 1), 1, add(5))),
			newDisk(c, 2).collected(5, dot(1, 1)).with(updated("n", dot(2, 2), 6, add(2))))
	})
}

func TestRetiredReplicas(t *testing.T) {
	c := newCluster(3, 1)
	later := withoutNode1(t, c)
	former := func() *testDisk {
		return newDisk(c, 1).with(write("deleted", "1", dot(1, 1), 1), write("kept", "1", dot(1, 2), 2), write("last", "1", dot(1, 3), 3), write("logged", "1", dot(4, 1), 1))
	}
	survivor := func(node int, watermark int64) *testDisk {
		d := newDisk(later, node).with(write("kept", "1", dot(1, 2), 2)).collected(watermark)
		d.applied = nil
		return d
	}
	wantWarnings(t, wantKeys(t, "kept=1 last=1", former(), survivor(2, 2), survivor(3, 2)))
	wantWarnings(t, wantKeys(t, "kept=1 last=1", former(), survivor(2, 9), survivor(3, 9)), `1 key from the disks of former members may have been deleted`)
}

func TestUnappliedEntries(t *testing.T) {
	c := newCluster(3, 1)
	entry := func(key string, term, index uint64) store.Version {
		return write(key, "1", dot(4, term*wire.IDsPerTerm+index), int64(10*term+index))
	}
	a, b, replacing := entry("a", 1, 1), entry("b", 1, 2), entry("c", 2, 1)
	if p := wantKeys(t, "a=1 b=1", newDisk(c, 1).logged(a, b), newDisk(c, 2).logged(a), newDisk(c, 3)); p.Clock <= b.Clock() {
		t.Errorf("the clock is %v, but an entry has the time %v", p.Clock, b.Clock())
	}
	wantKeys(t, "a=1 c=1", newDisk(c, 1).logged(a, b), newDisk(c, 2).logged(a, replacing))
	wantKeys(t, "a=1 c=1", newDisk(c, 1).logged(a, b), newDisk(c, 2).with(a, replacing))
	wantKeys(t, "", newDisk(c, 1).logged(a), newDisk(c, 2).collected(99, b.Dot))
}

func TestTransactions(t *testing.T) {
	c := newCluster(2, 2) // the logs are 3 and 4
	keyIn := func(s *view.Shard, prefix string) string {
		for i := 0; ; i++ {
			if key := fmt.Sprint(prefix, i); s.Slots.Has(shard.SlotOf(key)) {
				return key
			}
		}
	}
	a, b := keyIn(&c.Shards[0], "a"), keyIn(&c.Shards[1], "b")
	attempt := hidden.Attempt{Decision: hidden.DecisionKey(a, hidden.ID{1}), Time: hlc.At(1000), Nonce: 7, Arbiter: hidden.ByLog}
	table := func(key string, d causal.Dot, content store.TransactionTable) store.Version {
		return write(store.TransactionTableKey(shard.SlotOf(key)), string(content.Encode()), d, 2)
	}
	notes := store.Metadata{Joint: attempt.Nonce}.Encode()
	encoded := (&hidden.Intent{Attempt: attempt, Writes: true, Next: store.Version{Value: []byte("2"), Notes: notes}}).Encode()
	locked := table(b, dot(4, 1), store.TransactionTable{Open: []store.Version{write(hidden.IntentKey(b, 7), string(encoded), dot(4, 1), 1)}})
	written := write(a, "1", dot(3, 1), 2, dot(4, 1))
	written.Notes = notes
	resolved := write(b, "2", dot(4, 2), 2, dot(3, 1))
	resolved.Notes = notes
	commit := hidden.Decision{Final: true, Verdict: hidden.Committed, Attempt: attempt, Context: written.Context.Unpack(), Keys: []string{b}}
	decided := table(a, dot(3, 2), store.TransactionTable{Open: []store.Version{write(attempt.Decision, string(hidden.AppendDecision(nil, &commit)), dot(3, 1), 2)}})
	overwritten := write(a, "3", dot(1, 1), 3)
	outcome := write(hidden.KeyOfKind(store.KindOutcome, attempt.Decision), string(hidden.AppendDecision(nil, &commit)), dot(3, 3), 2)
	// The floor proves no abort if the decision may have expired, or if no log decides the attempt.
	finished := store.TransactionTable{Floor: attempt.Time, Finished: causal.Context{Epoch: 1, Clock: attempt.Time}}
	plain := hidden.Intent{Attempt: attempt, Writes: true, Next: store.Version{Value: []byte("2")}}
	plain.Arbiter = 1
	alone := write(hidden.IntentKey(b, 7), string(plain.Encode()), dot(2, 1), 1)

	home, other := func() *testDisk { return newDisk(c, 1) }, func() *testDisk { return newDisk(c, 2) }
	for _, test := range []struct {
		name, keys, incomplete string
		disks                  []*testDisk
	}{
		{"open decision", a + "=3 " + b + "=2", "", []*testDisk{home().with(overwritten, decided), other().with(locked)}},
		{"unapplied entries", a + "=3 " + b + "=2", "", []*testDisk{home().with(overwritten).logged(decided), other().logged(locked)}},
		{"finished decision", a + "=3 " + b + "=2", "", []*testDisk{home().with(overwritten, outcome), other().with(locked)}},
		{"expired decision", a + "=1 " + b + "=2", "", []*testDisk{home().with(written), other().with(locked)}},
		{"later write", a + "=1 " + b + "=4", "", []*testDisk{home().with(written, decided), other().with(locked, write(b, "4", dot(2, 1), 5))}},
		{"aborted", "", "", []*testDisk{home().with(table(a, dot(3, 1), store.TransactionTable{Floor: attempt.Time})), other().with(locked)}},
		{"floor above a finished commit", "", "false [] [" + b + "]", []*testDisk{home().with(table(a, dot(3, 1), finished)), other().with(locked)}},
		{"floor without a quorum", "", "false [] [" + b + "]", []*testDisk{home().with(table(a, dot(3, 1), store.TransactionTable{Floor: attempt.Time})), other().with(alone)}},
		{"lost decision", "", "false [] [" + b + "]", []*testDisk{other().with(locked)}},
		{"lost shard", a + "=1", "true [" + a + "] [" + b + "]", []*testDisk{home().with(written, decided)}},
		{"older snapshot", a + "=1", "true [" + a + "] []", []*testDisk{home().with(written), other()}},
		// A Commit leaves no intent at home, from which the key could be written.
		{"unapplied commit", a + "=1 " + b + "=2", "", []*testDisk{home().logged(written, decided), other().with(locked)}},
		{"home before the commit", "", "false [] [" + b + "]", []*testDisk{home(), other().with(locked)}},
		{"home before a resolved commit", b + "=2", "true [" + b + "] []", []*testDisk{home(), other().with(resolved)}},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := ""
			for _, one := range wantKeys(t, test.keys, test.disks...).Report.Transactions {
				got += fmt.Sprint(one.Committed, one.Recovered, one.Missing)
			}
			if got != test.incomplete {
				t.Errorf("the incomplete transactions are %q, want %q", got, test.incomplete)
			}
		})
	}
	wantWarnings(t, wantKeys(t, a+"=1", home().with(written), other()), "the disks of shard 2 lag")
	wantWarnings(t, wantKeys(t, a+"=1", home().with(written)), "shard 2 has no complete replica on these disks, so up to 50% of all keys")
	wantKeys(t, "", home().with(write(b, "1", dot(1, 1), 1)), other()) // a record of a dropped slot
}

func TestDamagedDisks(t *testing.T) {
	c := newCluster(2, 1)
	a, b, z := write("a", "1", dot(1, 1), 1), write("b", "1", dot(1, 2), 2), write("z", "1", dot(1, 3), 3)
	full := func(node int) *testDisk { return newDisk(c, node).with(a, b, z).collected(9, dot(1, 4)) }
	withoutB := func() *testDisk {
		d := newDisk(c, 2).with(a, z)
		d.everywhere = causal.Vector{dot(1, 4)}
		return d.collected(9, dot(1, 4))
	}
	showingB := func() *testDisk { return full(1).hiding("va\x00", "vz") }
	malformed := full(1)
	malformed.records["vb"] = []byte{1}
	const all, aroundB = "a=1 b=1 z=1", `[any key of shard 1 after "a" and before "z"]`
	for _, test := range []struct {
		name, keys, stale, missing string
		disks                      []*testDisk
	}{
		{"different gaps", all, "[]", "[]", []*testDisk{full(1).losing("va", "vb"), full(2).losing("vb", "vz")}},
		{"overlapping gaps", "a=1 z=1", aroundB, "[1]", []*testDisk{full(1).losing("va", "vz"), full(2).losing("va\x00", "w")}},
		{"one disk", "a=1 z=1", aroundB, "[1]", []*testDisk{full(1).losing("va\x00", "vz")}},
		{"the intact disk lags", "a=1 z=1", aroundB, "[]", []*testDisk{full(1).losing("va\x00", "vz"), newDisk(c, 2).with(a)}},
		{"malformed record", all, "[]", "[]", []*testDisk{malformed, full(2)}},
		{"deleted", "a=1 z=1", "[]", "[]", []*testDisk{showingB(), withoutB()}},
		{"deleted, no identity", "a=1 z=1", "[]", "[]", []*testDisk{showingB(), withoutB().losing("", "m")}},
		{"deleted, no state", "a=1 z=1", aroundB, "[]", []*testDisk{showingB(), withoutB().losing("s", "t")}},
		{"deleted, no watermark", "a=1 z=1", "[]", "[]", []*testDisk{showingB().losing("w", "x"), withoutB().losing("w", "x")}},
		{"no configuration", all, "[]", "[]", []*testDisk{full(1).losing("", "m"), full(2).losing("", "m")}},
		{"only versions", all, "[any key of shard unknown]", "[unknown]", []*testDisk{full(1).losing("", "v")}},
		{"another cluster", "", "[]", "[]", []*testDisk{newDisk(c, 1), newDisk(newCluster(3, 1), 3).with(a).losing("g", "h")}},
		{"new counter", "n=2", "[]", "[]", []*testDisk{
			newDisk(c, 1).with(updated("n", dot(1, 1), 1, add(5))).collected(5, dot(2, 2)).hiding("v", "w"),
			newDisk(c, 2).collected(5, dot(1, 1)).with(updated("n", dot(2, 2), 6, add(2))),
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := wantKeys(t, test.keys, test.disks...).Report
			if fmt.Sprint(r.StaleRanges) != test.stale || fmt.Sprint(r.MissingShards) != test.missing {
				t.Errorf("got %+v, want the ranges %s and the missing shards %s", r, test.stale, test.missing)
			}
		})
	}
}

// The watermark of shard 1 shows that every member of shard 2 has had a write that its disk lacks.
func TestOutdatedCopyOfShard(t *testing.T) {
	c := newCluster(2, 2)
	recent := newDisk(c, 1)
	recent.everywhere = causal.Vector{dot(2, 5)}
	recent.collected(9)
	p := wantKeys(t, "", recent, newDisk(c, 2).collected(1, dot(2, 4)))
	wantWarnings(t, p, "shard 2 is missing the data of n2", "any key of shard 2 may be missing, outdated, or back")
	if len(p.Report.MissingShards) > 0 {
		t.Errorf("snapshots of the members' volumes are refused: %+v", p.Report)
	}
	wantWarnings(t, wantKeys(t, "", recent, newDisk(c, 2).collected(1, dot(2, 5))))
}

func TestUnfinishedRestore(t *testing.T) {
	d := newDisk(newCluster(1, 1), 1).with(write("a", "1", dot(1, 1), 5), write("b", "1", dot(1, 2), 1))
	for i, key := range []string{"c", "b", "a"} {
		r := core.ImportRecord(uint64(i+1), &core.BackupEntry{Key: key, Value: []byte("2"), Time: hlc.At(2000)})
		d.records[string(r.Key)] = r.Value
	}
	wantKeys(t, "a=1 b=2 c=2", d)
}

// The disk of n1 is older than the end of its restore, after which the key may have been deleted.
func TestEndedRestore(t *testing.T) {
	marked := newCluster(2, 1)
	marked.Members[0].Restoring = true
	part := view.BackupPart{Index: 1, Count: 1}
	for _, test := range []struct {
		before *view.Configuration
		entry  view.Entry
		want   string
	}{
		{marked, view.Restored{Life: 1}, ""},
		{marked, view.PartReport{Life: 1, Part: part, Imported: true}, ""},
		{newCluster(2, 1), view.PartReport{Life: 1, Part: part, Imported: true}, ""},
		{marked, view.PartReport{Life: 1, Part: part}, "k=1"},
		{marked, view.Enter{Address: "n1", Life: 9, Instead: 1}, "k=1"},
	} {
		later, _ := test.before.Apply(2, test.entry)
		old, r := newDisk(test.before, 1), core.ImportRecord(1, &core.BackupEntry{Key: "k", Value: []byte("1"), Time: 1})
		old.records[string(r.Key)] = r.Value
		wantKeys(t, test.want, old, newDisk(later, 2))
	}
}

func TestIncompleteRestore(t *testing.T) {
	c, _ := newCluster(1, 1).Apply(2, view.PartReport{Life: 1, Part: view.BackupPart{Index: 1, Count: 2}, Imported: true})
	wantWarnings(t, wantKeys(t, "", newDisk(c, 1)), "is missing part 2/2")
}

// All replicas have started over, so the shard has started empty. Its later disks do not show that a key was deleted,
// even if they have a later write of the same replica id.
func TestSlotsWithoutSurvivor(t *testing.T) {
	c := newCluster(3, 1)
	emptied := *withoutNode1(t, c)
	former := func() *testDisk {
		return newDisk(c, 1).with(write("k", "1", dot(1, 1), 1), updated("n", dot(1, 2), 1, add(5)))
	}
	later := func(c *view.Configuration) *testDisk {
		d := newDisk(c, 2).with(write("last", "1", dot(1, 3), 2), updated("n", dot(2, 1), 3, add(2))).collected(9)
		d.applied = causal.Vector{dot(2, 1)}
		return d
	}
	wantKeys(t, "last=1 n=2", former(), later(&emptied))

	c.Assignments = c.Assignments[:1] // n1 was the only owner
	wantWarnings(t, wantKeys(t, "k=1 last=1 n=7", former(), later(&emptied)), "missing the data of n3", "2 keys from the disks of former members")
}

func TestIdempotencyRecords(t *testing.T) {
	receipt, names := write(hidden.ReceiptKey(7, hidden.ID{1}), "x", dot(1, 2), 1), write((&hidden.Sender{Credential: 1}).NamesKey(), "x", dot(1, 3), 1)
	p := wantKeys(t, "k=1 "+receipt.Key+"=x", newDisk(newCluster(1, 1), 1).with(write("k", "1", dot(1, 1), 1), receipt, names))
	if p.Report.Keys != 1 {
		t.Errorf("the report counts %d keys, want 1", p.Report.Keys)
	}
}

func TestExpiryTimeIsKept(t *testing.T) {
	v, expires := write("k", "1", dot(1, 1), 10), hlc.At(12_500)
	v.SetExpiry(v.Clock(), expires)
	if e, err := (&mergedKey{readable: &v}).entry(); err != nil || e.Time+hlc.At(1000*int64(e.TTL)) != hlc.EndOf(expires.Millis()) {
		t.Errorf("got %+v, want it to expire at the end of the millisecond of %v", e, expires)
	}
	c := newCluster(2, 1)
	wantKeys(t, "", newDisk(c, 1).with(v), newDisk(c, 2).with(*v.ExpiryTombstone()))
}

func TestUnusableDirectories(t *testing.T) {
	one, other, newer := newDisk(newCluster(2, 1), 1).database(), newDisk(newCluster(3, 1), 2).database(), newDisk(newCluster(2, 1), 2)
	newer.records["a"] = codec.AppendUint(nil, 99)
	for want, directories := range map[error][]Directory{
		ErrMixedClusters: {{one}, {other}}, ErrNoData: {{}}, core.ErrRecords: {{one}, {newer.database()}}, nil: {{one, other}},
	} {
		if _, err := NewPlan(t.Context(), directories, func() {}); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

// A node has set its data aside, and has then bootstrapped another cluster.
func TestCopyOfEarlierCluster(t *testing.T) {
	aside := newDisk(newCluster(2, 1), 1).with(write("a", "1", dot(1, 1), 1), write("b", "1", dot(1, 2), 1))
	for _, test := range []struct {
		name    string
		current *testDisk
		keys    uint64
	}{
		{"unused", newDisk(newCluster(1, 1), 1), 2},
		{"in use", newDisk(newCluster(1, 1), 1).with(write("c", "1", dot(1, 1), 2)), 1},
		{"all keys deleted", newDisk(newCluster(1, 1), 1).collected(3, dot(1, 2)), 0},
	} {
		p, err := NewPlan(t.Context(), []Directory{{test.current.database(), aside.database()}}, func() {})
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		if p.Report.Keys != test.keys {
			t.Errorf("%s: recovered %d keys, want %d", test.name, p.Report.Keys, test.keys)
		}
	}
}

// withLost applies a version, and replaces its record as a repair does that cannot read it.
func (d *testDisk) withLost(v store.Version) *testDisk {
	return d.with(v).withLostRecord(core.Record{Key: core.VersionRecordKey(v.Key), Value: store.AppendVersion(nil, &v)})
}

func (d *testDisk) withLostRecord(r core.Record) *testDisk {
	r.Value = r.AppendCold(nil)
	d.records[string(r.Key)] = r.AsLost().Value
	return d
}

func TestLostValues(t *testing.T) {
	c := newCluster(2, 1)
	large := fmt.Sprintf(`"%0100d"`, 1)
	v := write("k", large, dot(1, 1), 2)
	importing := newDisk(c, 2)
	record := core.ImportRecord(1, &core.BackupEntry{Key: "k", Value: v.Value, Time: v.Clock()})
	importing.records[string(record.Key)] = record.Value
	for name, test := range map[string]struct {
		other            *testDisk
		want, unreadable string
	}{
		"same":      {newDisk(c, 2).with(v), "k=" + large, "[]"},
		"import":    {importing, "k=" + large, "[]"},
		"newer":     {newDisk(c, 2).with(write("k", "3", dot(2, 1), 3)), "k=3", "[]"},
		"deleted":   {newDisk(c, 2).with(write("k", "", dot(2, 1), 3)), "", "[]"},
		"older":     {newDisk(c, 2).with(write("k", "1", dot(2, 1), 1)), "k=1", "[k]"},
		"counter":   {newDisk(c, 2).with(updated("k", dot(2, 1), 1, add(5))), "k=5", "[k]"},
		"absent":    {newDisk(c, 2), "", "[k]"},
		"also lost": {newDisk(c, 2).withLost(v), "", "[k]"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, damaged := range []*testDisk{newDisk(c, 1).withLost(v), newDisk(c, 1).withLostRecord(record)} {
				p := wantKeys(t, test.want, damaged, test.other)
				if fmt.Sprint(p.Report.UnreadableKeys) != test.unreadable || (p.Damage() == nil) != (test.unreadable == "[]") {
					t.Errorf("got the unreadable keys %q and the damage %v, want %s", p.Report.UnreadableKeys, p.Damage(), test.unreadable)
				}
			}
		})
	}
}
