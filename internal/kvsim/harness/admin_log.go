package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// AdminDecision is a log entry that decided an operator's request.
type AdminDecision struct {
	view.Request
	view.Outcome
	Phase view.Phase // for a reshard, the last phase that was observed
}

// DecisionOf returns the decision that a log entry makes. ok is false if it decides no request of an operator.
func DecisionOf(o *Observation) (d AdminDecision, ok bool) {
	d.Request, ok = o.Entry.(view.Request)
	if _, internal := d.Operation.(view.Abort); !ok || internal || o.Before == o.After {
		return d, false
	}
	_, d.Outcome = o.Before.Apply(o.After.Index, o.Entry)
	return d, true
}

// adminLog holds the decisions of the configuration log, in order. A decision is missing if the first node to apply its
// entry compacted the log in the same step.
type adminLog []AdminDecision

// recordEntry records the decision of a real log entry, and the progress of the current reshard.
func (l *adminLog) recordEntry(o *Observation) {
	if o.Before == o.After {
		return
	}
	if d, ok := DecisionOf(o); ok {
		*l = append(*l, d)
	}
	if d := l.DecisionAt(o.After.Reshard.Started); d != nil && o.After.Reshard.Phase != view.Copying {
		d.Phase = o.After.Reshard.Phase
	}
}

// DecisionAt returns the decision of the log entry with an index, or nil.
func (l adminLog) DecisionAt(index uint64) *AdminDecision {
	if at := slices.IndexFunc(l, func(d AdminDecision) bool { return d.Index == index }); at >= 0 {
		return &l[at]
	}
	return nil
}

// isChangeInProgress reports whether the removal or reshard that an admin request has started is still running in the
// newest configuration.
func (r *Run) isChangeInProgress(f *Call) bool {
	c := r.Known.Newest
	if c == nil || f.Request.Op == wire.OpReconfigure { // its response reports only the decision
		return false
	}
	if at := c.MemberAt(f.Member); f.Request.Op == wire.OpRemove {
		if at < 0 {
			return false
		}
		m := &c.Members[at]
		// A leader that removes itself applies the last entry first, and keeps no configuration that would show it.
		hasRemovedItself := m.Life != 0 && m.Life == f.Life && f.Process.deleted == f.Life
		return (m.Leaving || m.Draining) && m.Joined < f.Index && !hasRemovedItself
	}
	return c.Reshard.Started == f.Index && c.Reshard.Phase == view.Copying
}
