// Package command makes a command line of systems: it runs, sweeps and hunts for
// seeds, replays and shrinks capsules, and explores orders.
//
//	func main() {
//		system, err := lab.New(plan)
//		…
//		os.Exit(command.Main(command.Program{Name: "simulate", Systems: []lab.System{system}}))
//	}
//
// # Reading order
//
//	program.go, root.go        Program and exit codes; the flags that all commands share
//	run.go, sweep.go, hunt.go  one seed and its trace; many seeds (--seeds, --part); fresh seeds of all systems
//	merge.go                   the JSON of a sweep; merge, which adds such results up and finds missing parts
//	replay.go, shrink.go       a capsule again; a capsule made small
//	explain.go, inspect.go     its story and its picture; what is inside at one moment
//	explore.go, capsule.go     every order; where the capsules of failures are written, and their names
//	report.go, progress.go     the report of a run or sweep, the command to reproduce it; the progress line
//	review.go                  what a system says of a whole sweep, and its tables (--show)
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

// Program is a command line. Name and Systems are required.
type Program struct {
	Name    string // as people type it
	Short   string // what it does, in a line
	Long    string // and in some more, without the exit codes
	Systems []lab.System
	// Find returns the system of a name, where there are more than Systems; nil: there are not.
	Find     func(name string) (lab.System, error)
	FindHelp string // follows the names in the help of --scenario
	// Explorable are those of which every order can be tried; nil: the systems that can.
	Explorable []lab.Explorable
	// ExploreFlag chooses one of them; default: "scenario".
	ExploreFlag string
	// Judge is one more judge that a flag of this name adds, see lab.Judged.
	Judge, JudgeHelp string
	// Figures makes what counts what the systems say beyond a lab.Result; nil: nothing.
	Figures func() Figures
	// Draw writes a page about a seed that was run; nil: there is no such page.
	Draw func(w io.Writer, system lab.System, seed uint64) error
	// More are further commands. An error that they return is about the command line or a file, unless it is an Exit.
	More []*cobra.Command
}

// Figures are counts of a run or a sweep.
type Figures interface {
	Add(r *lab.Result)
	// Lines are for people, each with its end.
	Lines() string
}

// Main runs the command line of the process and returns its exit code.
func Main(p Program) int {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(800) // a run needs few megabytes: collecting them all the time costs a fifth of the speed
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // the second Ctrl-C kills
	return p.Run(ctx, os.Args[1:], os.Stdout, os.Stderr)
}

// Run is the program without its process.
func (p Program) Run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	command := newRoot(&p, stdout, stderr)
	command.SetArgs(args)
	command, err := command.ExecuteContextC(ctx)
	var end exit
	switch {
	case err == nil:
		return ExitHolds
	case errors.As(err, &end):
		return end.code
	}
	// Whatever else goes wrong is about the command line or a file that it names.
	_, _ = fmt.Fprintf(stderr, "%s: %s\n", p.Name, trimPackagePrefixes(err))
	_, _ = fmt.Fprintf(stderr, "Run '%s --help' for usage.\n", command.CommandPath())
	return ExitUsage
}

// Exit is the error of a command that ends with a code, and has printed why.
func Exit(code int) error { return exit{code} }

// exit ends the program with a code; the report has been printed already.
type exit struct{ code int }

func (e exit) Error() string { return fmt.Sprintf("exit code %d", e.code) }

// trimPackagePrefixes is an error without the names of the packages that it comes from, which tell a user nothing.
func trimPackagePrefixes(err error) string {
	text := err.Error()
	for _, name := range []string{"kvsim: ", "netsim: ", "lab: "} {
		text = strings.ReplaceAll(text, name, "")
	}
	return text
}

// find returns the system of a name.
func (p *Program) find(name string) (lab.System, error) {
	if p.Find != nil {
		return p.Find(name)
	}
	names := make([]string, len(p.Systems))
	for i, s := range p.Systems {
		if names[i] = s.Name(); names[i] == name {
			return s, nil
		}
	}
	return nil, fmt.Errorf("no scenario is named %q; known are: %s", name, strings.Join(names, ", "))
}

// figures are new counts, which may be none.
func (p *Program) figures() Figures {
	if p.Figures == nil {
		return noFigures{}
	}
	return p.Figures()
}

type noFigures struct{}

func (noFigures) Add(*lab.Result) {}
func (noFigures) Lines() string   { return "" }
