package core

import (
	"errors"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// Clients that update the same key learn its new value from a failed condition, and retry. If they all learn it at
// once, only one succeeds, and it is nearly always the client nearest to the leader. The leader of the shard log
// therefore responds to the losers (calls whose condition failed) one at a time, and meanwhile delays its responses to
// the winners. Only responses are delayed: a write whose condition holds is executed without waiting for a turn.

// contests lets the clients of a contended key take turns.
type contests struct {
	*nodeEnv
	reroute   func(*call) // evaluates a call again when it has its turn
	commands  *commandQueue
	waiting   *waitingCalls
	confirmer *writeConcernTracker

	all   []*contest // one for each key on which a condition failed recently
	byKey map[string]*contest
	news  bool // a turn has ended since advance last examined the queued calls
}

// contest is the leader's state for a key on which conditions fail.
type contest struct {
	key   string
	met   causal.Dot // the version on which the latest condition failed
	lost  int        // number of versions on which conditions failed since the last missed turn
	turn  turn
	until time.Duration // when the turn ends, unless a command on the key is still being committed
	rests time.Duration // after a missed turn, no turn is given before this time
}

// turn is the state of the one loser that is given the current value.
type turn uint8

const (
	turnNone  turn = iota
	turnGiven      // the loser's response is on its way, or its next write is expected
	turnUsed       // a write has arrived, and is waiting to be committed
)

// turnTime returns the time that a client has to send its next write.
func (d *contests) turnTime() time.Duration { return d.config.HeartbeatInterval / 10 }

// queuesLoser records that the condition of c failed on the version met, and reports whether c was queued for a turn.
// A queued call is evaluated again later, so its response carries the value that is current then.
func (d *contests) queuesLoser(c *call, met causal.Dot) bool {
	namesValue := !c.condition.Not && len(c.condition.Tags) > 0
	namesRevision := c.step != nil && c.step.Change.Revision != 0
	if !namesValue && !namesRevision {
		return false // the client does not need the value; it may be waiting for a lock, for example
	}
	k := d.byKey[c.key]
	if k == nil {
		if len(d.byKey) >= d.config.MaxWaiting {
			return false
		}
		k = &contest{key: c.key}
		d.all = append(d.all, k)
		d.byKey[c.key] = k
	}
	if k.met != met {
		k.met = met
		k.lost = min(k.lost+1, d.config.Limits.Contended)
	} else if k.turn == turnGiven && d.queue(c, k) {
		return true
	}
	k.until = d.mono + d.turnTime()
	if k.lost == d.config.Limits.Contended && d.mono >= k.rests {
		k.turn = turnGiven
	}
	return false
}

// noteWrite marks the turn on key as used, because a command is about to change the key.
func (d *contests) noteWrite(key string) {
	if k := d.byKey[key]; k != nil && k.turn == turnGiven {
		k.turn, d.news = turnUsed, true
	}
}

// queue makes c wait in the contest k, and reports whether it did. A call is not queued twice, or close to its
// deadline.
func (d *contests) queue(c *call, k *contest) bool {
	if c.wasQueued {
		return false
	}
	end := d.mono + min(d.config.RetryInterval/2, d.config.ForwardTimeout/5)
	if end = min(end, c.deadline-d.config.ForwardTimeout*2/5); end <= d.mono { // leave time for the commit
		return false
	}
	d.probe(ProbeConditionQueued)
	c.contest, c.queuedUntil, c.wasQueued = k, end, true
	d.waiting.reschedule(c, min(k.until, end))
	return true
}

// forget removes the contests of keys that have been idle for RetryInterval.
func (d *contests) forget() {
	d.all = slices.DeleteFunc(d.all, func(k *contest) bool {
		quiet := d.mono >= k.until+d.config.RetryInterval
		if quiet {
			delete(d.byKey, k.key)
		}
		return quiet
	})
}

// check returns an error if a call is queued and would not be released in time.
func (d *contests) check() error {
	for _, c := range d.waiting.timers.Items() {
		if c.contest != nil && (c.state != callAwaitingVotes || d.byKey[c.key] != c.contest || c.due > c.queuedUntil) {
			return errors.New("a conditional write is queued, and nothing would end its wait in time")
		}
	}
	return nil
}
