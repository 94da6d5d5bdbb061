package core

import (
	"errors"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// Clients that update one key learn its new value from a failed condition, and try again. If all of
// them learn it at once, one succeeds, and nearly always the one nearest to the leader. So the
// leader of a contended key answers one loser after the other, and holds the winners' answers
// back meanwhile. Only answers wait: a write whose condition holds is made when it arrives.

// contests is the part that gives turns to the clients of contended keys.
type contests struct {
	*nodeEnv
	host interface {
		routeCall(*call)
		respondWhenConfirmed(*call, callResult)
	}
	logs    *shardLogs
	waiting *waitingCalls

	all   []*contest // of the keys on which a condition has failed lately
	byKey map[string]*contest
	news  bool // a turn has ended since the last look at the queued calls
}

// contest is what the leader knows of a key on which conditions fail.
type contest struct {
	key   string
	met   causal.Dot // the version that the last loser has met
	lost  int        // versions that losers have met, since the last turn that nobody used
	turn  turn
	until time.Duration // when the turn is over, unless its answer waits for votes
	rests time.Duration // until when no turn is given, after one that nobody used
}

// turn is the state of the one loser that knows the current value.
type turn uint8

const (
	turnNone  turn = iota
	turnGiven      // the loser is being answered, or its next write is awaited
	turnUsed       // a write has come, and waits for votes
)

// turnTime is how long a client has for its next write.
func (d *contests) turnTime() time.Duration { return d.config.HeartbeatInterval / 10 }

// queuesLoser tells whether a call whose condition fails on a version waits for its turn. The call
// is judged anew then, so its answer has the value of that moment.
func (d *contests) queuesLoser(c *call, met causal.Dot) bool {
	if c.condition.Not || len(c.condition.Tags) == 0 {
		return false // its client has no use for the value: it waits for a lock, say
	}
	k := d.byKey[c.key]
	if k == nil {
		if len(d.byKey) >= d.config.MaxWaiting {
			return false
		}
		k = &contest{key: c.key}
		d.all, d.byKey[c.key] = append(d.all, k), k
	}
	if k.met != met {
		k.met, k.lost = met, min(k.lost+1, d.config.Limits.Contended)
	} else if k.turn == turnGiven && d.queue(c, k) {
		return true
	}
	k.until = d.mono + d.turnTime()
	if k.lost == d.config.Limits.Contended && d.mono >= k.rests {
		k.turn = turnGiven
	}
	return false
}

// noteWrite ends the turn on a key that a conditional write is about to change.
func (d *contests) noteWrite(key string) {
	if k := d.byKey[key]; k != nil && k.turn == turnGiven {
		k.turn, d.news = turnUsed, true
	}
}

// queuesWinner takes a call that has its votes, and tells whether its answer waits until no loser does.
// A winner that is answered at once would compete with the loser whose turn it is.
func (d *contests) queuesWinner(c *call) bool {
	if !c.decided || c.wasQueued && c.made() || !d.logs.isLeading() {
		return false
	}
	k := d.byKey[c.key]
	if k == nil {
		return false
	}
	k.until = d.mono + d.turnTime() // a turn begins with the answer
	if !c.made() || k.turn == turnNone {
		return false
	}
	if k.turn == turnUsed {
		k.turn, d.news = turnNone, true
	}
	return d.queue(c, k)
}

// queue has a call wait in a contest, unless it has done so before or is short of time.
func (d *contests) queue(c *call, k *contest) bool {
	if c.wasQueued {
		return false
	}
	end := d.mono + min(d.config.RetryInterval/2, d.config.ForwardTimeout/5)
	if end = min(end, c.deadline-d.config.ForwardTimeout*2/5); end <= d.mono { // the commit needs the rest
		return false
	}
	d.probe(ProbeConditionQueued)
	c.contest, c.queuedUntil, c.wasQueued = k, end, true
	d.waiting.reschedule(c, min(k.until, end))
	return true
}

// dequeue judges a loser anew, or answers a winner.
func (d *contests) dequeue(c *call) {
	c.contest = nil
	d.waiting.reschedule(c, d.mono+d.config.HeartbeatInterval/4)
	if c.made() {
		d.host.respondWhenConfirmed(c, c.result)
	} else {
		d.host.routeCall(c)
	}
}

// look is the timer of a queued call. A turn that nobody uses shows that the losers do not try again,
// or too slowly: all are answered then, and the key has no turns for a while. So such clients hold the
// others up for a twentieth of the time at most.
func (d *contests) look(c *call) {
	k := c.contest
	if d.mono >= c.queuedUntil {
		d.dequeue(c)
		return
	}
	if d.mono >= k.until {
		awaitsVotes := func(o *call) bool { return o != nil && o.decided && o.contest == nil && o.key == c.key }
		if !slices.ContainsFunc(d.waiting.deciding.calls, awaitsVotes) {
			d.probe(ProbeTurnMissed)
			k.turn, k.lost, d.news = turnNone, 0, true
			k.rests = d.mono + d.config.RetryInterval
		}
		k.until = d.mono + d.turnTime()
	}
	d.waiting.reschedule(c, min(k.until, c.queuedUntil))
}

// advance gives each free turn to the loser that came first, and answers the winners where no loser is left.
// All contests end with the leadership. It reports whether it continued any calls.
func (d *contests) advance() bool {
	over := len(d.byKey) > 0 && !d.logs.isLeading()
	if !d.news && !over {
		return false
	}
	if over {
		d.all = nil
		clear(d.byKey)
	}
	calls := d.waiting.deciding.all()
	for _, c := range calls {
		if c.contest != nil && !c.made() && (over || c.contest.turn != turnGiven) {
			if k := c.contest; k.lost == d.config.Limits.Contended && d.mono >= k.rests {
				k.turn, k.until = turnGiven, d.mono+d.turnTime()
			}
			d.dequeue(c)
		}
	}
	for _, c := range calls {
		if c.contest != nil && (over || c.contest.turn == turnNone) {
			d.dequeue(c)
		}
	}
	d.news = false
	return true
}

// forget drops the contests of keys that have been quiet for a while.
func (d *contests) forget() {
	d.all = slices.DeleteFunc(d.all, func(k *contest) bool {
		quiet := d.mono >= k.until+d.config.RetryInterval
		if quiet {
			delete(d.byKey, k.key)
		}
		return quiet
	})
}

// check tells whether a call is queued where nobody looks for it.
func (d *contests) check() error {
	for _, c := range d.waiting.timers.Items() {
		if c.contest != nil && (c.state != callAwaitingVotes || d.byKey[c.key] != c.contest || c.due > c.queuedUntil) {
			return errors.New("a conditional write is queued, and nothing would end its wait in time")
		}
	}
	return nil
}
