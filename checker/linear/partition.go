package linear

import (
	"cmp"
	"slices"
)

// historyPart is a set of transactions whose linearizability is checked independently of the rest of the history.
type historyPart struct {
	nodes []int32          // ascending
	ties  []equalTimeOrder // between them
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

// groupByKeys puts nodes that share a key into one set.
func (t *timeline) groupByKeys() unionFind {
	s := make(unionFind, len(t.nodes))
	user := make(map[string]int32) // by key
	for i, n := range t.nodes {
		s[i] = int32(i)
		for _, op := range t.operations(n) {
			if !isRelevant(op) {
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

// mergeGroupsByTies joins the sets whose orders might be incompatible, and reports whether there are any.
//
// An order of a set assigns each node a time between its request and response. These times never decrease along a tie
// (see equalTimeOrder) and always increase along real time. So a cycle through the orders of several sets lies within
// one instant, and needs two ties at that instant, to leave a set and to come back.
func (t *timeline) mergeGroupsByTies(s unionFind) bool {
	across := slices.DeleteFunc(slices.Clone(t.ties), func(e equalTimeOrder) bool {
		return s.find(e.from) == s.find(e.to)
	})
	moment := func(e equalTimeOrder) int64 { return t.nodes[e.to].call }
	slices.SortFunc(across, func(a, b equalTimeOrder) int { return cmp.Compare(moment(a), moment(b)) })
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

// splitIntoParts returns a part for each set, in the order of their first nodes.
func (t *timeline) splitIntoParts(s unionFind) []historyPart {
	var parts []historyPart
	home := make([]int32, len(s))
	for i := range s {
		if first := s.find(int32(i)); first == int32(i) {
			home[i] = int32(len(parts))
			parts = append(parts, historyPart{})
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

// withEarlyReturns returns a copy of the timeline in which the first node of each equalTimeOrder returns a nanosecond
// earlier. Real time alone then implies all of these orderings, and more. It returns nil if such a node took no time.
func (t *timeline) withEarlyReturns() *timeline {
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
