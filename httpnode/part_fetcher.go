package httpnode

import (
	"bytes"
	"context"
	"iter"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// partFetcher sends the queries for a page of changes, for a watcher or a snapshot. The further parts of a long scan
// stay in flight while the caller handles the earlier ones. The caller must call close.
type partFetcher struct {
	engine  *engine
	page    *page.Page
	timeout time.Duration       // of each query
	adjust  func(*wire.Listing) // if not nil, it may change each query
	pauses  bool                // throttleListing follows each further part

	readsSnapshot bool // see machineCall

	arrived chan *fetchedPart
	closed  chan struct{}
	cancels map[*fetchedPart]context.CancelFunc // by query in flight
}

// fetchedPart is a query with its response.
type fetchedPart struct {
	page.PartQuery
	request   core.Request // shares no memory with the page
	response  core.Response
	roundTrip time.Duration
}

// isFurther reports whether the part continues a scan.
func (p *fetchedPart) isFurther() bool { return p.After != "" }

// addTo adds a successful response to the page that it was requested for.
func (p *fetchedPart) addTo(to *page.Page) error {
	r := &p.response
	to.MergeToken(string(r.Token))
	return p.AddResponse(r.Value, r.Have, r.Clock, p.roundTrip)
}

// round sends the queries that are due, and yields at least one response. It waits for every first part, and leaves
// further parts that have not arrived to the next round.
func (f *partFetcher) round(ctx context.Context) iter.Seq[*fetchedPart] {
	return func(yield func(*fetchedPart) bool) {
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
func (f *partFetcher) start(ctx context.Context) (awaited int, own *fetchedPart) {
	for i := range f.page.Sources {
		for q, ok := f.page.StartQuery(&f.page.Sources[i]); ok; q, ok = f.page.StartQuery(q.Source) {
			part := &fetchedPart{PartQuery: q}
			if f.adjust != nil {
				f.adjust(&part.Listing)
			}
			part.request = core.Request{Op: wire.OpList, Shard: q.Source.Shard, Tokens: f.page.Tokens(), Value: wire.AppendListing(nil, &part.Listing)}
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

func (f *partFetcher) fetchInBackground(ctx context.Context, part *fetchedPart) {
	if f.arrived == nil {
		f.arrived, f.closed, f.cancels = make(chan *fetchedPart), make(chan struct{}), make(map[*fetchedPart]context.CancelFunc)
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
func (f *partFetcher) receive(wait bool) (part *fetchedPart) {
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

func (f *partFetcher) fetch(ctx context.Context, part *fetchedPart) {
	began := time.Now()
	part.response = f.engine.submitWithTimeout(ctx, part.request, f.timeout, f.readsSnapshot)
	if part.roundTrip = time.Since(began); f.pauses && part.isFurther() {
		throttleListing(ctx, part.roundTrip)
	}
}

// close cancels the queries in flight.
func (f *partFetcher) close() {
	for _, cancel := range f.cancels {
		cancel()
	}
	if f.closed != nil {
		close(f.closed)
	}
}

// submitWithTimeout returns the response to a request. Its status is zero if there is none in time.
func (e *engine) submitWithTimeout(ctx context.Context, request core.Request, timeout time.Duration, readsSnapshot bool) core.Response {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c := e.pool.newCall()
	defer c.release()
	c.readsSnapshot = readsSnapshot
	e.submit(ctx, c, request)
	response := c.response
	response.Token = bytes.Clone(response.Token)
	return response
}
