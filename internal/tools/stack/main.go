//go:build !js && !wasip1

// Command stack runs kvnode and the Go client in the simulator, and checks them with the oracle; see package stack. It
// has the subcommands of simulate, and must run inside the checkout, from which it builds the programs.
//
//	go run ./internal/tools/stack sweep --seeds 1..100
//
// If PLANT names an edit file of package planted, the programs are built with that bug.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/stack"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

func main() {
	status, err := run()
	if err != nil {
		fmt.Fprintln(os.Stderr, "stack:", err)
	}
	os.Exit(status)
}

func run() (status int, err error) {
	var flags []string
	if edit := os.Getenv("PLANT"); edit != "" {
		dir, err := os.MkdirTemp("", "stack-")
		if err != nil {
			return command.ExitUsage, err
		}
		defer func() { _ = os.RemoveAll(dir) }() // it is only a temporary directory
		overlay, err := planted.Overlay(".", edit, dir)
		if err != nil {
			return command.ExitUsage, err
		}
		flags = []string{"-overlay", overlay}
	}
	if os.Getenv("GOGC") == "" { // the programs' code makes the heap too large for the default of package command
		if err := os.Setenv("GOGC", "100"); err != nil {
			return command.ExitUsage, err
		}
	}
	programs := stack.Build(context.Background(), flags...)
	programs.Node = orExit(programs.Node)
	programs.App = orExit(programs.App)
	programs.Released = orExit(programs.Released)
	return command.Main(command.Program{
		Name:  "stack",
		Short: "Test kvnode and the Go client under simulated faults",
		Long: `stack runs real kvnode processes and the real Go client in the simulator, under the mixed workload
and the swarm's faults, and checks what the client returns. The scenario stack mixes the others:
stack-basic, stack-shards, stack-secure, stack-replace, stack-upgrade, stack-outages,
stack-patterns, stack-reuse, stack-rollout, stack-balancer, stack-cancel and stack-jobs.`,
		Systems: []lab.System{stack.Swarm(programs)},
		Find:    func(name string) (lab.System, error) { return stack.Find(programs, name) },
		Figures: func() command.Stats { return new(stats) },
	}), nil
}

// orExit ends the process if a program cannot be built, instead of leaving every seed undecided.
func orExit(build func() (*program.Program, error)) func() (*program.Program, error) {
	return func() (*program.Program, error) {
		p, err := build()
		if err != nil {
			fmt.Fprintln(os.Stderr, "stack:", err)
			os.Exit(command.ExitUsage)
		}
		return p, nil
	}
}

// stats sums the counters of runs.
type stats struct{ tally lab.Tally }

// Add implements command.Stats.
func (s *stats) Add(r *lab.Result) { s.tally.Add(r.Tally) }

// Lines implements command.Stats.
func (s *stats) Lines() string {
	var b strings.Builder
	for _, name := range stack.Counts() {
		fmt.Fprintf(&b, "  %11s  %s\n", words.Grouped(s.tally.At(name, 0)), name)
	}
	return b.String()
}
