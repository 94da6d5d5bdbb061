package invariants

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// With the variety modifier, clients send every request shape that httpnode can pass to a machine. The shapes are
// applied at random to the scenario's operations. A test in internal/test/api fails if one of its cases has a shape
// that this file does not generate.

// The default limits of the HTTP API.
const (
	maxKeyLength = 1024
	maxPageKeys  = 10_000
)

// oddKeys replace the keys from k2 on. Some are prefixes of others, and some end in the byte 0xff.
var oddKeys = []string{"k", "k1\x00", padded("k1", maxKeyLength), "k\xff\xff", "k\xff", "\x00\r\"%/\x80", "\xff", "k1/é ,"}

// oneOf returns a random element of choices.
func oneOf[T any](draw *netsim.Stream, choices ...T) T {
	return choices[draw.Below(uint64(len(choices)))]
}

// diversifyRequests varies the shapes of the operations in plan.
func (s *Scenario) diversifyRequests(seed netsim.Seed, plan []Operation) {
	if !s.Workload.Variety {
		return
	}
	w := s.Workload
	w.Names = w.keys()
	for o := range harness.PointersTo(plan) {
		draw := seed.Stream("variety", uint64(o.Client), uint64(o.Number))
		switch {
		case o.Op.IsAdministrative():
			diversifyAdminRequest(&draw, o)
			continue
		case o.Op == wire.OpGet && draw.Below(5) == 0:
			turnIntoClusterQuery(&draw, o)
			continue
		case o.Op == wire.OpList:
			w.diversifyListing(seed, &draw, o)
		case o.Op.Writes():
			s.diversifyWrite(&w, &draw, o)
		}
		if draw.Below(5) == 0 {
			o.Sends = tokenMode(1 + draw.Below(uint64(len(tokenModeNames)-1)))
		}
		if o.Kind == listChanges && o.Sends.isInvalid() { // the HTTP layer rejects such a watch before the machine sees it
			o.Sends = lastToken
		}
	}
}

// diversifyAdminRequest occasionally makes an admin request impossible to satisfy.
func diversifyAdminRequest(draw *netsim.Stream, o *Operation) {
	switch {
	case draw.Below(8) != 0:
	case o.Op == wire.OpAddMember:
		o.Shard = oneOf[shard.ID](draw, 0, shard.MaxShards)
	case o.Op == wire.OpReshard:
		o.Count = oneOf(draw, shard.MaxShards, shard.MaxShards+1)
	}
}

// turnIntoClusterQuery turns a read into a cluster query.
func turnIntoClusterQuery(draw *netsim.Stream, o *Operation) {
	o.Op = oneOf(draw, wire.OpView, wire.OpShardIDs, wire.OpNodeShard, wire.OpProgress, wire.OpShardMembers, wire.OpKeyCount, wire.OpKeyCount)
	o.Key, o.Fresh, o.Both = "", false, false
	if isShardQuery(o.Op) {
		o.Shard = oneOf[shard.ID](draw, 0, 1, 1, 2, 2, 3, shard.MaxShards)
	}
}

func (s *Scenario) diversifyWrite(w *Workload, draw *netsim.Stream, o *Operation) {
	if o.If != unconditional {
		if o.Op == wire.OpPut && draw.Below(5) == 0 {
			o.Op, o.Value, o.TTL = wire.OpDelete, "", 0
		}
		o.If = oneOf(draw, o.If, o.If, o.If, o.If, ifAny, ifOther)
		if (o.If == ifSeen || o.If == ifOther) && draw.Below(2) == 0 {
			count := oneOf(draw, 1, 2, 3, 3, 5, wire.MaxTags)
			o.Tags = tagList{Count: count, Place: oneOf(draw, 0, 1, (count+1)/2, count, count)}
		}
	}
	if draw.Below(6) == 0 {
		o.Copies = oneOf(draw, core.CopiesDefault, core.CopiesMajority, core.CopiesAll)
	}
	if o.Op != wire.OpPut {
		return
	}
	if (o.If == unconditional || w.isLock(o.Key)) && draw.Below(6) == 0 { // a register never expires
		o.TTL = oneOf[uint32](draw, 86_400, math.MaxInt32+1, math.MaxUint32)
	}
	switch size := draw.Below(64); {
	case o.Client < 10 && o.Number == 1+o.Client: // the shortest possible value that is still unique
		o.Value = strconv.Itoa(o.Client)
	case size == 0:
		o.Value = paddedValue(o.Value, 70_000) // its length does not fit in 16 bits
	case size < 12:
		chunk := s.Core.ChunkBytes
		o.Value = paddedValue(o.Value, oneOf(draw, 127, 128, chunk/2, chunk, chunk+1, 3*chunk))
	}
}

// diversifyListing varies the prefix, limits and options of a listing. It makes its choices per burst, so that the
// pages of a burst are consecutive. Each client watches only two sets of keys, so that later events update a copy that
// it already has.
func (w *Workload) diversifyListing(seed netsim.Seed, draw *netsim.Stream, o *Operation) {
	burst := seed.Stream("variety of a train", uint64(o.Client), uint64(o.Number/burstLength))
	prefixes := []string{"", "", "k", "k", "k1", "k\xff", "\xff", "none", oneOf(&burst, w.Names...)}
	switch o.Kind {
	case listRange:
		o.Key, o.OmitValues = oneOf(&burst, prefixes...), burst.Below(3) == 0
		o.Count = oneOf(&burst, o.Count, o.Count, 1, 2, maxPageKeys)
		o.Bytes = oneOf(&burst, 0, 0, 1, 40, 2000)
		bound := func(from *netsim.Stream) string {
			key := oneOf(from, w.Names...)
			return oneOf(from, key, key, key+"\x00", o.Key, "a", "\xff\xff")
		}
		if o.Number%burstLength == 0 && draw.Below(2) == 0 {
			o.After = bound(draw)
		}
		if burst.Below(3) == 0 {
			o.End = bound(&burst)
		}
		if o.Reverse = burst.Below(3) == 0; o.Reverse {
			o.After, o.End = o.End, o.After
		}
	case listKeys:
		keys := o.namedKeys()
		switch draw.Below(4) {
		case 0:
			keys = keys[:1]
		case 1:
			keys = append(keys, oneOf(draw, missingKeys...))
		}
		o.Key = formatKeyList(keys)
	case listChanges:
		topic := seed.Stream("topic", uint64(o.Client), burst.Below(2))
		o.Key, o.OmitValues = oneOf(&topic, prefixes[:len(prefixes)-1]...), topic.Below(3) == 0
		if o.Named = topic.Below(4) == 0; o.Named {
			o.Key = formatKeyList([]string{w.Names[0], oneOf(&topic, w.Names...), oneOf(&topic, w.Names...)})
		}
	}
}

// missingKeys are read along with other keys but never written.
var missingKeys = []string{"", "none"}

func padded(text string, size int) string {
	return text + strings.Repeat(shell.Padding, max(0, size-len(text)))
}

// paddedValue pads a JSON string to the given size.
func paddedValue(value string, size int) string { return padded(value[:len(value)-1], size-1) + `"` }

// ObserveRequests arranges for observe to be called, in all later runs, with each request that a machine has
// processed.
func (r *Runner) ObserveRequests(observe func(*core.Request)) {
	listener := &harness.Rule{Updates: harness.StateUpdates{harness.AtStep: func(_ *harness.Run, o *harness.Observation) {
		if o.Server.Input.Kind == core.InputRequest {
			observe(&o.Server.Input.Request)
		}
	}}}
	r.run.setRules(append(slices.Clone(rules), listener))
}
