package page

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	chunkBytes = 16 << 10 // the usual size of a part; see core.Config.ChunkBytes

	// A page requests one more part at a time for each timePerPart of the round trip, up to maxParts. It thus hides the
	// distance of an owner, but takes no more of a nearby owner's time than it does with single parts.
	timePerPart = time.Millisecond
	maxParts    = 64

	targetQueue = 15 * time.Millisecond // see transfer.NewWindow
	scaleGrowth = 4
)

// flow is the flow control for the parts of one shard. Changes are fetched in several parts at once, within a window.
// The next part of sorted keys cannot be named before the previous one has arrived, so these parts grow instead.
type flow struct {
	window    transfer.Window
	shortest  time.Duration // round trip; zero before the first response
	partBytes int           // the expected size of a part
	scale     int           // for wire.Listing.Scale
}

// mostParts returns how many parts of the usual size may be requested at once.
func (f *flow) mostParts() int { return min(1+int(f.shortest/timePerPart), maxParts) }

// record accounts for the response to a query with the given cost.
func (f *flow) record(charge, bytes int, roundTrip time.Duration) {
	f.window.Acknowledge(charge, roundTrip)
	f.partBytes = max(bytes, f.partBytes/2)
	if f.shortest == 0 || roundTrip < f.shortest {
		f.shortest = max(roundTrip, 1)
	}
	if roundTrip <= f.shortest*3/2 { // the size adds little to the round trip
		f.scale = scaleGrowth * max(f.scale, bytes/chunkBytes, 1)
	}
	f.scale = min(f.scale, f.mostParts())
}

// scaleOfRound returns the size of the parts that fetch missing dependencies, in units of chunkBytes. They are large,
// because the writes that arrive during a slow round make another round necessary.
func (p *Page) scaleOfRound() int {
	const perShard, total = 16, 64
	return max(1, min(perShard, total/len(p.Sources)))
}

// PartQuery is a query for one part that is in flight.
type PartQuery struct {
	wire.Listing
	Source *ShardSource

	slots *slotRange
}

// StartQuery is like NextQuery, but adapts to the round trip, and may return further queries for s before the first has
// its response. ok is false if s needs none now. Each query must end with a call of its AddResponse method, or of
// SkipShard or MarkChangesUnavailable, unless it is obsolete by then or the page is discarded.
func (p *Page) StartQuery(s *ShardSource) (q PartQuery, ok bool) {
	f := &s.flow
	if f.window.Size() == 0 {
		f.window = transfer.NewWindow(chunkBytes, max(p.query.Window/len(p.Sources), 1), targetQueue)
	}
	if count, _ := s.scan.inFlight(); !s.NeedsQuery() || count >= f.mostParts() || !f.window.HasRoom() {
		return PartQuery{}, false
	}
	s.scan.first(s.slots)
	r := s.scan.idleRange(p.query.SplitParts)
	if r == nil {
		return PartQuery{}, false
	}
	r.charge = max(f.partBytes, chunkBytes)
	r.overlaps = len(s.scan.ranges) > 1
	f.window.Add(r.charge)
	q = PartQuery{Listing: p.queryAt(s, r.after), Source: s, slots: r}
	r.resumes = q.Since != nil && q.Since.Epoch != 0
	if q.Since == nil && f.scale > 1 {
		q.Scale = f.scale
		if p.query.Bytes > 0 { // no more than the shard's share of the page
			q.Scale = min(q.Scale, 2+max(p.query.Bytes-p.size, 0)/len(p.Sources)/chunkBytes)
		}
	}
	return q, true
}

// IsObsolete reports whether the response to q must be ignored, because its shard was skipped or has started over.
func (q *PartQuery) IsObsolete() bool { return !slices.Contains(q.Source.scan.ranges, q.slots) }

// AddResponse is like ShardSource.AddResponse, for the response to q, which has arrived after roundTrip.
func (q *PartQuery) AddResponse(part, have []byte, now hlc.Time, roundTrip time.Duration) error {
	q.Source.flow.record(q.slots.charge, len(part), roundTrip)
	q.slots.charge = 0
	return q.Source.addPart(q.slots, part, have, now)
}

// endScan abandons the unfinished ranges of s, and their queries.
func (s *ShardSource) endScan() {
	_, charge := s.scan.inFlight()
	s.flow.window.Remove(charge)
	s.scan = scan{}
}
