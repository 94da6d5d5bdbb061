package oracle

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

const (
	maxSessions   = 5
	maxOperations = 14
)

// transaction holds the operations of one transaction, or one standalone operation.
type transaction = []checker.Operation

// historyGenerator builds one random history.
type historyGenerator struct {
	rng          *rand.Rand
	transactions []transaction // in the order in which they ran
	sessions     int
	keys         int
	lists        int // the number of keys that hold lists
	names        int // counts the versions and tokens

	// The enabled features.
	exact, deletions, repeats, attempts, swaps, unknown, failures, values, joined, tokens bool
}

// Random returns a well-formed random history of at most 14 operations. Four in five are recorded from a simulated
// store with random guarantees, sometimes with one result corrupted. The others are mutations of a handwritten history
// that random generation would rarely produce.
func Random(rng *rand.Rand) checker.History {
	share := []int{0, 10, 10, 25, 25, 25, 50, 80}[rng.IntN(8)] // of the features
	d := &historyGenerator{rng: rng, sessions: 2 + rng.IntN(2) + rng.IntN(3)/2*rng.IntN(3), keys: 1 + rng.IntN(3)}
	for _, feature := range []*bool{
		&d.deletions, &d.repeats, &d.attempts, &d.swaps, &d.unknown, &d.failures, &d.values, &d.tokens,
	} {
		*feature = d.chance(share)
	}
	d.joined = d.chance(share * 3 / 2)
	d.exact = !d.repeats && !d.attempts && d.chance(20)
	if d.chance(20) {
		d.mutateTemplate()
	} else {
		if d.chance(share) {
			d.lists = 1 + rng.IntN(d.keys)
		}
		d.simulateSessions()
		for d.chance(25) {
			d.corruptOneOperation()
		}
	}
	if d.chance(50) {
		d.addTimes()
	}
	d.numberTransactions()
	return checker.History{Operations: d.orderOperations(), Exact: d.exact}
}

func (d *historyGenerator) chance(percent int) bool { return d.rng.IntN(100) < percent }

