package invariants

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Operation is one planned client request. Plans are data: a run can be repeated with some operations removed, and
// the others stay the same.
type Operation struct {
	Client     int               // index of the client, from 0
	Number     int               // position in the client's original plan; stable when others are removed
	At         netsim.Time       // earliest start; it also waits for the client's previous operation
	Node       int               // index of the target server, from 0
	Op         core.Op           // a key operation, an admin request, or a cluster query
	Key        string            // for OpList, a prefix or several keys in formatKeyList format
	Kind       listKind          // OpList
	Waits      bool              // watch: wait for the next event if there is none yet
	Named      bool              // watch: Key is a list of keys, not a prefix
	OmitValues bool              // OpList: omit values
	After, End string            // range listing: exclusive bounds; without one to start at, it continues from the last page
	Reverse    bool              // range listing: descending order
	Bytes      int               // range listing: size limit for keys and values; 0 for none
	Shard      shard.ID          // OpKeyCount, OpShardMembers, OpAddMember
	Member     int               // OpInvite, OpRemove, OpAddMember: index of the affected server; see harness.AdminRequest
	Count      int               // OpReshard: number of shards; OpList: keys per page
	Value      string            // OpPut: JSON text, unique in the run
	Timeout    netsim.Time       // how long the client waits
	Fresh      bool              // discard the token first, starting a new session
	Both       bool              // send the tokens of the last two responses
	Sends      tokenMode         // additional or different tokens to send
	Copies     core.WriteConcern // OpPut, OpDelete: replicas required before the response
	TTL        uint32            // OpPut: time to live in seconds; 0 for no expiry
	If         writeCondition    // OpPut, OpDelete: precondition
	Change     changeRequest     // OpChange
	Tags       tagList           // tags sent with ifSeen and ifOther
}

// Workload configures how the operations of a scenario are generated.
type Workload struct {
	Clients    int
	Operations int         // total over all clients
	Keys       int         // number of keys; small, so that sessions conflict
	Names      []string    // key names, the two hottest first; if nil, see Keys
	Colliding  bool        // adds keys that share slots, so that a state transfer needs several parts for one slot
	From, To   netsim.Time // interval in which operations are due
	MinTimeout netsim.Time
	MaxTimeout netsim.Time

	Gets, Puts   netsim.Ratio // the rest are deletions
	AtFavourite  netsim.Ratio // fraction sent to the client's preferred node
	Hot          netsim.Ratio // fraction on one of the two hottest keys
	InStep       netsim.Ratio // fraction of bursts that all clients start at the same time
	Follows      netsim.Ratio // fraction of reads that read the client's last key at a random node
	ForgetsToken netsim.Ratio
	SendsBoth    netsim.Ratio
	Confirmed    netsim.Ratio // fraction of writes that wait for more than one replica
	Expiring     netsim.Ratio // fraction of values with a time to live, usually seconds
	Lasting      netsim.Ratio // fraction of the expiring values that live for about an hour
	Listing      netsim.Ratio // fraction of bursts that list keys and then do one other operation
	Watches      bool         // all listings are watches
	Forgetful    bool         // watchers discard their state at the start of a burst
	Waiting      netsim.Ratio // fraction of watches that wait for the next event
	Conditional  int          // number of keys, hottest first, that get only conditional writes
	Variety      bool         // generate every request shape; see diversifyRequests
}

// A client sends bursts of burstLength operations, up to burstGap apart. That is about the replication delay, so
// sessions outrun replication and race each other.
const (
	burstLength = 4
	burstGap    = 12 * netsim.Millisecond
)

// Plan appends the operations for a seed, sorted by client and then by time. Each depends only on (seed, client,
// number).
func (w *Workload) Plan(seed netsim.Seed, servers int, keys []string, into []Operation) []Operation {
	each, extra := w.Operations/w.Clients, w.Operations%w.Clients
	for client := range w.Clients {
		count := each
		if client < extra {
			count++
		}
		favourite := int(seed.Draw("favourite", uint64(client)) % uint64(servers))
		for number := range count {
			into = append(into, w.generateOperation(seed, client, number, count, favourite, servers, keys))
		}
	}
	return into
}

