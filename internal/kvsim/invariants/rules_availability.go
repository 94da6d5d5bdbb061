package invariants

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// diskStall records since when a process's disk has had pending records without syncing any.
type diskStall struct {
	durable core.Position
	since   netsim.Time // zero if the disk is not stalled
}

var _ = define(harness.DurabilityRules, workloadRule{
	name: "hang.others_serve", spec: 3, scenario: "hanging", at: harness.AtOperationEnd, severity: harness.SeverityMinor,
	description: "While one node's disk hangs, the other nodes respond within 5 s. Their requests succeed once the " +
		"disk has hung for 5 s.",
	only: func(s *Scenario) bool { return s.DiskHangTolerance > 0 },
	updates: stateUpdatesOf{harness.AtStep: func(r *run, o *harness.Observation) {
		s, h := o.Server, harness.ProcessState[diskStall](o.Server)
		if s.Durable >= s.Position {
			*h = diskStall{}
		} else if h.since == 0 || h.durable != s.Durable {
			*h = diskStall{s.Durable, r.World.Now()}
		}
	}},
	check: func(r *run, o *harness.Observation) error {
		f, plan, tolerance := &r.opStates[o.Number], &r.plan[o.Number], r.scenario.DiskHangTolerance
		if !r.Known.Witnessed || !plan.Op.AppliesToKey() || f.Outcome == harness.Succeeded || f.Waited { // bootstrapping needs the disks of all initial members
			return nil
		}
		hangs, known := false, false
		for _, s := range r.Servers {
			if s != nil {
				since := harness.ProcessState[diskStall](s).since
				known = known || since != 0 && f.Invoked >= since+tolerance
			}
		}
		for _, fault := range r.World.Faults() {
			if fault.Effect.Kind != netsim.SlowSync || f.Returned < fault.Began || fault.Ended != 0 && fault.Ended+netsim.Second < f.Invoked {
				continue
			}
			if fault.Effect.Nodes.Has(netsim.NodeID(f.Server)) {
				return nil
			}
			hangs = true
		}
		switch name := r.Names[f.Server]; {
		case hangs && f.Outcome == harness.TimedOut && f.Returned-f.Invoked > tolerance:
			return fmt.Errorf("%s did not respond to %s for %s, although only another node's disk hangs", name, plan.name(), harness.FormatSeconds(f.Returned-f.Invoked))
		case hangs && known && f.Outcome != harness.TimedOut:
			return fmt.Errorf("%s responded to %s with \"%s\", although another node's disk has hung for more than %s", name, plan.name(), o.Status(), harness.FormatSeconds(tolerance))
		}
		return nil
	},
})

var _ = define(harness.DurabilityRules, workloadRule{
	name: "hang.takes_no_writes", spec: 3, scenario: "hanging", at: harness.AtNewWrite, severity: harness.SeverityMinor,
	description: "A node whose disk has hung for 5 s applies no write of its own, whose response would wait for that disk.",
	only:        func(s *Scenario) bool { return s.DiskHangTolerance > 0 },
	check: func(r *run, o *harness.Observation) error {
		s, stall := o.Server, harness.ProcessState[diskStall](o.Server) // hang.others_serve updates it
		if hung := r.World.Now() - stall.since; stall.since != 0 && hung >= r.scenario.DiskHangTolerance {
			return fmt.Errorf("%s accepted the write %s, although its disk has hung for %s", r.Names[s.Index], o.Accepted.Dot, harness.FormatSeconds(hung))
		}
		return nil
	},
})

// restartObligations records which requests had to be served during a rolling restart.
type restartObligations struct {
	mustServe map[int32]bool // by operation: its node was ready when the request arrived
}

