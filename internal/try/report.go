package try

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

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

// addSweepCounts adds the response and probe counts of a sweep to r.
func (r *serviceReport) addSweepCounts(s *lab.SweepResult) {
	for _, p := range s.Probes {
		r.Reached[p.Name] += int(p.Count)
	}
	for _, o := range s.Outcomes {
		r.Answers[o.Name] += int(o.Count)
	}
}

// printFaultResult prints the result for one fault group. It omits the trace if a failure of the same rule has
// already been explained.
func (t *serviceCommand) printFaultResult(result *faultResult) {
	f, faults := result.Failure, faultGroupNamed(result.Faults).description
	if result.Verdict == lab.Undecided.String() {
		t.printLine("", "%-24s %s: %s", faults, output.Unsure.Paint("undecided"), result.Why)
		return
	}
	if f == nil {
		t.printLine("", "%-24s %s, %s", faults, output.Good.Paint("holds"), words.Counted(result.Runs, "run"))
		return
	}
	t.printLine("", "%-24s %s", faults, output.Bad.Paint(oneLine(f.Text)))
	if f.KeepsNothing {
		t.printLine("", "%-24s if that is intended, use --faults none,network,time,goroutines", "")
		return
	}
	if f.Race == nil && t.isFailureAlreadyReported(result.Faults, f.Rule) {
		t.printLine("", "%-24s as above; for the trace, run: %s", "", f.Reproduce)
		return
	}
	if t.json {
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
		fmt.Fprintf(&b, "    %s\n", strings.Join(f.Race.Lines(t.secrets.Mask), "\n    "))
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
	_, _ = fmt.Fprint(t.out, b.String())
}

// reproCommand returns the command that reproduces a failure.
func (t *serviceCommand) reproCommand(faults string, seed uint64) string {
	return output.ShellCommand(output.Self(), t.commandLine(faults, seed))
}

// commandLine returns the arguments that repeat this command with the given values of --faults and --seed.
func (t *serviceCommand) commandLine(faults string, seed uint64) (line []string) {
	omitted := []string{"faults", "seed", "write-test", "json", "verbose"}
	if seed != 0 && faults != racesGroup {
		omitted = append(omitted, "seeds", "for")
	}
	t.flags.Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			if !slices.Contains(omitted, f.Name) {
				line = append(line, "--"+f.Name, value)
			}
		}
	})
	if faults != "" {
		line = append(line, "--faults", faults)
	}
	if seed != 0 {
		line = append(line, "--seed", fmt.Sprint(seed))
	}
	return slices.Concat(line, []string{t.pkg}, t.arguments)
}

// formatCounts formats counters, sorted by name.
func formatCounts(counters map[string]int) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(counters)) {
		all = append(all, name+" × "+words.Grouped(uint64(counters[name])))
	}
	return strings.Join(all, ", ")
}
