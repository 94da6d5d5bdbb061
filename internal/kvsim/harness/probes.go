package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Coverage probes ("situations") that the harness detects, as opposed to those that machines report.
// docs/simulator/reference.md describes them.
const (
	ProbeCrashUnsynced = "crash.with_unsynced_applied"
	ProbeTailKept      = "crash.with_more_than_known"
	ProbeDiskLied      = "crash.betrayed"

	// Configuration probes, reported by the first node to adopt the configuration, usually the log's leader.
	probeEpoch           = "configuration.epoch_begins"
	ProbeReshardStarted  = "reshard.started"
	ProbeReshardSwitched = "reshard.switched"
	ProbeReshardAborted  = "reshard.aborted"
	probeReshardPending  = "reshard.with_unretired"
	ProbeMemberJoined    = "view.member_joined"
	ProbeMemberLeft      = "view.member_left"
	ProbeLearns          = "assignment.learns"
	ProbeServes          = "assignment.serves"
	ProbeRetired         = "rid.retired"
	ProbeKilled          = "rid.killed"
	probeKilledSealed    = "kill.sealed_rid"
	probeRoundComplete   = "rid.final_of_the_dead"
	ProbeFinalLowered    = "final.lowered_again"
	ProbeFinalBelow      = "rid.writes_lost"

	// Probes that are detected in a machine's step; see probeDetectors.
	probeLeads         = "log.leads"
	ProbeCompacted     = "log.compacted"
	ProbeLongCopy      = "copy.in_many_parts"
	ProbeCopyingSource = "copy.from_who_copies"
	ProbeShardForgot   = "shard.nobody_serves"
	ProbeViewGone      = "view.nobody_left"
	ProbeInvitedInVain = "view.invited_in_vain"
	ProbeTooFew        = "reshard.too_few_nodes"
	ProbeRestores      = "restore.goes_on"

	// ProbeDecisionExpired is detected there too, when a node receives a query for an expired decision.
	ProbeDecisionExpired = "joint.decision_expired"

	// Probes that a node reaches while it assembles a listing page.
	ProbeNextPage       = shell.ProbeNextPage
	ProbePageAnew       = shell.ProbePageRestarted
	ProbePageCloses     = shell.ProbePageCloses
	ProbeWaitsForChange = shell.ProbeWaitsForChange

	// Probes of the loads of cold values.
	ProbeLoadBegun   = "read.begun"
	probeLoadStalled = "read.stalled"
	probeLoadFailed  = "read.failed"
	probeLoadDamaged = "read.damaged"

	// Rolling restart probes. They are reported only if a fault is triggered by one of the first two.
	ProbeReady = "node.ready"
	probeTurn  = "store.next_turn"
	ProbeLeft  = "node.left_in_order"
)

// ExchangeTriggers returns fault triggers that fire in the middle of an exchange between nodes, or just after
// something was lost.
func ExchangeTriggers() []string {
	return ProbeNames(ProbeCrashUnsynced, core.ProbeForwardWaiting, core.ProbeForwardRetried, core.ProbeReplyUnexpected,
		core.ProbeParked, core.ProbeProxied, core.ProbeStreamGap, core.ProbeStreamHeld, core.ProbePullOverwritten,
		core.ProbePullRestarted, core.ProbePullOtherSource, core.ProbeInstallOvertaken, core.ProbePeerReturned)
}

// ConfigurationTriggers returns fault triggers that fire on changes of members and shards.
func ConfigurationTriggers() []string {
	return ProbeNames(probeEpoch, ProbeReshardStarted, ProbeReshardSwitched, ProbeReshardAborted, ProbeMemberJoined,
		ProbeMemberLeft, ProbeLearns, ProbeServes, ProbeRetired, ProbeKilled, probeRoundComplete, probeLeads)
}

// CommandTriggers returns fault triggers that fire during conditional writes.
func CommandTriggers() []string {
	return ProbeNames(core.ProbeMandateSought, core.ProbeConditionHandedOn, core.ProbeConditionUnmet, core.ProbePeerDown)
}

// ProbeNames converts probes to strings.
func ProbeNames(probes ...core.Probe) []string {
	names := make([]string, len(probes))
	for i, p := range probes {
		names[i] = string(p)
	}
	return names
}

