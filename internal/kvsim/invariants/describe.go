package invariants

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// describeStaleMember explains why a member should no longer be one.
func (r *run) describeStaleMember(m *view.Member) string {
	server := int(r.serverAt(m.Address))
	why := ""
	switch {
	case r.isDead(server):
		why = "although it is permanently down"
	case m.Life == 0:
		why = "although it has not contacted the cluster since it was added to the view"
	case r.servers[server].machine.Incarnation() != m.Life:
		why = "under the incarnation that lost its data instead of its new one"
	default:
		why = "although it was removed"
	}
	return fmt.Sprintf("%s is still a member, %s", m.Address, why)
}

// describeAssignment describes the unfinished work of an assignment.
func (r *run) describeAssignment(a *view.Assignment) string {
	what := ""
	switch {
	case a.Target:
		what = "is still part of a reshard"
	case a.Stage == view.Learning:
		what = "has not finished its state transfer"
	case a.Stage == view.Prepared:
		what = "has finished its state transfer but is not serving"
	case !a.Fixed:
		what = "has stopped writing, but its last sequence number is not decided"
	default:
		what = "has stopped writing and its last sequence number is decided, but it has not retired"
	}
	who := "a log"
	if a.Life != 0 {
		who = r.names[r.oracle.serverOf(a.Life)]
	}
	return fmt.Sprintf("%s, as replica %d of shard %s, %s", who, a.Replica, a.Shard, what)
}

// describeQuery describes the data that a read-only operation requests.
func describeQuery(o *Operation) string {
	switch o.Op {
	case wire.OpKeyCount:
		return "the number of keys in shard " + o.Shard.String()
	case wire.OpView:
		return "its view"
	case wire.OpShardIDs:
		return "the shard ids"
	case wire.OpNodeShard:
		return "its shard"
	case wire.OpShardMembers:
		return "the members of shard " + o.Shard.String()
	case wire.OpProgress:
		return "the progress of a reshard"
	case wire.OpList:
		switch o.Kind {
		case listKeys:
			return o.Key + " in one snapshot"
		case listChanges:
			if o.Key != "k" {
				return "the changes to " + o.formatKeys()
			}
			return "the changes"
		case listRange:
		}
		return words.Counted(o.Count, "key") + " that begin with " + o.formatKeys()
	default:
		return o.Key
	}
}

// formatKeys returns the key, prefix or key list of an operation in capsule syntax.
func (o *Operation) formatKeys() string {
	if o.Kind == listKeys || o.Named {
		return o.Key
	}
	return escapeKey(o.Key)
}

// printableFailure escapes the keys in the explanation of f, which may be nil.
func printableFailure(f *lab.Failure) *lab.Failure {
	if f != nil {
		f.Explanation = shell.EscapeUnprintable(f.Explanation)
	}
	return f
}

// formatValue returns a quoted value, or "nothing" if it is empty.
func formatValue(value string) string {
	if value == "" {
		return "nothing"
	}
	return strconv.Quote(value)
}

// formatCoverage formats an applied vector as "1.4 and 2.1" or, if it differs between slots, as "1.4 in 512 slots, 2.1
// in 512 slots".
func formatCoverage(c causal.Coverage) string {
	parts := make([]string, len(c))
	for i := range c {
		dots := make([]string, len(c[i].Vector))
		for k, dot := range c[i].Vector {
			dots[k] = dot.String()
		}
		parts[i] = words.List(dots)
		if len(dots) == 0 {
			parts[i] = "nothing"
		}
		if len(c) > 1 {
			parts[i] += " in " + words.Counted(c[i].Slots.Len(), "slot")
		}
	}
	if len(c) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}

// describeNotServingReason describes a node's reason for not serving.
func describeNotServingReason(reason string) string {
	if reason == "" {
		return "reports no reason for not serving"
	}
	return "reports: " + reason
}

// reasonSuffix formats a reason for the end of a sentence. It returns "" if there is none.
func reasonSuffix(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// formatSeconds formats a duration for display, such as "2 s" or "150 ms".
func formatSeconds(t netsim.Time) string { return words.FormatDuration(t.Duration()) }