var _ = define(harness.StopsRules, workloadRule{
	name: "stop.disturbs_nobody", spec: 26, scenario: "rolling-three", at: harness.AtOperationEnd, severity: harness.SeverityMinor,
	description: "During a rolling restart, a ready node serves all plain reads and writes, and no node leaves a write with an unknown outcome.",
	updates: stateUpdatesOf{
		harness.AtRequest: func(r *run, o *harness.Observation) {
			if r.Rolling.Orderly && r.IsReady(o.Server) && (r.Rolling.Begun || r.AllReadyExcept(o.Server)) {
				harness.SetMapEntry(&harness.RunState[restartObligations](r.Run).mustServe, o.Number, true)
			}
		},
	},
	check: func(r *run, o *harness.Observation) error {
		s, f, plan := o.Server, &r.opStates[o.Number], &r.plan[o.Number]
		mustServe := harness.RunState[restartObligations](r.Run).mustServe[o.Number] && r.Servers[s.Index] == s
		if s.Stopping.Asked { // it may reject requests
			mustServe = f.Outcome == harness.Unknown
		}
		if !mustServe || !r.Rolling.Orderly || !plan.Op.IsCausallyConsistent() || f.Outcome == harness.Succeeded || r.WasDisturbedSince(f.Invoked) || r.mayFailDuringRestart(o) {
			return nil
		}
		if f.Outcome == harness.TimedOut {
			return fmt.Errorf("%s was ready, but did not respond to %s for %s during a rolling restart", r.Names[s.Index], plan.name(), harness.FormatSeconds(f.Returned-f.Invoked))
		}
		return fmt.Errorf("%s responded to %s with %q during a rolling restart", r.Names[s.Index], plan.name(), o.Status())
	},
})

// hasCrashed reports whether s has ended without a request to stop. That makes the run disorderly, but the run learns
// it only at the next boot, which an overlapping Stop can delay beyond the end of the crash.
func hasCrashed(s *harness.Server) bool {
	return s != nil && s.Stopping.EndedAt != 0 && !s.Stopping.Asked
}

// needsUnreadableValue reports whether a failed operation reads or may depend on a value that no replica could read.
func (r *run) needsUnreadableValue(o *harness.Observation) bool {
	f := &r.opStates[o.Number]
	isUnconfirmedCommand := r.plan[o.Number].If != unconditional && f.Outcome == harness.Unknown
	// A stranded write may hold back the newer version that would replace the unreadable one.
	needsNewerVersion := o.Response != nil && o.Response.Unreadable && r.HadOnlyNewerCopySince(f.Request.Key, f.Invoked)
	mayHaveWaited := o.Status() == wire.StatusUnsatisfied || f.Outcome == harness.TimedOut || isUnconfirmedCommand || needsNewerVersion
	if mayHaveWaited && r.WasStrandedSince(f.Invoked) {
		return true
	}
	return f.Request.Op == wire.OpGet && r.WasUnreadableSince(f.Request.Key, f.Invoked)
}

// mayFailDuringRestart reports whether a ready node may fail an operation during a rolling restart. Requests that need
// several nodes may be rejected (SPEC §26); sweeps compare the rate of such failures with the last release.
func (r *run) mayFailDuringRestart(o *harness.Observation) bool {
	s, f, plan, c := o.Server, &r.opStates[o.Number], &r.plan[o.Number], r.Known.Newest
	decided := plan.If != unconditional
	switch member := c.MemberOf(f.Life); {
	case r.timedOutOnSlowSyncs(o), slices.ContainsFunc(r.Servers, hasCrashed), r.needsUnreadableValue(o):
		return true
	case f.Outcome == harness.Unknown:
		return r.MayHaveIgnoredForward(f.Invoked) ||
			decided && (r.scenario.VariesSettings && r.Exempt(harness.LowLimits, f.Invoked) || r.Exempt(harness.SlowDisk, f.Invoked))
	case decided || plan.Op == wire.OpList || plan.TTL != 0 && o.Status() == wire.StatusUnsatisfied,
		f.Outcome == harness.TimedOut && plan.Copies != core.CopiesOne:
		return r.Exempt(harness.NeedsStoppedNode, f.Invoked)
	case f.Outcome == harness.TimedOut: // the client may have a very short timeout
		return f.Returned-f.Invoked < 5*second
	case o.Status() == wire.StatusOverloaded: // requests that a fault has delayed may still fill the queue
		return r.WasDisturbedSince(f.Invoked-netsim.Time(s.Settings.DependencyWait)) || r.Exempt(harness.LowLimits, f.Invoked)
	default:
		return isNotServing(o.Status()) && (member < 0 || c.Members[member].Leaving)
	}
}
