package checker

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

// anomalyBrute tries every execution of a small history on a snapshot store with first-committer-wins. For the
// serializable levels only one transaction runs at a time.
type anomalyBrute struct {
	h       History
	all     [][]int
	keys    []string
	tokens  map[string]int32
	level   Level
	refuted map[string]bool
}

// anomalyMoment is the state of that store.
type anomalyMoment struct {
	started, committed uint
	values             map[string][]string // a register has one element, or none
}

func anomalyExplains(h History, level Level) bool {
	b := anomalyBrute{h, h.Transactions(), nil, h.tokenOrigins(), level, make(map[string]bool)}
	for _, op := range h.Operations {
		if !slices.Contains(b.keys, op.Key) {
			b.keys = append(b.keys, op.Key)
		}
	}
	return b.from(anomalyMoment{}, make([]map[string][]string, len(b.all)))
}

// from continues the search from state m. pending holds the writes of the running transactions.
func (b anomalyBrute) from(m anomalyMoment, pending []map[string][]string) bool {
	name := b.stateName(m, pending)
	if b.refuted[name] {
		return false
	}
	done := m.started == m.committed
	for t, ops := range b.all {
		next, writes := m, slices.Clone(pending)
		outcome := b.h.Operations[ops[0]].Outcome
		switch {
		case outcome == Failed || m.committed>>t&1 == 1:
			continue
		case m.started>>t&1 == 1:
			next.committed, next.values, writes[t] = m.committed|1<<t, b.merge(m.values, pending[t]), nil
		default:
			done = done && outcome != Acknowledged
			if writes[t] = b.run(ops, m.values); writes[t] == nil || !b.mayStart(t, m) {
				continue
			}
			next.started |= 1 << t
		}
		if b.from(next, writes) {
			return true
		}
	}
	b.refuted[name] = !done
	return done
}

func (b anomalyBrute) stateName(m anomalyMoment, pending []map[string][]string) string {
	name := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(m.started)), uint64(m.committed))
	for _, values := range append(slices.Clip(pending), m.values) {
		for _, key := range b.keys {
			name = append(append(name, strings.Join(values[key], " ")...), ';')
		}
	}
	return string(name)
}

func (b anomalyBrute) merge(values, writes map[string][]string) map[string][]string {
	merged := make(map[string][]string)
	for _, key := range b.keys {
		if value, written := writes[key]; written {
			merged[key] = value
		} else if value := values[key]; value != nil {
			merged[key] = value
		}
	}
	return merged
}

// run returns the writes of a transaction, or nil if its reads do not match the snapshot.
func (b anomalyBrute) run(ops []int, snapshot map[string][]string) map[string][]string {
	writes := make(map[string][]string)
	for _, i := range ops {
		op := b.h.Operations[i]
		value, own := writes[op.Key]
		if !own {
			value = snapshot[op.Key]
		}
		known, text := op.Outcome == Acknowledged, strings.Join(value, " ")
		if known && (op.Kind == ReadList && NewList(value...) != op.List || op.Kind == Read && text != op.Version) ||
			op.Kind == Swap && text != op.Expected {
			return nil
		}
		if op.Kind == Append {
			writes[op.Key] = append(slices.Clone(value), op.Version)
		} else if op.Kind == Delete {
			writes[op.Key] = nil
		} else if op.Kind.Writes() {
			writes[op.Key] = strings.Fields(op.Version)
		}
	}
	return writes
}

func (b anomalyBrute) mayStart(t int, m anomalyMoment) bool {
	for u, others := range b.all {
		if u == t || m.committed>>u&1 == 1 {
			continue
		}
		for _, i := range others {
			for _, j := range b.all[t] {
				x, y := &b.h.Operations[i], &b.h.Operations[j]
				clash := b.level != SnapshotIsolation && b.level != StrongSessionSnapshotIsolation ||
					x.Key == y.Key && x.Kind.Writes() && y.Kind.Writes()
				if m.started>>u&1 == 1 && clash || b.level != SnapshotIsolation && b.level != Serializable && b.precedes(i, j) {
					return false
				}
			}
		}
	}
	return true
}

func (b anomalyBrute) precedes(i, j int) bool {
	x, y := &b.h.Operations[i], &b.h.Operations[j]
	origin, known := b.tokens[y.After]
	return x.Outcome == Acknowledged && (x.Session == y.Session && i < j ||
		b.level == StrictSerializable && x.Returned != 0 && x.Returned < y.Invoked ||
		known && int(origin) == i)
}

// anomalyConfirm fails if the exhaustive search contradicts a verdict, or the history an edge.
func anomalyConfirm(t *testing.T, h History, a *anomalyFinder) {
	t.Helper()
	for _, level := range append(anomalyLevels(), StrongSessionSnapshotIsolation, StrongSessionSerializable) {
		if v := a.verdictFor(level); v.Status != Undecided && v.OK() != anomalyExplains(h, level) {
			t.Fatalf("%v: %v, but the search says otherwise\n%s%s", level, v.Status, v.Story, anomalyNotation(h))
		}
	}
	for _, found := range a.found {
		if found.Count < 1 || len(found.Witness) == 0 || !slices.IsSorted(found.Witness) {
			t.Fatalf("%+v\n%s", found, anomalyNotation(h))
		}
		for i, e := range found.Edges {
			to, next := h.Operations[e.To], h.Operations[found.Edges[(i+1)%len(found.Edges)].From]
			cited := slices.Contains(found.Witness, e.From) && slices.Contains(found.Witness, e.To)
			if !cited || to.Transaction != next.Transaction || !anomalyEdgeHolds(h, e, found.Witness) {
				t.Fatalf("edge %d is wrong\n%s%s", i, found.Story, anomalyNotation(h))
			}
		}
	}
}

func anomalyEdgeHolds(h History, e Edge, witness []int) bool {
	from, to := h.Operations[e.From], h.Operations[e.To]
	place := func(read, write Operation) int { return slices.Index(slices.Collect(read.List.All()), write.Version) }
	switch e.Kind {
	case ListOrder:
		return from.Key == to.Key && slices.ContainsFunc(witness, func(i int) bool {
			read := h.Operations[i]
			first, second := place(read, from), place(read, to)
			return read.Key == from.Key && first >= 0 && (second < 0 || first < second)
		})
	case ReadsFrom:
		return from.Key == to.Key && (place(to, from) >= 0 || from.Kind != Append && to.readVersion() == from.Version ||
			from.Kind == Delete && to.readVersion() == "")
	case Missed:
		return from.Key == to.Key && to.Kind.Writes() && from.Kind != Append && place(from, to) < 0
	case SessionOrder:
		return from.Outcome == Acknowledged && from.Session == to.Session && e.From < e.To
	case Handed:
		return from.Outcome == Acknowledged && from.Token == to.After
	case RealTime:
		return from.Outcome == Acknowledged && from.Returned < to.Invoked
	case Conflict, Initial:
	}
	return false
}
