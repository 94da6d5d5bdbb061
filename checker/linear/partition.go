package linear

import (
	"cmp"
	"slices"
)

// historyPartition is a set of transactions whose linearizability is checked independently of the rest of the history.
type historyPartition struct {
	nodes []int32             // ascending
	ties  []equalTimeOrdering // between them
}

// unionFind is a disjoint-set forest: each element points towards the representative of its set.
type unionFind []int32

func (s unionFind) find(i int32) int32 {
	for s[i] != i {
		s[i] = s[s[i]]
		i = s[i]
	}
	return i
}

// join merges two sets. The least element becomes the representative.
func (s unionFind) join(a, b int32) {
	a, b = s.find(a), s.find(b)
	s[max(a, b)] = min(a, b)
}

// groupTransactionsBySharedKeys groups the transactions into disjoint sets, so that any two that use the same key are
// in the same set.
func (t *timeline) groupTransactionsBySharedKeys() unionFind {
	s := make(unionFind, len(t.nodes))
	user := make(map[string]int32) // by key
	for i, n := range t.nodes {
		s[i] = int32(i)
		for _, op := range t.operations(n) {
			if !observesOrChangesData(op) {
				continue
			}
			if other, known := user[op.Key]; known {
				s.join(other, int32(i))
			} else {
				user[op.Key] = int32(i)
			}
		}
	}
	return s
}

// mergeGroupsLinkedByEqualTimes merges the groups of transactions whose separate linearizations might contradict each
// other, and reports whether it merged any.
//
// A linearization of a group assigns each transaction a time between its request and its response. These times never
// decrease along an equalTimeOrdering, and always increase along real-time order. A cycle through the linearizations of
// several groups therefore lies within one instant, and needs two equalTimeOrderings at that instant: one to leave a
// group and one to return to it.
func (t *timeline) mergeGroupsLinkedByEqualTimes(s unionFind) bool {
	across := slices.DeleteFunc(slices.Clone(t.ties), func(e equalTimeOrdering) bool {
		return s.find(e.from) == s.find(e.to)
	})
	moment := func(e equalTimeOrdering) int64 { return t.nodes[e.to].call }
	slices.SortFunc(across, func(a, b equalTimeOrdering) int { return cmp.Compare(moment(a), moment(b)) })
	joined := false
	for i := 1; i < len(across); i++ {
		if a, b := across[i-1], across[i]; moment(a) == moment(b) {
			s.join(a.from, a.to)
			s.join(b.from, b.to)
			joined = true
		}
	}
	return joined
}

// splitIntoPartitions returns one partition of the history for each set of transactions in s, ordered by their first
// transaction.
func (t *timeline) splitIntoPartitions(s unionFind) []historyPartition {
	var parts []historyPartition
	home := make([]int32, len(s))
	for i := range s {
		if first := s.find(int32(i)); first == int32(i) {
			home[i] = int32(len(parts))
			parts = append(parts, historyPartition{})
		} else {
			home[i] = home[first]
		}
		parts[home[i]].nodes = append(parts[home[i]].nodes, int32(i))
	}
	for _, e := range t.ties {
		if home[e.from] == home[e.to] {
			parts[home[e.to]].ties = append(parts[home[e.to]].ties, e)
		}
	}
	return parts
}

// withEarlierResponseTimes returns a copy of the timeline in which the first transaction of each equalTimeOrdering
// returns one nanosecond earlier. Real time alone then implies all of these orderings, and possibly more. It returns
// nil if such a transaction has a duration of zero.
func (t *timeline) withEarlierResponseTimes() *timeline {
	h := &timeline{history: t.history, nodes: slices.Clone(t.nodes), next: t.next, unversioned: t.unversioned}
	for _, e := range t.ties {
		n := t.nodes[e.from]
		if n.call == n.ret {
			return nil
		}
		h.nodes[e.from].ret = n.ret - 1
	}
	return h
}