// crashProbes holds the probes that a process reached by crashing. The next process reports them when it starts.
type crashProbes []core.Probe

// probesOfCrash returns the coverage probes that a crash reached, judging by the records left on the disk.
func probesOfCrash(old, s *Server, boot *netsim.Boot[shell.Packet]) (met crashProbes) {
	if old.Position > s.Position {
		met = append(met, ProbeCrashUnsynced)
	}
	if boot.Synced > boot.Position {
		met = append(met, ProbeDiskLied)
	}
	if old.Durable < s.Position {
		met = append(met, ProbeTailKept)
	}
	return met
}

// probeDetector reports whether a server's latest step has reached a coverage probe.
type probeDetector struct {
	probe   core.Probe
	reached func(s *Server, out *core.Output) bool
}

// probeDetectors run only in scenarios that require their probe.
var probeDetectors = []probeDetector{
	{ProbeDecisionExpired, (*Server).isAskedForExpiredDecision},
	{ProbeTooFew, func(_ *Server, out *core.Output) bool {
		return slices.ContainsFunc(out.Replies, func(response core.Response) bool { return response.Outcome.Result == view.TooFew })
	}},
	{ProbeInvitedInVain, func(s *Server, out *core.Output) bool {
		r := s.Run
		return slices.ContainsFunc(out.Replies, func(response core.Response) bool {
			c := r.CallOf(response.ID)
			return c != nil && c.Request.Op == wire.OpInvite && response.Status == wire.StatusAnswered && r.IsDead(int(r.ServerAt(c.Member)))
		})
	}},
	{ProbeCompacted, func(_ *Server, out *core.Output) bool {
		snapshot, dropped := false, false
		for _, record := range out.Records {
			log := len(record.Key) > 1 && record.Key[0] == RecordLog
			snapshot = snapshot || log && record.Key[1] == 's'
			dropped = dropped || log && record.Key[1] == 'e' && len(record.Value) == 0
		}
		return snapshot && dropped
	}},
	{ProbeShardForgot, func(s *Server, _ *core.Output) bool {
		return s.Adopted != nil && s.Adopted != s.Former && slices.ContainsFunc(s.Adopted.Shards, func(now view.Shard) bool {
			return len(now.Serving) == 0 && (s.Former == nil || s.Former.Shard(now.ID) == nil || len(s.Former.Shard(now.ID).Serving) > 0)
		})
	}},
	{ProbeViewGone, func(s *Server, _ *core.Output) bool {
		type begun struct{ life view.IncarnationID }
		b := ProcessState[begun](s)
		before := b.life
		b.life = s.Life
		return before != s.Life && s.areAllKnownPeersDead()
	}},
	{ProbeLongCopy, func(s *Server, _ *core.Output) bool {
		type counted struct{ parts int }
		if _, ok := ReceivedBody[*wire.State](s.Run); !ok {
			return false
		}
		c := ProcessState[counted](s)
		if c.parts++; s.Machine.Stats().Copying {
			return false
		}
		parts := c.parts
		c.parts = 0
		return parts > 4
	}},
	{ProbeCopyingSource, func(s *Server, out *core.Output) bool {
		pull, ok := ReceivedBody[*wire.Pull](s.Run)
		return ok && pull.Full && slices.ContainsFunc(out.Sends, func(send core.OutgoingMessage) bool {
			part, ok := send.Message.Body.(*wire.State)
			return ok && part.First && !part.Whole.Contains(&pull.Slots)
		})
	}},
	{ProbeRestores, func(s *Server, _ *core.Output) bool { return s.IsRestoring() }},
	{probePolled, respondsToPoll},
}

// areAllKnownPeersDead reports whether all other nodes in a node's VIEW are dead.
func (s *Server) areAllKnownPeersDead() bool {
	return !slices.ContainsFunc(s.Settings.View, func(address string) bool {
		other := int(s.Run.ServerAt(address))
		return other != s.Index && !s.Run.IsDead(other)
	})
}

