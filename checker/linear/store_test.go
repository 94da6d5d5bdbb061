package linear

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// workload describes the history of a store that is linearizable.
type workload struct {
	nodes, clients, keys int
	kinds                []checker.Kind
	values               int     // how many different ones are written; 0: each write has its own
	longest              int     // of the transactions
	latency, pause       int64   // maximum one-way latency, and maximum time between requests
	least                int64   // minimum one-way latency
	timeouts             float64 // their share
	nameless             bool    // writes that time out do not learn their version
	tokens, exact        bool
}

var (
	registers = []checker.Kind{checker.Read, checker.Write}
	swaps     = []checker.Kind{checker.Read, checker.Write, checker.Swap}
	lists     = []checker.Kind{checker.ReadList, checker.Append}
)

// request is a node in flight.
type request struct {
	from, to int // its operations
	moment   int64
	lost     bool
}

func (w workload) history(r *rand.Rand) checker.History {
	h := checker.History{Exact: w.exact, Operations: make([]checker.Operation, 0, w.nodes)}
	clocks := slices.Repeat([]int64{1}, w.clients)
	var requests []request
	for n := range w.nodes {
		client := slices.Index(clocks, slices.Min(clocks))
		if w.nodes < 100 {
			client = r.IntN(w.clients)
		}
		op := checker.Operation{Session: client, Outcome: checker.Acknowledged, Transaction: n + 1}
		op.Invoked = clocks[client] + r.Int64N(w.pause+1)
		q := request{from: len(h.Operations), moment: op.Invoked + w.least + r.Int64N(w.latency+1)}
		op.Returned = q.moment + w.least + r.Int64N(w.latency+1)
		clocks[client] = op.Returned
		if r.Float64() < w.timeouts {
			op.Outcome, q.lost = checker.Indeterminate, r.IntN(2) == 0
			q.moment += r.Int64N(4*w.latency + 1)
		}
		for range 1 + r.IntN(max(1, w.longest)) {
			op.Kind, op.Key = w.kinds[r.IntN(len(w.kinds))], "k"+strconv.Itoa(r.IntN(w.keys))
			h.Operations = append(h.Operations, op)
		}
		q.to = len(h.Operations)
		requests = append(requests, q)
	}
	slices.SortStableFunc(requests, func(a, b request) int { return cmp.Compare(a.moment, b.moment) })
	s := store{workload: w, r: r, keys: map[string]entry{}}
	for _, q := range requests {
		s.serve(h.Operations[q.from:q.to], q.lost)
	}
	if w.tokens {
		for i := range h.Operations {
			giver, taker := &h.Operations[i], &h.Operations[r.IntN(len(h.Operations))]
			if giver.Token = "t" + strconv.Itoa(i); giver.Returned <= taker.Invoked {
				taker.After = giver.Token
			}
		}
	}
	return h
}

type entry struct {
	version, value, previous string
	list                     []string
}

type store struct {
	workload
	r      *rand.Rand
	keys   map[string]entry
	writes int
}

func (s *store) serve(ops []checker.Operation, lost bool) {
	changed, unmet := map[string]entry{}, false
	for i := range ops {
		op := &ops[i]
		e, known := changed[op.Key]
		if !known {
			e = s.keys[op.Key]
		}
		if op.Kind == checker.Swap {
			if op.Expected = e.version; s.r.IntN(3) == 0 {
				op.Expected = e.previous
			}
			unmet = unmet || op.Expected != e.version
		}
		switch op.Kind {
		case checker.Read:
			op.Version, op.Value = e.version, e.value
		case checker.ReadList:
			op.List = checker.NewList(e.list...)
		default:
			changed[op.Key] = s.write(op, e)
		}
	}
	for i := range ops {
		if unmet && ops[i].Outcome == checker.Acknowledged {
			ops[i].Outcome = checker.Unmet
		}
		if e, written := changed[ops[i].Key]; written && !unmet && !lost {
			s.keys[ops[i].Key] = e
		}
	}
}

func (s *store) write(op *checker.Operation, before entry) entry {
	s.writes++
	if op.Version = strconv.Itoa(s.writes); s.values > 0 {
		op.Version = strconv.Itoa(s.r.IntN(s.values))
	}
	e := entry{version: op.Version, previous: before.version, list: []string{op.Version}}
	switch {
	case op.Kind == checker.Append:
		e.list = append(slices.Clip(before.list), op.Version)
	case op.Kind == checker.Delete:
		if e.list = nil; !s.exact && s.r.IntN(3) > 0 {
			e.version, op.Version = "", ""
		}
	case s.nameless:
		e.value = "v" + strconv.Itoa(s.r.IntN(2))
		if op.Value = e.value; op.Outcome == checker.Indeterminate {
			op.Version = ""
		}
	}
	return e
}
