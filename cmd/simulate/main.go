// Command simulate runs the store in a simulated world for many seeds and checks its guarantees. Most subcommands
// come from netsim/lab/command; judge and convert come from internal/judgecmd.
//
// # Reading order
//
//	main.go, version.go     the program and the statistics of a sweep; its version
//	tables.go, cost.go      listing rules and scenarios; measuring the cost of rules
//	replaynode.go           replaying a recorded node
//	replaynode_state.go     its state at a given time, and the text output
//	replaynode_requests.go  tracing its requests
package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/judgecmd"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

func main() {
	if len(os.Args) == 2 && os.Args[1] == "--version" { // accept the conventional flag too
		os.Args[1] = "version"
	}
	os.Exit(command.Main(command.Program{
		Name:  "simulate",
		Short: "Run the store in a simulated world and judge it",
		Long: `simulate runs the code of the store, unchanged, in a simulated world of crashes,
partitions, lost messages and wrong clocks, and checks what its clients saw.

Alone it sweeps 1,000 fresh seeds. The same seed is the same run, everywhere. A seed that
fails is written as a capsule: a text file that replay runs again and shrink makes small.`,
		Systems: append(kvsim.Systems(), kvsim.Swarm()), Find: kvsim.Find, FindHelp: `; or a mix, see "simulate scenarios"`,
		Explorable: kvsim.Reshards(), ExploreFlag: "reshard",
		Judge: kvsim.Linearizability, JudgeHelp: "judge linearizability too, which the store does not promise",
		Figures: func() command.Figures { return &sweepStats{} },
		Draw: func(w io.Writer, system lab.System, seed uint64) error {
			return kvsim.Visualize(w, system, seed)
		},
		More: []*cobra.Command{
			newRules(), newScenarios(), judgecmd.NewJudge(command.Exit), judgecmd.NewConvert(command.Exit),
			newReplayNode(), newVersion(),
		},
	}))
}

// sweepStats collects the store's statistics.
type sweepStats struct{ kvsim.Stats }

// Add implements command.Figures.
func (f *sweepStats) Add(r *lab.Result) { f.Stats.Add(kvsim.StatsOf(r)) }

// Lines implements command.Figures.
func (f *sweepStats) Lines() string {
	s, b := &f.Stats, &strings.Builder{}
	share := func(n uint64) string { return percent(n, s.Operations) }
	fmt.Fprintf(b, "  operations   %s   at once %s   waited %s   proxied %s   refused %s   unknown %s   unanswered %s   (forwarded %s)\n",
		words.Grouped(s.Operations), share(s.AtOnce), share(s.Waited), share(s.Proxied), share(s.Refused),
		share(s.Unknown), share(s.Unanswered), share(s.Forwarded))
	if s.Admin > 0 {
		share := func(n uint64) string { return percent(n, s.Admin) }
		fmt.Fprintf(b, "  requests     %s of those who run the store   done %s   declined %s   refused %s   unknown or unfinished %s   (%s withheld)\n",
			words.Grouped(s.Admin), share(s.AdminDone), share(s.AdminDeclined), share(s.AdminRefused), share(s.AdminUnknown), words.Grouped(s.AdminWithheld))
	}
	if s.Lost > 0 {
		fmt.Fprintf(b, "  writes       %s   %s lost with every copy: of those nothing is asked any more\n", words.Grouped(s.Writes), words.Grouped(s.Lost))
	}
	fmt.Fprintf(b, "  faults       %s   %s of the operations overlapped one   (%s touched nothing)\n",
		words.Grouped(s.Faults), share(s.Overlapping), words.Grouped(s.Idle))
	return b.String()
}

// percent formats a fraction as a percentage. A nonzero part is never shown as 0 %.
func percent(part, whole uint64) string {
	switch {
	case whole == 0 || part == 0:
		return "0 %"
	case part*100 < whole:
		return "<1 %"
	default:
		return fmt.Sprintf("%d %%", part*100/whole)
	}
}
