package linear

import (
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// cell is the state of a key in the search over all orders.
type cell struct {
	writes  []checker.Operation // that make up the list; or the deletion
	deleted bool
}

// referee tries all orders of a history. It shares nothing with the package.
type referee struct {
	checker.History
	nodes [][]checker.Operation
	gave  map[string]int // by token: the node
}

func hasOrder(h checker.History) bool {
	r := referee{History: h, gave: map[string]int{}}
	home := map[int]int{}
	for _, indices := range h.Transactions() {
		var ops []checker.Operation
		for _, i := range indices {
			ops, home[i] = append(ops, h.Operations[i]), len(r.nodes)
		}
		if ops[0].Outcome != checker.Failed {
			r.nodes = append(r.nodes, ops)
		}
	}
	for i, op := range slices.Backward(h.Operations) {
		sent := func(other checker.Operation) bool { return other.After == op.Token }
		if op.Token != "" && op.Outcome == checker.Acknowledged && !slices.ContainsFunc(r.nodes[home[i]], sent) {
			r.gave[op.Token] = home[i]
		}
	}
	return r.extend(make([]bool, len(r.nodes)), map[string]cell{})
}

func (r *referee) precedes(a, b int) bool {
	x, y := r.nodes[a][0], r.nodes[b][0]
	return a != b && x.Outcome != checker.Indeterminate && (x.Returned < y.Invoked ||
		x.Session == y.Session && a < b ||
		slices.ContainsFunc(r.nodes[b], func(op checker.Operation) bool {
			giver, known := r.gave[op.After]
			return known && giver == a
		}))
}

func (r *referee) extend(placed []bool, store map[string]cell) bool {
	complete := true
	for b, ops := range r.nodes {
		if placed[b] {
			continue
		}
		complete = complete && ops[0].Outcome == checker.Indeterminate
		waits := false
		for a := range r.nodes {
			waits = waits || !placed[a] && r.precedes(a, b)
		}
		if waits {
			continue
		}
		if next, ok := r.run(ops, store); ok {
			placed[b] = true
			if r.extend(placed, next) {
				return true
			}
			placed[b] = false
		}
	}
	return complete
}

func (r *referee) run(ops []checker.Operation, before map[string]cell) (map[string]cell, bool) {
	store, outcome := maps.Clone(before), ops[0].Outcome
	for _, op := range ops {
		c := store[op.Key]
		switch op.Kind {
		case checker.Read:
			value, unattributed := r.match(op.Key, op.Version, op.Value)
			if outcome == checker.Acknowledged && !unattributed && !r.shows(c, op.Key, op.Version, value) {
				return nil, false
			}
		case checker.ReadList:
			if outcome == checker.Acknowledged && c.list() != op.List {
				return nil, false
			}
		case checker.Swap:
			value, unattributed := r.match(op.Key, op.Expected, "")
			if (!unattributed || outcome == checker.Unmet) && !r.shows(c, op.Key, op.Expected, value) {
				return before, outcome == checker.Unmet
			}
			if outcome == checker.Unmet && op.Expected != "" && c.writes[0].Version == "" &&
				r.count(op.Key, "", value) > 1 {
				return before, true // the version may be that of the other write
			}
			store[op.Key] = cell{writes: []checker.Operation{op}}
		case checker.Write, checker.Delete:
			store[op.Key] = cell{writes: []checker.Operation{op}, deleted: op.Kind == checker.Delete}
		case checker.Append:
			if c.deleted {
				c = cell{}
			}
			store[op.Key] = cell{writes: append(slices.Clip(c.writes), op)}
		}
	}
	return store, outcome != checker.Unmet
}

func (c cell) list() checker.List {
	var elements []string
	for _, op := range c.writes {
		if !c.deleted {
			elements = append(elements, op.Version)
		}
	}
	return checker.NewList(elements...)
}

// shows reports whether a read of a cell can return a version.
func (r *referee) shows(c cell, key, version, value string) bool {
	switch {
	case version == "":
		return len(c.writes) == 0 || c.deleted && !r.Exact
	case len(c.writes) != 1:
		return false
	case c.writes[0].Version != "":
		return c.writes[0].Version == version
	}
	return !r.Exact && !c.deleted && value != "" && c.writes[0].Value == value && c.writes[0].Outcome == checker.Indeterminate &&
		r.count(key, version, "") == 0
}

// count is the number of writes with a version, and with a value if that is given.
func (r *referee) count(key, version, value string) (n int) {
	for _, op := range r.Operations {
		if op.Kind.Writes() && op.Key == key && op.Version == version && (value == "" || op.Value == value) &&
			(op.Outcome == checker.Acknowledged || op.Outcome == checker.Indeterminate) {
			n++
		}
	}
	return n
}

// match returns the value of the matching unversioned writes, or whether the read cannot be attributed.
func (r *referee) match(key, version, value string) (_ string, unattributed bool) {
	if r.Exact || version == "" || r.count(key, version, "") > 0 {
		return "", false
	}
	writes, all, values := map[string]int{}, map[string]bool{}, map[string]bool{}
	total, pairs := 0, map[[2]string]bool{}
	for _, op := range r.Operations {
		if op.Kind == checker.Swap && op.Outcome == checker.Acknowledged {
			op.Kind, op.Version, op.Value = checker.Read, op.Expected, ""
		}
		switch {
		case op.Key != key:
		case op.Outcome == checker.Indeterminate && op.Kind.Writes() && op.Version == "":
			if op.Kind != checker.Delete {
				writes[op.Value]++
			}
			total++
		case op.Outcome == checker.Acknowledged && op.Kind == checker.Read && op.Version != "" &&
			r.count(key, op.Version, "") == 0:
			all[op.Version], pairs[[2]string{op.Version, op.Value}] = true, true
			if op.Version == version && op.Value != "" {
				values[op.Value] = true
			}
		}
	}
	if len(values) == 1 {
		value = slices.Collect(maps.Keys(values))[0]
	}
	maps.DeleteFunc(pairs, func(pair [2]string, _ bool) bool { return pair[1] != value })
	if value != "" && writes[value] >= len(pairs) {
		return value, false
	}
	return "", total >= max(1, len(all)) && (value == "" || writes[""] > 0)
}

// hasUnattributedRead reports whether hasOrder leaves out a read.
func hasUnattributedRead(h checker.History) bool {
	r := referee{History: h}
	return slices.ContainsFunc(h.Operations, func(op checker.Operation) (unattributed bool) {
		if op.Kind == checker.Read && op.Outcome == checker.Acknowledged {
			_, unattributed = r.match(op.Key, op.Version, op.Value)
		} else if op.Kind == checker.Swap && op.Outcome <= checker.Indeterminate {
			_, unattributed = r.match(op.Key, op.Expected, "")
		}
		return unattributed
	})
}
