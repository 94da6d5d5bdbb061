package kvsim

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// In this package, a transaction (txn) is any of the writes of docs/store/transactions.md: idempotent writes, multi-key
// writes, counters, sets and leases. Transactions use their own keys, and reads of those keys are checked with them.
// Each amount added to a key has a different lowest set bit, so a sum identifies exactly which additions it includes.

const (
	// amountUnit is the unit of amounts. The bits below it identify the additions to a key.
	amountUnit = 1 << 44
	// overdraftLimit is the lowest sum that a bounded addition may produce.
	overdraftLimit = -6 * amountUnit
	// leaseSeconds is the time to live of a lease.
	leaseSeconds = 2
	// firstTxnNumber is the number of a client's first transaction, well above those of its other operations.
	firstTxnNumber = 2000
)

// txnKind is the kind of a transaction. It is zero for reads and all other operations.
type txnKind uint8

const (
	txnTransfer  txnKind = iota + 1 // moves Amount from the first key to the second
	txnSwap                         // does the same by compare-and-swap on the last seen values
	txnAdd                          // adds Amount
	txnInsert                       // inserts Value into a set
	txnRemove                       // removes the element that the client inserted last
	txnWrite                        // writes Value to all keys
	txnDelete                       // deletes all keys
	txnAcquire                      // acquires a lease
	txnRenew                        // renews the client's last lease
	txnRelease                      // releases that lease
	txnFencedAdd                    // adds Amount to the second key if the first still holds that lease
	txnRetry                        // resends the client's last idempotent write if it has no response yet
)

// txnSpec describes what a wire.OpChange operation does to its keys.
type txnSpec struct {
	Kind    txnKind
	Amount  int64
	ID      bool // has an idempotency key
	Alone   bool // see wire.Write
	Bounded bool // a withdrawal must not go below overdraft
	IfSeen  bool // the key must have the value that the client last saw
	Anyway  bool // for txnRetry: retry even after a response
}

// txnProbes are the coverage probes of writes that use a quorum.
var txnProbes = []core.Probe{
	core.ProbeWriteRepeated, core.ProbeWriteReplayed, core.ProbeKeyLocked, core.ProbeJointAgain, core.ProbeJointFenced,
	core.ProbeJointRecovered, core.ProbeIntentMet, core.ProbeIntentHelped,
}

// txnTriggers returns the probes that trigger faults in the middle of writes that use a quorum.
func txnTriggers() []string { return slices.Concat(probeNames(txnProbes...), commandTriggers()) }

func hasTxns(s *Scenario) bool { return s.Workload.TxnBursts > 0 }

// allKeys returns the ordinary keys, plus the transaction keys if the workload has transactions.
func (w *Workload) allKeys() []string {
	if w.TxnBursts == 0 {
		return w.keys()
	}
	return slices.Concat(w.keys(), txnKeys)
}

func isTxnKey(key string) bool { return strings.HasPrefix(key, txnPrefix) }

// isTxn reports whether an operation writes or reads transaction keys.
func (o *Operation) isTxn() bool { return o.Op == wire.OpChange || isTxnKey(o.Key) }

// changedKeys returns the keys of a transaction, in the order of its changes.
func (o *Operation) changedKeys() []string { return strings.Split(o.Key, ",") }

// setTxn turns o into a transaction. It may go through a shard's log, unless it is marked Alone or is an unbounded
// counter or set update without an idempotency key.
func (o *Operation) setTxn(d txnSpec, keys ...string) {
	o.Op, o.Txn, o.Key, o.If = wire.OpChange, d, strings.Join(keys, ","), ifDecided
	if d.Alone || !d.ID && !d.Bounded && (d.Kind == txnAdd || d.Kind == txnInsert || d.Kind == txnRemove) {
		o.If = unconditional
	}
}

// txnGenerator generates bursts of transactions.
type txnGenerator struct {
	netsim.Stream
	workload *Workload
	taken    map[string]uint64 // by key, the lowest bits of all amounts so far
	burst    []Operation
}

