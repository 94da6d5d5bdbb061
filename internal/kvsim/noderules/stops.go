package noderules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = define(harness.StopsRules, harness.Rule{
	Name: "stop.is_heard", Spec: 26, Scenario: "rolling-three", At: harness.AtExit, Severity: harness.SeverityMinor,
	Description: "A process that exits promptly has notified all members that are up of its shutdown.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		c := s.Machine.Configuration()
		took := s.Elapsed(s.Stopping.Since)
		if c == nil || took >= netsim.Time(s.Settings.HeartbeatInterval)/2 {
			return nil // a process need not wait longer for acknowledgments
		}
		for _, other := range r.Servers {
			if other == nil || other == s || !r.World.Up(other.ID()) || other.Adopted == nil {
				continue
			}
			own, its := other.Adopted.MemberOf(s.Life), c.MemberOf(other.Life)
			if own >= 0 && its >= 0 && s.Machine.IsMemberUp(its) && other.Machine.IsMemberUp(own) &&
				!(other.Times.Entered.At >= s.Stopping.Since.At &&
					r.ExemptAt(harness.RestartedSinceNotice, s.Stopping.Since.At, netsim.Nodes(other.ID()))) {
				return fmt.Errorf("%s exited %s after the shutdown request, but %s has not received its shutdown notice", r.Names[s.Index], harness.FormatSeconds(took), r.Names[other.Index])
			}
		}
		return nil
	},
})

// KnownStops lists the peers whose shutdown a process has acknowledged, with their boot numbers.
type KnownStops struct{ Peers []StoppedPeer }

// StoppedPeer identifies a process that has announced its shutdown.
type StoppedPeer struct {
	Life view.IncarnationID
	Boot uint64
}

var _ = define(harness.StopsRules, harness.Rule{
	Name: "stop.is_remembered", Spec: 26, Scenario: "rolling-three", At: harness.AtChange, Severity: harness.SeverityMinor,
	Description: "A node that has acknowledged the shutdown of a peer does not consider it up again until it hears from another " +
		"process of that peer. It would forward writes whose outcome stays unknown.",
	Updates: harness.StateUpdates{harness.AtChange: updateKnownStops},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		for _, peer := range harness.ProcessState[KnownStops](s).Peers {
			s.WatchNextStep()
			if member := s.Adopted.MemberOf(peer.Life); member >= 0 && s.Machine.IsMemberUp(member) {
				return fmt.Errorf("%s considers %s up, although it has acknowledged its shutdown", r.Names[s.Index], s.Adopted.Members[member].Address)
			}
		}
		return nil
	},
})

// updateKnownStops adds or removes the sender of the message that a process has received.
func updateKnownStops(r *harness.Run, o *harness.Observation) {
	s, known := o.Server, harness.ProcessState[KnownStops](o.Server)
	if s.Adopted == nil || s.Life != s.FormerLife {
		known.Peers = nil
		return
	}
	if r.Received == nil {
		return
	}
	sender := StoppedPeer{Life: r.Received.From}
	switch body := r.Received.Body.(type) {
	case *wire.Heartbeat:
		sender.Boot = body.Serial.Boot
	case *wire.HealthChange:
		sender.Boot = body.Serial.Boot
	case *wire.DurabilityReport:
		sender.Boot = body.Serial.Boot
	case *wire.Notice:
		if body.Stopping { // otherwise it may come from a process that has reused the number
			sender.Boot = body.Serial.Boot
		}
		for m, reply := range harness.SentBodies[*wire.Notice](r) {
			if reply.Parted && m.Message.To == sender.Life && sender.Boot != 0 && !slices.Contains(known.Peers, sender) {
				known.Peers = append(known.Peers, sender)
			}
		}
	default:
		return
	}
	known.Peers = slices.DeleteFunc(known.Peers, func(p StoppedPeer) bool { return p.Life == sender.Life && p != sender })
}

// CopyState caches whether a process is copying its shard in a configuration.
type CopyState struct {
	in      *view.Configuration
	Copying bool
}

var _ = define(harness.StopsRules, harness.Rule{
	Name: "ready.has_its_shard", Spec: 26, At: harness.AtChange,
	Description: "A node that has joined a shard reports ready only once it has copied that shard.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, state := o.Server, harness.ProcessState[CopyState](o.Server)
		if state.in != s.Adopted {
			*state = CopyState{s.Adopted, s.Adopted != nil && slices.ContainsFunc(s.Adopted.Assignments, func(a view.Assignment) bool {
				return a.Life == s.Life && a.Stage == view.Learning && !a.Target
			})}
		}
		if !state.Copying {
			return nil
		}
		if s.WatchNextStep(); s.Machine.NotReadyReason() == "" {
			return fmt.Errorf("%s reports ready, although it is still copying its shard", r.Names[s.Index])
		}
		return nil
	},
})

// CatchUp records the writes that a process may have missed when it started, or resumed after a long pause.
type CatchUp struct {
	at     netsim.Time
	Missed []PeerSnapshot // cleared once the process is ready
}

// PeerSnapshot records the writes that a peer had on disk when a process returned.
type PeerSnapshot struct {
	Peer *harness.Server
	Have causal.Coverage
}

