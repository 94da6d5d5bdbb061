package watch

import (
	"sync"

	"github.com/sequitur-kv/sequitur/core/page"
)

// maxLastEvents limits the size of lastEvents.
const maxLastEvents = 1024

// lastEvents remembers where recent streams have ended, for clients that resume with an event's token instead of its id,
// as those of release 0.4.0 do. A token is a valid position, but not one that can skip a shard that is down.
type lastEvents struct {
	mu        sync.Mutex
	positions map[prefixAndToken]page.WatchPosition
}

type prefixAndToken struct{ prefix, token string }

// add records the position of a stream whose last entries came with token. It ignores one with intents.
func (l *lastEvents) add(prefix, token string, position *page.WatchPosition) {
	if !position.IsSettled(prefix) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.positions)%maxLastEvents == 0 {
		l.positions = make(map[prefixAndToken]page.WatchPosition)
	}
	l.positions[prefixAndToken{prefix, token}] = *position
}

// advance moves the position of a token to the recorded one, if there is one. It keeps the time of expiries, because an
// expiry need not change the token.
func (l *lastEvents) advance(prefix, token string, position *page.WatchPosition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, ok := l.positions[prefixAndToken{prefix, token}]; ok {
		position.Merge(last.Context)
		position.OpenKnown = true
	}
}
