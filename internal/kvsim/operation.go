package kvsim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Operation is one planned request of a client. Plans are data: a run can be repeated with some of
// them left out, and those that stay do what they did before.
type Operation struct {
	Client  int         // index of the client, from 0
	Number  int         // among the operations that the client had at first: a name that stays when others are left out
	At      netsim.Time // not before this moment, and not before the client's previous operation ended
	Node    int         // index of the server that is asked, from 0
	Op      core.Op     // on a key, an administrative one, or a question about the store
	Key     string      // OpList: that the keys begin with, or several as keyList writes them
	Kind    listKind    // OpList
	Waits   bool        // OpList of changes: for the next one, if there is none yet
	Named   bool        // OpList of changes: of the keys that Key names
	Bare    bool        // OpList: without values
	After   string      // OpList of a range: the page begins behind it; "": behind the last page
	Bytes   int         // OpList of a range: of keys and values, beyond which the page ends; 0: no limit
	Shard   shard.ID    // OpKeyCount, OpShardMembers, OpAddMember
	Member  int         // OpInvite, OpRemove, OpAddMember: index of the server that it is about, or deadNode
	Count   int         // OpReshard: number of shards; OpList: keys on a page
	Value   string      // OpPut: JSON text, unique in the run
	Timeout netsim.Time // when the client gives up
	Fresh   bool        // forget the token first: a new session begins
	Both    bool        // send the token of the answer before the last along with the last one
	Sends   tokenMode   // further tokens, or other ones
	Copies  core.Copies // OpPut, OpDelete: that the client wants before the answer
	TTL     uint32      // OpPut: seconds for which the value is written; 0: for good
	If      condition   // OpPut, OpDelete: that must hold
	Tags    tagList     // that ifSeen and ifOther name
	Deed    txnSpec     // OpChange; Key has its keys, with commas between them
	Time    hlc.Time    // of a write that a node imports from a backup; zero: a client asks for it
}

// Workload says how the operations of a scenario are drawn.
type Workload struct {
	Clients    int
	Operations int         // of all clients together
	Keys       int         // few, so that sessions meet
	Names      []string    // of these keys, the two hottest first; nil: see Keys
	From, To   netsim.Time // when operations are due
	MinTimeout netsim.Time
	MaxTimeout netsim.Time

	Gets, Puts   netsim.Ratio // the rest are deletions
	AtFavourite  netsim.Ratio // share that goes to the client's favourite node
	Hot          netsim.Ratio // share that goes to one of the two hottest keys
	InStep       netsim.Ratio // share of the trains that all clients start at the same moment
	Follows      netsim.Ratio // share of the reads that look at the client's last key, somewhere else
	ForgetsToken netsim.Ratio
	SendsBoth    netsim.Ratio
	Confirmed    netsim.Ratio // share of the writes that more than one replica is to have
	Expiring     netsim.Ratio // share of the values that are written for some seconds only
	Lasting      netsim.Ratio // share of these that are written for an hour or so instead
	Listing      netsim.Ratio // share of the trains that list keys, and then do one thing else
	Watches      bool         // these follow the changes, all of them
	Forgetful    bool         // these forget what they know when a train begins
	Waiting      netsim.Ratio // share of those who follow the changes that wait for the next one
	Conditional  int          // so many of the keys, the hottest first, are written under conditions only
	Variety      bool         // requests have all shapes, see diversify

	Deeds         int  // trains of deeds of all clients together, beside the operations
	OnlyTransfers bool // these write nothing else
}

// A client acts burstLength times in a row, with up to burstGap in between: about the time that a
// write takes to its other replicas, so that sessions outrun them and race each other.
const (
	burstLength = 4
	burstGap    = 12 * netsim.Millisecond
)

// Plan appends the operations of a seed, sorted by client and then by time. Each is drawn from
// (seed, client, number) alone.
func (w *Workload) Plan(seed netsim.Seed, servers int, keys []string, into []Operation) []Operation {
	each, extra := w.Operations/w.Clients, w.Operations%w.Clients
	for client := range w.Clients {
		count := each
		if client < extra {
			count++
		}
		favourite := int(seed.Draw("favourite", uint64(client)) % uint64(servers))
		for number := range count {
			into = append(into, w.draw(seed, client, number, count, favourite, servers, keys))
		}
	}
	return into
}

