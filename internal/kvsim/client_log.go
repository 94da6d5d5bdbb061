package kvsim

import (
	"encoding/json"
	"fmt"
	"math/bits"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// clientLog records the clients' transactions and their reads of transaction keys. The rules check it once the
// cluster has settled.
type clientLog struct {
	txns    []*txn
	txnOf   map[int32]*txn   // by plan index, including retries
	reads   []txnRead        // in response order
	entries []clientLogEntry // in response order
	addends map[string][]addend
}

// clientLogEntry is one response that a session received, either to a transaction or to a read.
type clientLogEntry struct {
	number  int32
	session int
	txn     *txn
	read    int
}

// txn is a transaction together with all requests that submitted it.
type txn struct {
	wire.Write
	plan      *Operation // the first request
	requests  []int32
	responses []txnResponse

	lease uint64 // fencing token that it renews, releases or requires
}

// txnResponse is a response that reports the outcome of a transaction.
type txnResponse struct {
	wire.Outcome
	number int32
	status wire.Status
}

// addend is the amount that a transaction adds to a key.
type addend struct {
	amount int64
	txn    *txn
}

// txnRead holds the values of the transaction keys that one read returned.
type txnRead struct {
	number int32    // plan index, or -1 for the state of the settled cluster
	about  uint64   // bit set of the txnKeys that the response covers
	values []string // indexed like txnKeys; "" if absent
	torn   bool
}

// valueOf returns the value of a key in the response. ok is false if the response does not cover the key.
func (s *txnRead) valueOf(key string) (value string, ok bool) {
	at := slices.Index(txnKeys, key)
	return s.values[at], s.about&(1<<at) != 0
}

func (s *txnRead) setValue(key, value string) {
	at := slices.Index(txnKeys, key)
	s.values[at], s.about = value, s.about|1<<at
}

// succeeded reports whether the client learned that the transaction was applied.
func (a *txn) succeeded() bool { return len(a.responses) > 0 && !a.failed() }

// failed reports whether the client learned that the transaction was not applied.
func (a *txn) failed() bool {
	return len(a.responses) > 0 && (a.responses[0].status == wire.StatusUnmet || a.responses[0].status == wire.StatusUnfit)
}

// usesQuorum reports whether a quorum holds the transaction by the time of its response.
func (a *txn) usesQuorum() bool { return a.NeedsQuorum() || a.ID != "" && !a.Alone }

// wasRefused reports whether every request for a transaction was rejected without effect.
func (r *run) wasRefused(a *txn) bool {
	return !slices.ContainsFunc(a.requests, func(number int32) bool { return r.opStates[number].outcome != refused })
}

// txnStartTime returns when a transaction was first sent.
func (r *run) txnStartTime(a *txn) netsim.Time { return r.opStates[a.requests[0]].invoked }

// txnResponseTime returns when the first response to a transaction arrived.
func (r *run) txnResponseTime(a *txn) netsim.Time { return r.opStates[a.responses[0].number].returned }

// txnState is the state that a client keeps between transactions.
type txnState struct {
	seen     map[string]string
	last     *txn // last transaction with an idempotency key
	inserted *txn
	lease    string // value of the last acquired lease
}

// txnLinger is how long a node may keep working on a write after its client has gone.
const txnLinger = 5 * second

// txnSyncs bounds the consecutive syncs of a transaction and its recovery. On slow disks they outlast txnLinger.
const txnSyncs = 30

// skipsTxn reports whether the client skips a planned transaction, because it could outlast the settling phase or
// because there is nothing to retry, remove or renew.
func (c *client) skipsTxn(op *Operation, now netsim.Time) bool {
	switch kind, g := op.Txn.Kind, &c.txnState; {
	case kind == 0:
		return false
	case now+op.Timeout+max(txnLinger, txnSyncs*c.run.disk.Sync.Max) >= c.run.scenario.Settled:
		return true
	case kind == txnRetry:
		return g.last == nil || len(g.last.responses) > 0 && !op.Txn.Anyway
	case kind == txnRemove:
		return g.inserted == nil
	default:
		return (kind == txnRenew || kind == txnRelease || kind == txnFencedAdd) && g.lease == ""
	}
}

// fillTxnRequest encodes a planned transaction into its request.
func (c *client) fillTxnRequest(opIndex int32) {
	r, b := c.run, &c.run.clientLog
	plan, a := &r.plan[opIndex], c.txnState.last
	if plan.Txn.Kind != txnRetry {
		a = c.txnState.newTxn(plan)
		b.txns = append(b.txns, a)
		b.recordAddends(a)
	}
	a.requests = append(a.requests, opIndex)
	setMapEntry(&b.txnOf, opIndex, a)
	write := a.Write
	write.Alone = write.Alone && len(a.requests) == 1
	request := &r.requests[opIndex].request
	request.Key, request.If, request.Value = "", core.Condition{}, wire.AppendWrite(nil, &write)
}

// newTxn builds the transaction for plan from the client's current state.
func (g *txnState) newTxn(op *Operation) *txn {
	d := &op.Txn
	a := &txn{plan: op, Write: wire.Write{Alone: d.Alone}}
	if d.ID {
		a.ID, g.last = op.name(), a
	}
	for i, key := range op.changedKeys() {
		change, amount := wire.Change{Key: key}, amountAt(op, i)
		switch d.Kind {
		case txnTransfer, txnAdd, txnFencedAdd:
			if change.Action, change.Amount = wire.Add, amount; d.Bounded && amount < 0 {
				change.Bounds = &wire.Bounds{Min: overdraftLimit, Max: wire.MaxCount}
			}
			if d.Kind == txnFencedAdd && i == 0 {
				a.lease = parseFencingToken(g.lease)
				change = wire.Change{Key: key, Action: wire.Check, Lease: a.lease}
			}
		case txnSwap:
			change.Action, change.Value, change.If = wire.Put, strconv.AppendInt(nil, parseCounter(g.seen[key])+amount, 10), conditionForValue(g.seen[key])
		case txnInsert:
			change.Action, change.Insert, g.inserted = wire.Amend, [][]byte{[]byte(op.Value)}, a
		case txnRemove:
			change.Action, change.Remove, g.inserted = wire.Amend, g.inserted.Changes[0].Insert, nil
		case txnWrite:
			change.Action, change.Value = wire.Put, []byte(op.Value)
		case txnAcquire:
			change.Action, change.Value, change.TTL = wire.Acquire, []byte(op.Value), leaseSeconds
		case txnRenew:
			change.Action, change.Value, change.TTL = wire.Put, []byte(g.lease), leaseSeconds
		case txnDelete, txnRelease, txnRetry:
			change.Action = wire.Delete
		}
		if d.Kind == txnRenew || d.Kind == txnRelease {
			a.lease, change.If = parseFencingToken(g.lease), conditionForValue(g.lease)
		} else if d.IfSeen {
			change.If = conditionForValue(g.seen[key])
		}
		a.Changes = append(a.Changes, change)
	}
	return a
}

// amountAt returns the amount that a transaction adds to its key with the given index.
func amountAt(op *Operation, key int) int64 {
	switch kind := op.Txn.Kind; {
	case key > 0 || kind == txnAdd:
		return op.Txn.Amount
	case kind == txnFencedAdd:
		return 0
	default:
		return -op.Txn.Amount
	}
}

// conditionForValue returns the condition that a key has the given value, or no value if value is "".
func conditionForValue(value string) wire.Condition {
	if value == "" {
		return wire.Condition{Asked: true, Not: true}
	}
	return wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf([]byte(value))}}
}

