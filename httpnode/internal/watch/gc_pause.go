package watch

import (
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// maxCollectionPause is how long a watcher that does not catch up may delay the collection of tombstones.
const maxCollectionPause = time.Minute

// collectionPause pauses tombstone collection for a watcher that has missed deletions and must start again with all
// keys. Otherwise it would miss deletions again whenever that takes longer than a few heartbeats.
type collectionPause struct {
	node   Node
	resume func() // nil before the first pause
	since  time.Time
}

// begin pauses collection for at most maxCollectionPause, unless it is still paused.
func (p *collectionPause) begin() {
	if p.resume != nil && time.Since(p.since) < maxCollectionPause {
		return
	}
	resume := sync.OnceFunc(p.node.PauseTombstoneCollection())
	timer := time.AfterFunc(maxCollectionPause, resume)
	p.since, p.resume = time.Now(), func() {
		timer.Stop()
		resume()
	}
}

// wasSettledAt reports whether the pause had stopped the watermark by the time t.
func (p *collectionPause) wasSettledAt(t time.Time) bool {
	return t.Sub(p.since) >= fetch.WatermarkSettleTime
}

// end resumes collection.
func (p *collectionPause) end() {
	if p.resume != nil {
		p.resume()
	}
}
