package checker

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// anomalyStore is a store of lists with one of three levels. At commit, Serializable validates all keys that the
// transaction accessed, and SnapshotIsolation only those it wrote. ReadCommitted reads the latest commit and locks
// the keys it writes.
type anomalyStore struct {
	level   Level
	rng     *rand.Rand
	history History
	now     int64
	lists   [][]string
	commits [][]int64 // for each element of each list
	locked  []bool
	active  []int // the keys in use; a full one is replaced
}

// anomalyClient is a running transaction.
type anomalyClient struct {
	ops   []Operation
	keys  []int // of each operation
	began int64
}

func anomalySimulate(seed uint64, level Level, transactions, sessions, keys int) History {
	s := anomalyStore{level: level, rng: rand.New(rand.NewPCG(seed, 49))}
	for range keys {
		s.active = append(s.active, s.newKey())
	}
	clients := make([]anomalyClient, sessions)
	for done := 0; done < transactions; {
		s.now += 1e6
		session := s.rng.IntN(sessions)
		c := &clients[session]
		if len(c.ops) == 0 {
			c.began = s.now
		}
		if len(c.ops) == 0 || s.rng.IntN(4) > 0 && len(c.ops) < 5 {
			s.operate(c)
			continue
		}
		done++
		outcome := s.commit(c)
		for _, op := range c.ops {
			op.Session, op.Transaction, op.Outcome, op.Invoked, op.Returned = session, done, outcome, c.began, s.now
			s.history.Operations = append(s.history.Operations, op)
		}
		*c = anomalyClient{}
	}
	return s.history
}

func (s *anomalyStore) newKey() int {
	s.lists, s.commits, s.locked = append(s.lists, nil), append(s.commits, nil), append(s.locked, false)
	return len(s.lists) - 1
}

// snapshot returns the list of a key as it was before a time.
func (s *anomalyStore) snapshot(key int, at int64) []string {
	n, _ := slices.BinarySearch(s.commits[key], at)
	return s.lists[key][:n:n]
}

func (s *anomalyStore) operate(c *anomalyClient) {
	slot := s.rng.IntN(len(s.active))
	if len(s.lists[s.active[slot]]) >= 32 {
		s.active[slot] = s.newKey()
	}
	key := s.active[slot]
	list := s.snapshot(key, c.began)
	if s.level == ReadCommitted {
		list = s.snapshot(key, s.now)
	}
	foreign := s.locked[key]
	for i, op := range c.ops {
		if c.keys[i] == key && op.Kind == Append {
			list, foreign = append(list, op.Version), false
		}
	}
	op := Operation{Key: strconv.Itoa(key), Kind: Append, Version: strconv.FormatInt(s.now/1e6, 10)}
	if foreign || s.rng.IntN(2) == 0 {
		op.Kind, op.Version, op.List = ReadList, "", NewList(list...)
	} else {
		s.locked[key] = s.level == ReadCommitted
	}
	c.ops, c.keys = append(c.ops, op), append(c.keys, key)
}

func (s *anomalyStore) commit(c *anomalyClient) Outcome {
	outcome := Acknowledged
	for i, key := range c.keys {
		checked := s.level == Serializable || s.level == SnapshotIsolation && c.ops[i].Kind == Append
		if checked && len(s.snapshot(key, c.began)) < len(s.lists[key]) {
			outcome = Failed
		}
	}
	for i, key := range c.keys {
		if c.ops[i].Kind != Append {
			continue
		}
		if s.locked[key] = false; outcome == Acknowledged {
			s.lists[key], s.commits[key] = append(s.lists[key], c.ops[i].Version), append(s.commits[key], s.now)
		}
	}
	if s.rng.IntN(20) == 0 {
		return Indeterminate
	}
	return outcome
}

func TestStoresShowOnlyWhatTheirLevelAllows(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		store   Level
		holds   []Level
		allowed []string // each has to occur, too
	}{
		{Serializable, anomalyLevels(), nil},
		{SnapshotIsolation, []Level{SnapshotIsolation}, []string{"G2-item"}},
		{ReadCommitted, nil, []string{"internal", "lost-update", "G-single-item", "G-nonadjacent-item", "G2-item"}},
	} {
		seen := make(map[string]bool)
		for seed := range anomalyRuns(8_000) / 80 {
			h := anomalySimulate(uint64(seed), c.store, 300, 2+seed%9, 2+seed%13)
			a := findAnomalies(h, Limits{})
			for _, found := range a.found {
				name := strings.TrimSuffix(strings.TrimSuffix(found.Name, "-process"), "-realtime")
				if seen[name] = true; !slices.Contains(c.allowed, name) {
					t.Fatalf("%v, seed %d:\n%s", c.store, seed, found.Story)
				}
			}
			for _, level := range c.holds {
				if v := a.verdictFor(level); !v.OK() {
					t.Fatalf("%v, seed %d: %v is %v: %s%s", c.store, seed, level, v.Status, v.Reason, v.Story)
				}
			}
		}
		if len(seen) != len(c.allowed) {
			t.Errorf("%v showed %v, want %v", c.store, seen, c.allowed)
		}
	}
}

func BenchmarkAnomalies(b *testing.B) {
	for _, level := range []Level{Serializable, SnapshotIsolation, ReadCommitted} {
		b.Run(level.String(), func(b *testing.B) {
			h := anomalySimulate(1, level, 100_000, 20, 100)
			b.ReportAllocs()
			for b.Loop() {
				if v := findAnomalies(h, Limits{}).verdictFor(SnapshotIsolation); v.Status == Undecided {
					b.Fatal(v.Reason)
				}
			}
			b.ReportMetric(float64(len(h.Operations)), "operations")
		})
	}
}
