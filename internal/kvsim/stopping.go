package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Who restarts the nodes of a store in turns, and waits for each to be ready before the next one is stopped, takes nothing
// from anybody: not even when all disks are lost on the way. So nothing is forgiven as long as that goes on in order.

// ProbeReady is met by a process that others may count on from now on. Faults can wait for it; nobody else hears of it.
const ProbeReady = "node.ready"

// ProbeLeft is met by a process that ends in order, in a run in which nothing is forgiven so far. It is reported where
// ProbeReady is.
const ProbeLeft = "node.left_in_order"

// stopPatience is how long a process may take to end when nothing keeps it from that.
const stopPatience = 10 * netsim.Second

// stopping is what the process of a server knows of its end.
type stopping struct {
	readyAt netsim.Time // when others could first count on it; zero: not yet
	asked   bool        // it is to end
	since   netsim.Time // when it heard that
}

// Stop implements netsim.Stopper.
func (s *server) Stop(now netsim.Clock, out *netsim.Outbox[Packet]) {
	s.stopping.asked, s.stopping.since = true, now.Mono
	if s.adopted == nil && s.run.belongs(s.index) || !s.run.allCount(s) { // who does not know the store that it has founded tells nobody there
		s.run.disorder()
	}
	s.run.turned = true
	s.step(now, core.Input{Kind: core.InputStop}, out)
}

// proceed says that a server has become ready, and ends a process that may end.
func (s *server) proceed(now netsim.Clock, out *netsim.Outbox[Packet]) {
	if s.run.heedsReady && s.stopping.readyAt == 0 && s.machine.Unready() == "" {
		s.stopping.readyAt = max(1, s.run.world.Now())
		out.Probe(ProbeReady)
	}
	s.run.callTurn(out)
	s.run.noteDeletions()
	s.run.noteRearranging()
	if s.stopping.asked && len(s.listings) == 0 && s.machine.MayEnd() {
		s.shell.leave = 0
		s.depart(now, 0, out)
		s.run.exits(s)
		if s.run.heedsReady && s.run.inOrder {
			out.Probe(ProbeLeft)
		}
		out.Exit()
	}
}

// counts tells whether others may count on a server.
func (r *run) counts(s *server) bool {
	return s != nil && r.world.Up(s.id()) && s.stepped && !s.stopping.asked && s.machine.Unready() == ""
}

// allCount tells whether others may count on all members but one.
func (r *run) allCount(but *server) bool {
	for i, s := range r.servers {
		if s != but && !r.counts(s) && r.belongs(i) {
			return false
		}
	}
	return true
}

// belongs tells whether the store has a place at the address of a server that some life has taken, or is still to be formed.
func (r *run) belongs(server int) bool {
	c := r.shadow.newest
	if c == nil {
		return true
	}
	at := c.MemberAt(r.names[server])
	return at >= 0 && c.Members[at].Life != 0
}

// countsOn tells whether a server is to serve clients, whoever else is stopped: once all have been there.
func (r *run) countsOn(s *server) bool { return r.counts(s) && (r.turned || r.allCount(s)) }

// disorder notes that a node was stopped in a way that takes more than the store promises to survive.
func (r *run) disorder() {
	r.ruinous = r.ruinous || r.inOrder && r.replaces
	r.inOrder = false
}

// stopsInOrder tells whether a schedule stops processes, and takes nothing else away for good.
func stopsInOrder(schedule netsim.Schedule) bool {
	return (takes(schedule, netsim.Stop) || takes(schedule, netsim.Replace)) && !ruinous(schedule) && !takes(schedule, netsim.FalseSync)
}

// heeds tells whether a fault waits for a situation.
func heeds(schedule netsim.Schedule, probe string) bool {
	return slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return f.When.Probe == probe })
}

// disturbed tells whether anything but slowness was in the way of a process since a time, or so shortly before that nodes may take others
// for down still.
func (r *run) disturbed(since netsim.Time) bool {
	return slices.ContainsFunc(r.world.Faults(), func(f netsim.FaultReport) bool {
		switch f.Effect.Kind {
		case 0, netsim.Stop, netsim.Replace, netsim.Delay, netsim.Reorder, netsim.Duplicate, netsim.Slow, netsim.SlowSync,
			netsim.Skew, netsim.Jump, netsim.Freeze:
			return false
		default:
			return f.Ended == 0 || f.Ended+netsim.Second >= since
		}
	})
}

// followed looks at how the process before this one has ended.
func (r *run) followed(old *server, inOrder bool) {
	if inOrder || !r.inOrder {
		return
	}
	if took := r.world.Now() - old.stopping.since; old.stopping.asked && took >= stopPatience && !r.disturbed(old.stopping.since) {
		r.fail("stop.ends_in_time", fmt.Sprintf("%s was asked to end, had not done so after %s, and was killed", r.names[old.index], seconds(took)))
	}
	r.disorder()
}

