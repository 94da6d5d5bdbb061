package shell

import (
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// Watch makes a listing return the changes since a position.
type Watch struct {
	Token string // the id of the last event; "" to start over
	Waits bool   // wait for the next event if there is none yet
}

// Watcher is a client's copy of some keys, which it maintains from watch events. The zero value is empty.
type Watcher struct {
	position Watch
	entries  map[string]wire.Entry
}

// Next returns the Watch that requests the next events.
func (w *Watcher) Next(waits bool) *Watch {
	next := w.position
	next.Waits = waits
	return &next
}

// Apply applies the events in a response. It returns a response with the whole copy instead of the events, which can be
// checked like a page.
func (w *Watcher) Apply(r *Response) *Response {
	if r.Status == wire.StatusUncovered { // the deletions since the token are no longer known
		*w = Watcher{}
	}
	if r.Status != wire.StatusAnswered {
		return r
	}
	if w.position.Token == "" {
		w.entries = make(map[string]wire.Entry)
	}
	whole := &Response{Response: r.Response, Torn: r.Torn, Barrier: r.Barrier}
	for _, e := range r.Entries {
		if e.Deleted {
			delete(w.entries, string(e.Key))
			whole.Deletions = append(whole.Deletions, e)
		} else {
			w.entries[string(e.Key)] = e
		}
	}
	w.position = Watch{Token: r.EventID}
	for _, key := range slices.Sorted(maps.Keys(w.entries)) {
		whole.Entries = append(whole.Entries, w.entries[key])
	}
	return whole
}
