package checker_test

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/sample"
)

// logStore runs ten clients against one log of writes, and lists their operations in response order. Each takes
// effect at a random moment while it is in flight. With a lag, reads go to replicas that are up to that many
// operations behind, but never behind the client's own past.
func logStore(o sample.Options) checker.History {
	type entry struct {
		at      int
		version string
	}
	type client struct {
		session, seen int
		free          int64
	}
	rng := rand.New(rand.NewPCG(o.Seed, 7))
	chance := func(share sample.Probability) bool { return rng.IntN(int(100*sample.Percent)) < int(share) }
	log := slices.Repeat([][]entry{{{}}}, cmp.Or(o.Keys, 1000))
	clients, sessions := make([]client, 10), 10
	for i := range clients {
		clients[i].session = i
	}
	var operations []checker.Operation
	for at := 1; len(operations) < o.Operations; at++ {
		c, key, now := &clients[rng.IntN(len(clients))], rng.IntN(len(log)), int64(at)*100
		if c.free >= now {
			continue
		}
		op := checker.Operation{
			Session: c.session, Kind: checker.Write, Key: "k" + strconv.Itoa(key), Version: strconv.Itoa(at),
			Invoked: now - rng.Int64N(now-c.free), Returned: now + rng.Int64N(1000), Outcome: checker.Acknowledged,
		}
		if o.Values > 0 {
			op.Version = strconv.Itoa(rng.IntN(o.Values))
		}
		switch entries := log[key]; {
		case chance(50 * sample.Percent):
			c.seen = max(c.seen, at-rng.IntN(o.Lag+1))
			after, _ := slices.BinarySearchFunc(entries, c.seen+1, func(e entry, at int) int { return e.at - at })
			op.Kind, op.Version = checker.Read, entries[after-1].version
		case chance(o.Deletions):
			op.Kind, op.Version = checker.Delete, ""
		case chance(o.Swaps):
			op.Kind, op.Expected = checker.Swap, entries[len(entries)-1].version
		}
		lost := chance(o.Timeouts)
		if op.Kind.Writes() && (!lost || chance(50*sample.Percent)) {
			log[key], c.seen = append(log[key], entry{at, op.Version}), at
		}
		if c.free = op.Returned; lost {
			op.Outcome, c.session, sessions = checker.Indeterminate, sessions, sessions+1
		}
		operations = append(operations, op)
	}
	slices.SortStableFunc(operations, func(a, b checker.Operation) int { return cmp.Compare(a.Returned, b.Returned) })
	return checker.History{Operations: operations}
}

// resent simulates a library that sends each write up to three times. Only the last attempt gets a response.
func resent(h checker.History) checker.History {
	rng := rand.New(rand.NewPCG(3, 3))
	var operations []checker.Operation
	for _, op := range h.Operations {
		if op.Kind.Writes() && op.Outcome == checker.Acknowledged {
			attempt := op
			attempt.Outcome = checker.Indeterminate
			operations = append(operations, slices.Repeat([]checker.Operation{attempt}, rng.IntN(3))...)
		}
		operations = append(operations, op)
	}
	return checker.History{Operations: operations}
}

func withoutTimes(h checker.History) checker.History {
	for i := range h.Operations {
		h.Operations[i].Invoked, h.Operations[i].Returned = 0, 0
	}
	return h
}

// withUnexplainedRead adds a key that all sessions delete early and late in the history. In between, a
// session writes it and then reads nothing.
func withUnexplainedRead(h checker.History) checker.History {
	var operations []checker.Operation
	for i, op := range h.Operations {
		operations = append(operations, op)
		op.Key, op.Version, op.Expected, op.Outcome = "planted", "", "", checker.Acknowledged
		switch n := len(h.Operations); {
		case i == n/2:
			write := op
			write.Kind, write.Version, op.Kind = checker.Write, "1", checker.Read
			operations = append(operations, write, op)
		case i%(n/100) == 0 && (i < n/5 || i > n-n/5):
			op.Kind = checker.Delete
			operations = append(operations, op)
		}
	}
	return checker.History{Operations: operations}
}
