package noderules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

const coldScenario = "standard+" + harness.ColdValues

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "cold.matches_durable_record", Spec: 33, Scenario: coldScenario, At: harness.AtSample | harness.AtRecord,
	Description: "A cold version has a durable record with the same dot and value. " +
		"The keys with unsynced records are checked in each step that writes, and all keys in one step in 128.",
	Only: (*harness.Cluster).HasColdValues,
	Check: func(_ *harness.Run, o *harness.Observation) error {
		s := o.Server
		if o.Hook == harness.AtSample {
			for v := range s.Machine.Versions {
				if err := checkColdVersion(s, v); err != nil {
					return err
				}
			}
			return nil
		}
		for _, record := range s.Readable.Unsynced {
			if err := checkColdVersion(s, s.Machine.Lookup(string(record.Key[1:]))); err != nil {
				return err
			}
		}
		return nil
	},
})

func checkColdVersion(s *harness.Server, v *store.Version) error {
	if v == nil || !v.IsCold() {
		return nil
	}
	stored := s.DurableVersion(v.Key)
	if stored == nil || stored.Dot != v.Dot || store.ColdValueOf(stored.Value) != v.Cold {
		return fmt.Errorf("%s has ejected the value of the write %s of %q, but has no durable record of it",
			s.Run.Names[s.Index], v.Dot, v.Key)
	}
	return nil
}

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "cold.blind_writes_load_nothing", Spec: 33, Scenario: coldScenario, At: harness.AtStep,
	Description: "A PUT or DELETE without a condition does not load the value that it replaces.",
	Only:        (*harness.Cluster).HasColdValues,
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		request := &s.Input.Request
		isBlind := (request.Op == wire.OpPut || request.Op == wire.OpDelete) && !request.If.Asked
		ranTimers := s.Waits.Wake <= s.Input.Mono // they may load the key for other work
		if !isBlind || ranTimers {
			return nil
		}
		otherRequests := s.Machine.WaitingRequestCount()
		if s.Machine.WaitsFor(request.ID).Why != "" {
			otherRequests--
		}
		if otherRequests > 0 && !s.Machine.IsRequestLoading(request.ID) {
			return nil // the step may have resumed a read of the key
		}
		isReplaced := func(record core.Record) bool { return string(record.Key) == harness.VersionKey(request.Key) }
		for _, load := range r.Output.Loads {
			if slices.ContainsFunc(load.Records, isReplaced) {
				return fmt.Errorf("%s loads %q for a write without a condition", r.Names[s.Index], request.Key)
			}
		}
		return nil
	},
})

// IdleExcess records since when a process has exceeded its budget without a reason, or zero.
type IdleExcess struct{ Since netsim.Time }

var _ = define(harness.DurabilityRules, harness.Rule{
	Name: "cold.pins_end_with_work", Spec: 33, Scenario: coldScenario, At: harness.AtStep,
	Description: "A node without loads has at most one wait for values per waiting request, and no pins without a wait. " +
		"If it has no waiting requests or unsynced values either, it does not stay above its budget for a second.",
	Only: (*harness.Cluster).HasColdValues,
	Updates: harness.StateUpdates{harness.AtStep: func(r *harness.Run, o *harness.Observation) {
		s := o.Server
		idle := harness.ProcessState[IdleExcess](s)
		continuesAtOnce := r.Output.WakeAt <= s.Input.Mono
		switch {
		case s.ExcessBytes() <= 0, continuesAtOnce:
			idle.Since = 0
		case s.Machine.WaitingRequestCount() > 0, s.Durable < s.Position, s.IsLoading(), s.MayAwaitSibling():
			idle.Since = 0
		case idle.Since == 0:
			idle.Since = r.World.Now()
		}
	}},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		since := harness.ProcessState[IdleExcess](s).Since
		if since != 0 && r.World.Now()-since > netsim.Second {
			return fmt.Errorf("%s has been idle since %s, but its values exceed its budget by %d bytes",
				r.Names[s.Index], harness.FormatSeconds(since), s.ExcessBytes())
		}
		return checkLoadWaits(s)
	},
})

// checkLoadWaits returns an error if a wait or a pin has outlasted its work. Only requests keep values that have arrived.
func checkLoadWaits(s *harness.Server) error {
	continuesAtOnce := s.Run.Output.WakeAt <= s.Input.Mono
	if continuesAtOnce || s.IsLoading() || s.MayAwaitSibling() {
		return nil
	}
	stats := s.Machine.Stats()
	if stats.LoadWaits > stats.Waiting || stats.LoadWaits == 0 && stats.PinnedKeys > 0 {
		return fmt.Errorf("%s has no loads and %d waiting requests, but %d waits for values and %d pinned keys",
			s.Run.Names[s.Index], stats.Waiting, stats.LoadWaits, stats.PinnedKeys)
	}
	return nil
}

// coldReads has the waiting reads whose values have been cold.
type coldReads map[core.RequestID]bool

// awaitsValue reports whether a waiting read may depend on a load, or on a sibling that stands in for the disk. The load
// may be outdated, or be one for another key that is ahead in the queue.
func awaitsValue(s *harness.Server, c *harness.Call) bool {
	if !s.Run.Cluster.HasColdValues() {
		return false
	}
	reads := harness.ProcessState[coldReads](s)
	wasCold := (*reads)[c.ID]
	v := s.Machine.Lookup(c.Request.Key)
	if !wasCold && (v == nil || !v.IsCold()) {
		return false
	}
	harness.SetMapEntry(reads, c.ID, true)
	continuesAtOnce := s.Waits.Wake <= s.Waits.Now
	return s.Machine.IsRequestLoading(c.ID) && (s.IsLoading() || s.MayAwaitSibling() || continuesAtOnce)
}