// reportConfigurationProbes reports the probes reached by a configuration change.
func (r *Run) reportConfigurationProbes(before, now *view.Configuration, outbox *shell.Outbox) {
	when := func(met bool, probe string) {
		if met {
			r.recordProbeDuringOutage(probe)
			outbox.Probe(probe)
		}
	}
	when(now.Epoch != before.Epoch, probeEpoch)
	started := now.Reshard.Started != before.Reshard.Started
	phase := started || now.Reshard.Phase != before.Reshard.Phase
	when(started, ProbeReshardStarted)
	isClosed := func(a view.Assignment) bool { return a.Stage == view.Closed }
	when(started && slices.ContainsFunc(before.Assignments, isClosed), probeReshardPending)
	when(phase && now.Reshard.Phase == view.Switched, ProbeReshardSwitched)
	when(phase && now.Reshard.Phase == view.Aborted, ProbeReshardAborted)
	when(len(now.Members) > len(before.Members), ProbeMemberJoined)
	when(len(now.Members) < len(before.Members), ProbeMemberLeft)
	when(len(now.Retirements) > len(before.Retirements), ProbeRetired)
	r.reportEvictionProbes(before, now, when)
	var learns, serves, killed, sealed, complete, below bool
	for a := range PointersTo(now.Assignments) {
		was := before.Assignment(a.Replica)
		if was == nil {
			was = &view.Assignment{Stage: view.Interim + 1}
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
	when(learns, ProbeLearns)
	when(serves, ProbeServes)
	when(killed, ProbeKilled)
	when(sealed, probeKilledSealed)
	when(complete, probeRoundComplete)
	when(below, ProbeFinalBelow)
	when(r.Known.lowered, ProbeFinalLowered)
	r.Known.lowered = false
}

// hasLostWritesOf reports whether any write of a dead replica is lost.
func (r *Run) hasLostWritesOf(a *view.Assignment) bool {
	for dot := range r.Known.WritesOf(a.Replica, 0) {
		if r.Known.IsWriteLost(dot) {
			return true
		}
	}
	return false
}

// ProbesDuringOutage lists the configuration probes that were reached while a node was down.
type ProbesDuringOutage []string

// recordProbeDuringOutage records a probe once for each node that is down.
func (r *Run) recordProbeDuringOutage(probe string) {
	for i := range r.Servers {
		if r.World.Up(netsim.NodeID(i)) {
			continue
		}
		if met, name := RunState[ProbesDuringOutage](r), probe+" while "+r.Names[i]+" is down"; !slices.Contains(*met, name) {
			*met = append(*met, name)
		}
	}
}

// reportShardLogPhases reports those phases of package protocol that the current step has reached, and that trigger a
// fault. Any other would only change the run's digest.
func (r *Run) reportShardLogPhases(outbox *shell.Outbox) {
	if phases := r.ShardLogs.Phases(); slices.Contains(phases, protocol.EmptyEntry) || slices.Contains(phases, protocol.TermBegun) {
		r.Impact.EmptyEntryAt = r.World.Now()
	}
	if r.World.Now() >= r.Cluster.ShardLogFaultsEnd {
		return
	}
	for _, phase := range r.ShardLogs.Phases() {
		if slices.ContainsFunc(r.Schedule, func(f netsim.Fault) bool { return f.When.Probe == string(phase) }) {
			outbox.Probe(string(phase))
		}
	}
}

// outcomeExpiries holds the expiry times of the outcomes that a run has written, in milliseconds, by key.
type outcomeExpiries map[string]int64

// isAskedForExpiredDecision reports whether the step has received a request to read or to make a decision that has
// expired. The decision of a log leaves no tombstone, so this also records the expiry times of those that the step writes.
func (s *Server) isAskedForExpiredDecision(out *core.Output) bool {
	expiries := RunState[outcomeExpiries](s.Run)
	for _, w := range out.Accepted {
		if w.Made != nil && w.Made.TTL != 0 && store.SystemKeyKind(w.Made.Key) == store.KindOutcome {
			SetMapEntry(expiries, w.Made.Key, w.Made.Expires().Millis())
		}
	}
	f, ok := ReceivedBody[*wire.Forward](s.Run)
	if !ok || store.SystemKeyKind(f.Key) != store.KindDecision {
		return false
	}
	if v := s.Machine.Lookup(f.Key); v != nil {
		return v.Deleted
	}
	outcome := hidden.KeyOfKind(store.KindOutcome, f.Key)
	expires, wasWritten := (*expiries)[outcome]
	return wasWritten && expires <= s.Machine.AgreedTimeMillis() && s.Machine.Lookup(outcome) == nil
}
