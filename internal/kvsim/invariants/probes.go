package invariants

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

// probeDetector reports whether a server's latest step has reached a coverage probe.
type probeDetector struct {
	probe   core.Probe
	reached func(s *server, out *core.Output) bool
}

// probeDetectors run only in scenarios that require their probe.
var probeDetectors = []probeDetector{
	{probeTooFew, func(_ *server, out *core.Output) bool {
		return slices.ContainsFunc(out.Replies, func(response core.Response) bool { return response.Outcome.Result == view.TooFew })
	}},
	{probeInvitedInVain, func(s *server, out *core.Output) bool {
		r := s.run
		return slices.ContainsFunc(out.Replies, func(response core.Response) bool {
			return response.ID <= core.RequestID(len(r.plan)) && r.plan[response.ID-1].Op == wire.OpInvite &&
				response.Status == wire.StatusAnswered && r.isDead(int(r.serverAt(r.opStates[response.ID-1].member)))
		})
	}},
	{probeCompacted, func(_ *server, out *core.Output) bool {
		snapshot, dropped := false, false
		for _, record := range out.Records {
			log := len(record.Key) > 1 && record.Key[0] == recordLog
			snapshot = snapshot || log && record.Key[1] == 's'
			dropped = dropped || log && record.Key[1] == 'e' && len(record.Value) == 0
		}
		return snapshot && dropped
	}},
	{probeShardForgot, func(s *server, _ *core.Output) bool {
		return s.adopted != nil && s.adopted != s.former && slices.ContainsFunc(s.adopted.Shards, func(now view.Shard) bool {
			return len(now.Serving) == 0 && (s.former == nil || s.former.Shard(now.ID) == nil || len(s.former.Shard(now.ID).Serving) > 0)
		})
	}},
	{probeViewGone, func(s *server, _ *core.Output) bool {
		type begun struct{ life view.IncarnationID }
		b := processState[begun](s)
		before := b.life
		b.life = s.life
		return before != s.life && s.areAllKnownPeersDead()
	}},
	{probeLongCopy, func(s *server, _ *core.Output) bool {
		type counted struct{ parts int }
		if _, ok := receivedBody[*wire.State](s.run); !ok {
			return false
		}
		c := processState[counted](s)
		if c.parts++; s.machine.Stats().Copying {
			return false
		}
		parts := c.parts
		c.parts = 0
		return parts > 4
	}},
	{probeCopyingSource, func(s *server, out *core.Output) bool {
		pull, ok := receivedBody[*wire.Pull](s.run)
		return ok && pull.Full && slices.ContainsFunc(out.Sends, func(send core.OutgoingMessage) bool {
			part, ok := send.Message.Body.(*wire.State)
			return ok && part.First && !part.Whole.Contains(&pull.Slots)
		})
	}},
	{probeRestores, func(s *server, _ *core.Output) bool { return s.isRestoring() }},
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
