package shardlog_test

import (
	"math/rand/v2"
	"slices"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// firstConfiguration returns a configuration in which the first incarnations of some nodes vote.
func firstConfiguration(voters int) *view.Configuration {
	lives := make([]view.IncarnationID, voters)
	for i := range lives {
		lives[i] = view.IncarnationID(i + 1)
	}
	return withVoters(&view.Configuration{NextReplica: 1, MinRelease: release.V060}, lives...)
}

// successor returns a copy of c that can be changed.
func successor(c *view.Configuration) *view.Configuration {
	return &view.Configuration{
		Index: c.Index + 1, Epoch: c.Epoch, NextReplica: c.NextReplica, MinRelease: c.MinRelease,
		Members: slices.Clone(c.Members), Ended: slices.Clone(c.Ended),
		Assignments: slices.Clone(c.Assignments), Logs: slices.Clone(c.Logs),
	}
}

// withVoters returns the next epoch, in which the open log is closed and has a successor. Each voter gets a new replica
// id for its plain writes, which means nothing in earlier epochs.
func withVoters(c *view.Configuration, voters ...view.IncarnationID) *view.Configuration {
	c = successor(c)
	c.Epoch++
	assign := func(life view.IncarnationID) view.Assignment {
		c.NextReplica++
		return view.Assignment{Replica: c.NextReplica - 1, Life: life, Shard: 1, Slots: logSlots, Born: c.Epoch, Stage: view.Serving}
	}
	next := view.ShardLog{Assignment: assign(0), Voters: slices.Sorted(slices.Values(voters))}
	if len(c.Logs) > 0 {
		openLog(c).Stage, next.After = view.Closed, openLog(c).After
	}
	c.Logs = append(c.Logs, next)
	for _, life := range voters {
		c.Assignments = append(c.Assignments, assign(life))
		if !slices.ContainsFunc(c.Members, func(m view.Member) bool { return m.Life == life }) {
			c.Members = append(c.Members, view.Member{Life: life})
		}
	}
	return c
}

// withSeal returns c with the final of a closed log.
func withSeal(c *view.Configuration, seal view.Seal) *view.Configuration {
	c = successor(c)
	l := c.Log(seal.Final.Replica)
	l.Fixed, l.Finals = true, []view.FinalSeqInSlots{{Slots: logSlots, Seq: seal.Final.Seq}}
	for i := range c.Logs {
		if later := &c.Logs[i]; later.Replica >= l.Replica {
			later.After = max(later.After, seal.Time)
		}
	}
	return c
}

func openLog(c *view.Configuration) *view.ShardLog { return &c.Logs[len(c.Logs)-1] }

// service stands in for the configuration log. No fault hits it, but each node learns of a change at another time.
type service struct {
	cluster *cluster
	config  *view.Configuration
	random  *rand.Rand
	lives   []view.IncarnationID // by node
	tellAt  []netsim.Time        // by node; zero if it has been told
	moves   []netsim.Time        // when a voter is replaced by a spare node

	oracle oracle // a plan has no other place for the state of a run
}

func (c *cluster) bootService(boot netsim.Boot[message]) *service {
	s := &service{cluster: c, config: firstConfiguration(c.voters), random: rand.New(rand.NewPCG(boot.Random, 0)), oracle: newOracle()}
	for id := range c.service() {
		s.lives, s.tellAt = append(s.lives, view.IncarnationID(id+1)), append(s.tellAt, 0)
	}
	for range c.moves {
		s.moves = append(s.moves, 1+netsim.Time(s.random.Int64N(int64(c.heals()))))
	}
	slices.Sort(s.moves)
	return s
}

func (s *service) Start(now netsim.Clock, out *netsim.Outbox[message]) { s.Wake(now, out) }

func (s *service) Receive(now netsim.Clock, from netsim.NodeID, m message, out *netsim.Outbox[message]) {
	switch {
	case m.isRequest():
		out.Send(nodeOf(m.To), m, 0)
	case m.Kind == kindSeal:
		if !s.config.Log(m.Seal.Final.Replica).Fixed {
			s.publish(now.Mono, withSeal(s.config, *m.Seal))
		}
	case m.From > s.lives[from]:
		out.Probe("disk_lost")
		s.replaceIncarnation(now.Mono, m.From)
	case m.Epoch == 0 || s.config.Index > 1:
		s.tellAt[from] = max(s.tellAt[from], now.Mono)
	}
	s.Wake(now, out)
}

func (s *service) Wake(now netsim.Clock, out *netsim.Outbox[message]) {
	for ; len(s.moves) > 0 && s.moves[0] <= now.Mono; s.moves = s.moves[1:] {
		out.Probe("closed")
		s.moveVoter(now.Mono)
	}
	next := s.moves[:min(1, len(s.moves)):min(1, len(s.moves))]
	for id, at := range s.tellAt {
		if at > now.Mono {
			next = append(next, at)
		} else if at != 0 {
			s.tellAt[id] = 0
			out.Send(netsim.NodeID(id), message{Kind: kindConfig, To: s.lives[id], Config: s.config}, 0)
		}
	}
	if len(next) > 0 {
		out.WakeAt(slices.Min(next))
	}
}

func (s *service) moveVoter(now netsim.Time) {
	voters := slices.Clone(openLog(s.config).Voters)
	spares := slices.DeleteFunc(slices.Clone(s.lives), func(id view.IncarnationID) bool { return slices.Contains(voters, id) })
	voters[s.random.IntN(len(voters))] = spares[s.random.IntN(len(spares))]
	s.publish(now, withVoters(s.config, voters...))
}

// replaceIncarnation ends the previous incarnation of a node that has lost its disk.
func (s *service) replaceIncarnation(now netsim.Time, life view.IncarnationID) {
	old, voters := s.lives[nodeOf(life)], slices.Clone(openLog(s.config).Voters)
	if at := slices.Index(voters, old); at >= 0 {
		voters[at] = life
	}
	c := withVoters(s.config, voters...)
	c.Members = slices.DeleteFunc(c.Members, func(m view.Member) bool { return m.Life == old })
	c.Ended, s.lives[nodeOf(life)] = append(c.Ended, old), life
	slices.Sort(c.Ended)
	s.publish(now, c)
}

// publish makes c the current configuration. A third of the nodes learn of it late.
func (s *service) publish(now netsim.Time, c *view.Configuration) {
	s.config = c
	for id := range s.tellAt {
		if s.tellAt[id] != 0 {
			continue
		}
		if s.tellAt[id] = now; !s.cluster.quiet && s.random.IntN(3) == 0 {
			s.tellAt[id] += netsim.Time(s.random.Int64N(int64(600 * netsim.Millisecond)))
		}
	}
}
