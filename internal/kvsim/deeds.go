package kvsim

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Deeds are the writes of docs/changes.md, and the reads of their keys. They have keys of their own.
// Each addition to a key has another lowest bit, so a sum tells exactly which additions are in it.

// txnPrefix begins all keys of deeds. The next letter names their family.
const txnPrefix = "x"

// The families of keys.
var (
	addedAccounts   = []string{"xa0", "xa1", "xa2", "xa3"} // transfers add to them, with a bound
	swappedAccounts = []string{"xb0", "xb1", "xb2"}        // transfers read them, and write them if they are unchanged
	mixedAccounts   = []string{"xm0", "xm4", "xm5"}        // transfers do either
	counterKeys     = []string{"xc0", "xc1", "xc2"}        // with bounds; with ids or without; without
	groupKeys       = []string{"xg0", "xg1", "xg2"}        // are written and deleted together
	overlappingKeys = []string{"xt0", "xt1", "xt2", "xt3"} // any two or three are written together
	leaseKeys       = []string{"xl0", "xl1"}               // a lease, and a counter that only its holder adds to
	registerKeys    = []string{"xr0", "xr1"}               // written by leaseholders only; also by any owner
	setKeys         = []string{"xs0"}

	banks   = [][]string{addedAccounts, swappedAccounts, mixedAccounts}
	txnKeys = slices.Concat(addedAccounts, swappedAccounts, counterKeys, groupKeys, leaseKeys, mixedAccounts, registerKeys, setKeys, overlappingKeys)
)

const (
	// coin is the unit of amounts. The bits below it tell the additions to a key apart.
	coin = 1 << 44
	// overdraft is the least sum that an addition with a bound may lead to.
	overdraft = -6 * coin
	// leaseSeconds is how long a lease lasts.
	leaseSeconds = 2
	// firstTxnNumber is the number of a client's first deed, far from those of its other operations.
	firstTxnNumber = 2000
)

// txnKind is what a deed writes. The zero value is that of all other operations, and of reads.
type txnKind uint8

const (
	txnTransfer  txnKind = iota + 1 // takes Amount from the first key, and adds it to the second
	txnSwap                         // does the same with values, if both keys have those that the client saw last
	txnAdd                          // adds Amount
	txnInsert                       // puts Value into a set
	txnRemove                       // removes the element that the client has inserted last
	txnWrite                        // gives Value to all keys
	txnDelete                       // deletes all keys
	txnAcquire                      // takes a lease
	txnRenew                        // renews the lease that the client has taken last
	txnRelease                      // ends that lease
	txnFencedAdd                    // adds Amount to the second key, if the first is that lease
	txnRetry                        // sends the client's last write with an id again, if that has no answer yet
)

// txnSpec is what an operation with wire.OpChange does to its keys.
type txnSpec struct {
	Kind    txnKind
	Amount  int64
	ID      bool // the write has an id
	Alone   bool // see wire.Write
	Bounded bool // what is taken must not lead below overdraft
	IfSeen  bool // the key must have the value that the client saw last
	Anyway  bool // repeats: also after an answer
}

// txnProbes are the situations of all writes with quorums.
var txnProbes = []core.Probe{
	core.ProbeWriteRepeated, core.ProbeWriteReplayed, core.ProbeKeyLocked, core.ProbeJointAgain, core.ProbeJointFenced,
	core.ProbeJointRecovered, core.ProbeIntentMet, core.ProbeIntentHelped,
}

// txnTriggers are the situations that faults wait for, to hit such writes half way.
func txnTriggers() []string { return slices.Concat(probeNames(txnProbes...), leaseTriggers()) }

func hasTxns(s *Scenario) bool { return s.Workload.Deeds > 0 }

// allKeys are the plain keys, and those of deeds if there are any.
func (w *Workload) allKeys() []string {
	if w.Deeds == 0 {
		return w.keys()
	}
	return slices.Concat(w.keys(), txnKeys)
}

func isTxnKey(key string) bool { return strings.HasPrefix(key, txnPrefix) }

// isTxn tells whether an operation writes or reads keys of deeds.
func (o *Operation) isTxn() bool { return o.Op == wire.OpChange || isTxnKey(o.Key) }

