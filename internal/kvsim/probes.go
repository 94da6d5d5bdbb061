package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Coverage probes ("situations") that the harness detects, as opposed to those that machines report.
// docs/simulator/reference.md describes them.
const (
	probeCrashUnsynced = "crash.with_unsynced_applied"
	probeTailKept      = "crash.with_more_than_known"
	probeDiskLied      = "crash.betrayed"

	// Configuration probes, reported by the first node to adopt the configuration, usually the log's leader.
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

	// Probes that are detected in a machine's step; see probeDetectors.
	probeLeads         = "log.leads"
	probeCompacted     = "log.compacted"
	probeLongCopy      = "copy.in_many_parts"
	probeCopyingSource = "copy.from_who_copies"
	probeShardForgot   = "shard.nobody_serves"
	probeViewGone      = "view.nobody_left"
	probeInvitedInVain = "view.invited_in_vain"
	probeTooFew        = "reshard.too_few_nodes"
	probeRestores      = "restore.goes_on"

	// Probes that a node reaches while it assembles a listing page.
	probeNextPage       = shell.ProbeNextPage
	probePageAnew       = shell.ProbePageRestarted
	probePageCloses     = shell.ProbePageCloses
	probeWaitsForChange = shell.ProbeWaitsForChange

	// Rolling restart probes. They are reported only if a fault is triggered by one of the first two.
	probeReady = "node.ready"
	probeTurn  = "store.next_turn"
	probeLeft  = "node.left_in_order"
)

// exchangeTriggers returns fault triggers that fire in the middle of an exchange between nodes, or just after
// something was lost.
func exchangeTriggers() []string {
	return probeNames(probeCrashUnsynced, core.ProbeForwardWaiting, core.ProbeForwardRetried, core.ProbeReplyUnexpected,
		core.ProbeParked, core.ProbeProxied, core.ProbeStreamGap, core.ProbeStreamHeld, core.ProbePullOverwritten,
		core.ProbePullRestarted, core.ProbePullOtherSource, core.ProbeInstallOvertaken, core.ProbePeerReturned)
}

// configurationTriggers returns fault triggers that fire on changes of members and shards.
func configurationTriggers() []string {
	return probeNames(probeEpoch, probeReshardStarted, probeReshardSwitched, probeReshardAborted, probeMemberJoined,
		probeMemberLeft, probeLearns, probeServes, probeRetired, probeKilled, probeRoundComplete, probeLeads)
}

// commandTriggers returns fault triggers that fire during conditional writes.
func commandTriggers() []string {
	return probeNames(core.ProbeMandateSought, core.ProbeConditionHandedOn, core.ProbeConditionUnmet, core.ProbePeerDown)
}

func probeNames(probes ...core.Probe) []string {
	names := make([]string, len(probes))
	for i, p := range probes {
		names[i] = string(p)
	}
	return names
}

// crashProbes holds the probes that a process reached by crashing. The next process reports them when it starts.
type crashProbes []core.Probe