// planTxns merges the transactions for a seed into each client's operations, in time order.
func (s *Scenario) planTxns(seed netsim.Seed, plain []Operation) (plan []Operation) {
	w := &s.Workload
	d := txnGenerator{workload: w, taken: make(map[string]uint64)}
	trains := (w.TxnBursts + w.Clients - 1) / w.Clients
	length := (w.To - w.From) / netsim.Time(trains)
	for client := range w.Clients {
		number := firstTxnNumber
		for train := range trains {
			d.Stream, d.burst = seed.Stream("deeds", uint64(client), uint64(train)), d.burst[:0]
			at := d.Between(0, length)
			if common := seed.Stream("common deeds", uint64(train)); d.Below(3) == 0 {
				at = common.Between(0, length)
			}
			at += w.From + length*netsim.Time(train)
			for len(plain) > 0 && plain[0].Client == client && plain[0].At <= at {
				plan, plain = append(plan, plain[0]), plain[1:]
			}
			d.generateBurst()
			for _, o := range d.burst {
				o.Client, o.Number, o.At, o.Node = client, number, at, int(d.Below(uint64(s.Servers)))
				o.Timeout = oneOf(&d.Stream, d.Between(w.MinTimeout/20, w.MinTimeout), d.Between(w.MinTimeout, w.MaxTimeout), w.MaxTimeout)
				if o.Txn.Kind == txnInsert || o.Txn.Kind == txnWrite || o.Txn.Kind == txnAcquire {
					o.Value = `"` + o.name() + `"`
				}
				plan, number, at = append(plan, o), number+1, at+d.Between(0, burstGap)
			}
		}
		for len(plain) > 0 && plain[0].Client == client {
			plan, plain = append(plan, plain[0]), plain[1:]
		}
	}
	return append(plan, plain...)
}

// generateBurst generates one burst of operations: writes to a group of related keys (see key_families.go) followed by
// reads of them, or reads only.
func (d *txnGenerator) generateBurst() {
	kinds := []func() []string{d.addTransfer, d.addTransfer, d.addTransfer, d.addCounterUpdates, d.addCounterUpdates, d.addSetUpdates, d.addGroupWrites, d.addOverlappingWrite, d.addOverlappingWrite, d.addRegisterWrite, d.addLeaseOperations, d.addLeaseOperations}
	if d.workload.OnlyTransfers {
		kinds = kinds[:1]
	}
	if d.Below(5) == 0 {
		family := oneOf(&d.Stream, addedAccounts, swappedAccounts, mixedAccounts, groupKeys, overlappingKeys)
		if d.workload.OnlyTransfers {
			family = oneOf(&d.Stream, banks...)
		}
		for range 3 {
			d.addRead(family)
		}
		return
	}
	family := oneOf(&d.Stream, kinds...)()
	for range d.Below(3) {
		d.addRead(family)
	}
}

// addTxn appends a transaction and its retries.
func (d *txnGenerator) addTxn(spec txnSpec, keys ...string) {
	var o Operation
	o.setTxn(spec, keys...)
	if d.Below(8) == 0 {
		o.Copies = oneOf(&d.Stream, core.CopiesMajority, core.CopiesAll)
	}
	if spec.Amount != 0 {
		used := d.taken[keys[0]] | d.taken[keys[len(keys)-1]]
		bit := uint64(1) << bits.TrailingZeros64(^used)
		if bit >= amountUnit {
			return // no bit is left to identify another addition
		}
		o.Txn.Amount = spec.Amount*amountUnit + int64(bit)
		d.taken[keys[0]] |= bit
		d.taken[keys[len(keys)-1]] |= bit
	}
	d.burst = append(d.burst, o)
	for i := 0; spec.ID && i < 2; i++ {
		o = Operation{Fresh: d.Below(8) == 0}
		o.setTxn(txnSpec{Kind: txnRetry, Anyway: d.Below(6) == 0})
		d.burst = append(d.burst, o)
	}
}

// addRead appends a read of a key family.
func (d *txnGenerator) addRead(family []string) {
	o := Operation{Op: wire.OpList, Key: family[0][:2], Count: len(d.workload.allKeys()), Fresh: d.Below(4) == 0}
	switch d.Below(6) {
	case 0, 1:
		for _, key := range d.pickKeys(family, min(2, len(family))) {
			d.burst = append(d.burst, Operation{Op: wire.OpGet, Key: key, Fresh: o.Fresh})
			o.Fresh = false
		}
		return
	case 2:
		o.Kind, o.Key = listKeys, formatKeyList(slices.Clone(family))
	case 3:
		o.Key, o.Count = oneOf(&d.Stream, o.Key, txnPrefix), len(txnKeys)
	default:
		o.Kind, o.Key, o.Waits = listChanges, txnPrefix, d.Below(4) == 0
	}
	d.burst = append(d.burst, o)
}

