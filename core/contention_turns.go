package core

import "slices"

// respondInTurn is like respondWhenConfirmed, for a call that may be a command. A conditional write first waits for its
// turn among the competing writes to its key.
func (d *contests) respondInTurn(c *call, r callResult) {
	if !d.queuesWinner(c) {
		d.confirmer.respondWhenConfirmed(c, r)
	}
}

// queuesWinner is called when the result of c is final. It reports whether the response was queued until no loser is
// waiting. A winner that got its response immediately would compete with the loser whose turn it is.
func (d *contests) queuesWinner(c *call) bool {
	if !c.decided || c.wasQueued && c.made() || !d.commands.isLeading() {
		return false
	}
	k := d.byKey[c.key]
	if k == nil {
		return false
	}
	k.until = d.mono + d.turnTime() // a turn starts when the response is sent
	if !c.made() || k.turn == turnNone {
		return false
	}
	if k.turn == turnUsed {
		k.turn, d.news = turnNone, true
	}
	return d.queue(c, k)
}

// dequeue evaluates a loser again, or responds to a winner.
func (d *contests) dequeue(c *call) {
	c.contest = nil
	d.waiting.reschedule(c, d.mono+d.config.HeartbeatInterval/4)
	if c.made() {
		d.respondInTurn(c, c.result)
	} else {
		d.reroute(c)
	}
}

// look handles the timer of a queued call. A missed turn means that the losers do not retry, or retry too slowly. All
// queued calls are then released, and no turns are given on the key for RetryInterval. Such clients therefore delay
// the others by at most one turnTime per RetryInterval.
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

// advance gives each free turn to the loser that arrived first, and responds to the winners of keys that have no
// losers left. All contests end when this node stops leading. It reports whether it may have resumed any calls.
func (d *contests) advance() bool {
	over := len(d.byKey) > 0 && !d.commands.isLeading()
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
