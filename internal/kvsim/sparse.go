package kvsim

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Sparse has few nodes, one of which never starts: whoever runs the store invites it all the same, and asks for more shards than there
// are nodes for.
func Sparse() Scenario {
	s := collecting(changing(), "sparse")
	s.Servers, s.Founders = 7, 5
	s.More = neverStarts{}
	s.Administration.Operations = 40
	s.Administration.LeastMembers = 4
	s.Losses = Losses{}
	s.Promises = []string{ProbeReshardStarted, ProbeReshardSwitched, ProbeMemberJoined, ProbeMemberLeft, ProbeInvitedInVain, ProbeTooFew}
	return s
}

// neverStarts keeps the last node from ever running.
type neverStarts struct{}

func (neverStarts) draw(s *Scenario, _ netsim.Seed) netsim.Schedule {
	return netsim.Schedule{{Kind: netsim.Kill, Nodes: netsim.Nodes(netsim.NodeID(s.Servers - 1))}}
}

// reshardHasEnough: a reshard begins only if each shard gets two nodes that are up, or the store is one node.
func reshardHasEnough(r *run, o *observation) error {
	c := r.shadow.newest
	if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started {
		return nil
	}
	if up := len(c.Reshard.Require); up < 2*c.Reshard.Count && len(c.Members) > 1 {
		return fmt.Errorf("a reshard to %s begins with %s", words.Counted(c.Reshard.Count, "shard"), words.Counted(up, "node"))
	}
	return nil
}

// refusesReshardRightly: nobody is told that there are too few nodes for a reshard if there are enough, as the node sees it that was
// asked, and as it has seen it all the time since.
func refusesReshardRightly(r *run, o *observation) error {
	s, plan, f := o.server, &r.plan[o.number], &r.fates[o.number]
	if o.response.Outcome.Result != view.TooFew || s.stirred >= f.invoked || s.adopted == nil || s.adoptedAt >= f.invoked {
		return nil
	}
	up := 0
	for i := range s.adopted.Members {
		if m := &s.adopted.Members[i]; m.Life != 0 && !m.Leaving && (m.Life == s.life || s.machine.Up(i)) {
			up++
		}
	}
	if up < 2*plan.Count {
		return nil
	}
	return fmt.Errorf("%s answers that there are too few nodes for %s, and sees that %d are up", r.names[s.index], words.Counted(plan.Count, "shard"), up)
}

// noteNodes notes when a server has last begun or ceased to miss another one, or got to another epoch.
func (s *server) noteNodes(now netsim.Clock, output *core.Output, outbox *netsim.Outbox[Packet]) {
	if s.adopted != s.former && (s.adopted == nil || s.former == nil || s.adopted.Epoch != s.former.Epoch) {
		s.adoptedAt = now.Mono
	}
	for _, probe := range output.Probes {
		if probe == core.ProbePeerDown || probe == core.ProbePeerReturned {
			s.stirred = now.Mono
		}
	}
	if _, sparse := s.run.scenario.More.(neverStarts); !sparse {
		return
	}
	for i := range output.Replies {
		response := &output.Replies[i]
		number := int(response.ID) - 1
		switch {
		case response.Outcome.Result == view.TooFew:
			outbox.Probe(ProbeTooFew)
		case number < len(s.run.plan) && s.run.plan[number].Op == wire.OpInvite && response.Status == wire.StatusAnswered &&
			s.run.dead(int(s.run.serverAt(s.run.fates[number].about))):
			outbox.Probe(ProbeInvitedInVain)
		}
	}
}
