package sample

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// nanosPerOperation is the simulated time between two operations of the store.
const nanosPerOperation = 10_000

// client is a session that always uses the same replica.
type client struct {
	session  int
	returned int64 // the time of its last response
}

// lastAppend identifies the update that last appended to a list.
type lastAppend struct {
	origin int
	count  int64
}

// token is a causal token: a copy of a replica's version vector at the time of a response.
type token struct {
	name    string
	replica int
	applied versionVector
}

type workloadGenerator struct {
	Options
	rng     *rand.Rand
	store   *store
	living  []client
	names   []string     // of the keys
	tails   []lastAppend // by key
	latest  token
	started struct{ sessions, transactions, versions int }

	// operations holds the transaction that is being generated, and keys holds the key of each of its operations.
	operations []checker.Operation
	keys       []int
}

func newWorkloadGenerator(o Options) *workloadGenerator {
	c := &workloadGenerator{Options: o, rng: rand.New(rand.NewPCG(o.Seed, 49)), tails: make([]lastAppend, o.Keys)}
	c.store = newStore(c.rng, o)
	for range o.Sessions {
		c.living = append(c.living, c.newClient())
	}
	for key := range o.Keys {
		c.names = append(c.names, "k"+strconv.Itoa(key))
	}
	return c
}

func (c *workloadGenerator) newClient() client {
	c.started.sessions++
	return client{session: c.started.sessions - 1, returned: c.store.now * nanosPerOperation}
}

func (c *workloadGenerator) chance(share Probability) bool {
	return share > 0 && Probability(c.rng.Int32N(int32(100*Percent))) < share
}

// runTransaction lets a random client run a transaction. The result is valid until the next call.
func (c *workloadGenerator) runTransaction(length int) []checker.Operation {
	who := c.rng.IntN(len(c.living))
	at := who % c.Replicas
	c.started.transactions++
	c.store.advanceTime(length)
	c.store.applyDueUpdates(at)
	c.chooseOperations(length)
	if c.latest.name != "" && c.chance(c.Tokens) && c.store.areConnected(at, c.latest.replica) {
		c.operations[0].After = c.latest.name
		for origin, count := range c.latest.applied {
			c.store.applyUpdatesFrom(at, origin, count)
		}
	}
	reached := c.fetchListsToAppendTo(at)
	writes := c.executeOperations(at)

	outcome := checker.Acknowledged
	switch first := &c.operations[0]; {
	case c.chance(c.Timeouts):
		outcome = checker.Indeterminate
	case !reached:
		outcome = checker.Failed
	case length == 1 && first.Kind == checker.Swap && first.Expected != "" && c.chance(20*Percent):
		first.Expected, outcome = "", checker.Unmet
	}
	happens := outcome == checker.Acknowledged || outcome == checker.Indeterminate && reached && c.chance(50*Percent)
	if happens && len(writes) > 0 {
		c.store.commit(at, writes)
		for _, w := range writes {
			c.tails[w.key] = lastAppend{at, c.store.replicas[at].applied[at]}
		}
	}
	if outcome == checker.Acknowledged && c.chance(c.Tokens) {
		c.latest = token{"t" + strconv.Itoa(c.started.transactions), at, slices.Clone(c.store.replicas[at].applied)}
		c.operations[length-1].Token = c.latest.name
	}
	c.recordResponse(&c.living[who], outcome)
	return c.operations
}

// chooseOperations chooses the kinds, keys and written values of a transaction.
func (c *workloadGenerator) chooseOperations(length int) {
	c.operations, c.keys = c.operations[:0], c.keys[:0]
	for range length {
		var op checker.Operation
		switch writes := c.chance(c.Writes); {
		case c.Lists && writes:
			op.Kind, op.Version = checker.Append, c.nextVersion()
		case c.Lists:
			op.Kind = checker.ReadList
		case !writes:
			op.Kind = checker.Read
		case c.chance(c.Deletions):
			op.Kind = checker.Delete
		case c.chance(c.Swaps):
			op.Kind, op.Version = checker.Swap, c.nextVersion()
		default:
			op.Kind, op.Version = checker.Write, c.nextVersion()
		}
		c.operations, c.keys = append(c.operations, op), append(c.keys, c.rng.IntN(c.Keys))
	}
}

func (c *workloadGenerator) nextVersion() string {
	if c.Values > 0 && !c.Lists {
		return strconv.Itoa(1 + c.rng.IntN(c.Values))
	}
	c.started.versions++
	return strconv.Itoa(c.started.versions)
}

// fetchListsToAppendTo brings replica at up to date on each list that the transaction appends to, so that all replicas
// hold prefixes of one list. It returns false if a partition prevents that.
func (c *workloadGenerator) fetchListsToAppendTo(at int) bool {
	for i, key := range c.keys {
		t := c.tails[key]
		if c.operations[i].Kind != checker.Append || c.store.replicas[at].applied[t.origin] >= t.count {
			continue
		}
		if !c.store.areConnected(at, t.origin) {
			return false
		}
		c.store.applyUpdatesFrom(at, t.origin, t.count)
	}
	return true
}

// executeOperations serves the reads from a replica and from the transaction's own writes, and returns those writes.
func (c *workloadGenerator) executeOperations(at int) (writes []keyWrite) {
	for i, key := range c.keys {
		op := &c.operations[i]
		current := c.store.replicas[at].cells[key]
		for _, w := range writes {
			if w.key == key {
				current = w.keyState
			}
		}
		switch op.Kind {
		case checker.Read:
			op.Version = current.version
		case checker.Swap:
			op.Expected = current.version
		case checker.ReadList:
			op.List = checker.NewList(current.elements...)
		case checker.Append:
			if len(current.elements) == c.ListLength {
				current = keyState{generation: current.generation + 1}
			}
			current.elements = append(slices.Clip(current.elements), op.Version)
		default:
		}
		if op.Key = c.names[key]; current.generation > 0 {
			op.Key += "." + strconv.Itoa(current.generation)
		}
		if op.Kind.Writes() {
			current.version = op.Version
			writes = append(writes, keyWrite{key, current})
		}
	}
	return writes
}

// recordResponse sets the session, outcome and times of the current transaction's operations. The start time is a
// random time after the client's previous response, so the transactions of different clients overlap.
func (c *workloadGenerator) recordResponse(by *client, outcome checker.Outcome) {
	now := c.store.now * nanosPerOperation
	invoked := by.returned + 1 + c.rng.Int64N(now-by.returned)
	by.returned = now + 1 + c.rng.Int64N(nanosPerOperation/2)
	for i := range c.operations {
		op := &c.operations[i]
		op.Session, op.Outcome, op.Invoked, op.Returned = by.session, outcome, invoked, by.returned
		if c.Transaction > 0 {
			op.Transaction = c.started.transactions
		}
		if outcome != checker.Acknowledged && !op.Kind.Writes() {
			op.Version, op.List = "", checker.List{}
		}
	}
	if outcome == checker.Indeterminate {
		*by = c.newClient()
	}
}
