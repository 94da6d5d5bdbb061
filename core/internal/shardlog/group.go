package shardlog

import "time"

// Clients often send their next command as soon as they have a response. A leader that begins its next barrier right
// after a commit just misses those commands, so the clients form two groups, each with its own entry and syncs. A busy
// leader therefore waits for them briefly (§22).

// group is a leader's wait for the commands of its next barrier.
type group struct {
	size     int           // it ends when this many commands are waiting
	deadline time.Duration // or at this time; zero if the leader is not waiting
	timedOut bool          // the last wait has reached its deadline
}

// awaitGroup begins a wait when an entry commits, if many commands were waiting. If the last wait was in vain, the
// clients probably do not wait for responses. That wait has enlarged this entry, so it must not cause another one.
func (l *Log) awaitGroup() {
	isBusy := l == l.open && l.in.Commands >= l.config.GroupCommands && !l.group.timedOut
	if l.group = (group{}); isBusy {
		l.group = group{size: l.in.Commands - l.in.Commands/8, deadline: l.in.Now + l.config.HeartbeatInterval/128}
	}
}

// updateGroup ends the wait if it is over.
func (l *Log) updateGroup() {
	switch g := &l.group; {
	case g.deadline == 0:
	case l.in.Commands >= g.size:
		g.deadline = 0
	case l.in.Now >= g.deadline:
		g.deadline, g.timedOut = 0, true
	}
}
