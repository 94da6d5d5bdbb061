package try

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/interleave"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// serviceReport is the result of testing a service, as --json prints it.
type serviceReport struct {
	Verdict       string          `json:"verdict"` // holds, violated or undecided
	Why           string          `json:"why,omitempty"`
	Port          int             `json:"port,omitempty"`
	StartsWithin  netsim.Time     `json:"starts_within_ns"`
	Settings      string          `json:"settings,omitempty"` // the settings, files and arguments that try added
	Servers       []string        `json:"servers,omitempty"`
	Requests      []survey.Trait  `json:"requests"`
	Acknowledged  int             `json:"acknowledged"` // number of acknowledged writes in all runs
	ReadBack      int             `json:"read_back"`    // writes that a later read returned
	Tried         []faultResult   `json:"tried"`
	Answers       map[string]int  `json:"answers"`           // response counts, by status
	Reached       map[string]int  `json:"reached,omitempty"` // counts of the probes that programs reported through package sim
	Skipped       []string        `json:"skipped,omitempty"` // routes for which no valid request was found
	Routes        []routeCoverage `json:"write_routes,omitempty"`
	CheckedRoutes int             `json:"checked_routes"`
	Warnings      []string        `json:"warnings,omitempty"`
}

// faultResult is the result of the runs for one fault group.
type faultResult struct {
	Faults   string         `json:"faults"`
	Runs     uint64         `json:"runs"`
	Verdict  string         `json:"verdict"`
	Seconds  float64        `json:"seconds"`
	Why      string         `json:"why,omitempty"` // why the verdict is undecided
	ReadBack int            `json:"read_back"`
	Failure  *failureReport `json:"failure,omitempty"`
}

type failureReport struct {
	Rule       string              `json:"rule"`
	Text       string              `json:"text"`
	Details    string              `json:"details,omitempty"`
	Seed       uint64              `json:"seed"`
	Story      []traceEvent        `json:"story"`
	Omitted    int                 `json:"omitted,omitempty"` // number of events omitted from Story because they concern other values
	Conditions []string            `json:"conditions,omitempty"`
	Reproduce  string              `json:"reproduce"`
	Race       *interleave.Finding `json:"race,omitempty"`
	// KeepsNothing is set if no program has written a file, so that a restart loses all data.
	KeepsNothing bool `json:"keeps_nothing,omitempty"`
}

type traceEvent struct {
	Seconds float64 `json:"seconds"`
	Text    string  `json:"text"`
	Wrong   bool    `json:"wrong,omitempty"`
}

// printFaultResult prints the result for one fault group. It omits the trace if explained is true, because
// an earlier failure has the same cause. mask hides secrets.
func printFaultResult(log *transcript, result *faultResult, explained bool, mask func(string) string) {
	f, faults := result.Failure, faultGroupNamed(result.Faults).description
	if result.Verdict == lab.Undecided.String() {
		log.printLine("", "%-24s %s: %s", faults, output.Unsure.Paint("undecided"), result.Why)
		return
	}
	if f == nil {
		log.printLine("", "%-24s %s, %s", faults, output.Good.Paint("holds"), words.Counted(result.Runs, "run"))
		return
	}
	log.printLine("", "%-24s %s", faults, output.Bad.Paint(oneLine(f.Text)))
	if f.KeepsNothing {
		log.printLine("", "%-24s if that is intended, use --faults none,network,time,goroutines", "")
		return
	}
	if f.Race == nil && explained {
		log.printLine("", "%-24s as above; for the trace, run: %s", "", f.Reproduce)
		return
	}
	var b strings.Builder
	b.WriteByte('\n')
	const longest = 40
	for _, s := range collapseCrashLoop(f.Story[max(0, len(f.Story)-longest):]) {
		mark := ""
		if s.Wrong {
			mark = "   " + output.Bad.Paint("<- this")
		}
		fmt.Fprintf(&b, "    %8.3f s  %s%s\n", s.Seconds, oneLine(s.Text), mark)
	}
	if f.Race != nil {
		fmt.Fprintf(&b, "    %s\n", strings.Join(f.Race.Lines(mask), "\n    "))
	}
	if f.Omitted > 0 {
		fmt.Fprintf(&b, "    (without %s)\n", words.Counted(f.Omitted, "other event"))
	}
	for _, text := range append(f.Conditions, f.Details) {
		if text != "" {
			fmt.Fprintf(&b, "    %s\n", strings.ReplaceAll(output.Truncate(text), "\n", "\n      "))
		}
	}
	fmt.Fprintf(&b, "\n    again: %s\n\n", f.Reproduce)
	log.print(b.String())
}

// printVerdict prints the end of the report, or all of it as JSON, and returns an error that carries the exit code.
func (t *serviceCommand) printVerdict(e *evidence, v verdict) error {
	t.log.warn(slices.Concat(v.warnings, v.coverage.warnings)...)
	if v.code != output.ExitOK {
		t.log.warn(e.deployment.servers.redisWarnings()...)
	}
	printCoverage(t.log, v.coverage)
	if v.sent > 0 {
		t.log.printLine("sent", "%s: %s", words.Counted(v.sent, "request"), formatCounts(e.results.answers))
	}
	if len(e.results.reached) > 0 {
		t.log.printLine("reached", "%s", formatCounts(e.results.reached))
	}
	t.log.printWarnings()
	t.log.printLine(map[int]string{output.ExitOK: "holds", output.ExitFailed: "fails", output.ExitUndecided: "undecided"}[v.code], "%s", v.text)
	if t.options.json {
		return cmp.Or[error](t.out.WriteJSON(newServiceReport(e, v, t.log.warnings)), exitError(v.code))
	}
	return exitError(v.code)
}

func newServiceReport(e *evidence, v verdict, warnings []string) *serviceReport {
	verdicts := map[int]lab.Verdict{output.ExitOK: lab.Holds, output.ExitFailed: lab.Violated, output.ExitUndecided: lab.Undecided}
	r := &serviceReport{
		Verdict: verdicts[v.code].String(), Why: v.why, Routes: v.coverage.routes, CheckedRoutes: v.coverage.checked, Warnings: warnings,
		Port: e.deployment.port, StartsWithin: e.deployment.startsWithin, Settings: e.settings, Servers: e.servers, Requests: e.workload.Traits,
		Acknowledged: e.results.acknowledged, ReadBack: e.results.readBack, Tried: e.results.tried, Answers: e.results.answers, Reached: e.results.reached,
	}
	for _, route := range e.workload.Skipped {
		r.Skipped = append(r.Skipped, route.Request)
	}
	return r
}

// formatCounts formats counters, sorted by name.
func formatCounts(counters map[string]int) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(counters)) {
		all = append(all, name+" × "+words.Grouped(uint64(counters[name])))
	}
	return strings.Join(all, ", ")
}
