package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Who decides on conditional writes needs the votes of other owners: those that belong to the question.

// ballots is what the process of a server has heard of the mandate that it asked for last.
type ballots struct {
	ballot   mandate.Ballot
	asked    uint64                 // number of its last question
	answered map[view.LifeID]uint64 // the last question that a voter has answered
	refused  map[view.LifeID]bool   // who votes for a later ballot
}

// follow notes what a step takes and sends.
func (b *ballots) follow(r *run) {
	if r.received != nil {
		if said, ok := r.received.Body.(*wire.Mandate); ok && said.Answer && b.answered != nil {
			if said.Ballot == b.ballot {
				b.answered[r.received.From] = max(b.answered[r.received.From], said.Round)
			} else if said.Ballot.Compare(b.ballot) > 0 {
				b.refused[r.received.From] = true
			}
		}
	}
	for i := range r.output.Sends {
		question, ok := r.output.Sends[i].Message.Body.(*wire.Mandate)
		if !ok || question.Answer || question.Ballot == (mandate.Ballot{}) {
			continue
		}
		if b.asked = question.Round; b.ballot != question.Ballot {
			b.ballot, b.answered, b.refused = question.Ballot, make(map[view.LifeID]uint64), make(map[view.LifeID]bool)
		}
	}
}

// owners is how many nodes own what a server does.
func (s *server) owners() int {
	if s.adopted == nil || s.adopted.Shard(s.machine.Shard()) == nil {
		return 0
	}
	return len(s.adopted.Shard(s.machine.Shard()).Serving)
}

// votesAreFresh: whoever answers that nothing was written, as the condition does not hold, has heard since it was asked that nobody else
// decides.
func votesAreFresh(r *run, o *observation) error {
	s, f, plan := o.server, &r.fates[o.number], &r.plan[o.number]
	status := o.response.Status
	if plan.If == always || f.forwarded || f.proxied || status != wire.StatusUnmet && status != wire.StatusNotFound {
		return nil
	}
	fresh := 1
	for _, round := range s.ballots.answered {
		if round > f.round {
			fresh++
		}
	}
	if owners := s.owners(); 2*fresh <= owners {
		return fmt.Errorf("%s answers %s with \"%s\", and of %d owners only %d have confirmed its mandate since it was asked",
			r.names[s.index], plan.name(), status, owners, fresh)
	}
	return nil
}

// mandateIsKept: who has made a conditional write does not give it up as long as more than half of the owners may vote for it.
func mandateIsKept(r *run, o *observation) error {
	s := o.server
	if r.received == nil {
		return nil
	}
	said, ok := r.received.Body.(*wire.Mandate)
	lost := slices.Index(r.output.Probes, core.ProbeMandateLost)
	if !ok || !said.Answer || lost < 0 || !slices.Contains(r.output.Probes[lost:], core.ProbeConditionUnknown) {
		return nil
	}
	if owners, refused := s.owners(), len(s.ballots.refused); 2*(owners-refused) > owners {
		return fmt.Errorf("%s gives up what it has made under its mandate, and only %d of %d owners vote for somebody else", r.names[s.index], refused, owners)
	}
	return nil
}

// electorate is an owner among others.
type electorate struct {
	owners uint64
	life   view.LifeID
}

// noteOwners notes what a server had on disk when it became one of its owners.
func (r *run) noteOwners(s *server) {
	if r.scenario.Workload.Conditional == 0 {
		return
	}
	owners, _ := s.machine.Mandate()
	at := electorate{owners, s.life}
	if _, known := r.began[at]; owners != 0 && !known {
		r.began[at] = s.synced.Clone()
		if s.adopted.Epoch > 1 {
			r.unasked[at] = r.world.Now()
		}
	}
}

// votersAreLevel: whoever votes has all that the others had when they became owners, and has heard what that is.
func votersAreLevel(r *run, o *observation) error {
	s, c := o.server, o.server.adopted
	for i := range r.output.Sends {
		vote, ok := r.output.Sends[i].Message.Body.(*wire.Mandate)
		if !ok || !vote.Answer || c == nil || c.Shard(s.machine.Shard()) == nil {
			continue
		}
		if owners, _ := s.machine.Mandate(); vote.Owners != owners {
			continue // it repeats a vote among former owners
		}
		home := c.Shard(s.machine.Shard())
		since, isNew := r.unasked[electorate{vote.Owners, s.life}]
		for _, member := range home.Serving {
			life := c.Members[member].Life
			if isNew && since > s.began && life != s.life && s.holdings[[2]view.LifeID{s.life, life}] < since {
				return fmt.Errorf("%s votes on who decides, and %s has not told what it holds since both are owners", r.names[s.index], c.Members[member].Address)
			}
			for _, p := range r.began[electorate{vote.Owners, life}] {
				common := p.Slots.Intersect(&home.Slots)
				slot, some := common.First()
				if !some {
					continue
				}
				if dot, lacks := c.Missing(slot, s.machine.Have().At(slot), p.Vector); lacks {
					return fmt.Errorf("%s votes on who decides, and lacks the write %s, which %s had when it became an owner",
						r.names[s.index], dot, c.Members[member].Address)
				}
			}
		}
	}
	return nil
}