func (w *Workload) draw(seed netsim.Seed, client, number, count, favourite, servers int, keys []string) Operation {
	s := seed.Stream("operation", uint64(client), uint64(number))
	o := Operation{Client: client, Number: number, Node: favourite, Op: wire.OpDelete}

	// Operations come in trains: a client acts several times within moments, then is silent. Half of the
	// trains start at a moment that is common to all clients.
	train := number / burstLength
	length := (w.To - w.From) / netsim.Time((count+burstLength-1)/burstLength)
	start := seed.Stream("train", uint64(client), uint64(train))
	if common := seed.Stream("train is common", uint64(train)); common.Chance(w.InStep) {
		start = seed.Stream("common train", uint64(train))
	}
	o.At = w.From + length*netsim.Time(train) + start.Between(0, length)
	o.At += netsim.Time(number%burstLength) * s.Between(0, burstGap)
	if !s.Chance(w.AtFavourite) {
		o.Node = int(s.Below(uint64(servers)))
	}
	o.Key = w.key(seed, client, number, keys)
	kind := s.Uint64()
	puts := netsim.Ratio{Num: w.Gets.Num*w.Puts.Den + w.Puts.Num*w.Gets.Den, Den: w.Gets.Den * w.Puts.Den}
	switch {
	case w.Gets.Hits(kind):
		o.Op = wire.OpGet
		if number%burstLength > 0 && s.Chance(w.Follows) { // before the write can have reached all
			o.Key = w.key(seed, client, number-1, keys)
			o.Node = int(s.Below(uint64(servers)))
		}
	case puts.Hits(kind):
		o.Op = wire.OpPut
		o.Value = `"` + clientName(client) + "-" + strconv.Itoa(number) + `"`
	}
	// Most clients are patient, some are not: the square of a uniform draw favours short waits.
	wait := s.Between(0, w.MaxTimeout-w.MinTimeout)
	if s.Chance(netsim.Ratio{Num: 1, Den: 2}) {
		wait = min(wait, s.Between(0, w.MaxTimeout-w.MinTimeout))
	}
	o.Timeout = w.MinTimeout + wait
	o.Fresh = s.Chance(w.ForgetsToken)
	o.Both = s.Chance(w.SendsBoth)
	if o.Op.Writes() && w.isConditional(o.Key) {
		o.If = w.conditionOf(seed, client, number)
	}
	if o.Op.Writes() && w.Confirmed.Num > 0 {
		o.Copies = w.copiesOf(seed, client, number)
	}
	if o.Op == wire.OpPut && w.isConditional(o.Key) && w.isLock(o.Key) {
		o.TTL = w.lockFor(seed, client, number)
	}
	if o.Op == wire.OpPut && w.Expiring.Num > 0 && !w.isConditional(o.Key) {
		o.TTL = w.ttlOf(seed, client, number)
	}
	if w.Listing.Num > 0 && number%burstLength < burstLength-1 {
		w.drawListing(seed, client, train, &o)
		if o.Op == wire.OpList {
			w.drawListKind(seed, client, train, number, keys, &o)
		}
	}
	return o
}

// key draws the key of an operation.
func (w *Workload) key(seed netsim.Seed, client, number int, keys []string) string {
	s := seed.Stream("key", uint64(client), uint64(number))
	if s.Chance(w.Hot) {
		return keys[s.Below(2)]
	}
	return keys[s.Below(uint64(len(keys)))]
}

// name is what people call an operation: the client and its number there.
func (o *Operation) name() string {
	if o.Time != 0 {
		return fmt.Sprintf("import %d of n%d", o.Number, o.Node+1)
	}
	return fmt.Sprintf("%s-%d", clientName(o.Client), o.Number)
}

// clientName is what people call a client: A, B, …, Z, S26, …
func clientName(client int) string {
	if client < 26 {
		return string(rune('A' + client))
	}
	return "S" + strconv.Itoa(client)
}

// keys lists the names of the keys.
func (w *Workload) keys() []string {
	if w.Names != nil {
		return w.Names
	}
	keys := Keys(w.Keys)
	if w.Variety {
		copy(keys[min(2, len(keys)):], oddKeys)
	}
	return keys
}

