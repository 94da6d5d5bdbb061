package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Situations that no machine names, but which the harness sees. docs/simulator.md explains them.
const (
	probeCrashUnsynced = "crash.with_unsynced_applied"
	probeTailKept      = "crash.with_more_than_known"
	probeDiskLied      = "crash.betrayed"

	// Of the configuration, met by the first node that puts it in force: mostly the leader of the log.
	probeEpoch           = "configuration.epoch_begins"
	probeReshardStarted  = "reshard.started"
	probeReshardSwitched = "reshard.switched"
	probeReshardAborted  = "reshard.aborted"
	probeReshardPending  = "reshard.with_unretired"
	probeMemberJoined    = "view.member_joined"
	probeMemberLeft      = "view.member_left"
	probeLearns          = "assignment.learns"
	probeServes          = "assignment.serves"
	probeRetired         = "rid.retired"
	probeKilled          = "rid.killed"
	probeKilledSealed    = "kill.sealed_rid"
	probeRoundComplete   = "rid.final_of_the_dead"
	probeFinalLowered    = "final.lowered_again"
	probeFinalBelow      = "rid.writes_lost"

	// Of steps, see sightings.
	probeLeads         = "log.leads"
	probeCompacted     = "log.compacted"
	probeLongCopy      = "copy.in_many_parts"
	probeCopyingSource = "copy.from_who_copies"
	probeShardForgot   = "shard.nobody_serves"
	probeViewGone      = "view.nobody_left"
	probeInvitedInVain = "view.invited_in_vain"
	probeTooFew        = "reshard.too_few_nodes"
	probeRestores      = "restore.goes_on"

	// Of the shell that makes pages.
	probeNextPage       = "listing.next_page"
	probePageAnew       = "listing.begun_anew"
	probePageCloses     = "listing.closes"
	probePageTorn       = "listing.torn"
	probeWaitsForChange = "changes.awaited"

	// Of stops in turns. They are reported only if a fault waits for one of the first two.
	probeReady = "node.ready"
	probeTurn  = "store.next_turn"
	probeLeft  = "node.left_in_order"
)

// exchangeTriggers are situations that faults wait for: an exchange between nodes has begun and is not over,
// or something was lost just now.
func exchangeTriggers() []string {
	return probeNames(probeCrashUnsynced, core.ProbeForwardWaiting, core.ProbeForwardRetried, core.ProbeReplyUnexpected,
		core.ProbeParked, core.ProbeProxied, core.ProbeStreamGap, core.ProbeStreamHeld, core.ProbePullOverwritten,
		core.ProbePullRestarted, core.ProbePullOtherSource, core.ProbeInstallOvertaken, core.ProbePeerReturned)
}

// configurationTriggers are those of members and shards.
func configurationTriggers() []string {
	return probeNames(probeEpoch, probeReshardStarted, probeReshardSwitched, probeReshardAborted, probeMemberJoined,
		probeMemberLeft, probeLearns, probeServes, probeRetired, probeKilled, probeRoundComplete, probeLeads)
}

// leaseTriggers are those of conditional writes.
func leaseTriggers() []string {
	return probeNames(core.ProbeMandateSought, core.ProbeConditionHandedOn, core.ProbeConditionUnmet, core.ProbePeerDown)
}

func probeNames(probes ...core.Probe) []string {
	names := make([]string, len(probes))
	for i, p := range probes {
		names[i] = string(p)
	}
	return names
}

// crash are the situations that the end of a process was. The next one reports them at its start.
type crash []core.Probe

// probesOfCrash finds them by what is left on the disk.
func probesOfCrash(old, s *server, boot *netsim.Boot[Packet]) (met crash) {
	if old.position > s.position {
		met = append(met, probeCrashUnsynced)
	}
	if boot.Synced > boot.Position {
		met = append(met, probeDiskLied)
	}
	if old.durable < s.position {
		met = append(met, probeTailKept)
	}
	return met
}

// probeDetector is a situation that shows in a step.
type probeDetector struct {
	probe core.Probe
	phase int
	times func(s *server, out *core.Output) int // that the step meets it
}

// The turns in which sightings are reported among the outputs of a step. Digests cover that order.
const (
	beforeSends  = iota // before the messages
	beforeProbes        // before the situations that the machine names
	afterProbes         // after them
	detectorPhases
)

