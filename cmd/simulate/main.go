// Command simulate runs the store in a simulated world for many seeds and checks its guarantees. Most subcommands
// come from netsim/lab/command; judge and convert come from internal/judgecmd.
//
// # Reading order
//
//	main.go, version.go      the program; its version
//	summary.go               the summary and the statistics of a sweep
//	list_rules_scenarios.go  the commands that list rules and scenarios
//	rule_cost.go             measuring the time spent in each rule
//	replaynode.go            replaying a recorded node
//	replaynode_state.go      its state at a given time, and the text output
//	replaynode_requests.go   tracing its requests
package main

import (
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/judgecmd"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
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
		Systems:           append(slices.DeleteFunc(kvsim.Systems(), kvsim.IsHeavy), kvsim.Swarm()),
		Find:              kvsim.Find,
		FindHelp:          ` (see "simulate scenarios")`,
		SweepScenario:     invariants.SwarmName,
		ParameterScenario: "mixed",
		Parameters: []command.Parameter{
			{Name: "nodes", Help: "run a mixed scenario (by default \"mixed\") on `N` nodes"},
			{Name: "shards", Help: "run a mixed scenario on `N` shards (default: keep the size of its shards)"},
			{Name: "regions", Help: "divide the nodes of a mixed scenario into `N` distant regions, one of which fails"},
		},
		Explorable:  invariants.Reshards(),
		ExploreFlag: "reshard",
		Judge:       invariants.Linearizability,
		JudgeHelp:   "also check linearizability, which plain reads and writes do not guarantee",
		Figures:     func() command.Stats { return newSweepStats() },
		ProblemHeadings: map[string]string{
			"pairs":  "the runs never tested these combinations of features and faults; sweep more seeds",
			"effort": "the store did much more work, or was much slower, than in the last release",
		},
		Draw: func(w io.Writer, system lab.System, seed uint64) error {
			return invariants.Visualize(w, system, seed)
		},
		More: []*cobra.Command{
			newRulesCommand(), newScenariosCommand(), judgecmd.NewJudgeCommand(command.Exit), judgecmd.NewConvertCommand(command.Exit),
			newReplayNodeCommand(), newVersionCommand(),
		},
	}))
}