// changedKeys are those of a deed that writes, in the order of its changes.
func (o *Operation) changedKeys() []string { return strings.Split(o.Key, ",") }

// setTxn makes an operation a deed that writes. Leaseholders may decide on all but those that are made alone.
func (o *Operation) setTxn(d txnSpec, keys ...string) {
	o.Op, o.Deed, o.Key, o.If = wire.OpChange, d, strings.Join(keys, ","), ifDecided
	if d.Alone || !d.ID && !d.Bounded && (d.Kind == txnAdd || d.Kind == txnInsert || d.Kind == txnRemove) {
		o.If = always
	}
}

// txnGenerator draws a train of deeds.
type txnGenerator struct {
	netsim.Stream
	workload *Workload
	taken    map[string]uint64 // by key: the lowest bits of all amounts so far
	burst    []Operation
}

// planTxns puts the deeds of a seed among the operations of each client, by their times.
func (s *Scenario) planTxns(seed netsim.Seed, plain []Operation) (plan []Operation) {
	w := &s.Workload
	d := txnGenerator{workload: w, taken: make(map[string]uint64)}
	trains := (w.Deeds + w.Clients - 1) / w.Clients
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
			d.drawBurst()
			for _, o := range d.burst {
				o.Client, o.Number, o.At, o.Node = client, number, at, int(d.Below(uint64(s.Servers)))
				o.Timeout = oneOf(&d.Stream, d.Between(w.MinTimeout/20, w.MinTimeout), d.Between(w.MinTimeout, w.MaxTimeout), w.MaxTimeout)
				if o.Deed.Kind == txnInsert || o.Deed.Kind == txnWrite || o.Deed.Kind == txnAcquire {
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

// drawBurst draws what a client does within moments: it writes and looks at a family of keys, or only looks.
func (d *txnGenerator) drawBurst() {
	kinds := []func() []string{d.transfer, d.transfer, d.transfer, d.count, d.count, d.updateSet, d.group, d.overlapping, d.overlapping, d.register, d.lease, d.lease}
	if d.workload.OnlyTransfers {
		kinds = kinds[:1]
	}
	if d.Below(5) == 0 {
		family := oneOf(&d.Stream, addedAccounts, swappedAccounts, mixedAccounts, groupKeys, overlappingKeys)
		if d.workload.OnlyTransfers {
			family = oneOf(&d.Stream, banks...)
		}
		for range 3 {
			d.read(family)
		}
		return
	}
	family := oneOf(&d.Stream, kinds...)()
	for range d.Below(3) {
		d.read(family)
	}
}

// write adds a deed that writes, and its repetitions.
func (d *txnGenerator) write(what txnSpec, keys ...string) {
	var o Operation
	o.setTxn(what, keys...)
	if d.Below(8) == 0 {
		o.Copies = oneOf(&d.Stream, core.CopiesMajority, core.CopiesAll)
	}
	if what.Amount != 0 {
		used := d.taken[keys[0]] | d.taken[keys[len(keys)-1]]
		bit := uint64(1) << bits.TrailingZeros64(^used)
		if bit >= coin {
			return // the keys have all the additions that a sum can tell apart
		}
		o.Deed.Amount = what.Amount*coin + int64(bit)
		d.taken[keys[0]] |= bit
		d.taken[keys[len(keys)-1]] |= bit
	}
	d.burst = append(d.burst, o)
	for i := 0; what.ID && i < 2; i++ {
		o = Operation{Fresh: d.Below(8) == 0}
		o.setTxn(txnSpec{Kind: txnRetry, Anyway: d.Below(6) == 0})
		d.burst = append(d.burst, o)
	}
}

// read adds a read of a family of keys.
func (d *txnGenerator) read(family []string) {
	o := Operation{Op: wire.OpList, Key: family[0][:2], Count: len(d.workload.allKeys()), Fresh: d.Below(4) == 0}
	switch d.Below(6) {
	case 0, 1:
		for _, key := range d.pickKeys(family, min(2, len(family))) {
			d.burst = append(d.burst, Operation{Op: wire.OpGet, Key: key, Fresh: o.Fresh})
			o.Fresh = false
		}
		return
	case 2:
		o.Kind, o.Key = listKeys, keyList(slices.Clone(family))
	case 3:
		o.Key, o.Count = oneOf(&d.Stream, o.Key, txnPrefix), len(txnKeys)
	default:
		o.Kind, o.Key, o.Waits = listChanges, txnPrefix, d.Below(4) == 0
	}
	d.burst = append(d.burst, o)
}

// pickKeys draws different keys of a family.
func (d *txnGenerator) pickKeys(family []string, count int) []string {
	keys := slices.Clone(family)
	for i := range count {
		other := i + int(d.Below(uint64(len(keys)-i)))
		keys[i], keys[other] = keys[other], keys[i]
	}
	return keys[:count]
}

func (d *txnGenerator) coins() int64 { return int64(1 + d.Below(4)) }

func (d *txnGenerator) transfer() []string {
	bank := oneOf(&d.Stream, 0, 0, 1, 2)
	keys := d.pickKeys(banks[bank], 2)
	what := txnSpec{Kind: txnTransfer, Amount: d.coins(), ID: d.Below(4) != 0, Bounded: true}
	if bank == 1 || bank == 2 && d.Below(2) == 0 {
		what.Kind, what.Bounded = txnSwap, false
		d.burst = append(d.burst, Operation{Op: wire.OpList, Kind: listKeys, Key: keyList(slices.Clone(keys)), Count: len(d.workload.allKeys())})
	}
	d.write(what, keys...)
	return banks[bank]
}

func (d *txnGenerator) count() []string {
	key := int(d.Below(3))
	for range 2 {
		id := key < 2 && d.Below(4) > uint64(key)
		d.write(txnSpec{Kind: txnAdd, Amount: oneOf[int64](&d.Stream, -1, -1, 1) * d.coins(), ID: id, Bounded: key == 0}, counterKeys[key])
	}
	return counterKeys
}

func (d *txnGenerator) updateSet() []string {
	for _, kind := range []txnKind{txnInsert, oneOf(&d.Stream, txnInsert, txnRemove)} {
		d.write(txnSpec{Kind: kind, ID: d.Below(2) == 0}, setKeys[0])
	}
	return setKeys
}

// randomMode is a write that needs no quorum, unless it has an id.
func (d *txnGenerator) randomMode(kind txnKind) txnSpec {
	how := d.Below(3)
	return txnSpec{Kind: kind, ID: how == 0, Alone: how == 1}
}

func (d *txnGenerator) group() []string {
	for range 2 {
		d.write(d.randomMode(oneOf(&d.Stream, txnWrite, txnWrite, txnDelete)), d.pickKeys(groupKeys, len(groupKeys))...)
	}
	return groupKeys
}

func (d *txnGenerator) overlapping() []string {
	d.write(d.randomMode(txnWrite), d.pickKeys(overlappingKeys, int(2+d.Below(2)))...)
	return overlappingKeys
}

func (d *txnGenerator) register() []string {
	kind := oneOf(&d.Stream, txnWrite, txnWrite, txnWrite, txnDelete)
	if d.Below(3) == 0 {
		d.write(txnSpec{Kind: kind, ID: true, Alone: d.Below(3) != 0}, registerKeys[1])
		return registerKeys
	}
	d.burst = append(d.burst, Operation{Op: wire.OpGet, Key: registerKeys[0]})
	d.write(txnSpec{Kind: kind, ID: true, IfSeen: d.Below(4) != 0}, registerKeys[0])
	return registerKeys
}

func (d *txnGenerator) lease() []string {
	d.write(txnSpec{Kind: txnAcquire, ID: true}, leaseKeys[0])
	for range 2 {
		if kind := oneOf(&d.Stream, txnFencedAdd, txnFencedAdd, txnRenew, txnRelease); kind == txnFencedAdd {
			d.write(txnSpec{Kind: txnFencedAdd, Amount: 1, ID: d.Below(2) == 0}, leaseKeys...)
		} else {
			d.write(txnSpec{Kind: kind, ID: true}, leaseKeys[0])
		}
	}
	return leaseKeys
}
