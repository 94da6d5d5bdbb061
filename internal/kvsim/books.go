package kvsim

import (
	"encoding/json"
	"fmt"
	"math/bits"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// clientLog are what clients have asked for and seen of the keys of deeds. The rules judge them when the store has settled.
type clientLog struct {
	txns    []*txn
	txnOf   map[int32]*txn // by operation, also by one that repeats
	reads   []txnRead      // in the order of their answers
	entries []entry        // likewise
	addends map[string][]addend
}

// entry is an answer that a session has got: to an act, or with a sight.
type entry struct {
	number  int32
	session int
	txn     *txn
	read    int
}

// txn is a write, with all requests that ask for it.
type txn struct {
	wire.Write
	plan     *Operation // of the first request
	requests []int32
	sessions []int // of these
	answers  []txnResponse

	lease   uint64 // that it renews, releases or demands
	expects string // the value that it is to replace, if it has a condition
	undoes  *txn   // the insertion whose element it takes out
}

// txnResponse is an answer that says what became of an act.
type txnResponse struct {
	wire.Outcome
	number int32
	status wire.Status
	clock  hlc.Time
}

// addend is what an act adds to a key.
type addend struct {
	amount int64
	txn    *txn
}

// txnRead is what one answer shows of the keys of deeds.
type txnRead struct {
	number int32    // of the operation; -1: it is what the settled store has
	about  uint64   // a bit for each of txnKeys that it speaks of
	values []string // by txnKeys; "": none
	torn   bool
}

func (s *txnRead) shows(key string) (value string, ok bool) {
	at := slices.Index(txnKeys, key)
	return s.values[at], s.about&(1<<at) != 0
}

func (s *txnRead) show(key, value string) {
	at := slices.Index(txnKeys, key)
	s.values[at], s.about = value, s.about|1<<at
}

// succeeded tells whether a client has heard that the act was made, and failed whether that it was not.
func (a *txn) succeeded() bool { return len(a.answers) > 0 && !a.failed() }
func (a *txn) failed() bool {
	return len(a.answers) > 0 && (a.answers[0].status == wire.StatusUnmet || a.answers[0].status == wire.StatusUnfit)
}

// isDecided tells whether a quorum has had the act by the time of its answer.
func (a *txn) isDecided() bool { return a.NeedsQuorum() || a.ID != "" && !a.Alone }

// mayVanish tells whether a reader may see the act, and then lose it: a leaseholder has made it, and has not got its quorum.
func (a *txn) mayVanish() bool { return a.isDecided() && len(a.Changes) == 1 }

// wasRefused tells whether all requests for an act have been answered with "nothing happened".
func (r *run) wasRefused(a *txn) bool {
	return !slices.ContainsFunc(a.requests, func(number int32) bool { return r.opStates[number].outcome != refused })
}

// began is when an act was first asked for, and finished when it was first answered.
func (r *run) began(a *txn) netsim.Time    { return r.opStates[a.requests[0]].invoked }
func (r *run) finished(a *txn) netsim.Time { return r.opStates[a.answers[0].number].returned }

// keysOf are the keys that an operation is about.
func (r *run) keysOf(number int32) []string {
	if a := r.clientLog.txnOf[number]; a != nil {
		return a.plan.changedKeys()
	}
	return []string{r.plan[number].Key}
}

// txnState is what a client remembers for its deeds.
type txnState struct {
	seen     map[string]string
	last     *txn // with an id
	inserted *txn
	lease    string // its value
}

// txnLinger is how long a node may go on with a write whose client has gone.
const txnLinger = 5 * second

// skipsTxn tells whether a client leaves a deed out: it has nothing to repeat, to take out or to renew.
func (c *client) skipsTxn(plan *Operation, now netsim.Time) bool {
	switch kind, g := plan.Deed.Kind, &c.txnState; {
	case kind == 0:
		return false
	case now+plan.Timeout+txnLinger >= c.run.scenario.Settled:
		return true
	case kind == txnRetry:
		return g.last == nil || len(g.last.answers) > 0 && !plan.Deed.Anyway
	case kind == txnRemove:
		return g.inserted == nil
	default:
		return (kind == txnRenew || kind == txnRelease || kind == txnFencedAdd) && g.lease == ""
	}
}

// fillTxnRequest puts the write of a deed into its request.
func (c *client) fillTxnRequest(number int32) {
	r, b := c.run, &c.run.clientLog
	plan, a := &r.plan[number], c.txnState.last
	if plan.Deed.Kind != txnRetry {
		a = c.txnState.newTxn(plan)
		b.txns = append(b.txns, a)
		b.noteAddends(a)
	}
	a.requests, a.sessions = append(a.requests, number), append(a.sessions, c.session)
	put(&b.txnOf, number, a)
	write := a.Write
	write.Alone = write.Alone && len(a.requests) == 1
	request := &r.requests[number].request
	request.Key, request.If, request.Value = "", core.Condition{}, wire.AppendWrite(nil, &write)
}

// newTxn makes the write of a deed, from what the client knows now.
func (g *txnState) newTxn(plan *Operation) *txn {
	d := &plan.Deed
	a := &txn{plan: plan, Write: wire.Write{Alone: d.Alone}}
	if d.ID {
		a.ID, g.last = plan.name(), a
	}
	for i, key := range plan.changedKeys() {
		change, amount := wire.Change{Key: key}, amountAt(plan, i)
		switch d.Kind {
		case txnTransfer, txnAdd, txnFencedAdd:
			if change.Action, change.Amount = wire.Add, amount; d.Bounded && amount < 0 {
				change.Bounds = &wire.Bounds{Min: overdraft, Max: wire.MaxCount}
			}
			if d.Kind == txnFencedAdd && i == 0 {
				a.lease = leaseNumber(g.lease)
				change = wire.Change{Key: key, Action: wire.Check, Lease: a.lease}
			}
		case txnSwap:
			change.Action, change.Value, change.If = wire.Put, strconv.AppendInt(nil, sumOf(g.seen[key])+amount, 10), ifValue(g.seen[key])
		case txnInsert:
			change.Action, change.Insert, g.inserted = wire.Amend, [][]byte{[]byte(plan.Value)}, a
		case txnRemove:
			change.Action, change.Remove, a.undoes, g.inserted = wire.Amend, g.inserted.Changes[0].Insert, g.inserted, nil
		case txnWrite:
			change.Action, change.Value = wire.Put, []byte(plan.Value)
		case txnAcquire:
			change.Action, change.Value, change.TTL = wire.Acquire, []byte(plan.Value), leaseSeconds
		case txnRenew:
			change.Action, change.Value, change.TTL = wire.Put, []byte(g.lease), leaseSeconds
		case txnDelete, txnRelease, txnRetry:
			change.Action = wire.Delete
		}
		if d.Kind == txnRenew || d.Kind == txnRelease {
			a.lease, change.If = leaseNumber(g.lease), ifValue(g.lease)
		} else if d.IfSeen {
			a.expects, change.If = g.seen[key], ifValue(g.seen[key])
		}
		a.Changes = append(a.Changes, change)
	}
	return a
}

// amountAt is what a deed adds to one of its keys.
func amountAt(plan *Operation, key int) int64 {
	switch kind := plan.Deed.Kind; {
	case key > 0 || kind == txnAdd:
		return plan.Deed.Amount
	case kind == txnFencedAdd:
		return 0
	default:
		return -plan.Deed.Amount
	}
}

// ifValue is the condition that a key has a value; "": that it has none.
func ifValue(value string) wire.Condition {
	if value == "" {
		return wire.Condition{Asked: true, Not: true}
	}
	return wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf([]byte(value))}}
}

