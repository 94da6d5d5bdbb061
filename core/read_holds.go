package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/apply"
)

// readHolds lets a read of several keys finish although its keys keep changing: the leader briefly delays the
// commands that write them, and remembers what the read has found.
type readHolds struct {
	*nodeEnv
	all []readHold
}

type readHold struct {
	id    uint64
	keys  []string // sorted
	until time.Duration
	first *apply.Round // nil while the read waits for locks
}

// begin starts or renews a hold.
func (h *readHolds) begin(id uint64, keys []string, first *apply.Round) {
	h.end(id)
	h.all = append(h.all, readHold{id: id, keys: keys, until: h.mono + h.config.RetryInterval, first: first})
}

// renew prolongs a hold, unless it has ended.
func (h *readHolds) renew(id uint64) {
	for i := range h.all {
		if hold := &h.all[i]; hold.id == id && h.mono < hold.until {
			hold.until = h.mono + h.config.RetryInterval
		}
	}
}

// end removes a hold and all expired ones, and reports whether there were any.
func (h *readHolds) end(id uint64) bool {
	before := len(h.all)
	h.all = slices.DeleteFunc(h.all, func(old readHold) bool { return old.id == id || old.until <= h.mono })
	return len(h.all) < before
}

// delays reports whether writes of key must wait.
func (h *readHolds) delays(key string) bool {
	return slices.ContainsFunc(h.all, func(hold readHold) bool {
		_, found := slices.BinarySearch(hold.keys, key)
		return found && h.mono < hold.until
	})
}

// firstRound returns the first round of a read whose hold has lasted until now, or nil.
func (h *readHolds) firstRound(id uint64) *apply.Round {
	for _, hold := range h.all {
		if hold.id == id && h.mono < hold.until {
			return hold.first
		}
	}
	return nil
}