var _ = define(harness.StopsRules, harness.Rule{
	Name: "ready.has_what_it_missed", Spec: 26, At: harness.AtChange,
	Description: "A node that reports ready has the writes that the reachable members had when it returned. This is " +
		"checked in rolling restarts, and in runs whose only faults are pauses.",
	Updates: harness.StateUpdates{
		harness.AtRestored: startCatchUp,
		harness.AtChange: func(r *harness.Run, o *harness.Observation) {
			if s := o.Server; s.Times.Gap > netsim.Time(s.Settings.SuspectAfter+s.Settings.HeartbeatInterval) && hasOnlyPauses(r) {
				startCatchUp(r, o)
			}
		},
	},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, state := o.Server, harness.ProcessState[CatchUp](o.Server)
		if state.Missed == nil {
			return nil
		}
		if s.Machine.NotReadyReason() != "" {
			s.WatchNextStep()
			return nil
		}
		missed, c := state.Missed, s.Machine.Configuration()
		state.Missed = nil
		if !r.Rolling.Orderly && !hasOnlyPauses(r) || s.Times.PeerChanged > state.at {
			return nil
		}
		for _, a := range c.AssignmentsOf(s.Life) {
			slot, ok := a.Slots.First()
			if a.Stage != view.Serving || !ok {
				continue
			}
			for _, b := range missed {
				if member := c.MemberOf(b.Peer.Life); member < 0 || !s.Machine.IsMemberUp(member) || r.Servers[b.Peer.Index] != b.Peer {
					continue
				}
				if dot, lacks := c.Missing(slot, s.Machine.Applied().At(slot), b.Have.At(slot)); lacks {
					return fmt.Errorf("%s reports ready but lacks the write %s, which %s had when this node returned", r.Names[s.Index], dot, r.Names[b.Peer.Index])
				}
			}
		}
		return nil
	},
})

// startCatchUp records the writes that a process may have missed.
func startCatchUp(r *harness.Run, o *harness.Observation) {
	state := harness.ProcessState[CatchUp](o.Server)
	*state = CatchUp{at: r.World.Now()}
	if !r.Rolling.Orderly && !hasOnlyPauses(r) || o.Server.Machine.Configuration() == nil {
		return
	}
	for _, other := range r.Servers {
		if other != nil && other != o.Server && other.Stepped && r.World.Up(other.ID()) {
			state.Missed = append(state.Missed, PeerSnapshot{Peer: other, Have: other.DurablyApplied()})
		}
	}
}

// hasOnlyPauses reports whether all faults of the run are pauses.
func hasOnlyPauses(r *harness.Run) bool {
	return !slices.ContainsFunc(r.Schedule, func(f netsim.Fault) bool { return f.Kind != netsim.Pause })
}

var _ = define(harness.StopsRules, harness.Rule{
	Name: "ready.counts_on_votes", Spec: 26, At: harness.AtChange,
	Description: "No node reports ready while a former member is still a voter in the configuration log.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		if s.Adopted == nil {
			return nil
		}
		voters := s.Log.Voters
		gone := slices.IndexFunc(voters, func(id consensus.ID) bool { return s.Adopted.MemberOf(view.IncarnationID(id)) < 0 })
		if gone < 0 {
			return nil
		}
		if s.WatchNextStep(); s.Machine.NotReadyReason() == "" {
			return fmt.Errorf("%s reports ready, although incarnation %s is still a voter and no longer a member", r.Names[s.Index], view.IncarnationID(voters[gone]))
		}
		return nil
	},
})

var _ = define(harness.StopsRules, harness.Rule{
	Name: "settled.nodes_say_what_is_so", Spec: 26, At: harness.AtSettled,
	Description: "All members of a settled cluster report that they are ready.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		for i, s := range r.Servers {
			if why := s.Machine.NotReadyReason(); why != "" && r.IsMember(i) &&
				!(strings.HasPrefix(why, "This node has no vote yet") && isReplacingVoters(r)) {
				return fmt.Errorf("%s is not ready after the cluster has settled: %s", r.Names[i], why)
			}
		}
		return nil
	},
})

// MaxShutdownTime is how long an undisturbed shutdown may take.
const MaxShutdownTime = 10 * netsim.Second

var _ = define(harness.StopsRules, harness.Rule{
	Name: "stop.ends_in_time", Spec: 26, Scenario: "rolling-three", At: harness.AtKill,
	Description: "A process exits within 10 s of the request to stop, unless a fault disturbs it.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		stop := &o.Server.Stopping
		took := stop.EndedAt - stop.Since.At
		isLate := r.Rolling.Orderly && stop.Asked && took >= MaxShutdownTime
		if isLate && !r.WasDisturbedSince(stop.Since.At) && !r.WasStrandedSince(stop.Since.At) {
			return fmt.Errorf("%s had not exited %s after the request to stop, and was killed", r.Names[o.Server.Index], harness.FormatSeconds(took))
		}
		return nil
	},
})

// isReplacingVoters reports whether a configuration log with low limits and slow disks is still replacing lost voters.
func isReplacingVoters(r *harness.Run) bool {
	return r.Impact.Destructive && r.Cluster.VariesSettings && r.Impact.VotersChanged >= r.World.Now()-r.RecoveryPeriod() &&
		r.Exempt(harness.SlowDisk, r.World.Now()) && r.Exempt(harness.LowLimits, 0)
}

var _ = define(harness.StopsRules, harness.Rule{
	Name: "settled.voters_are_complete", Spec: 11, At: harness.AtSettled,
	Description: "The configuration log of a settled cluster has seven voters, or all members if there are fewer.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		members := slices.DeleteFunc(slices.Clone(r.Servers), func(s *harness.Server) bool {
			return s == nil || !r.IsMember(s.Index)
		})
		want := min(len(members), 7)
		for _, s := range members {
			if voters := len(s.Log.Voters); s.Leads && voters != want && !isReplacingVoters(r) {
				return fmt.Errorf("the configuration log has %s, but should have %d for %s", words.Counted(voters, "voter"), want, words.Counted(len(members), "member"))
			}
		}
		return nil
	},
})
