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

// explorable returns the systems that the explore command supports.
func (p *Program) explorable() []lab.Explorable {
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

// exploreCommand is an exploration as configured on the command line.
type exploreCommand struct {
	*common
	lab.Exploration
	name string // of the explored system
}

func newExplore(c *common, all []lab.Explorable) *cobra.Command {
	var what, from, path, trace string
	var depth, departures int
	options := lab.ExploreOptions{}
	var faults bool
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name()
	}
	situations := all[0].Situations()
	command := &cobra.Command{
		Use:   "explore",
		Short: "Try every order of a few messages, and one fault, in a small world",
		Long: `explore tries every order instead of drawing some. From a situation on, each choice of what
happens next (the next message of a link, a timer, the end of a sync) is made in every way that
the bounds allow, and a fault strikes at every place. Every path goes on until all has healed,
and is judged like a seed.

--depth is the number of choices; --departures how many of them may take something else than
what is due first, which makes late what they pass over. As many departures as choices are every
order, of which there are soon very many. Alone: a fault at every place, and nothing else.
Exit code 3: the budget ended before the paths did.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if depth < 0 || departures < 0 || options.Workers < 1 {
				return errors.New("--depth and --departures are 0 or more, --workers 1 or more")
			}
			x := exploreCommand{common: c, name: what}
			i := slices.Index(names, what)
			if i < 0 {
				return fmt.Errorf("%q cannot be explored; known are: %s", what, strings.Join(names, ", "))
			}
			if known := all[i].Situations(); !slices.Contains(known, from) {
				return fmt.Errorf("no exploration begins with %q; known are: %s", from, strings.Join(known, ", "))
			}
			if trace != "" && path == "" {
				return errors.New("--trace writes the events of one path; name it with --path, - for the order of time")
			}
			x.Exploration = all[i].Explore(from, depth, departures)
			if !faults {
				x.Bounds.Faults = nil
			}
			if path != "" {
				return x.runPath(path, trace)
			}
			line := newStatusLine(c)
			begin := time.Now()
			options.Progress = func(now *lab.Explored) {
				line.show("%s paths, %s left, %s states, %s paths/s", words.Grouped(now.Walked), words.Grouped(now.Left), words.Grouped(now.States),
					words.Grouped(uint64(float64(now.Walked)/time.Since(begin).Seconds())))
			}
			explored := lab.Explore(cmd.Context(), x.Exploration, options)
			line.clear()
			return x.report(&explored, time.Since(begin))
		},
	}
	flags := command.Flags()
	flags.StringVar(&what, c.exploreFlag(), names[0], "what happens: "+strings.Join(names, ", "))
	flags.StringVar(&from, "from", situations[0], "the `SITUATION` from which on every order is tried: "+strings.Join(situations, ", "))
	flags.IntVar(&depth, "depth", 300, "choices per path")
	flags.IntVar(&departures, "departures", 0, "choices of a path that may differ from the order of time")
	flags.Uint64Var(&options.Budget, "budget", 0, "the most paths to run (default: all within the bounds)")
	flags.BoolVar(&faults, "faults", true, "at each place of a path, let a fault strike; once per path")
	flags.BoolVar(&options.FirstFailure, "first-failure", false, "end where a path fails")
	flags.IntVar(&options.Workers, "workers", runtime.GOMAXPROCS(0), "paths to run at the same time (default: one per CPU)")
	flags.StringVar(&path, "path", "", "run this one `PATH` of the same --from, as a failure names it; - is the order of time")
	flags.StringVar(&trace, "trace", "", "with --path: write every event to this `FILE`, a line each")
	return command
}

func (p *Program) exploreFlag() string {
	if p.ExploreFlag == "" {
		return "scenario"
	}
	return p.ExploreFlag
}

// runPath runs one path and prints the result like the run command.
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
		return finish(result.Verdict, writeJSON(x.stdout, newRunJSON(&result)))
	}
	var b strings.Builder
	if result.Failure != nil {
		fmt.Fprintf(&b, "path %s: %s\n%s\n", path, bad(result.Failure.Headline()), result.Failure.Explanation)
	} else {
		fmt.Fprintf(&b, "path %s: %s\n", path, good("no violation"))
	}
	x.describeRun(&b, &result)
	_, err = io.WriteString(x.stdout, b.String())
	return finish(result.Verdict, err)
}

// report prints the result of an exploration. The error carries the exit code.
func (x *exploreCommand) report(e *lab.Explored, elapsed time.Duration) error {
	if x.json {
		return finish(e.Verdict(), writeJSON(x.stdout, x.exploredJSON(e)))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", &x.Exploration)
	for i := range e.Failures {
		f := &e.Failures[i]
		fmt.Fprintf(&b, "%s\n  again: %s\n", bad(f.Result.Failure.Headline()), x.reproduce(f.Path))
		if i+1 == maxDetailedFailures {
			break
		}
	}
	orders := words.Counted(e.Judged, "order")
	switch e.Verdict() {
	case lab.Holds:
		fmt.Fprintf(&b, "%s: %s\n", orders, good("no violation"))
	case lab.Violated:
		fmt.Fprintf(&b, "%s\n", bad(fmt.Sprintf("%s of %s violated", words.Grouped(e.Failed), orders)))
	case lab.Undecided:
		fmt.Fprintf(&b, "%s: no violation so far, %s left\n", orders, words.Grouped(e.Left))
	}
	seconds := max(elapsed.Seconds(), 1e-9)
	fmt.Fprintf(&b, "  states       %s distinct, in %s paths; %s of them met a state that was known\n", words.Grouped(e.States), words.Grouped(e.Walked), words.Grouped(e.Joined))
	fmt.Fprintf(&b, "  speed        %s paths/s, %s states/s, %s events/s\n",
		words.Grouped(uint64(float64(e.Walked)/seconds)), magnitude(float64(e.States)/seconds), magnitude(float64(e.Events)/seconds))
	b.WriteString("  reached      in so many of the orders:\n")
	for _, p := range e.Probes {
		fmt.Fprintf(&b, "    %8s   %s\n", words.Grouped(p.Seeds), p.Name)
	}
	_, err := io.WriteString(x.stdout, b.String())
	return finish(e.Verdict(), err)
}

// reproduce returns the command that reruns a path.
func (x *exploreCommand) reproduce(path explore.Path) string {
	calm := ""
	if len(x.Bounds.Faults) == 0 {
		calm = " --faults=false"
	}
	return fmt.Sprintf("%s explore --%s %s --from %s --depth %d%s --path %s", x.Program.Name, x.exploreFlag(), x.name, x.From, x.Bounds.Depth, calm, path)
}

// exploredJSON returns the JSON result. The key for the system's name is the name of its flag.
func (x *exploreCommand) exploredJSON(e *lab.Explored) map[string]any {
	reached := make(map[string]uint64)
	for _, p := range e.Probes {
		reached[p.Name] = p.Seeds
	}
	failures := make([]exploredFailureJSON, 0, len(e.Failures))
	for i := range e.Failures {
		f := e.Failures[i].Result.Failure
		failures = append(failures, exploredFailureJSON{
			Path: e.Failures[i].Path.String(), Kind: string(f.Kind), Name: f.Name, Explanation: f.Explanation, Reproduce: x.reproduce(e.Failures[i].Path),
		})
	}
	return map[string]any{
		x.exploreFlag(): x.name, "from": x.From, "depth": x.Bounds.Depth, "departures": x.Bounds.Departures,
		"faults":  len(x.Bounds.Faults) > 0, // one at each place
		"verdict": e.Verdict().String(),
		"paths":   e.Walked, // "orders" counts those that were run to the end and checked
		"orders":  e.Judged,
		"states":  e.States, // distinct
		"left":    e.Left,   // paths not run because of the budget
		"failed":  e.Failed, "reached": reached, "failures": failures,
	}
}

type exploredFailureJSON struct {
	Path        string `json:"path"`
	Kind        string `json:"kind"`
	Name        string `json:"name"`
	Explanation string `json:"explanation"`
	Reproduce   string `json:"reproduce"`
}