// Keys returns count short names of keys, k0 the hottest.
func Keys(count int) []string {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = "k" + strconv.Itoa(i)
	}
	return keys
}

// copiesOf draws how many replicas an operation wants.
func (w *Workload) copiesOf(seed netsim.Seed, client, number int) core.Copies {
	draw := seed.Stream("copies", uint64(client), uint64(number))
	if !draw.Chance(w.Confirmed) {
		return core.CopiesOne
	}
	if draw.Below(4) == 0 {
		return core.CopiesAll
	}
	return core.CopiesMajority
}

// ttlOf draws for how many seconds a value is written; 0: for good.
func (w *Workload) ttlOf(seed netsim.Seed, client, number int) uint32 {
	draw := seed.Stream("time to live", uint64(client), uint64(number))
	if !draw.Chance(w.Expiring) {
		return 0
	}
	if w.Lasting.Num > 0 && draw.Chance(w.Lasting) {
		return uint32(1000 + draw.Below(6000))
	}
	return uint32(1 + draw.Below(1+draw.Below(15))) // most for a short time
}

// isConditional tells whether a key is written under conditions only.
func (w *Workload) isConditional(key string) bool {
	return w.Conditional > 0 && slices.Contains(w.keys()[:w.Conditional], key)
}

// conditionOf draws the condition of a write.
func (w *Workload) conditionOf(seed netsim.Seed, client, number int) condition {
	if draw := seed.Stream("condition", uint64(client), uint64(number)); draw.Below(4) == 0 {
		return ifNone
	}
	return ifSeen
}

// isLock tells whether values of a key that is written under conditions are written for some seconds, as locks are: of every other one.
func (w *Workload) isLock(key string) bool { return slices.Index(w.keys()[:w.Conditional], key)%2 == 1 }

// lockFor draws for how many seconds such a value is written; 0: for good.
func (w *Workload) lockFor(seed netsim.Seed, client, number int) uint32 {
	draw := seed.Stream("lock", uint64(client), uint64(number))
	return uint32(draw.Below(8))
}

// listKind says what an operation that lists keys wants of them.
type listKind uint8

const (
	listRange   listKind = iota // the next page
	listKeys                    // the keys that are named, and nothing else
	listChanges                 // what has changed
)

// drawListing makes an operation one that lists keys, if its train does that.
func (w *Workload) drawListing(seed netsim.Seed, client, train int, o *Operation) {
	draw := seed.Stream("listing", uint64(client), uint64(train))
	if !draw.Chance(w.Listing) {
		return
	}
	o.Op, o.Value, o.Copies, o.TTL, o.If = wire.OpList, "", core.CopiesOne, 0, always
	o.Key = "k"
	if draw.Below(4) == 0 {
		o.Key = "k1"
	}
	o.Count = int(1 + draw.Below(12))
}

// drawListKind makes an operation that lists keys one of the other kinds.
func (w *Workload) drawListKind(seed netsim.Seed, client, train, number int, keys []string, o *Operation) {
	draw := seed.Stream("watching", uint64(client), uint64(train))
	switch kind := draw.Below(4); {
	case w.Watches, kind == 1:
		o.Kind, o.Key = listChanges, "k"
		o.Waits = draw.Chance(w.Waiting)
	case kind == 0:
		draw = seed.Stream("several", uint64(client), uint64(number))
		var several []string
		for range 2 + draw.Below(4) {
			several = append(several, keys[draw.Below(uint64(len(keys)))])
		}
		o.Kind, o.Key = listKeys, keyList(several)
	}
	if o.Kind != listRange {
		o.Count = len(w.allKeys())
	}
}

// named are the keys that a listing names; nil: it is about a prefix.
func (o *Operation) named() []string {
	if o.Kind != listKeys && !o.Named {
		return nil
	}
	return keysOf(o.Key)
}

// isAbout tells whether a page says something of a key that is in its range.
func (o *Operation) isAbout(key string) bool {
	if named := o.named(); named != nil {
		return slices.Contains(named, key)
	}
	return strings.HasPrefix(key, o.Key)
}