// judgeParting judges a process that ends as soon as it is asked to: whoever is up, and hands it requests, has heard that it stops.
func (r *run) judgeParting(s *server) {
	c := s.machine.Configuration()
	if c == nil || r.world.Now()-s.stopping.since >= netsim.Time(s.settings.HeartbeatInterval)/2 {
		return // it need not wait for longer
	}
	for _, other := range r.servers {
		if other == nil || other == s || !r.world.Up(other.id()) || other.adopted == nil {
			continue
		}
		own, its := other.adopted.MemberOf(s.life), c.MemberOf(other.life)
		if own >= 0 && its >= 0 && s.machine.Up(its) && other.machine.Up(own) {
			r.complain("stop.is_heard", r.names[s.index], fmt.Sprintf("%s ends %s after it was asked to, and %s has not heard that it stops",
				r.names[s.index], seconds(r.world.Now()-s.stopping.since), r.names[other.index]))
		}
	}
}

// exits judges a process that ends in order: who has asked it has an answer, and what it has told of is with others.
func (r *run) exits(s *server) {
	r.judgeParting(s)
	if !r.inOrder || r.disturbed(s.stopping.since) {
		r.disorder()
		return
	}
	name := r.names[s.index]
	for _, request := range s.waits.open {
		if f := &r.fates[request.number]; f.replies == 0 && f.ending == pending {
			r.complain("stop.answers_its_clients", name, fmt.Sprintf("%s ends in order, and %s has no answer", name, r.plan[request.number].name()))
		}
	}
	r.eachTold(func(w *write, dot causal.Dot) {
		if len(r.servers) > 1 && !r.shadow.lost(dot) && !r.somebodyHas(w, func(other *server) bool { return other != s && r.counts(other) }) {
			r.complain("stop.leaves_nothing_behind", name, fmt.Sprintf(
				"%s ends in order, and nobody else who is ready has %s, a write of %s that clients know of", name, dot, w.key))
		}
	})
}

// eachTold looks at all writes of which the store has told a client.
func (r *run) eachTold(look func(w *write, dot causal.Dot)) {
	for id := range r.shadow.writes {
		for i := range r.shadow.writes[id] {
			if w := &r.shadow.writes[id][i]; w.told {
				look(w, causal.Dot{Replica: causal.ReplicaID(id), Seq: uint64(i + 1)})
			}
		}
	}
}

// somebodyHas tells whether one of some servers has a write, or what beats it.
func (r *run) somebodyHas(w *write, among func(s *server) bool) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool { return among(s) && r.hasAtLeast(s, w) })
}

// nothingLostInOrder: nothing that a client was told of is gone when nodes were only stopped in order, one at a time.
func nothingLostInOrder(r *run, _ *observation) error {
	if !r.inOrder {
		return nil
	}
	var lost []string
	r.eachTold(func(w *write, dot causal.Dot) {
		if !r.somebodyHas(w, func(s *server) bool { return r.isMember(s.index) }) {
			lost = append(lost, fmt.Sprintf("%s of %s", dot, w.key))
		}
	})
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("nodes were only stopped in order, one at a time, and %s that clients know of are lost: %s",
		words.Counted(len(lost), "write"), words.List(lost))
}

// judgeEnding judges how an operation ended at a node, while others were stopped in order: as if they were there. Who is
// stopped itself may send its clients away, but not leave them in doubt.
func (r *run) judgeEnding(number int32, status wire.Status) {
	f, plan := &r.fates[number], &r.plan[number]
	if !r.inOrder || f.process == nil || !plan.Op.Follows() || r.isAudit(number) || f.ending == succeeded || r.disturbed(f.invoked) {
		return
	}
	name := r.names[f.server]
	complain := func(rule, format string, more string) {
		r.complain(rule, name, fmt.Sprintf(format, name, plan.name(), more)+"; others were only stopped in order")
	}
	switch {
	case f.process.stopping.asked:
		if f.ending == unknown {
			complain("stop.answers_its_clients", "%s is stopped in order itself, and answers %s with \"%s\"", status.String())
		}
	case !f.counted || r.servers[f.server] != f.process:
	case f.ending == refused && r.mayRefuse(number, status):
	case f.ending == expired:
		if plan.Copies == core.CopiesOne && f.returned-f.invoked >= 5*netsim.Second {
			complain("stop.disturbs_nobody", "%s was up all the time, and had no answer to %s for %s", seconds(f.returned-f.invoked))
		}
	default:
		complain("stop.disturbs_nobody", "%s was up all the time, and answers %s with \"%s\"", status.String())
	}
}
