package main

import (
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// The number of concurrent requests of an import.
const (
	leastImportRequests = 16
	leastImportCommands = 64 // if the values are small; fewer commands leave a shard log idle between its syncs
	mostImportRequests  = 256

	timePerImportRequest = time.Millisecond / 4 // a longer round trip allows more requests
	importWindowBytes    = 1 << 20              // and so do smaller values
)

// importWindow limits the concurrent requests of an import. It grows to hide the round trip to a distant node, and
// shrinks when the requests begin to queue. Create one with newImportWindow.
type importWindow struct {
	permits chan struct{}
	least   int // for small values

	mu       sync.Mutex
	limit    int
	shortest time.Duration // round trip
}

// newImportWindow returns a window for writes with the given setting.
func newImportWindow(consistency client.Consistency) *importWindow {
	w := &importWindow{permits: make(chan struct{}, mostImportRequests), least: leastImportCommands, limit: leastImportRequests}
	if consistency == client.Available {
		w.least = leastImportRequests
	}
	for range w.limit {
		w.permits <- struct{}{}
	}
	return w
}

func (w *importWindow) size() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.limit
}

// run waits for room in the window, and then calls request, which sends the given number of bytes.
func (w *importWindow) run(bytes int, request func()) {
	<-w.permits
	began := time.Now()
	request()
	took := time.Since(began)

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shortest == 0 || took < w.shortest {
		w.shortest = max(took, 1)
	}
	fitting := importWindowBytes / max(bytes, 1)
	least := max(min(w.least, fitting), leastImportRequests)
	most := min(int(w.shortest/timePerImportRequest), fitting, mostImportRequests)
	isFull := len(w.permits) == 0 // otherwise a short round trip does not show that a larger window would fit
	switch {
	case w.limit > least && (w.limit > most || took > 2*w.shortest):
		w.limit--
		return
	case w.limit < least, isFull && w.limit < most && took <= w.shortest*3/2:
		w.limit++
		w.permits <- struct{}{}
	}
	w.permits <- struct{}{}
}
