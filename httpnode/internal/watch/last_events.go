package watch

import (
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/core/page"
)

const (
	maxRecentEvents = 4 // of one stream; those in flight are lost when its connection breaks

	// maxLastEvents limits each map of lastEvents. It has room for 1,024 streams, with two tokens for each event.
	maxLastEvents = 1024 * 2 * maxRecentEvents
)

// recentEvents holds the last events of a stream, oldest first.
type recentEvents []recentEvent

// recentEvent stands for an event and the heartbeats after it.
type recentEvent struct {
	token, heartbeatToken string
	position              page.WatchPosition // the last one before the next entries
}

// add returns r with an event that brings the client to position.
func (r recentEvents) add(e *Event, position *page.WatchPosition) recentEvents {
	if e.Heartbeat && len(r) > 0 {
		last := &r[len(r)-1]
		last.heartbeatToken = e.Token
		last.position = *position
		return r
	}
	if len(r) == maxRecentEvents {
		r = slices.Delete(r, 0, 1)
	}
	return append(r, recentEvent{token: e.Token, position: *position})
}

// lastEvents remembers where recent streams have ended, for clients that resume with an event's token instead of its id,
// as those of release 0.4.0 do. A token is a valid position, but not one that can skip a shard that is down.
type lastEvents struct {
	mu        sync.Mutex
	positions map[prefixAndToken]page.WatchPosition
	older     map[prefixAndToken]page.WatchPosition // positions when it was last full
}

type prefixAndToken struct{ prefix, token string }

// addStream records the recent events of a stream that has ended at the given position.
func (l *lastEvents) addStream(prefix string, events recentEvents, end *page.WatchPosition) {
	for i, e := range events {
		if i == len(events)-1 {
			e.position = *end
		}
		l.add(prefix, e.token, &e.position)
		l.add(prefix, e.heartbeatToken, &e.position)
	}
}

// add records the position of a client whose last event came with token. It ignores one with intents.
func (l *lastEvents) add(prefix, token string, position *page.WatchPosition) {
	if token == "" || !position.IsSettled(prefix) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.positions)%maxLastEvents == 0 {
		l.older = l.positions
		l.positions = make(map[prefixAndToken]page.WatchPosition)
	}
	l.positions[prefixAndToken{prefix, token}] = *position
}

// advance moves the position of a token to the recorded one, if there is one. It keeps the time of expiries, because an
// expiry need not change the token.
func (l *lastEvents) advance(prefix, token string, position *page.WatchPosition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := prefixAndToken{prefix, token}
	last, ok := l.positions[key]
	if !ok {
		last, ok = l.older[key]
	}
	if ok {
		position.Merge(last.Context)
		position.OpenKnown = true
	}
}
