// Package command builds a command-line program for a set of systems. The program runs single seeds, sweeps and
// hunts, replays and shrinks capsules, and explores orders of events.
//
//	func main() {
//		system, err := lab.New(plan)
//		…
//		os.Exit(command.Main(command.Program{Name: "simulate", Systems: []lab.System{system}}))
//	}
//
// # Reading order
//
//	program.go, root.go        Program and exit codes; shared flags
//	run.go, sweep.go, hunt.go  one seed and its trace; many seeds (--seeds, --part); fresh seeds of all systems
//	merge.go                   the JSON result of a sweep; merging results and finding missing parts
//	replay.go, shrink.go       replaying and shrinking a capsule
//	explain.go, inspect.go     a capsule's failure trace and picture; its state at one moment
//	explore.go, capsule.go     exhaustive exploration; reading and writing capsule files
//	heap.go                    the garbage collector's settings during a sweep
//	report.go, progress.go     reports of runs and sweeps; the progress line
//	review.go                  a system's review of a whole sweep, and its tables (--show)
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Exit codes.
const (
	ExitHolds     = 0
	ExitViolated  = 1 // a violation, or a panic of the machine
	ExitUsage     = 2 // bad usage or input
	ExitUndecided = 3 // no violation, but the verdict is not complete either
)

// Program describes a command-line program. Name and Systems are required.
type Program struct {
	Name    string // command name
	Short   string // one-line description
	Long    string // long description, without the exit codes
	Systems []lab.System
	// Find looks up a system by name. Set it if there are systems besides those in Systems.
	Find     func(name string) (lab.System, error)
	FindHelp string // appended to the help of --scenario, which lists only the first few names
	// Parameters are flags that adjust the selected system. --nodes 9 appends "+nodes=9" to the name that Find receives.
	// The resulting system must have a name that Find accepts, so that its capsules can be replayed.
	Parameters []Parameter
	// ParameterScenario, if set, replaces the default of --scenario when one of Parameters is given.
	ParameterScenario string
	// SweepScenario, if set, replaces the default of --scenario in a sweep of more than one seed, unless the flag Judge
	// or one of Parameters is given.
	SweepScenario string
	// Explorable lists the systems for the explore command. Nil means those in Systems that support it.
	Explorable []lab.Explorable
	// ExploreFlag is the name of the explore command's flag that selects a system from Explorable. The default is
	// "scenario".
	ExploreFlag string
	// Judge names an optional extra check and the flag that enables it; see lab.OptionalChecker. JudgeHelp is the
	// flag's help text.
	Judge, JudgeHelp string
	// Figures, if not nil, returns a collector of system-specific statistics.
	Figures func() Stats
	// Draw, if not nil, renders an HTML page for the run of a seed.
	Draw func(w io.Writer, system lab.System, seed uint64) error
	// ProblemHeadings maps the name of a lab.ReviewSection to a sentence that introduces its exceeded limits and missed
	// coverage goals.
	ProblemHeadings map[string]string
	// More holds additional commands. Their errors are reported as usage or input errors, unless they come from Exit.
	More []*cobra.Command
}

// Parameter is a flag of the commands that run seeds. See Program.Parameters.
type Parameter struct{ Name, Help string }

// Stats collects statistics of a run or a sweep.
type Stats interface {
	Add(r *lab.Result)
	// Lines returns the statistics as newline-terminated lines of text.
	Lines() string
}

// Summarizer is implemented by Stats that can describe a sweep in plain words. The sweep command then prints Summary,
// and Lines only with --verbose.
type Summarizer interface {
	// Summary returns what the runs tested and checked, as newline-terminated lines of text.
	Summary() string
}

// Main runs the command line of the process and returns its exit code.
func Main(p Program) int {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(800) // runs have small heaps, so frequent collections would cost a fifth of the speed
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	return p.Run(ctx, os.Args[1:], os.Stdout, os.Stderr)
}

// Run runs the program with the given arguments and output streams, and returns the exit code.
func (p Program) Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	command := newRootCommand(&p, stdout, stderr)
	command.SetArgs(args)
	command, err := command.ExecuteContextC(ctx)
	var end exitError
	switch {
	case err == nil:
		return ExitHolds
	case errors.As(err, &end):
		return end.code
	}
	// Any other error concerns the command line or a file named on it.
	_, _ = fmt.Fprintf(stderr, "%s: %s\n", p.Name, trimPackagePrefixes(err))
	_, _ = fmt.Fprintf(stderr, "Run '%s --help' for usage.\n", command.CommandPath())
	return ExitUsage
}

// Exit returns an error that ends the program with the given code. The command must already have printed the reason.
func Exit(code int) error { return exitError{code} }

// exitError is an error that ends the program with an exit code. The reason has already been printed.
type exitError struct{ code int }

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", e.code) }

// trimPackagePrefixes returns the text of err without package names, which mean nothing to a user.
func trimPackagePrefixes(err error) string {
	text := err.Error()
	for _, name := range []string{"kvsim: ", "netsim: ", "lab: "} {
		text = strings.ReplaceAll(text, name, "")
	}
	return text
}

// findSystem returns the system with the given name.
func (p *Program) findSystem(name string) (lab.System, error) {
	if p.Find != nil {
		return p.Find(name)
	}
	names := make([]string, len(p.Systems))
	for i, s := range p.Systems {
		if names[i] = s.Name(); names[i] == name {
			return s, nil
		}
	}
	return nil, fmt.Errorf("unknown scenario %q (known: %s)", name, strings.Join(names, ", "))
}

// newStats returns a new statistics collector, which may be a no-op.
func (p *Program) newStats() Stats {
	if p.Figures == nil {
		return noStats{}
	}
	return p.Figures()
}

type noStats struct{}

func (noStats) Add(*lab.Result) {}
func (noStats) Lines() string   { return "" }
