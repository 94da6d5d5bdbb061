package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Problem is a lasting fault that a node observes, and that an operator should look into.
type Problem struct {
	Kind   ProblemKind
	Member string   // for a link: the address of its other end; for a disk: that of its node
	Shard  shard.ID // for ProblemNoQuorum and ProblemFailingCommands
	Text   string   // a description for the operator
}

// ProblemKind is the kind of a Problem.
type ProblemKind string

// The kinds of problem. A member from which nothing arrives by any route is down, which is not a problem of a link.
const (
	ProblemOneWayLink      ProblemKind = "one-way-link"     // the direct link to a member works in one direction only
	ProblemBrokenLink      ProblemKind = "broken-link"      // it works in neither, but other members relay the messages
	ProblemLossyLink       ProblemKind = "lossy-link"       // it loses or delays heartbeats
	ProblemSlowDisk        ProblemKind = "slow-disk"        // the syncs of this node or of a neighbor are slow
	ProblemNoQuorum        ProblemKind = "no-quorum"        // this node cannot reach a quorum of its shard
	ProblemFailingCommands ProblemKind = "failing-commands" // all recent commands for a shard have failed at this node
)

// Problems returns the problems that this node observed in its last heartbeat interval, in a new slice.
func (m *Machine) Problems() (problems []Problem) {
	for i := range m.problems.open {
		if p := &m.problems.open[i]; len(p.warned) > 0 && m.configuration != nil {
			problems = append(problems, p.Problem)
		}
	}
	return problems
}

// problemTracker finds problems, and warns once they have lasted for a while.
type problemTracker struct {
	*placement
	commands *commandQueue

	open    []openProblem
	failing []failingShard
}

// openProblem is a problem that was present at the last look.
type openProblem struct {
	Problem
	subject   string // the link, disk or shard; its kind may change meanwhile
	confirmAt time.Duration
	warned    []ProblemKind // empty until it is confirmed
}

// failingShard describes the commands for a shard that have failed since the last one succeeded.
type failingShard struct {
	id          shard.ID
	count       int
	first, last time.Duration
}

// noteCommand records the result of a command for a shard.
func (t *problemTracker) noteCommand(id shard.ID, status Status) {
	at := slices.IndexFunc(t.failing, func(f failingShard) bool { return f.id == id })
	switch {
	case status == wire.StatusNoMajority || status == wire.StatusUnknown || status == wire.StatusShardDown:
		if at < 0 {
			at, t.failing = len(t.failing), append(t.failing, failingShard{id: id, first: t.mono})
		}
		t.failing[at].count, t.failing[at].last = t.failing[at].count+1, t.mono
	case at >= 0 && status.RevealsState():
		t.failing = slices.Delete(t.failing, at, at+1)
	}
}

// look compares the current problems with those of the last heartbeat interval.
func (t *problemTracker) look() {
	before := t.open
	t.open = nil
	t.findProblemsOfMembers()
	t.findProblemsOfShards()
	for i := range t.open {
		p := &t.open[i]
		if at := slices.IndexFunc(before, func(b openProblem) bool { return b.subject == p.subject }); at >= 0 {
			p.confirmAt, p.warned = before[at].confirmAt, before[at].warned
			before = slices.Delete(before, at, at+1)
		}
		if isNews := len(p.warned) == 0 || p.Kind != ProblemLossyLink && !slices.Contains(p.warned, p.Kind); isNews && t.mono >= p.confirmAt {
			p.warned = append(p.warned, p.Kind)
			t.out.Warnings = append(t.out.Warnings, p.Text)
		}
	}
	for _, p := range before {
		if len(p.warned) > 0 {
			t.log("the problem with %s is no longer observed", p.subject)
		}
	}
}

func (t *problemTracker) add(subject string, patience time.Duration, p Problem) {
	t.open = append(t.open, openProblem{Problem: p, subject: subject, confirmAt: t.mono + patience})
}

func (t *problemTracker) findProblemsOfMembers() {
	if t.monitor == nil {
		return
	}
	for member := range t.configuration.Members {
		address := t.addressOf(member)
		if t.monitor.HasSlowDisk(member) {
			text := fmt.Sprintf("the disk of %s is slow: its syncs take %v or more", address, t.monitor.Report(member).SyncLatency)
			t.add("the disk of "+address, t.config.HeartbeatInterval, Problem{Kind: ProblemSlowDisk, Member: address, Text: text})
		}
		if kind, text := t.describeLink(member); kind != "" {
			t.add("the link with "+address, t.config.SuspectAfter, Problem{Kind: kind, Member: address, Text: text + t.describeRoute(member)})
		}
	}
}

// describeLink returns the problem of the direct link to a member, or "".
func (t *problemTracker) describeLink(member int) (ProblemKind, string) {
	in, out := t.monitor.Link(member)
	if max(in, out) == wire.LinkGood || !t.monitor.IsInContact(member) {
		return "", ""
	}
	from, to := t.config.Address, t.addressOf(member)
	if in > out {
		from, to = to, from
	}
	switch {
	case min(in, out) == wire.LinkSilent:
		return ProblemBrokenLink, fmt.Sprintf("the link between %s and %s is down", from, to)
	case max(in, out) == wire.LinkSilent:
		return ProblemOneWayLink, fmt.Sprintf("the link from %s to %s is down, although the opposite direction works", from, to)
	}
	return ProblemLossyLink, fmt.Sprintf("heartbeats from %s to %s are lost or late: the link is lossy, or the sender stalls", from, to)
}

func (t *problemTracker) describeRoute(member int) string {
	route := t.routeTo(member)
	if route == nil {
		return ""
	}
	var relays []string
	for _, id := range route.Via {
		relays = append(relays, t.addressOf(t.configuration.MemberOf(id)))
	}
	return "; messages are relayed by " + strings.Join(relays, " and ")
}

func (t *problemTracker) findProblemsOfShards() {
	if l := t.commands.logs.Open(); l != nil && !t.commands.logs.IsQuorumAvailable(l.ShardLog) {
		text := fmt.Sprintf("%s has no quorum of shard %s, and serves only plain requests for it; unavailable: %s", t.config.Address, l.Shard, t.unavailableVoters(l.ShardLog))
		t.add("the quorum of shard "+l.Shard.String(), t.config.HeartbeatInterval, Problem{Kind: ProblemNoQuorum, Shard: l.Shard, Text: text})
	}
	t.failing = slices.DeleteFunc(t.failing, func(f failingShard) bool { return t.mono-f.last > 2*t.config.ForwardTimeout })
	for _, f := range t.failing {
		if span := f.last - f.first; span >= t.config.SuspectAfter {
			text := fmt.Sprintf("the last %d commands for shard %s have failed at %s, over %v", f.count, f.id, t.config.Address, span.Round(time.Second))
			t.add("the commands of shard "+f.id.String(), 0, Problem{Kind: ProblemFailingCommands, Shard: f.id, Text: text})
		}
	}
}
