//go:build !js && !wasip1

package stack

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// failureTrace lists the faults, the operator's steps, the servers' warnings and the calls in time order, up to the
// failure.
func (r *run) failureTrace(f *lab.Failure) []lab.TraceEntry {
	trace, marked := slices.Concat(r.steps, r.warnings), f == nil
	for i := range r.faults {
		if fault := &r.faults[i]; fault.Touched > 0 {
			trace = append(trace, lab.TraceEntry{At: fault.Began, Text: lab.DescribeFault(fault, r.cast.Names)})
		}
	}
	for _, c := range r.calls {
		if c.reply == nil || c.reply.Unchanged && !c.final {
			continue
		}
		entry := lab.TraceEntry{At: c.invoked, Text: r.describe(c, "; ")}
		entry.Call = &lab.TraceCall{Client: c.client, Operation: c.operation, Invoked: c.invoked, Returned: c.returned}
		if !marked && f.Kind == lab.KindHistory && f.At == c.returned && f.Operation == c.operation {
			entry.Mark, marked = "violates "+f.Name, true
		}
		trace = append(trace, entry)
	}
	if f != nil && f.At != 0 {
		trace = slices.DeleteFunc(trace, func(e lab.TraceEntry) bool { return e.At > f.At })
	}
	slices.SortStableFunc(trace, func(a, b lab.TraceEntry) int { return cmp.Compare(a.At, b.At) })
	if !marked {
		trace = append(trace, lab.TraceEntry{At: cmp.Or(f.At, r.world.Now()), Text: f.Headline(), Mark: "violates " + f.Name})
	}
	return trace
}

// describeContext returns lines that explain the result of a call without shrinking the run, which takes minutes: the
// calls that the explanation names, the last writes of its keys, the recent faults and steps of the operator, and the
// call itself.
func (r *run) describeContext(culprit *call, explanation string) string {
	const lastWrites = 5
	var entries []lab.TraceEntry
	names, keys, writes := strings.Fields(strings.ReplaceAll(explanation, ",", "")), slices.Concat(culprit.Keys, keysOf(culprit)), 0
	if i := slices.IndexFunc(names, func(name string) bool { return slices.Contains(workload.Keys(), name) }); i >= 0 {
		keys = names[i : i+1]
	}
	for _, c := range slices.Backward(r.calls) {
		if c == culprit || c.reply == nil || c.invoked > culprit.returned {
			continue
		}
		isRecent := writes < lastWrites && slices.ContainsFunc(keysOf(c), func(key string) bool { return slices.Contains(keys, key) })
		if isRecent {
			writes++
		}
		if isRecent || c.Changes != nil && slices.Contains(names, c.name) {
			entries = append(entries, lab.TraceEntry{At: c.invoked, Text: r.describe(c, "\n      ")})
		}
	}
	from := culprit.invoked - recoveryTime
	for i := range r.faults {
		if f := &r.faults[i]; impact.Overlaps(f, from, culprit.returned) {
			entries = append(entries, lab.TraceEntry{At: f.Began, Text: lab.DescribeFault(f, r.cast.Names)})
		}
	}
	for _, step := range r.steps {
		if from <= step.At && step.At <= culprit.returned {
			entries = append(entries, step)
		}
	}
	slices.SortStableFunc(entries, func(a, b lab.TraceEntry) int { return cmp.Compare(a.At, b.At) })
	var b strings.Builder
	for _, e := range append(entries, lab.TraceEntry{At: culprit.invoked, Text: r.describe(culprit, "\n      ")}) {
		fmt.Fprintf(&b, "\n  %6.3f s  %s", e.At.Duration().Seconds(), e.Text)
	}
	return b.String()
}

// keysOf returns the keys that a call changes.
func keysOf(c *call) []string { return (&oracle.Call{Changes: c.Changes}).AllKeys() }

// describe returns a call with its result, and then its HTTP requests, each preceded by separator.
func (r *run) describe(c *call, separator string) string {
	const maxAttempts = 8
	parts := []string{fmt.Sprintf("%s: %s -> %s at %.3f s", c.name, r.describeRequest(c), c.describeResult(), c.returned.Duration().Seconds())}
	for i, a := range c.reply.Attempts {
		if omitted := len(c.reply.Attempts) - maxAttempts; i >= maxAttempts/2 && i < maxAttempts/2+omitted {
			if i == maxAttempts/2 {
				parts = append(parts, fmt.Sprintf("%d more requests", omitted))
			}
			continue
		}
		words := []string{fmt.Sprintf("%.3f s %s %s at %s:", sinceStart(a.Sent).Duration().Seconds(), a.Method, a.Target, a.Node)}
		words = appendIf(words, a.Status != 0, fmt.Sprint(a.Status))
		words = appendIf(words, a.Replayed, "replayed")
		words = appendIf(words, a.Status == 0 || a.Status >= 500, a.Error)
		parts = append(parts, strings.Join(words, " "))
	}
	return strings.Join(parts, separator)
}

func appendIf(words []string, condition bool, word string) []string {
	if condition {
		return append(words, word)
	}
	return words
}

