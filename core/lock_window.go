package core

import (
	"slices"
	"sort"
	"time"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// lockWindow is the flow control of transactions across shards. It counts the intents that this leader has recently
// logged and not yet removed. No guarantee depends on it, so it need not survive a change of leader.
type lockWindow struct {
	attempts []lockedAttempt // sorted by time
	intents  int             // of all attempts
}

type lockedAttempt struct {
	time     hlc.Time
	nonce    uint64
	intents  int
	lockedAt time.Duration
}

// admits reports whether the attempts before a have fewer than limit intents. Later ones do not count, because they may
// be waiting for a in the window of another shard.
func (w *lockWindow) admits(a *hidden.Attempt, limit int) bool {
	earlier := w.intents
	for i := len(w.attempts) - 1; earlier >= limit && i >= 0 && w.attempts[i].time >= a.Time; i-- {
		earlier -= w.attempts[i].intents
	}
	return earlier < limit
}

// search returns the index of the first attempt that is not before a.
func (w *lockWindow) search(a *hidden.Attempt) int {
	return sort.Search(len(w.attempts), func(i int) bool { return w.attempts[i].time >= a.Time })
}

func (w *lockWindow) add(a *hidden.Attempt, intents int, now time.Duration) {
	added := lockedAttempt{time: a.Time, nonce: a.Nonce, intents: intents, lockedAt: now}
	w.attempts = slices.Insert(w.attempts, w.search(a), added)
	w.intents += intents
}

func (w *lockWindow) remove(a *hidden.Attempt) {
	for i := w.search(a); i < len(w.attempts) && w.attempts[i].time == a.Time; i++ {
		if w.attempts[i].nonce == a.Nonce {
			w.intents -= w.attempts[i].intents
			w.attempts = slices.Delete(w.attempts, i, i+1)
			return
		}
	}
}

// expire removes the attempts that took their locks before t. They may be stuck, and must not delay other keys.
func (w *lockWindow) expire(t time.Duration) {
	w.attempts = slices.DeleteFunc(w.attempts, func(a lockedAttempt) bool {
		isOld := a.lockedAt < t
		if isOld {
			w.intents -= a.intents
		}
		return isOld
	})
}
