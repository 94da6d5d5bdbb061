package apply_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var resourceNames = map[apply.Resource]string{
	apply.BoundedTime:   "a bound on the time",
	apply.ConfirmedTime: "a confirmation of the time",
	apply.QuorumDisk:    "disk space in a quorum",
	apply.Memory:        "memory",
	apply.RecordBudget:  "room for a record",
}

var systemKeyNames = map[byte]string{
	store.KindReceipt:  "receipt",
	store.KindStream:   "stream record",
	store.KindNames:    "names",
	store.KindOutcome:  "outcome",
	store.KindDecision: "decision",
}

func formatResult(request *apply.Request, r *apply.Result) string {
	lines := []string{formatVerdict(request, r)}
	for _, expired := range r.Expired {
		lines = append(lines, "observes the expiry at "+formatTime(expired.At))
	}
	if r.ReadUnapplied {
		lines = append(lines, "waits for unapplied entries")
	}
	if r.NeedsEntry && len(r.Writes) == 0 {
		lines = append(lines, "needs an empty entry")
	}
	for i := range r.Writes {
		v := &r.Writes[i]
		lines = append(lines, fmt.Sprintf("%v at %s, context %v: %s", v.Dot, formatTime(v.Clock()), v.Context, formatVersion(v)))
	}
	return strings.Join(lines, "\n  ")
}

func formatVerdict(request *apply.Request, r *apply.Result) string {
	reply := &r.Reply
	switch {
	case r.Verdict == apply.Lacking:
		return "lacks " + resourceNames[r.Lacks]
	case r.Verdict == apply.Locked && r.Blocker != nil:
		return "waits for the " + formatVersion(r.Blocker)
	case r.Verdict == apply.Locked:
		return "waits"
	case r.Verdict == apply.NeedsQuorum:
		return "needs a quorum"
	case reply.Reason != "":
		return fmt.Sprint(reply.Status, ": ", reply.Reason)
	case r.Read != nil:
		text := fmt.Sprint(r.Read.Bytes, " bytes")
		for _, e := range r.Read.Entries {
			text += ", " + string(e.Key) + formatValue(e.Value, e.Expires)
		}
		return text
	case request.Step == nil || reply.Value == nil:
		return reply.Status.String() + formatValue(reply.Value, reply.Expires)
	case slices.Contains([]hidden.Kind{hidden.Apply, hidden.Prepare, hidden.Lock}, request.Step.Kind), reply.Status == wire.StatusUnmet:
		return formatOutcome(reply.Value)
	}
	return formatDecision(hidden.DecisionOf(reply.Value))
}

func formatDecision(d hidden.Decision) string {
	if d.Verdict == hidden.Undecided {
		return "aborted up to " + formatTime(d.Fence)
	}
	verdict := map[hidden.Verdict]string{hidden.Committed: "committed", hidden.Failed: "failed"}[d.Verdict]
	return strings.TrimSuffix(fmt.Sprintf("attempt %d %s: %s", d.Attempt.Nonce, verdict, formatOutcome(d.Outcome)), ": ")
}

func formatOutcome(encoded []byte) string {
	outcome, _ := wire.ReadOutcome(encoded)
	var parts []string
	for _, e := range outcome.Effects {
		parts = append(parts, e.Status.String()+formatValue(e.Value, e.Expires))
	}
	if outcome.Repeated {
		parts = append(parts, "replayed")
	}
	return strings.Join(parts, ", ")
}

func formatVersion(v *store.Version) string {
	name, isIntent := hidden.KeyOf(v.Key)
	switch kind := store.SystemKeyKind(v.Key); {
	case isIntent && v.Deleted:
		return "intent on " + name + " deleted"
	case isIntent:
		return fmt.Sprintf("intent of attempt %d on %s", hidden.IntentOf(v).Nonce, name)
	case kind == store.KindTable:
		return formatTable(store.TransactionTableOf(v))
	case shard.IsSystemKey(v.Key):
		return systemKeyNames[kind] + formatValue(nil, v.Expires())
	case v.Deleted:
		return v.Key + " deleted"
	case v.IsGuarded():
		return v.Key + formatValue(v.Value, v.Expires()) + ", guarded"
	}
	return v.Key + formatValue(v.Value, v.Expires())
}

func formatTable(t store.TransactionTable) string {
	var parts []string
	for i := range t.Open {
		parts = append(parts, formatVersion(&t.Open[i]))
	}
	if t.Floor != 0 {
		parts = append(parts, "floor "+formatTime(t.Floor))
	}
	return "table [" + strings.Join(parts, ", ") + "]"
}

func formatValue(value []byte, expires hlc.Time) (text string) {
	if len(value) > 100 {
		text = fmt.Sprintf(" (%d bytes)", len(value))
	} else if len(value) > 0 {
		text = " " + string(value)
	}
	if expires != 0 {
		text += " until " + formatTime(hlc.At(expires.Millis()))
	}
	return text
}

// formatTime returns the seconds since the start, and the counter unless it is zero.
func formatTime(t hlc.Time) string {
	return strings.TrimSuffix(fmt.Sprintf("%gs+%d", float64(t.Millis()-startMillis)/1000, t-hlc.At(t.Millis())), "+0")
}
