package command

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/explore"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// explorableSystems returns the systems that the explore command supports.
func (p *Program) explorableSystems() []lab.Explorable {
	if p.Explorable != nil {
		return p.Explorable
	}
	var all []lab.Explorable
	for _, s := range p.Systems {
		if x, ok := s.(lab.Explorable); ok && len(x.Situations()) > 0 {
			all = append(all, x)
		}
	}
	return all
}

// exploreCommand holds the settings of the explore command, which tries every order of a few events.
type exploreCommand struct {
	*commandState
	lab.Exploration
	name string // name of the explored system
}

const exploreHelp = `explore tests event orders exhaustively instead of at random. It runs until the coverage probe
given by --from is reached. From there it tries every choice of the next event (a message delivery,
a timer or the end of a sync) within the bounds, and injects a fault before each choice. Each
sequence of choices, called a path, is run to the end and checked like any other run.

--depth limits the number of choices in a path. --reorderings limits how many of them may pick an
event other than the next one due, which delays the skipped events. With the default of 0, only the
position of the fault varies. Set it equal to --depth to try every order; the number of paths grows
exponentially.

The exit code is 3 if --budget ran out before all paths were run.`

func newExploreCommand(c *commandState, all []lab.Explorable) *cobra.Command {
	var what, from, path, trace string
	var depth, reorderings int
	options := lab.ExploreOptions{}
	var faults bool
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name()
	}
	situations := all[0].Situations()
	command := &cobra.Command{
		Use:   "explore",
		Short: "Exhaustively test event orders and single faults in a small cluster",
		Long:  exploreHelp,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if depth < 0 || reorderings < 0 || options.Workers < 1 {
				return fmt.Errorf("--depth and --reorderings must not be negative and --workers must be at least 1, got %d, %d and %d",
					depth, reorderings, options.Workers)
			}
			x := exploreCommand{commandState: c, name: what}
			i := slices.Index(names, what)
			if i < 0 {
				return fmt.Errorf("invalid --%s %q (known: %s)", c.exploreFlagName(), what, strings.Join(names, ", "))
			}
			if known := all[i].Situations(); !slices.Contains(known, from) {
				return fmt.Errorf("invalid --from %q (known: %s)", from, strings.Join(known, ", "))
			}
			if trace != "" && path == "" {
				return errors.New("--trace requires --path; use --path - for the default order")
			}
			x.Exploration = all[i].Explore(from, depth, reorderings)
			if !faults {
				x.Bounds.Faults = nil
			}
			if path != "" {
				return x.runPath(path, trace)
			}
			line := newStatusLine(c)
			begin := time.Now()
			options.Progress = func(now *lab.ExploreResult) {
				line.show("%s paths, %s left, %s states, %s paths/s", words.Grouped(now.Walked), words.Grouped(now.Left), words.Grouped(now.States),
					words.Grouped(uint64(float64(now.Walked)/time.Since(begin).Seconds())))
			}
			explored := lab.Explore(cmd.Context(), x.Exploration, options)
			line.clear()
			return x.report(&explored, time.Since(begin))
		},
	}
	flags := command.Flags()
	flags.StringVar(&what, c.exploreFlagName(), names[0], "`NAME` of the scenario to explore: "+strings.Join(names, ", "))
	flags.StringVar(&from, "from", situations[0], "start exploring at this coverage `PROBE`: "+strings.Join(situations, ", "))
	flags.IntVar(&depth, "depth", 300, "maximum number of choices in a path")
	flags.IntVar(&reorderings, "reorderings", 0, "maximum number of choices in a path that deviate from the default order")
	flags.Uint64Var(&options.Budget, "budget", 0, "maximum number of paths to run (default: no limit)")
	flags.BoolVar(&faults, "faults", true, "inject one fault per path, at every possible position")
	flags.BoolVar(&options.FirstFailure, "first-failure", false, "stop at the first failing path")
	flags.IntVar(&options.Workers, "workers", runtime.GOMAXPROCS(0), "number of paths to run in parallel")
	flags.StringVar(&path, "path", "", "run only this `PATH`, as printed for a failure; - is the default order")
	flags.StringVar(&trace, "trace", "", "with --path, write one line per event to `FILE`")
	return command
}

func (p *Program) exploreFlagName() string {
	if p.ExploreFlag == "" {
		return "scenario"
	}
	return p.ExploreFlag
}