// probeDetectors are looked for in the scenarios that have to reach them; leaders, wherever a store is administered.
var probeDetectors = []probeDetector{
	{probeTooFew, beforeSends, eachReply(func(_ *run, response *core.Response) bool { return response.Outcome.Result == view.TooFew })},
	{probeInvitedInVain, beforeSends, eachReply(func(r *run, response *core.Response) bool {
		return response.ID <= core.RequestID(len(r.plan)) && r.plan[response.ID-1].Op == wire.OpInvite &&
			response.Status == wire.StatusAnswered && r.dead(int(r.serverAt(r.opStates[response.ID-1].member)))
	})},
	{probeLeads, beforeProbes, once(func(s *server, _ *core.Output) bool {
		l := ofProcess[leadership](s)
		before := l.leads
		l.leads = view.LifeID(s.log.Leader) == s.life
		return l.leads && !before
	})},
	{probeCompacted, afterProbes, once(func(_ *server, out *core.Output) bool {
		snapshot, dropped := false, false
		for _, record := range out.Records {
			log := len(record.Key) > 1 && record.Key[0] == recordLog
			snapshot = snapshot || log && record.Key[1] == 's'
			dropped = dropped || log && record.Key[1] == 'e' && len(record.Value) == 0
		}
		return snapshot && dropped
	})},
	{probeShardForgot, afterProbes, once(func(s *server, _ *core.Output) bool {
		return s.adopted != nil && s.adopted != s.former && slices.ContainsFunc(s.adopted.Shards, func(now view.Shard) bool {
			return len(now.Serving) == 0 && (s.former == nil || s.former.Shard(now.ID) == nil || len(s.former.Shard(now.ID).Serving) > 0)
		})
	})},
	{probeViewGone, afterProbes, once(func(s *server, _ *core.Output) bool {
		type begun struct{ life view.LifeID }
		b := ofProcess[begun](s)
		before := b.life
		b.life = s.life
		return before != s.life && s.knowsNobody()
	})},
	{probeLongCopy, afterProbes, once(func(s *server, _ *core.Output) bool {
		type counted struct{ transfer, parts uint64 }
		part, ok := received[*wire.State](s.run)
		if !ok {
			return false
		}
		c := ofProcess[counted](s)
		if c.transfer != part.Transfer || part.First {
			*c = counted{transfer: part.Transfer}
		}
		c.parts++
		return part.Last && c.parts > 4
	})},
	{probeCopyingSource, afterProbes, once(func(s *server, out *core.Output) bool {
		pull, ok := received[*wire.Pull](s.run)
		return ok && pull.Full && slices.ContainsFunc(out.Sends, func(send core.Send) bool {
			part, ok := send.Message.Body.(*wire.State)
			return ok && part.First && !part.Whole.Contains(&pull.Slots)
		})
	})},
	{probeRestores, afterProbes, once(func(s *server, _ *core.Output) bool { return s.restores() })},
}

// leadership is whether a process led the configuration log after its latest step.
type leadership struct{ leads bool }

func once(met func(s *server, out *core.Output) bool) func(*server, *core.Output) int {
	return func(s *server, out *core.Output) int {
		if met(s, out) {
			return 1
		}
		return 0
	}
}

func eachReply(meets func(r *run, response *core.Response) bool) func(*server, *core.Output) int {
	return func(s *server, out *core.Output) (n int) {
		for i := range out.Replies {
			if meets(s.run, &out.Replies[i]) {
				n++
			}
		}
		return n
	}
}

// detectorsOf picks those that a scenario looks for, by turn.
func detectorsOf(s *Scenario) (picked [detectorPhases][]probeDetector) {
	for _, sight := range probeDetectors {
		if slices.Contains(s.Reaches, sight.probe) || sight.probe == probeLeads && s.Administration.Clients > 0 {
			picked[sight.phase] = append(picked[sight.phase], sight)
		}
	}
	return picked
}

// report tells the world which situations of a turn the step has met.
func (s *server) report(turn int, outbox *netsim.Outbox[Packet]) {
	if sightings := s.run.ruleSet.detectors[turn]; len(sightings) > 0 { // small enough to be inlined
		s.look(sightings, outbox)
	}
}

func (s *server) look(sightings []probeDetector, outbox *netsim.Outbox[Packet]) {
	for _, sight := range sightings {
		for range sight.times(s, &s.run.output) {
			outbox.Probe(string(sight.probe))
		}
	}
}

// knowsNobody tells whether all others are dead whom the VIEW of a node names.
func (s *server) knowsNobody() bool {
	return !slices.ContainsFunc(s.settings.View, func(address string) bool {
		other := int(s.run.serverAt(address))
		return other != s.index && !s.run.dead(other)
	})
}

// reportConfigurationProbes tells the world which situations a new configuration is.
func (r *run) reportConfigurationProbes(before, now *view.Configuration, outbox *netsim.Outbox[Packet]) {
	when := func(met bool, probe string) {
		if met {
			r.metWhileDown(probe)
			outbox.Probe(probe)
		}
	}
	when(now.Epoch != before.Epoch, probeEpoch)
	started := now.Reshard.Started != before.Reshard.Started
	phase := started || now.Reshard.Phase != before.Reshard.Phase
	when(started, probeReshardStarted)
	when(started && slices.ContainsFunc(before.Assignments, func(a view.Assignment) bool { return a.Stage == view.Closed }), probeReshardPending)
	when(phase && now.Reshard.Phase == view.Switched, probeReshardSwitched)
	when(phase && now.Reshard.Phase == view.Aborted, probeReshardAborted)
	when(len(now.Members) > len(before.Members), probeMemberJoined)
	when(len(now.Members) < len(before.Members), probeMemberLeft)
	when(len(now.Retirements) > len(before.Retirements), probeRetired)
	var learns, serves, killed, sealed, complete, below bool
	for a := range each(now.Assignments) {
		was := before.Assignment(a.Replica)
		if was == nil {
			was = &view.Assignment{Stage: view.Closed + 1}
		}
		learns = learns || a.Stage == view.Learning && was.Stage != view.Learning
		serves = serves || a.Stage == view.Serving && was.Stage != view.Serving
		killed = killed || a.Dead && !was.Dead
		sealed = sealed || a.Dead && !was.Dead && was.Stage == view.Closed
		if a.Dead && a.Fixed && !was.Fixed {
			complete = true
			below = below || r.someLost(a)
		}
	}
	when(learns, probeLearns)
	when(serves, probeServes)
	when(killed, probeKilled)
	when(sealed, probeKilledSealed)
	when(complete, probeRoundComplete)
	when(below, probeFinalBelow)
	when(r.oracle.lowered, probeFinalLowered)
	r.oracle.lowered = false
}

// someLost tells whether writes of a dead replica do not count.
func (r *run) someLost(a *view.Assignment) bool {
	for seq := uint64(1); seq <= r.oracle.made(a.Replica); seq++ {
		if r.oracle.lost(causal.Dot{Replica: a.Replica, Seq: seq}) {
			return true
		}
	}
	return false
}
