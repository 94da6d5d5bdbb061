package wire

import (
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Health is the part of a Heartbeat in which a node reports its bad links and its own impairment (SPEC §4).
type Health struct {
	Links       []Link        // the sender's links that are not good in both directions
	SyncLatency time.Duration // a lower bound on the time that its disk takes to sync, if that is long; otherwise zero
	Impairment  uint8         // how badly it would serve requests and lead a log; zero if nothing is wrong
	Outranked   bool          // another owner of its shard is clearly less impaired
	Isolated    bool          // it has no paths of good links to a majority of its shard
	LowDisk     bool          // it rejects values, because its disk is low on space
	Stalled     bool          // it is missing writes for which it has no room, and so accepts no log entries
}

// The bits of Health.LowDisk and Health.Stalled. Outranked has bit 1, and Isolated bit 2.
const (
	lowDiskFlag = 4
	stalledFlag = 8
)

// HealthChange announces a new Health before the next Heartbeat does. Unlike a heartbeat, it does not measure the link.
type HealthChange struct {
	Serial Serial
	Health *Health // nil if the sender has nothing to report any more
}

func (*HealthChange) kind() kind { return kindHealthChange }

func (b *HealthChange) append(buf []byte) []byte {
	if buf = codec.AppendBool(appendSerial(buf, b.Serial), b.Health != nil); b.Health != nil {
		buf = b.Health.append(buf)
	}
	return buf
}

func (b *HealthChange) read(r *codec.Reader) {
	if b.Serial = readSerial(r); r.Bool() {
		b.Health = new(Health)
		b.Health.read(r)
	}
}

// Link describes the direct link between the sender of a Health and a peer.
type Link struct {
	Peer view.IncarnationID
	In   LinkQuality // from the peer, as the sender measures it
	Out  LinkQuality // to the peer, as that peer has reported it
}

// LinkQuality is the state of one direction of a link.
type LinkQuality uint8

// The qualities of a link, from best to worst.
const (
	LinkGood   LinkQuality = iota
	LinkLossy              // heartbeats are lost or late
	LinkSilent             // nothing arrives
)

func (h *Health) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, uint64(len(h.Links)))
	for _, l := range h.Links {
		buf = append(codec.AppendFixed64(buf, uint64(l.Peer)), byte(l.In), byte(l.Out))
	}
	buf = appendFlags(append(codec.AppendUint(buf, uint64(h.SyncLatency)), h.Impairment), h.Outranked, h.Isolated)
	if h.LowDisk {
		buf[len(buf)-1] |= lowDiskFlag
	}
	if h.Stalled {
		buf[len(buf)-1] |= stalledFlag
	}
	return buf
}

func (h *Health) read(r *codec.Reader) {
	quality := func() LinkQuality { return LinkQuality(r.UintMax(uint64(LinkSilent))) }
	if n := r.Count(incarnationBytes); n > 0 {
		h.Links = make([]Link, n)
	}
	for i := range h.Links {
		h.Links[i] = Link{Peer: view.IncarnationID(r.Fixed64()), In: quality(), Out: quality()}
	}
	h.SyncLatency, h.Impairment = time.Duration(r.UintMax(math.MaxInt64)), r.Byte()
	flags := r.UintMax(2*stalledFlag - 1)
	h.Outranked, h.Isolated, h.LowDisk, h.Stalled = flags&1 != 0, flags&2 != 0, flags&lowDiskFlag != 0, flags&stalledFlag != 0
}

// incarnationBytes is the size of an encoded incarnation id.
const incarnationBytes = 8

// Route lists the members that relay a message, in order. It is not empty.
type Route struct{ Via []view.IncarnationID }

func (route *Route) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, uint64(len(route.Via)))
	for _, id := range route.Via {
		buf = codec.AppendFixed64(buf, uint64(id))
	}
	return buf
}

// readRoute decodes a route. It returns last, which may be nil, if that is the same route.
func readRoute(r *codec.Reader, last *Route) *Route {
	var buf [4]view.IncarnationID
	via := buf[:0]
	for range r.Count(incarnationBytes) {
		via = append(via, view.IncarnationID(r.Fixed64()))
	}
	if len(via) == 0 {
		r.Fail()
	}
	if last != nil && slices.Equal(last.Via, via) {
		return last
	}
	return &Route{Via: append([]view.IncarnationID(nil), via...)}
}

// IsRelayedBy reports whether m travels through a member. m may be nil.
func (m *Message) IsRelayedBy(member view.IncarnationID) bool {
	return m != nil && m.Route != nil && m.To != member && slices.Contains(m.Route.Via, member)
}

// NextHop returns the node to which a member that relays m must pass it.
func (m *Message) NextHop(relay view.IncarnationID) view.IncarnationID {
	next := m.To
	for _, member := range slices.Backward(m.Route.Via) { // so that a repeated member cannot cause a loop
		if member == relay {
			break
		}
		next = member
	}
	return next
}
