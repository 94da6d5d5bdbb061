package workload

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// DescribeCall describes the request of call i and its outcome, for a failure trace.
func (l *Log) DescribeCall(i int, withRevisions bool) string {
	return describeRequest(&l.Calls[i], &l.Attempts[i]) + " -> " + describeResponse(&l.Calls[i], &l.Attempts[i], withRevisions)
}

func describeRequest(call *oracle.Call, a *Attempt) string {
	text := "read " + strings.Join(call.Keys, " ")
	if call.Changes != nil {
		text = FormatChanges(call.Changes)
	} else if call.Keys == nil {
		text = "wait"
	} else if a.Request.Snapshot {
		text = "snapshot"
	} else if q := &a.Request.Query; q.After != "" || q.End != "" || q.Reverse || q.Keys == nil && q.Limit != 0 && q.Limit < len(Keys()) {
		text = fmt.Sprintf("list up to %d keys between %q and %q%s", q.Limit, q.After, q.End, shell.WordIf(q.Reverse, ", reversed"))
	}
	if a.Request.Query.Prefix != "" {
		text += ", prefix=" + a.Request.Query.Prefix
	}
	if call.Delimiter != "" {
		text += ", delimiter=" + call.Delimiter
	}
	if call.ID != "" {
		text += ", id=" + call.ID
	}
	if call.Changes != nil && !call.IsCommand() && a.Request.Copies == core.CopiesOne {
		text += ", w=1"
	}
	if call.RequireQuorum || a.Request.Quorum {
		text += ", quorum"
	}
	text += map[core.WriteConcern]string{
		core.CopiesLocal:    ", w=local",
		core.CopiesMajority: ", w=majority",
		core.CopiesAll:      ", w=all",
	}[a.Request.Copies]
	if a.Request.Tokens == "" {
		text += ", no token"
	}
	return text
}

func describeResponse(call *oracle.Call, a *Attempt, withRevisions bool) string {
	switch {
	case a.Response == nil:
		return "timed out"
	case call.Status == oracle.Rejected:
		return fmt.Sprintf("rejected (%s)", cmp.Or(a.Response.Reason, a.Response.Status.String()))
	}
	words := []string{call.Status.String()}
	if call.Commit == oracle.Committed {
		words = append(words, "committed")
	}
	if a.Response.Unconfirmed {
		words = append(words, "not confirmed")
	}
	if call.Replayed {
		words = append(words, "replayed")
	}
	if a.Request.Snapshot && !call.Barrier {
		words = append(words, "stale")
	}
	if a.Response.NoQuorum {
		words = append(words, "no quorum")
	}
	if call.Torn {
		words = append(words, "torn")
	}
	if call.Delimiter != "" {
		words = append(words, fmt.Sprint(call.Listed))
	}
	for _, r := range call.Results {
		if withRevisions && r.Revision != 0 {
			words = append(words, fmt.Sprintf("%s has revision %d", r.Key, r.Revision))
		}
		switch {
		case r.Previous != "":
			words = append(words, r.Key+" was "+oracle.FormatValue(r.Previous))
		case r.Value != "":
			words = append(words, r.Key+" = "+oracle.FormatValue(r.Value))
		case r.Existed:
		case call.Changes != nil:
			words = append(words, r.Key+" was absent")
		case len(call.Keys) < len(Keys()):
			words = append(words, r.Key+" is absent")
		}
	}
	return strings.Join(words, ", ")
}