// pickKeys returns count distinct random keys of a family.
func (d *txnGenerator) pickKeys(family []string, count int) []string {
	keys := slices.Clone(family)
	for i := range count {
		other := i + int(d.Below(uint64(len(keys)-i)))
		keys[i], keys[other] = keys[other], keys[i]
	}
	return keys[:count]
}

func (d *txnGenerator) randomAmount() int64 { return int64(1 + d.Below(4)) }

// addTransfer appends a transfer between two accounts. Like the other add methods, it returns the key family that it
// used.
func (d *txnGenerator) addTransfer() []string {
	bank := oneOf(&d.Stream, 0, 0, 1, 2)
	keys := d.pickKeys(banks[bank], 2)
	what := txnSpec{Kind: txnTransfer, Amount: d.randomAmount(), ID: d.Below(4) != 0, Bounded: true}
	if bank == 1 || bank == 2 && d.Below(2) == 0 {
		what.Kind, what.Bounded = txnSwap, false
		d.burst = append(d.burst, Operation{Op: wire.OpList, Kind: listKeys, Key: formatKeyList(slices.Clone(keys)), Count: len(d.workload.allKeys())})
	}
	d.addTxn(what, keys...)
	return banks[bank]
}

func (d *txnGenerator) addCounterUpdates() []string {
	key := int(d.Below(3))
	for range 2 {
		id := key < 2 && d.Below(4) > uint64(key)
		d.addTxn(txnSpec{Kind: txnAdd, Amount: oneOf[int64](&d.Stream, -1, -1, 1) * d.randomAmount(), ID: id, Bounded: key == 0}, counterKeys[key])
	}
	return counterKeys
}

func (d *txnGenerator) addSetUpdates() []string {
	for _, kind := range []txnKind{txnInsert, oneOf(&d.Stream, txnInsert, txnRemove)} {
		d.addTxn(txnSpec{Kind: kind, ID: d.Below(2) == 0}, setKeys[0])
	}
	return setKeys
}

// randomSpec returns a transaction that has an idempotency key, or is marked Alone, or neither, with equal
// probability.
func (d *txnGenerator) randomSpec(kind txnKind) txnSpec {
	how := d.Below(3)
	return txnSpec{Kind: kind, ID: how == 0, Alone: how == 1}
}

func (d *txnGenerator) addGroupWrites() []string {
	for range 2 {
		d.addTxn(d.randomSpec(oneOf(&d.Stream, txnWrite, txnWrite, txnDelete)), d.pickKeys(groupKeys, len(groupKeys))...)
	}
	return groupKeys
}

func (d *txnGenerator) addOverlappingWrite() []string {
	d.addTxn(d.randomSpec(txnWrite), d.pickKeys(overlappingKeys, int(2+d.Below(2)))...)
	return overlappingKeys
}

func (d *txnGenerator) addRegisterWrite() []string {
	kind := oneOf(&d.Stream, txnWrite, txnWrite, txnWrite, txnDelete)
	if d.Below(3) == 0 {
		d.addTxn(txnSpec{Kind: kind, ID: true, Alone: d.Below(3) != 0}, registerKeys[1])
		return registerKeys
	}
	d.burst = append(d.burst, Operation{Op: wire.OpGet, Key: registerKeys[0]})
	d.addTxn(txnSpec{Kind: kind, ID: true, IfSeen: d.Below(4) != 0}, registerKeys[0])
	return registerKeys
}

func (d *txnGenerator) addLeaseOperations() []string {
	d.addTxn(txnSpec{Kind: txnAcquire, ID: true}, leaseKeys[0])
	for range 2 {
		if kind := oneOf(&d.Stream, txnFencedAdd, txnFencedAdd, txnRenew, txnRelease); kind == txnFencedAdd {
			d.addTxn(txnSpec{Kind: txnFencedAdd, Amount: 1, ID: d.Below(2) == 0}, leaseKeys...)
		} else {
			d.addTxn(txnSpec{Kind: kind, ID: true}, leaseKeys[0])
		}
	}
	return leaseKeys
}