func pickRandom[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

func (d *historyGenerator) nextUniqueName() string {
	d.names++
	return strconv.Itoa(d.names)
}

func (d *historyGenerator) operationCount() int {
	size := 0
	for _, t := range d.transactions {
		size += len(t)
	}
	return size
}

// issuedToken is a token with the causal past that it covers.
type issuedToken struct {
	token string
	knew  nodeSet
}

// simulateSessions generates transactions by running random sessions against a simulated store.
func (d *historyGenerator) simulateSessions() {
	s := newSimulatedStore(d.rng)
	var tokens []issuedToken
	for nodes := 10 - d.rng.IntN(9)*d.rng.IntN(9)/8; len(d.transactions) < nodes && d.operationCount() < maxOperations; {
		session := d.rng.IntN(d.sessions)
		t := d.randomRequests(session, len(d.transactions)*2 < nodes)
		s.deliverRandomCommits(session)
		if len(tokens) > 0 && d.chance(40) {
			used := pickRandom(d.rng, tokens)
			t[d.rng.IntN(len(t))].After = used.token
			if d.chance(60) {
				for c := range used.knew.all() {
					s.deliver(session, c)
				}
			}
		}
		writes := d.executeTransaction(s, t)
		outcome := d.randomOutcome(t)
		if outcome == checker.Acknowledged || outcome == checker.Indeterminate && d.chance(75) {
			s.commit(session, writes)
		}
		if d.tokens && d.chance(50) {
			tokens = append(tokens, issuedToken{"t" + d.nextUniqueName(), s.deliveredCommits(session)})
			if d.chance(15) {
				tokens[len(tokens)-1].token = pickRandom(d.rng, tokens).token
			}
			t[d.rng.IntN(len(t))].Token = tokens[len(tokens)-1].token
		}
		d.recordTransaction(t, outcome)
		if d.attempts && len(t) == 1 && len(writes) == 1 && t[0].Kind != checker.Append &&
			d.operationCount() < maxOperations && d.chance(35) {
			d.recordTransaction(slices.Clone(t), checker.Acknowledged)
			t[0].Outcome = checker.Indeterminate
			s.deliverRandomCommits(session)
			s.commit(session, writes)
		}
	}
}

// randomRequests returns the random requests of one transaction. If early is set, which it is near the start of a
// history, more of them are writes; otherwise more are reads.
func (d *historyGenerator) randomRequests(session int, early bool) transaction {
	length, writing := 1, 25
	if d.joined {
		length = min(1+d.rng.IntN(3)+d.rng.IntN(8)/7, maxOperations-d.operationCount())
	}
	if early {
		writing = 70
	}
	t := make(transaction, length)
	for i := range t {
		key := d.rng.IntN(d.keys)
		op := checker.Operation{Session: session, Kind: checker.Read, Key: "xyz"[key : key+1]}
		switch writes := d.chance(writing); {
		case key < d.lists && writes:
			op.Kind, op.Version = checker.Append, d.nextUniqueName()
		case key < d.lists:
			op.Kind = checker.ReadList
		case d.swaps && d.chance(30):
			op.Kind = checker.Swap
			d.assignVersionAndValue(&op)
		case writes && d.deletions && d.chance(40):
			op.Kind = checker.Delete
			if d.exact || d.chance(40) {
				op.Version = d.nextUniqueName()
			}
		case writes:
			op.Kind = checker.Write
			d.assignVersionAndValue(&op)
		}
		t[i] = op
	}
	return t
}

// assignVersionAndValue gives a write its version and its value.
func (d *historyGenerator) assignVersionAndValue(op *checker.Operation) {
	op.Version = d.nextUniqueName()
	if d.repeats && d.chance(80) {
		op.Version = pickRandom(d.rng, []string{"p", "q"})
	}
	if d.values {
		op.Value = pickRandom(d.rng, []string{"a", "b", "c"})
	}
}

// executeTransaction fills in the store's results for the reads of a transaction, and returns its writes.
func (d *historyGenerator) executeTransaction(s *simulatedStore, t transaction) (writes []checker.Operation) {
	for i := range t {
		op := &t[i]
		if i > 0 && s.restless {
			s.deliverRandomCommits(op.Session)
		}
		current, own := lastWrite(writes, op.Key)
		if !own {
			current = s.readKey(op.Session, op.Key)
		}
		if current.Kind == checker.Delete && !d.exact && d.chance(70) {
			current.Version = ""
		}
		switch op.Kind {
		case checker.Read:
			op.Version, op.Value = current.Version, current.Value
		case checker.Swap:
			op.Expected = current.Version
		case checker.ReadList:
			elements := s.readList(op.Session, op.Key, own && d.chance(85))
			for _, write := range writes {
				if write.Key == op.Key {
					elements = append(elements, write.Version)
				}
			}
			op.List = checker.NewList(elements...)
		default:
		}
		if op.Kind.Writes() {
			writes = append(writes, *op)
		}
	}
	return writes
}

func (d *historyGenerator) randomOutcome(t transaction) checker.Outcome {
	switch {
	case (d.unknown || d.values) && d.chance(25):
		return checker.Indeterminate
	case d.failures && d.chance(15):
		return checker.Failed
	case len(t) == 1 && t[0].Kind == checker.Swap && d.chance(15):
		t[0].Expected = pickRandom(d.rng, []string{"", "p", "1", "2"})
		return checker.Unmet
	}
	return checker.Acknowledged
}

// recordTransaction adds a transaction to the history. If it is indeterminate, its versions may stay unknown.
func (d *historyGenerator) recordTransaction(t transaction, outcome checker.Outcome) {
	nameless := outcome == checker.Indeterminate && d.values && (!d.attempts || len(t) > 1) && d.chance(80)
	for i := range t {
		if t[i].Outcome = outcome; nameless && t[i].Kind != checker.Append {
			t[i].Version = ""
		}
	}
	d.transactions = append(d.transactions, t)
}

// addTimes gives the operations random start and end times, so that transactions of different sessions overlap. The
// sessions' clocks may be skewed.
func (d *historyGenerator) addTimes() {
	var skew, free [maxSessions]int64
	if d.chance(25) {
		for session := range skew {
			skew[session] = d.rng.Int64N(1000)
		}
	}
	for n, t := range d.transactions {
		session := t[0].Session
		free[session] = max(free[session], skew[session]+100*int64(n))
		for i := range t {
			t[i].Invoked = free[session] + 1
			t[i].Returned = t[i].Invoked + 1 + d.rng.Int64N(150)
			free[session] = t[i].Returned
		}
	}
}

// numberTransactions sets Operation.Transaction. It deliberately reuses numbers, both across sessions and later in the
// same session.
func (d *historyGenerator) numberTransactions() {
	var last [maxSessions]int
	for _, t := range d.transactions {
		number := 0
		if len(t) > 1 || d.joined && d.chance(50) {
			number = (last[t[0].Session]+d.rng.IntN(2))%3 + 1
		}
		last[t[0].Session] = number
		for i := range t {
			t[i].Transaction = number
		}
	}
}

// orderOperations returns the operations as they ran, grouped by session, or interleaved at random.
func (d *historyGenerator) orderOperations() []checker.Operation {
	operations := slices.Concat(d.transactions...)
	switch d.rng.IntN(3) {
	case 0:
		rank := d.rng.Perm(maxSessions)
		slices.SortStableFunc(operations, func(a, b checker.Operation) int { return rank[a.Session] - rank[b.Session] })
	case 1:
		return interleave(d.rng, operations)
	}
	return operations
}

// interleave returns the operations in a random order that keeps the order of each session.
func interleave(rng *rand.Rand, operations []checker.Operation) []checker.Operation {
	var bySession [maxSessions][]checker.Operation
	for _, op := range operations {
		bySession[op.Session] = append(bySession[op.Session], op)
	}
	mixed := make([]checker.Operation, len(operations))
	for i, j := range rng.Perm(len(operations)) {
		rest := &bySession[operations[j].Session]
		mixed[i], *rest = (*rest)[0], (*rest)[1:]
	}
	return mixed
}