// parseCounter parses a counter. A missing counter is 0.
func parseCounter(value string) int64 {
	sum, _ := strconv.ParseInt(value, 10, 64)
	return sum
}

func parseFencingToken(value string) uint64 {
	var lease struct{ Number uint64 }
	_ = json.Unmarshal([]byte(value), &lease) // zero means no lease
	return lease.Number
}

func lowestBit(amount int64) int { return bits.TrailingZeros64(uint64(amount)) }

// recordAddends records the amounts of a transaction, keeping each key's addends sorted by lowest set bit.
func (b *clientLog) recordAddends(a *txn) {
	for i := range a.Changes {
		if key, amount := a.Changes[i].Key, amountAt(a.plan, i); amount != 0 {
			at, _ := slices.BinarySearchFunc(b.addends[key], amount, func(t addend, amount int64) int { return lowestBit(t.amount) - lowestBit(amount) })
			setMapEntry(&b.addends, key, slices.Insert(b.addends[key], at, addend{amount, a}))
		}
	}
}

// txnsIncludedIn returns the transactions whose amounts add up to the value of a key. exact is false if no subset does.
func (b *clientLog) txnsIncludedIn(key, value string) (txns []*txn, exact bool) {
	sum, err := strconv.ParseInt(value, 10, 64)
	for _, t := range b.addends[key] {
		if sum&(1<<lowestBit(t.amount)) != 0 {
			sum, txns = sum-t.amount, append(txns, t.txn)
		}
	}
	return txns, sum == 0 && (err == nil || value == "")
}

// recordTxnResponse logs the response to a transaction or to a read of transaction keys.
func (c *client) recordTxnResponse(opIndex int32, response *core.Response) {
	r, b := c.run, &c.run.clientLog
	if a := b.txnOf[opIndex]; a != nil {
		outcome, err := wire.ReadOutcome(response.Value)
		if err != nil {
			panic(fmt.Errorf("the outcome of a write does not decode: %w", err))
		}
		a.responses = append(a.responses, txnResponse{outcome, opIndex, response.Status})
		b.entries = append(b.entries, clientLogEntry{number: opIndex, session: c.session, txn: a})
		if a.plan.Txn.Kind == txnAcquire && a.succeeded() {
			c.txnState.lease = string(a.responses[0].Effects[0].Value)
		}
		return
	}
	s := r.decodeRead(opIndex, response)
	for _, key := range txnKeys {
		if value, ok := s.valueOf(key); ok {
			setMapEntry(&c.txnState.seen, key, value)
		}
	}
	b.entries, b.reads = append(b.entries, clientLogEntry{number: opIndex, session: c.session, read: len(b.reads)}), append(b.reads, s)
}

// decodeRead decodes the response to a GET, a listing page, or a watcher's replica.
func (r *run) decodeRead(opIndex int32, response *core.Response) txnRead {
	plan := &r.plan[opIndex]
	s := txnRead{number: opIndex, values: make([]string, len(txnKeys)), torn: response.Reason == tornPage}
	if plan.Op == wire.OpGet {
		s.setValue(plan.Key, string(response.Value))
		return s
	}
	part, err := wire.ReadPart(response.Value)
	if err != nil {
		panic(fmt.Errorf("a page does not decode: %w", err))
	}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		s.setValue(string(e.Key), string(e.Value))
	}
	for i, key := range txnKeys {
		if key > r.pageStartKey(opIndex) && (part.Last || key <= part.Up) && plan.selectsKey(key) {
			s.about |= 1 << i
		}
	}
	return s
}