// probesOfCrash returns the coverage probes that a crash reached, judging by the records left on the disk.
func probesOfCrash(old, s *server, boot *netsim.Boot[Packet]) (met crashProbes) {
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

// probeDetector detects a coverage probe in a step.
type probeDetector struct {
	probe core.Probe
	phase int
	times func(s *server, out *core.Output) int // how often the step reaches the probe
}

// The phases in which detected probes are reported among a step's outputs. Digests depend on this order.
const (
	beforeSends  = iota // before the messages
	beforeProbes        // before the machine's own probes
	afterProbes         // after them
	detectorPhases
)

// probeDetectors run only in scenarios that require their probe. The detector of probeLeads also runs in every
// scenario with admin clients.
var probeDetectors = []probeDetector{
	{probeTooFew, beforeSends, countReplies(func(_ *run, response *core.Response) bool { return response.Outcome.Result == view.TooFew })},
	{probeInvitedInVain, beforeSends, countReplies(func(r *run, response *core.Response) bool {
		return response.ID <= core.RequestID(len(r.plan)) && r.plan[response.ID-1].Op == wire.OpInvite &&
			response.Status == wire.StatusAnswered && r.isDead(int(r.serverAt(r.opStates[response.ID-1].member)))
	})},
	{probeLeads, beforeProbes, countIf(func(s *server, _ *core.Output) bool {
		l := processState[logLeadership](s)
		before := l.leads
		l.leads = view.IncarnationID(s.log.Leader) == s.life
		return l.leads && !before
	})},
	{probeCompacted, afterProbes, countIf(func(_ *server, out *core.Output) bool {
		snapshot, dropped := false, false
		for _, record := range out.Records {
			log := len(record.Key) > 1 && record.Key[0] == recordLog
			snapshot = snapshot || log && record.Key[1] == 's'
			dropped = dropped || log && record.Key[1] == 'e' && len(record.Value) == 0
		}
		return snapshot && dropped
	})},
	{probeShardForgot, afterProbes, countIf(func(s *server, _ *core.Output) bool {
		return s.adopted != nil && s.adopted != s.former && slices.ContainsFunc(s.adopted.Shards, func(now view.Shard) bool {
			return len(now.Serving) == 0 && (s.former == nil || s.former.Shard(now.ID) == nil || len(s.former.Shard(now.ID).Serving) > 0)
		})
	})},
	{probeViewGone, afterProbes, countIf(func(s *server, _ *core.Output) bool {
		type begun struct{ life view.IncarnationID }
		b := processState[begun](s)
		before := b.life
		b.life = s.life
		return before != s.life && s.areAllKnownPeersDead()
	})},
	{probeLongCopy, afterProbes, countIf(func(s *server, _ *core.Output) bool {
		type counted struct{ transfer, parts uint64 }
		part, ok := receivedBody[*wire.State](s.run)
		if !ok {
			return false
		}
		c := processState[counted](s)
		if c.transfer != part.Transfer || part.First {
			*c = counted{transfer: part.Transfer}
		}
		c.parts++
		return part.Last && c.parts > 4
	})},
	{probeCopyingSource, afterProbes, countIf(func(s *server, out *core.Output) bool {
		pull, ok := receivedBody[*wire.Pull](s.run)
		return ok && pull.Full && slices.ContainsFunc(out.Sends, func(send core.OutgoingMessage) bool {
			part, ok := send.Message.Body.(*wire.State)
			return ok && part.First && !part.Whole.Contains(&pull.Slots)
		})
	})},
	{probeRestores, afterProbes, countIf(func(s *server, _ *core.Output) bool { return s.isRestoring() })},
}

// logLeadership records whether a process led the configuration log after its latest step.
type logLeadership struct{ leads bool }

func countIf(met func(s *server, out *core.Output) bool) func(*server, *core.Output) int {
	return func(s *server, out *core.Output) int {
		if met(s, out) {
			return 1
		}
		return 0
	}
}

func countReplies(meets func(r *run, response *core.Response) bool) func(*server, *core.Output) int {
	return func(s *server, out *core.Output) (n int) {
		for i := range out.Replies {
			if meets(s.run, &out.Replies[i]) {
				n++
			}
		}
		return n
	}
}

// detectorsOf returns the detectors that a scenario uses, by phase.
func detectorsOf(s *Scenario) (picked [detectorPhases][]probeDetector) {
	for _, sight := range probeDetectors {
		if slices.Contains(s.RequiredProbes, sight.probe) || sight.probe == probeLeads && s.Administration.Clients > 0 {
			picked[sight.phase] = append(picked[sight.phase], sight)
		}
	}
	return picked
}

// reportDetectedProbes runs the detectors of one phase and reports the probes that the step reached.
func (s *server) reportDetectedProbes(phase int, outbox *netsim.Outbox[Packet]) {
	if detectors := s.run.ruleSet.detectors[phase]; len(detectors) > 0 { // small enough to be inlined
		s.runProbeDetectors(detectors, outbox)
	}
}

func (s *server) runProbeDetectors(detectors []probeDetector, outbox *netsim.Outbox[Packet]) {
	for _, detector := range detectors {
		for range detector.times(s, &s.run.output) {
			outbox.Probe(string(detector.probe))
		}
	}
}

// areAllKnownPeersDead reports whether all other nodes in a node's VIEW are dead.
func (s *server) areAllKnownPeersDead() bool {
	return !slices.ContainsFunc(s.settings.View, func(address string) bool {
		other := int(s.run.serverAt(address))
		return other != s.index && !s.run.isDead(other)
	})
}

// reportConfigurationProbes reports the probes reached by a configuration change.
func (r *run) reportConfigurationProbes(before, now *view.Configuration, outbox *netsim.Outbox[Packet]) {
	when := func(met bool, probe string) {
		if met {
			r.recordProbeDuringOutage(probe)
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
	for a := range pointersTo(now.Assignments) {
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
			below = below || r.hasLostWritesOf(a)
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

// hasLostWritesOf reports whether any write of a dead replica is lost.
func (r *run) hasLostWritesOf(a *view.Assignment) bool {
	for dot := range r.oracle.writesOf(a.Replica, 0) {
		if r.oracle.isWriteLost(dot) {
			return true
		}
	}
	return false
}