// sumOf reads a counter; a missing one is 0.
func sumOf(value string) int64 {
	sum, _ := strconv.ParseInt(value, 10, 64)
	return sum
}

func leaseNumber(value string) uint64 {
	var lease struct{ Number uint64 }
	_ = json.Unmarshal([]byte(value), &lease) // zero is the number of no lease
	return lease.Number
}

func lowestBit(amount int64) int { return bits.TrailingZeros64(uint64(amount)) }

// noteAddends keeps the amounts of each key in the order of their lowest bits.
func (b *clientLog) noteAddends(a *txn) {
	for i := range a.Changes {
		if key, amount := a.Changes[i].Key, amountAt(a.plan, i); amount != 0 {
			at, _ := slices.BinarySearchFunc(b.addends[key], amount, func(t addend, amount int64) int { return lowestBit(t.amount) - lowestBit(amount) })
			put(&b.addends, key, slices.Insert(b.addends[key], at, addend{amount, a}))
		}
	}
}

// txnsIn finds the acts whose amounts make the value of a key. exact is false if no choice of them does.
func (b *clientLog) txnsIn(key, value string) (acts []*txn, exact bool) {
	sum, err := strconv.ParseInt(value, 10, 64)
	for _, t := range b.addends[key] {
		if sum&(1<<lowestBit(t.amount)) != 0 {
			sum, acts = sum-t.amount, append(acts, t.txn)
		}
	}
	return acts, sum == 0 && (err == nil || value == "")
}

// recordTxnResponse notes an answer that tells something of the keys of deeds.
func (c *client) recordTxnResponse(number int32, response *core.Response) {
	r, b := c.run, &c.run.clientLog
	if a := b.txnOf[number]; a != nil {
		outcome, err := wire.ReadOutcome(response.Value)
		if err != nil {
			panic(fmt.Errorf("the outcome of a write does not decode: %w", err))
		}
		a.answers = append(a.answers, txnResponse{outcome, number, response.Status, response.Clock})
		b.entries = append(b.entries, entry{number: number, session: c.session, txn: a})
		if a.plan.Deed.Kind == txnAcquire && a.succeeded() {
			c.txnState.lease = string(a.answers[0].Effects[0].Value)
		}
		return
	}
	s := r.decodeRead(number, response)
	for _, key := range txnKeys {
		if value, ok := s.shows(key); ok {
			put(&c.txnState.seen, key, value)
		}
	}
	b.entries, b.reads = append(b.entries, entry{number: number, session: c.session, read: len(b.reads)}), append(b.reads, s)
}

// decodeRead reads the answer to a GET, a page, or the copy of a subscriber.
func (r *run) decodeRead(number int32, response *core.Response) txnRead {
	plan := &r.plan[number]
	s := txnRead{number: number, values: make([]string, len(txnKeys)), torn: response.Reason == tornPage}
	if plan.Op == wire.OpGet {
		s.show(plan.Key, string(response.Value))
		return s
	}
	part, err := wire.ReadPart(response.Value)
	if err != nil {
		panic(fmt.Errorf("a page does not decode: %w", err))
	}
	for e, ok := part.Next(); ok; e, ok = part.Next() {
		s.show(string(e.Key), string(e.Value))
	}
	for i, key := range txnKeys {
		if key > r.pageAfter(number) && (part.Last || key <= part.Up) && plan.isAbout(key) {
			s.about |= 1 << i
		}
	}
	return s
}