func (r *run) describeRequest(c *call) string {
	words := []string{strings.Join(append([]string{string(c.Method)}, c.Keys...), " ")}
	if c.Changes != nil {
		words[0] = workload.FormatChanges(c.Changes)
	}
	words = appendIf(words, c.Pattern != "", string(c.Pattern))
	words = appendIf(words, c.Delimiter != "", "delimiter="+c.Delimiter)
	words = appendIf(words, c.Range != client.Range{}, fmt.Sprintf("%+v", c.Range))
	words = appendIf(words, c.Consistency != "", string(c.Consistency))
	words = appendIf(words, c.ID != "", "id="+c.ID)
	words = appendIf(words, c.WithoutID, "no id")
	words = appendIf(words, c.Concern != "", "w="+c.Concern)
	words = appendIf(words, c.NeedQuorum, "quorum")
	words = appendIf(words, c.Waits, waitsFlag)
	words = appendIf(words, c.Canceled, fmt.Sprint("canceled after ", c.Timeout))
	words = appendIf(words, c.Store.Balanced && c.Store.Name == "", "new client")
	words = appendIf(words, !c.hasToken, "new session")
	if c.node >= 0 {
		words = append(words, "new client of "+r.cast.Names[c.node])
	}
	return strings.Join(words, ", ")
}

func (c *call) describeResult() string {
	result := c.forOracle()
	words := []string{c.status().String()}
	words = appendIf(words, c.reply.Committed, "committed")
	words = appendIf(words, c.reply.Stale, "stale")
	words = appendIf(words, c.reply.Torn, "several pages")
	if !c.status().Definite() {
		return strings.Join(words, ", ") + " (" + c.reply.Error + ")"
	}
	for _, got := range result.Results {
		words = appendIf(words, got.Value != "", got.Key+" = "+oracle.FormatValue(got.Value))
		words = appendIf(words, got.Value == "" && !got.Existed && c.Changes != nil, got.Key+" was absent")
		words = appendIf(words, got.Value == "" && c.Method == remote.Read, got.Key+" is absent")
	}
	return strings.Join(words, ", ")
}

// The rows of a run's lab.Tally, each with one number.
const (
	CountCalls       = "calls"
	CountSucceeded   = "calls that succeeded"
	CountRequired    = "calls that had to succeed"
	CountUnderFaults = "calls that had to succeed despite a fault or a procedure"
	CountRetried     = "writes that were repeated after an unknown outcome"
	CountSteps       = "steps of lasting watches"
	CountBackups     = "backups"
	CountProcedures  = "procedures"
	CountWaits       = "acquisitions that succeeded after a wait"

	CountLowDisks   = "warnings of a full disk"
	CountOutOfSpace = "exits because of a full disk"
	CountLowMemory  = "warnings of full memory"
	CountLoading    = "processes that loaded a cold value"
	CountAimed      = "faults that began in a phase of the protocol"

	CountStaleNames = "segments that were lost because of a cached address"
	CountForeign    = "calls that another cluster rejected"

	CountRebalanced = "writes that had to find a quorum behind the balancer after a refusal"
	CountLearned    = "calls that had to succeed after a canceled one"
	CountReleased   = "runs of jobs whose idempotency records were all released"

	CountPatterns     = "patterns"
	CountIdlePatterns = "patterns in which no call succeeded"
)

// Counts returns the names of the rows.
func Counts() []string {
	return []string{
		CountCalls, CountSucceeded, CountRequired, CountUnderFaults, CountRetried, CountSteps, CountBackups, CountProcedures,
		CountWaits, CountLowDisks, CountOutOfSpace, CountLowMemory, CountLoading, CountAimed, CountStaleNames, CountForeign,
		CountRebalanced, CountLearned, CountReleased, CountPatterns, CountIdlePatterns,
	}
}

// count adds the statistics of the run to its result.
func (r *run) count(result *lab.Result) {
	count := func(name string, applies bool) {
		if applies {
			result.Tally.Count(name, 1)
		}
	}
	result.Tally.Add(r.tally)
	for i := range r.faults {
		f := &r.faults[i]
		count(CountAimed, f.Touched > 0 && f.Fault.When.Probe != "" && !slices.Contains(netsim.DiskWriteStages(), f.Fault.When.Probe))
	}
	count(CountProcedures, r.procedure != "" && r.operator.endedAt != 0)
	for _, c := range r.calls {
		if c.reply == nil || c.final {
			continue
		}
		if c.Method == remote.Follow {
			count(CountSteps, !c.reply.Unchanged)
			continue
		}
		if c.Method == remote.Run {
			count(CountPatterns, true)
			count(CountReleased, c.reply.RecordsMade > 0 && c.reply.RecordsLeft == 0)
			count(CountIdlePatterns, c.reply.Successes == 0)
			continue
		}
		required := r.mustSucceed(c) || r.mustSucceedWithoutQuorum(c)
		count(CountCalls, true)
		count(CountSucceeded, c.succeeded())
		count(CountRequired, required)
		count(CountUnderFaults, required && !r.wasUndisturbed(c.invoked, c.returned))
		count(CountWaits, c.reply.Waited && c.reply.Code == "")
		count(CountForeign, slices.ContainsFunc(c.reply.Attempts, func(a remote.Attempt) bool {
			return strings.Contains(a.Error, "belongs to another cluster")
		}))
		wasRefused := slices.ContainsFunc(c.reply.Attempts, func(a remote.Attempt) bool { return a.Code == string(client.Unavailable) })
		count(CountRebalanced, c.Store.Balanced && wasRefused && c.reply.Committed && required)
		count(CountLearned, required && c.Canceled)
		count(CountBackups, c.Method == remote.Backup && c.succeeded())
		if attempts := c.reply.Attempts; c.Changes != nil && len(attempts) > 1 {
			count(CountRetried, slices.ContainsFunc(attempts[:len(attempts)-1], func(a remote.Attempt) bool {
				return a.Status == 0 || a.Code == string(client.Unknown)
			}))
		}
	}
	result.Answered = int(result.Tally.At(CountSucceeded, 0))
}
