// Command simulate runs the store in a simulated world for many seeds and checks its guarantees. Most subcommands
// come from netsim/lab/command; judge and convert come from internal/judgecmd.
//
// # Reading order
//
//	main.go, version.go      the program and the statistics of a sweep; its version
//	list_rules_scenarios.go  the commands that list rules and scenarios
//	rule_cost.go             measuring the time spent in each rule
//	replaynode.go            replaying a recorded node
//	replaynode_state.go      its state at a given time, and the text output
//	replaynode_requests.go   tracing its requests
package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/judgecmd"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

func main() {
	if len(os.Args) == 2 && os.Args[1] == "--version" { // accept the conventional flag too
		os.Args[1] = "version"
	}
	os.Exit(command.Main(command.Program{
		Name:  "simulate",
		Short: "Test the store under simulated faults",
		Long: `simulate runs the store's unmodified code under simulated crashes, partitions, message loss and
clock skew, and checks its invariants and the responses that clients received.

A seed determines every random choice in a run, so it gives the same run on every computer. Without
a command, simulate runs 1,000 random seeds of the scenario swarm, which covers every guarantee.
"simulate --seed 7" runs one seed of the scenario standard, or of the one that --scenario names.
A failing run is saved as a capsule, a text file that "simulate replay" reruns and "simulate shrink"
minimizes.`,
		Systems: append(slices.DeleteFunc(kvsim.Systems(), kvsim.IsHeavy), kvsim.Swarm()), Find: kvsim.Find, FindHelp: ` (see "simulate scenarios")`,
		SweepScenario: invariants.SwarmName, ParameterScenario: "mixed", Parameters: []command.Parameter{
			{Name: "nodes", Help: "run a mixed scenario (by default \"mixed\") on `N` nodes"},
			{Name: "shards", Help: "run a mixed scenario on `N` shards (default: keep the size of its shards)"},
			{Name: "regions", Help: "divide the nodes of a mixed scenario into `N` distant regions, one of which fails"},
		},
		Explorable: invariants.Reshards(), ExploreFlag: "reshard",
		Judge: invariants.Linearizability, JudgeHelp: "also check linearizability, which plain reads and writes do not guarantee",
		TableAliases: map[string]string{"excuses": "exemptions"},
		Figures:      func() command.Stats { return &sweepStats{} },
		Draw: func(w io.Writer, system lab.System, seed uint64) error {
			return invariants.Visualize(w, system, seed)
		},
		More: []*cobra.Command{
			newRulesCommand(), newScenariosCommand(), judgecmd.NewJudgeCommand(command.Exit), judgecmd.NewConvertCommand(command.Exit),
			newReplayNodeCommand(), newVersionCommand(),
		},
	}))
}

// sweepStats sums the statistics of the simulated store, such as operations and faults, over the runs of many seeds.
type sweepStats struct{ shell.Stats }

// Add implements command.Stats.
func (f *sweepStats) Add(r *lab.Result) { f.Stats.Add(shell.StatsOf(r)) }

// Lines implements command.Stats.
func (f *sweepStats) Lines() string {
	s, b := &f.Stats, &strings.Builder{}
	share := func(n uint64) string { return formatPercent(n, s.Operations) }
	fmt.Fprintf(b, "  operations   %s: %s succeeded, %s rejected, %s with unknown outcome, %s timed out\n",
		words.Grouped(s.Operations), share(s.AtOnce+s.Waited+s.Proxied), share(s.Refused), share(s.Unknown), share(s.Unanswered))
	if s.Waited+s.Proxied+s.Forwarded > 0 { // the mixed scenarios do not count these
		fmt.Fprintf(b, "               %s waited for an earlier write, %s read from another replica, %s were forwarded to another node\n",
			share(s.Waited), share(s.Proxied), share(s.Forwarded))
	}
	if s.Mixed > 0 {
		fmt.Fprintf(b, "  liveness     %s of %s mixed operations had to succeed\n", formatPercent(s.MustSucceed, s.Mixed), words.Grouped(s.Mixed))
	}
	if s.Admin > 0 {
		share := func(n uint64) string { return formatPercent(n, s.Admin) }
		fmt.Fprintf(b, "  admin        %s requests: %s succeeded, %s declined by consensus, %s rejected before consensus, %s unknown or unfinished (%s more were not sent)\n",
			words.Grouped(s.Admin), share(s.AdminDone), share(s.AdminDeclined), share(s.AdminRefused), share(s.AdminUnknown), words.Grouped(s.AdminWithheld))
	}
	if s.Lost > 0 {
		fmt.Fprintf(b, "  writes       %s, of which %s were not checked because faults destroyed all their copies\n", words.Grouped(s.Writes), words.Grouped(s.Lost))
	}
	fmt.Fprintf(b, "  faults       %s injected, overlapping %s of the operations (%s more had no effect)\n",
		words.Grouped(s.Faults), share(s.Overlapping), words.Grouped(s.Idle))
	return b.String()
}

// formatPercent formats a fraction as a percentage. A nonzero part is never shown as 0 %.
func formatPercent(part, whole uint64) string {
	switch {
	case whole == 0 || part == 0:
		return "0 %"
	case part*100 < whole:
		return "<1 %"
	default:
		return fmt.Sprintf("%d %%", part*100/whole)
	}
}
