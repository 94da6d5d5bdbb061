package shardlog_test

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
)

const suspectAfter = 5 * heartbeatInterval / 2

// heartbeat is a node's description of itself.
type heartbeat struct {
	voter shardlog.Voter
	epoch uint64
	at    time.Duration // when it arrived
}

// detector is a failure detector. Faults of the network make it suspect nodes that are up.
type detector struct {
	trusting bool // it never suspects a node
	now      time.Duration
	last     map[view.IncarnationID]heartbeat
}

// healthyVoter describes a node that has no problems.
func healthyVoter(id view.IncarnationID) shardlog.Voter {
	return shardlog.Voter{Up: true, Available: true, Rank: int(nodeOf(id))}
}

// hear records a heartbeat, and returns the previous one.
func (d *detector) hear(from view.IncarnationID, h heartbeat) (previous heartbeat) {
	if d.last == nil {
		d.last = make(map[view.IncarnationID]heartbeat)
	}
	previous, d.last[from] = d.last[from], h
	return previous
}

// describe returns what a voter has last said about itself, unless that was too long ago.
func (d *detector) describe(id view.IncarnationID, isSelf bool) shardlog.Voter {
	h, ok := d.last[id]
	if !ok {
		h.voter = healthyVoter(id)
	}
	h.voter.SteadyFor += d.now - h.at
	if isSelf {
		h.voter.Available = true
	} else if !d.trusting && d.now-h.at > suspectAfter {
		h.voter.Up, h.voter.Available = false, false
	}
	return h.voter
}