// runPath runs the single order of events given by --path, and prints the result like the run command.
func (x *exploreCommand) runPath(text, trace string) error {
	path, err := explore.ParsePath(text)
	if err != nil {
		return err
	}
	var result lab.Result
	err = withTraceFile(trace, func(trace func(line string)) error {
		result, err = x.RunPath(path, lab.Options{Trace: trace})
		return err
	})
	if err != nil {
		return err
	}
	if x.json {
		return exitWithVerdict(result.Verdict, writeJSON(x.stdout, newRunJSON(&result)))
	}
	var b strings.Builder
	if result.Failure != nil {
		fmt.Fprintf(&b, "path %s: %s\n%s\n", path, inBoldRed(result.Failure.Headline()), result.Failure.Explanation)
	} else {
		fmt.Fprintf(&b, "path %s: %s\n", path, inGreen("no violation"))
	}
	x.describeRun(&b, &result)
	_, err = io.WriteString(x.stdout, b.String())
	return exitWithVerdict(result.Verdict, err)
}

// report prints the result of an exploration. The error carries the exit code.
func (x *exploreCommand) report(e *lab.ExploreResult, elapsed time.Duration) error {
	if x.json {
		return exitWithVerdict(e.Verdict(), writeJSON(x.stdout, x.resultJSON(e)))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", &x.Exploration)
	for i := range e.Failures {
		f := &e.Failures[i]
		fmt.Fprintf(&b, "%s\n  reproduce   %s\n", inBoldRed(f.Result.Failure.Headline()), x.reproduceCommand(f.Path))
		if i+1 == maxDetailedFailures {
			break
		}
	}
	orders := words.Counted(e.Judged, "order")
	switch e.Verdict() {
	case lab.Holds:
		fmt.Fprintf(&b, "%s: %s\n", orders, inGreen("no violation"))
	case lab.Violated:
		fmt.Fprintf(&b, "%s\n", inBoldRed(fmt.Sprintf("%s of %s failed", words.Grouped(e.Failed), orders)))
	case lab.Undecided:
		fmt.Fprintf(&b, "%s: no violation so far, %s paths left to explore\n", orders, words.Grouped(e.Left))
	}
	seconds := max(elapsed.Seconds(), 1e-9)
	fmt.Fprintf(&b, "  states       %s distinct, in %s paths; %s paths ended early at a state already visited\n", words.Grouped(e.States), words.Grouped(e.Walked), words.Grouped(e.Joined))
	fmt.Fprintf(&b, "  speed        %s paths/s, %s states/s, %s events/s\n",
		words.Grouped(uint64(float64(e.Walked)/seconds)), formatRate(float64(e.States)/seconds), formatRate(float64(e.Events)/seconds))
	b.WriteString("  probes       number of orders that reached each coverage probe:\n")
	for _, p := range e.Probes {
		fmt.Fprintf(&b, "    %8s   %s\n", words.Grouped(p.Seeds), p.Name)
	}
	_, err := io.WriteString(x.stdout, b.String())
	return exitWithVerdict(e.Verdict(), err)
}

// reproduceCommand returns the command line that reruns one explored order of events.
func (x *exploreCommand) reproduceCommand(path explore.Path) string {
	noFaults := ""
	if len(x.Bounds.Faults) == 0 {
		noFaults = " --faults=false"
	}
	return fmt.Sprintf("%s explore --%s %s --from %s --depth %d%s --path %s", x.Program.Name, x.exploreFlagName(), x.name, x.From, x.Bounds.Depth, noFaults, path)
}

// resultJSON returns the result of an exploration for --json. The system's name is stored under the name of the flag
// that selects it (Program.ExploreFlag).
func (x *exploreCommand) resultJSON(e *lab.ExploreResult) map[string]any {
	reached := make(map[string]uint64)
	for _, p := range e.Probes {
		reached[p.Name] = p.Seeds
	}
	failures := make([]failedPathJSON, 0, len(e.Failures))
	for i := range e.Failures {
		f := e.Failures[i].Result.Failure
		failures = append(failures, failedPathJSON{
			Path: e.Failures[i].Path.String(), Kind: string(f.Kind), Name: f.Name, Explanation: f.Explanation, Reproduce: x.reproduceCommand(e.Failures[i].Path),
		})
	}
	return map[string]any{
		x.exploreFlagName(): x.name, "from": x.From, "depth": x.Bounds.Depth, "departures": x.Bounds.Departures,
		"faults":  len(x.Bounds.Faults) > 0, // whether a fault was tried before each choice
		"verdict": e.Verdict().String(),
		"paths":   e.Walked, // "orders" counts those that were run to the end and checked
		"orders":  e.Judged,
		"states":  e.States, // distinct
		"left":    e.Left,   // paths not run because of the budget
		"failed":  e.Failed, "reached": reached, "failures": failures,
	}
}

type failedPathJSON struct {
	Path        string `json:"path"`
	Kind        string `json:"kind"`
	Name        string `json:"name"`
	Explanation string `json:"explanation"`
	Reproduce   string `json:"reproduce"`
}
