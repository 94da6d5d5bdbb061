package noderules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// recentRestart describes a process that cannot know whether a removal came before its start.
type recentRestart struct {
	life       view.IncarnationID          // on its disk; zero once it must know that it has been a member
	notices    map[wire.Stamp]netsim.Time  // when it has sent each notice
	responders map[view.IncarnationID]bool // the nodes that have responded to one within maxNoticeRoundTrip

	leader      view.IncarnationID // of the configuration log, as far as it knows
	leaderSince netsim.Time
}

// maxNoticeRoundTrip is the longest round trip of a notice whose response a node must use (SPEC §17).
const maxNoticeRoundTrip = 5 * netsim.Second

func updateRecentRestart(r *harness.Run, o *harness.Observation) {
	s := o.Server
	switch restart := harness.ProcessState[recentRestart](s); {
	case o.Hook == harness.AtBoot:
		if s.Durable > 0 && s.Settings.ReplicaCount > 0 {
			restart.life = s.Life
		}
	case restart.life != 0:
		restart.observe(r, s)
		if restart.mustBeConfirmed(r, s) {
			restart.life = 0
		}
		s.WatchNextStep()
	}
}

// observe records the notices of the current step, and the leader after it.
func (p *recentRestart) observe(r *harness.Run, s *harness.Server) {
	now := r.World.Now()
	if notice, ok := harness.ReceivedBody[*wire.Notice](r); ok {
		if sent, ok := p.notices[notice.Sent]; ok && now-sent <= maxNoticeRoundTrip {
			harness.SetMapEntry(&p.responders, r.Received.From, true)
		}
	}
	for _, notice := range harness.SentBodies[*wire.Notice](r) {
		harness.SetMapEntry(&p.notices, notice.Stamp, now)
	}
	leader := view.IncarnationID(s.Log.Leader)
	if leader != p.leader {
		p.leader = leader
		p.leaderSince = now
	}
}

// mustBeConfirmed reports whether the leader has responded to the process, or nothing has kept it from doing so for two
// heartbeat intervals.
func (p *recentRestart) mustBeConfirmed(r *harness.Run, s *harness.Server) bool {
	if p.leader == s.Life || p.responders[p.leader] {
		return true
	}
	since := r.World.Now() - 2*netsim.Time(s.Settings.HeartbeatInterval)
	if p.leader == 0 || p.leaderSince > since {
		return false
	}
	return r.WereConnectedSince(s, r.Servers[r.Known.ServerOf(p.leader)], since)
}

var _ = define(harness.MembersRules, harness.Rule{
	Name: "removed.stays_out", Spec: 12, Scenario: "membership", At: harness.AtNewIncarnation, NeedsHonestDisk: true,
	Description: "A node that an operator has removed does not join again without an invitation or, with a replica count, a restart.",
	Updates:     harness.StateUpdates{harness.AtBoot | harness.AtChange: updateRecentRestart},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		c := r.Known.Newest
		if harness.ProcessState[recentRestart](s).life == s.FormerLife {
			return nil
		}
		address := r.Names[s.Index]
		isInvited := slices.ContainsFunc(r.AdminCalls, func(f *harness.Call) bool {
			return f.Request.Op == wire.OpInvite && f.Member == address
		})
		// A node with a new disk may have taken the address again, and been removed again.
		if isInvited || c.MemberAt(address) >= 0 || c.WasEvicted(s.FormerLife) || !c.HasEnded(s.FormerLife) || r.HasLostDisk(s.Index) {
			return nil
		}
		return fmt.Errorf("%s was removed and not invited again, but has started over to join the cluster", address)
	},
})
