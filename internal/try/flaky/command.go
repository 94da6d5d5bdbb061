package flaky

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Host provides the facilities that "try test" shares with the rest of try.
type Host struct {
	Stdout, Stderr *output.Writer
	Secrets        *secret.Set
	// CollectSecrets adds the secrets in a module's configuration files to Secrets.
	CollectSecrets func(root string)
	// StartProgress shows a progress line until end is called.
	StartProgress func(text string) (update func(format string, args ...any), end func())
	// StartServers starts the servers of the flags -real and -schema. shared means that runs must not overlap.
	StartServers func(ctx context.Context, realFlags, schemas []string) (servers []gotest.Server, shared bool, err error)
}

// command is one invocation of "try test".
type command struct {
	Host
	options

	servers  []gotest.Server
	graph    packageGraph // for -since and the cache
	cache    *resultCache
	changes  *changeSet       // for -since
	redJob   testLog          // for -from
	accepted acceptedFindings // for -accepted

	report report
	events strings.Builder   // for -jsonfile
	causes map[string]string // the first test or subtest reported for each cause
}

// report is the result of the command, as -json prints it.
type report struct {
	Verdict  string           `json:"verdict"` // holds, violated or undecided
	Packages []*packageReport `json:"packages"`
}

type packageReport struct {
	Package string `json:"package"`
	Error   string `json:"error,omitempty"` // why it was not tested
	// NotSimulated is set if Error is a limit of the simulator. Once that is accepted, it does not affect the exit code.
	NotSimulated bool          `json:"not_simulated,omitempty"`
	Accepted     bool          `json:"accepted,omitempty"`
	GoTest       float64       `json:"go_test_seconds"` // the first native run, with its build
	Compiled     float64       `json:"compiled_in_seconds"`
	Seconds      float64       `json:"seconds"`
	Runs         int           `json:"runs"`
	Tests        []*testReport `json:"tests,omitempty"`
	// Unfinished is set if the time limit ended the search before it had used its budget.
	Unfinished bool `json:"unfinished,omitempty"`
	// Cached is set if this is the result of an earlier search, which Runs and Tests then describe.
	Cached bool `json:"cached,omitempty"`
}

// Run executes "try test" with the given arguments, and returns its exit code.
func Run(ctx context.Context, args []string, host Host) (int, error) {
	c, began := command{Host: host, causes: map[string]string{}}, time.Now()
	env, _ := commandOutput(ctx, "", "go", append([]string{"env"}, buildSettings...)...) // go list reports a broken installation
	cgo, others, _ := strings.Cut(env, "\n")
	goFlags, _, _ := strings.Cut(others, "\n")
	if err := c.parse(append(inheritedFlags(goFlags), args...), c.Stderr); errors.Is(err, flag.ErrHelp) {
		return output.ExitOK, nil
	} else if err != nil {
		return output.ExitError, fmt.Errorf("test: %w", err)
	}
	c.Stderr.OmitStatusLines()
	if err := c.readLog(); err != nil {
		return output.ExitError, fmt.Errorf("-from %s: %w", c.from, err)
	}
	c.nativeRace = c.race && (cgo == "1" || runtime.GOOS == "darwin")
	c.Secrets.AddArguments("the command line", slices.Concat(c.real, c.args))
	packages, err := c.prepare(ctx)
	if err != nil {
		return output.ExitError, err
	}
	c.cache = c.openCache(env, began)
	for i := range packages {
		p := &packages[i]
		if i == 0 || p.Root != packages[i-1].Root {
			c.CollectSecrets(p.Root)
		}
		c.Secrets.MarkPublic(p.ImportPath)
		if err := c.testPackage(ctx, p); err != nil {
			return output.ExitError, err
		}
		if ctx.Err() != nil || c.failFast && c.exitCode() == output.ExitFailed {
			break
		}
	}
	code := c.exitCode()
	if ctx.Err() != nil && code == output.ExitOK {
		code = output.ExitUndecided
	}
	return code, c.finish(code)
}

// prepare reads the input files, starts the servers, and returns the packages to test.
func (c *command) prepare(ctx context.Context) (packages []gotest.Package, err error) {
	if c.accepted, err = readAccepted(c.acceptedFile, c.accept || !c.isSet("accepted")); err != nil {
		return nil, fmt.Errorf("-accepted: %w", err)
	}
	if c.from != "" {
		packages, err = c.loggedPackages(ctx)
	} else {
		if len(c.patterns) == 0 {
			c.patterns = []string{"."}
		}
		packages, err = gotest.ListPackages(ctx, "", c.listArgs(c.patterns...)...)
	}
	if err != nil {
		return nil, err
	}
	if (c.since != "" || c.isCacheable()) && len(packages) > 0 {
		if c.graph, err = loadGraph(ctx, c.listArgs(c.patterns...)); err != nil {
			return nil, err
		}
	}
	if c.since != "" && len(packages) > 0 {
		if c.changes, err = changesSince(ctx, c.since, c.graph); err != nil {
			return nil, fmt.Errorf("-since: %w", err)
		}
	}
	if len(c.real) > 0 && len(packages) > 0 {
		var shared bool
		if c.servers, shared, err = c.StartServers(ctx, c.real, c.schemas); shared {
			c.workers = 1
		}
	}
	return packages, err
}

// listArgs returns the arguments of go list. A name from a log must not pass for a flag.
func (c *command) listArgs(patterns ...string) []string {
	return slices.Concat(c.buildFlags(c.nativeRace), []string{"--"}, patterns)
}

// hasError reports whether the package could not be tested, and that is not accepted.
func (p *packageReport) hasError() bool { return p.Error != "" && !p.Accepted }

// needsTesting reports whether the package is expected to have a tested test. It is not if the simulator cannot run the
// package, or if all its tests skip themselves.
func (p *packageReport) needsTesting() bool {
	runs := func(t *testReport) bool { return t.Verdict != gotest.Skipped }
	return !p.NotSimulated && (len(p.Tests) == 0 || slices.ContainsFunc(p.Tests, runs))
}

func (c *command) allTests() (all []*testReport) {
	for _, p := range c.report.Packages {
		all = append(all, p.Tests...)
	}
	return all
}

// exitCode returns the exit code for the packages tested so far.
func (c *command) exitCode() int {
	tests := c.allTests()
	switch {
	case slices.ContainsFunc(tests, (*testReport).failsJob):
		return output.ExitFailed
	case slices.ContainsFunc(c.report.Packages, (*packageReport).hasError):
		return output.ExitError
	case c.changes != nil && !slices.ContainsFunc(c.report.Packages, (*packageReport).needsTesting):
		return output.ExitOK
	case !slices.ContainsFunc(tests, (*testReport).wasTested),
		slices.ContainsFunc(tests, (*testReport).isUndecided):
		return output.ExitUndecided
	}
	return output.ExitOK
}

// finish prints the summary and writes the requested files.
func (c *command) finish(code int) error {
	verdicts := [...]lab.Verdict{output.ExitOK: lab.Holds, output.ExitFailed: lab.Violated, output.ExitError: lab.Undecided, output.ExitUndecided: lab.Undecided}
	c.report.Verdict = verdicts[code].String()
	c.printSummary()
	err := errors.Join(c.writeEventFile(), c.writeJUnitFile(), c.writeAccepted())
	if c.json {
		return errors.Join(err, c.Stdout.WriteJSON(&c.report))
	}
	return err
}
