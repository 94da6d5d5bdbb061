// Package fetch holds the code that listings, watches and snapshots share to read from the shards: keeping several parts
// of a scan in flight, and the pauses between requests.
package fetch

import (
	"context"
	"iter"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Parts sends the queries for a page of changes, for a watcher or a snapshot. The further parts of a long scan
// stay in flight while the caller handles the earlier ones. The caller must call Close.
type Parts struct {
	// Submit returns the response to a query, with status zero if there is none in time. It is called concurrently.
	Submit func(ctx context.Context, request core.Request, timeout time.Duration) core.Response

	Page      *page.Page
	Timeout   time.Duration       // of each query
	Adjust    func(*wire.Listing) // if not nil, it may change each query
	Throttled bool                // Throttle follows each further part

	arrived chan *Part
	closed  chan struct{}
	cancels map[*Part]context.CancelFunc // by query in flight
}

// Part is a query with its response.
type Part struct {
	page.PartQuery
	request   core.Request // shares no memory with the page
	Response  core.Response
	roundTrip time.Duration
}

// isFurther reports whether the part continues a scan.
func (p *Part) isFurther() bool { return p.After != "" }

// AddTo adds a successful response to the page that it was requested for.
func (p *Part) AddTo(to *page.Page) error {
	r := &p.Response
	to.MergeToken(string(r.Token))
	return p.AddResponse(r.Value, r.Have, r.Clock, p.roundTrip)
}

// Round sends the queries that are due, and yields at least one response. It waits for every first part, and leaves
// further parts that have not arrived to the next round.
func (f *Parts) Round(ctx context.Context) iter.Seq[*Part] {
	return func(yield func(*Part) bool) {
		awaited, own := f.start(ctx)
		handled := own != nil
		if handled && !yield(own) {
			return
		}
		for len(f.cancels) > 0 {
			part := f.receive(awaited > 0 || !handled)
			if part == nil {
				return
			}
			if !part.isFurther() {
				awaited--
			}
			if part.IsObsolete() {
				continue
			}
			if handled = true; !yield(part) {
				return
			}
		}
	}
}

// start sends the queries that are due, and returns the number of first parts in flight. It fetches one other first part
// itself, if there is any, which saves two goroutine wake-ups.
func (f *Parts) start(ctx context.Context) (awaited int, own *Part) {
	for i := range f.Page.Sources {
		for q, ok := f.Page.StartQuery(&f.Page.Sources[i]); ok; q, ok = f.Page.StartQuery(q.Source) {
			part := &Part{PartQuery: q}
			if f.Adjust != nil {
				f.Adjust(&part.Listing)
			}
			part.request = core.Request{Op: wire.OpList, Shard: q.Source.Shard, Tokens: f.Page.Tokens(), Value: wire.AppendListing(nil, &part.Listing)}
			if !part.isFurther() {
				if own, part = part, own; part == nil {
					continue
				}
				awaited++
			}
			f.fetchInBackground(ctx, part)
		}
	}
	if own != nil {
		f.fetch(ctx, own)
	}
	return awaited, own
}

func (f *Parts) fetchInBackground(ctx context.Context, part *Part) {
	if f.arrived == nil {
		f.arrived, f.closed, f.cancels = make(chan *Part), make(chan struct{}), make(map[*Part]context.CancelFunc)
	}
	ctx, f.cancels[part] = context.WithCancel(ctx)
	go func() {
		f.fetch(ctx, part)
		select {
		case f.arrived <- part:
		case <-f.closed:
		}
	}()
}

// receive returns the next response. It returns nil if none has arrived, and wait is false.
func (f *Parts) receive(wait bool) (part *Part) {
	select {
	case part = <-f.arrived:
	default:
		if !wait {
			return nil
		}
		part = <-f.arrived
	}
	f.cancels[part]()
	delete(f.cancels, part)
	return part
}

func (f *Parts) fetch(ctx context.Context, part *Part) {
	began := time.Now()
	part.Response = f.Submit(ctx, part.request, f.Timeout)
	if part.roundTrip = time.Since(began); f.Throttled && part.isFurther() {
		Throttle(ctx, part.roundTrip)
	}
}

// Close cancels the queries in flight.
func (f *Parts) Close() {
	for _, cancel := range f.cancels {
		cancel()
	}
	if f.closed != nil {
		close(f.closed)
	}
}