func (w *Workload) generateOperation(seed netsim.Seed, client, number, count, favourite, servers int, keys []string) Operation {
	s := seed.Stream("operation", uint64(client), uint64(number))
	o := Operation{Client: client, Number: number, Node: favourite, Op: wire.OpDelete}

	// Operations come in bursts, with silence in between. Some bursts (InStep) start at the same time for all
	// clients.
	burst := number / burstLength
	length := (w.To - w.From) / netsim.Time((count+burstLength-1)/burstLength)
	start := seed.Stream("train", uint64(client), uint64(burst))
	if common := seed.Stream("train is common", uint64(burst)); common.Chance(w.InStep) {
		start = seed.Stream("common train", uint64(burst))
	}
	o.At = w.From + length*netsim.Time(burst) + start.Between(0, length)
	o.At += netsim.Time(number%burstLength) * s.Between(0, burstGap)
	if !s.Chance(w.AtFavourite) {
		o.Node = int(s.Below(uint64(servers)))
	}
	o.Key = w.chooseKey(seed, client, number, keys)
	kind := s.Uint64()
	puts := netsim.Ratio{Num: w.Gets.Num*w.Puts.Den + w.Puts.Num*w.Gets.Den, Den: w.Gets.Den * w.Puts.Den}
	switch {
	case w.Gets.Hits(kind):
		o.Op = wire.OpGet
		if number%burstLength > 0 && s.Chance(w.Follows) { // before the write can have reached all replicas
			o.Key = w.chooseKey(seed, client, number-1, keys)
			o.Node = int(s.Below(uint64(servers)))
		}
	case puts.Hits(kind):
		o.Op = wire.OpPut
		o.Value = `"` + clientName(client) + "-" + strconv.Itoa(number) + `"`
	}
	// Bias the timeouts towards short ones: half of the time, take the smaller of two uniform values.
	wait := s.Between(0, w.MaxTimeout-w.MinTimeout)
	if s.Chance(netsim.Ratio{Num: 1, Den: 2}) {
		wait = min(wait, s.Between(0, w.MaxTimeout-w.MinTimeout))
	}
	o.Timeout = w.MinTimeout + wait
	o.Fresh = s.Chance(w.ForgetsToken)
	o.Both = s.Chance(w.SendsBoth)
	if o.Op.Writes() && w.isConditional(o.Key) {
		o.If = w.chooseCondition(seed, client, number)
	}
	if o.Op.Writes() && w.Confirmed.Num > 0 {
		o.Copies = w.chooseWriteQuorum(seed, client, number)
	}
	if o.Op == wire.OpPut && w.isConditional(o.Key) && w.isLock(o.Key) {
		o.TTL = w.chooseLockTTL(seed, client, number)
	}
	if o.Op == wire.OpPut && w.Expiring.Num > 0 && !w.isConditional(o.Key) {
		o.TTL = w.chooseTTL(seed, client, number)
	}
	if w.Listing.Num > 0 && number%burstLength < burstLength-1 {
		w.maybeMakeListing(seed, client, burst, &o)
		if o.Op == wire.OpList {
			w.chooseListKind(seed, client, burst, number, keys, &o)
		}
	}
	return o
}

// chooseKey picks the key of an operation.
func (w *Workload) chooseKey(seed netsim.Seed, client, number int, keys []string) string {
	s := seed.Stream("key", uint64(client), uint64(number))
	if s.Chance(w.Hot) {
		return keys[s.Below(2)]
	}
	return keys[s.Below(uint64(len(keys)))]
}

// name returns the display name of an operation, made of its client and number.
func (o *Operation) name() string {
	return fmt.Sprintf("%s-%d", clientName(o.Client), o.Number)
}

// clientName returns the display name of a client: A, B, …, Z, S26, …
func clientName(client int) string {
	if client < 26 {
		return string(rune('A' + client))
	}
	return "S" + strconv.Itoa(client)
}

// keys returns the names of the workload's keys.
func (w *Workload) keys() []string {
	if w.Names != nil {
		return w.Names
	}
	keys := Keys(w.Keys)
	if w.Variety {
		copy(keys[min(2, len(keys)):], oddKeys)
	}
	if w.Colliding {
		keys = append(keys, "k585", "k2167", "k2222", "k2283", "k3053", "k3318")
	}
	return keys
}

// Keys returns count short key names. k0 is the hottest.
func Keys(count int) []string {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = "k" + strconv.Itoa(i)
	}
	return keys
}

// chooseWriteQuorum picks how many replicas a write waits for.
func (w *Workload) chooseWriteQuorum(seed netsim.Seed, client, number int) core.WriteConcern {
	draw := seed.Stream("copies", uint64(client), uint64(number))
	if !draw.Chance(w.Confirmed) {
		return core.CopiesOne
	}
	return oneOf(&draw, core.CopiesAll, core.CopiesMajority, core.CopiesDefault, core.CopiesDefault)
}

// chooseTTL picks the time to live of a value in seconds, or 0 for no expiry.
func (w *Workload) chooseTTL(seed netsim.Seed, client, number int) uint32 {
	draw := seed.Stream("time to live", uint64(client), uint64(number))
	if !draw.Chance(w.Expiring) {
		return 0
	}
	if w.Lasting.Num > 0 && draw.Chance(w.Lasting) {
		return uint32(1000 + draw.Below(6000))
	}
	return uint32(1 + draw.Below(1+draw.Below(15))) // mostly short
}

// isConditional reports whether a key gets only conditional writes.
func (w *Workload) isConditional(key string) bool {
	return w.Conditional > 0 && slices.Contains(w.keys()[:w.Conditional], key)
}

// chooseCondition picks the condition of a write.
func (w *Workload) chooseCondition(seed netsim.Seed, client, number int) writeCondition {
	if draw := seed.Stream("condition", uint64(client), uint64(number)); draw.Below(4) == 0 {
		return ifNone
	}
	return ifSeen
}

// isLock reports whether a conditional key is used as a lock, whose values expire after a few seconds. Every second
// conditional key is a lock.
func (w *Workload) isLock(key string) bool { return slices.Index(w.keys()[:w.Conditional], key)%2 == 1 }

// chooseLockTTL picks the time to live of a lock in seconds, or 0 for no expiry.
func (w *Workload) chooseLockTTL(seed netsim.Seed, client, number int) uint32 {
	draw := seed.Stream("lock", uint64(client), uint64(number))
	return uint32(draw.Below(8))
}

// listKind is the kind of an OpList operation.
type listKind uint8

const (
	listRange   listKind = iota // the next page of a range
	listKeys                    // exactly the named keys
	listChanges                 // a watch
)

// maybeMakeListing turns o into a listing if the seed selects its burst of operations for listings.
func (w *Workload) maybeMakeListing(seed netsim.Seed, client, burst int, o *Operation) {
	draw := seed.Stream("listing", uint64(client), uint64(burst))
	if !draw.Chance(w.Listing) {
		return
	}
	o.Op, o.Value, o.Copies, o.TTL, o.If = wire.OpList, "", core.CopiesOne, 0, unconditional
	o.Key = "k"
	if draw.Below(4) == 0 {
		o.Key = "k1"
	}
	o.Count = int(1 + draw.Below(12))
}

// chooseListKind may turn a range listing into a watch or a multi-key read.
func (w *Workload) chooseListKind(seed netsim.Seed, client, burst, number int, keys []string, o *Operation) {
	draw := seed.Stream("watching", uint64(client), uint64(burst))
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
		o.Kind, o.Key = listKeys, formatKeyList(several)
	}
	if o.Kind != listRange {
		o.Count = len(keys)
	}
}

// namedKeys returns the keys that a listing names, or nil if it lists a prefix.
func (o *Operation) namedKeys() []string {
	if o.Kind != listKeys && !o.Named {
		return nil
	}
	return parseKeyList(o.Key)
}

// selectsKey reports whether a listing selects key, by name or by prefix.
func (o *Operation) selectsKey(key string) bool {
	if named := o.namedKeys(); named != nil {
		return slices.Contains(named, key)
	}
	return strings.HasPrefix(key, o.Key)
}

// appendAdminOperations appends the operators' requests to a plan.
func appendAdminOperations(plan []Operation, operations []harness.AdminOperation) []Operation {
	for _, o := range operations {
		plan = append(plan, Operation{
			Client: o.Client, Number: o.Number, At: o.At, Node: o.Node, Timeout: o.Timeout, Op: o.Op, Member: o.Member, Shard: o.Shard, Count: o.Count,
		})
	}
	return plan
}

// adminOperation converts an admin request for package harness.
func (o *Operation) adminOperation() harness.AdminOperation {
	return harness.AdminOperation{
		Client: o.Client, Number: o.Number, At: o.At, Node: o.Node, Timeout: o.Timeout,
		AdminRequest: harness.AdminRequest{Op: o.Op, Member: o.Member, Shard: o.Shard, Count: o.Count},
	}
}
