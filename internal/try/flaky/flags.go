package flaky

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

const usage = `usage: try test [packages] [flags] [-args ARGUMENTS]

try test finds flaky tests and explains them. It runs each package once with go test, and then many times in a simulator
that delays goroutines and varies random numbers, the clock and the order of the tests. It then repeats the quick tests
natively, if they touched nothing outside their process in the simulator. Each test is reported as ok, FAIL, FLAKY or
not tested.

Examples:
  try test -from ci.log
  try test ./...
  try test -run TestStop -race ./server

Exit codes:
  0  no failure was found, except accepted ones; with -from, the logged failures are gone
  1  a test is broken or flaky; with -from, a logged failure is not known to be gone
  2  invalid usage, a build error, or a package that the simulator cannot run and that is not accepted
  3  nothing was tested, or a test ran out of time or has an unconfirmed failure

Flags:
`

const (
	// defaultDelay is just enough to outlast the common sleep of 100 ms, and defaultTimeoutDelay stays within the equally
	// common timeout of 100 ms.
	defaultDelay, defaultTimeoutDelay = 110 * time.Millisecond, 85 * time.Millisecond
	// redJobDelay is the default with -from. Those tests are known to fail, so a rare cause is of interest too.
	redJobDelay = 1100 * time.Millisecond
	// defaultBudget is the budget of gotest for a test, in runs, if -count is not set.
	defaultBudget = 2000
	// standardOutput is the file name that makes -jsonfile print its events.
	standardOutput = "-"
)

// options holds the command line.
type options struct {
	patterns, args []string
	given          map[string]string // the flags that were set, as -NAME=VALUE

	run, skip, shuffle             string
	short, race, failFast, verbose bool
	runs, parallel, workers        int
	timeout                        time.Duration

	limit, maxDelay time.Duration
	timeoutDelay    time.Duration // see gotest.SearchOptions.Timeouts
	leaks, native   bool
	repeatAll       bool
	real, schemas   []string
	serverFlags     []string // -real and -schema, with their values
	since, from     string
	again           *gotest.Run
	keep, kept      bool

	json, accept                      bool
	jsonFile, junitFile, acceptedFile string

	nativeRace bool // -race is set, and go test supports it here
}

func (o *options) flagSet() *flag.FlagSet {
	flags := flag.NewFlagSet("try test", flag.ContinueOnError)
	appendTo := func(list *[]string, name string) func(string) error {
		return func(value string) error {
			*list, o.serverFlags = append(*list, value), append(o.serverFlags, name, value)
			return nil
		}
	}
	flags.StringVar(&o.run, "run", "", "run only the tests that match `REGEXP`")
	flags.StringVar(&o.skip, "skip", "", "do not run the tests that match `REGEXP`")
	flags.String("tags", "", "build `TAGS`, as for go build")
	flags.String("mod", "", "module download `MODE`, as for go build")
	flags.StringVar(&o.shuffle, "shuffle", "on", "`ORDER` of the tests when they run together: on (several), off, or a seed of go test -shuffle")
	flags.BoolVar(&o.short, "short", false, "make testing.Short report true")
	flags.BoolVar(&o.race, "race", false, "enable the race detector")
	flags.BoolVar(&o.failFast, "failfast", false, "stop after the first finding")
	flags.BoolVar(&o.verbose, "v", false, "also list the tests that pass")
	flags.IntVar(&o.runs, "count", 0, "budget of `RUNS` per test (default: up to 2,000); 1 only bypasses the cache")
	flags.IntVar(&o.parallel, "parallel", 8, "maximum `NUMBER` of parallel tests in a run")
	flags.IntVar(&o.workers, "p", runtime.GOMAXPROCS(0), "`NUMBER` of tests to search at the same time")
	flags.DurationVar(&o.timeout, "timeout", 10*time.Minute, "`TIME` limit of go test and, up to 590s of simulated time, of each run")
	flags.DurationVar(&o.limit, "for", 10*time.Minute, "`TIME` limit of the search in each package")
	flags.DurationVar(&o.maxDelay, "late", defaultDelay, "maximum `TIME` by which a goroutine is delayed. The default applies while the test sleeps; otherwise it is 85ms, and 1.1s with -from")
	flags.BoolVar(&o.leaks, "leaks", false, "fail a test that leaks a goroutine, instead of only reporting it")
	flags.BoolVar(&o.native, "native", true, "compare with a run of go test; off by default with -real")
	flags.BoolVar(&o.repeatAll, "repeat-all", false, "also repeat tests natively that may have side effects, up to thousands of times")
	flags.Func("real", "let tests reach a real `SERVER`: postgres, mysql or redis starts one, and a URL selects a running one (repeatable)", appendTo(&o.real, "-real"))
	flags.Func("schema", "with -real, create the tables from the SQL file or directory at `PATH` (repeatable)", appendTo(&o.schemas, "-schema"))
	flags.StringVar(&o.since, "since", "", "test only the packages that the changes since `COMMIT` can affect")
	flags.StringVar(&o.from, "from", "", "explain the failures in `FILE`, a log of go test or gotestsum, or confirm that they are gone")
	flags.Func("again", "replay a failing `RUN` from a report; if it passes, search for other failures",
		func(text string) (err error) { o.again, err = parseRun(text); return err })
	flags.BoolVar(&o.keep, "keep", false, "save failing runs in "+savedRunsFile+", and generate a test that replays them")
	flags.BoolVar(&o.kept, "kept", false, "run only the tests with failures saved by -keep, starting with the saved runs")
	flags.BoolVar(&o.json, "json", false, "print the result as one JSON document")
	flags.StringVar(&o.jsonFile, "jsonfile", "", "write the events of go test -json to `FILE`, or with - to standard output")
	flags.StringVar(&o.junitFile, "junitfile", "", "write a JUnit XML report to `FILE`")
	flags.StringVar(&o.acceptedFile, "accepted", ".try-accepted", "`FILE` of findings that do not affect the exit code")
	flags.BoolVar(&o.accept, "accept", false, "add all findings to the file of accepted findings")
	return flags
}

var inheritedFlag = regexp.MustCompile(`^--?(race|short|failfast|run|skip|shuffle|parallel|timeout)(=|$)`)

// inheritedFlags returns the flags in GOFLAGS that the simulated runs need too. The build reads the others itself.
func inheritedFlags(goFlags string) []string {
	return slices.DeleteFunc(strings.Fields(goFlags), func(field string) bool { return !inheritedFlag.MatchString(field) })
}

// parse parses a command line. As with go test, flags may appear before or after the packages. For -h it prints the
// usage and returns flag.ErrHelp.
func (o *options) parse(args []string, help io.Writer) error {
	if i := slices.IndexFunc(args, func(arg string) bool { return arg == "-args" || arg == "--args" }); i >= 0 {
		args, o.args = args[:i], args[i+1:]
	}
	flags := o.flagSet()
	flags.SetOutput(io.Discard)
	for len(args) > 0 {
		switch err := flags.Parse(args); {
		case errors.Is(err, flag.ErrHelp):
			fmt.Fprint(help, usage)
			flags.SetOutput(help)
			flags.PrintDefaults()
			return err
		case err != nil:
			return fmt.Errorf("%w; run 'try test -h' to list the flags", err)
		}
		if args = flags.Args(); len(args) > 0 {
			o.patterns, args = append(o.patterns, args[0]), args[1:]
		}
	}
	o.given = map[string]string{}
	flags.Visit(func(f *flag.Flag) { o.given[f.Name] = "-" + f.Name + "=" + f.Value.String() })
	if o.runs == 1 {
		o.runs = 0
	}
	if o.from != "" && !o.isSet("late") {
		o.maxDelay = redJobDelay
	} else if !o.isSet("late") {
		o.timeoutDelay = defaultTimeoutDelay
	}
	if len(o.real) > 0 && !o.isSet("native") { // go test would not use the isolated databases
		o.native = false
	}
	return o.validate()
}

func (o *options) validate() error {
	_, shuffleErr := strconv.ParseInt(o.shuffle, 10, 64)
	switch {
	case o.runs < 0:
		return fmt.Errorf("-count must not be negative, got %d", o.runs)
	case o.timeout < 0:
		return fmt.Errorf("-timeout must not be negative, got %v", o.timeout)
	case o.maxDelay <= 0 || o.limit <= 0:
		return fmt.Errorf("-late and -for must be positive, got -late=%v and -for=%v", o.maxDelay, o.limit)
	case o.parallel < 1 || o.workers < 1:
		return fmt.Errorf("-parallel and -p must be positive, got -parallel=%d and -p=%d", o.parallel, o.workers)
	case shuffleErr != nil && o.shuffle != "on" && o.shuffle != "off":
		return fmt.Errorf("-shuffle must be on, off or an integer, got %q", o.shuffle)
	case o.json && o.jsonFile == standardOutput:
		return errors.New("-json and -jsonfile=- cannot both use standard output")
	case len(o.schemas) > 0 && len(o.real) == 0:
		return errors.New("-schema requires -real")
	case o.from != "" && (o.since != "" || o.kept):
		return errors.New("-from selects the tests, so it cannot be combined with -since or -kept")
	}
	_, err := gotest.SelectTests(nil, o.run, o.skip)
	return err
}

// givenFlags returns each named flag that the user has set.
func (o *options) givenFlags(names ...string) (flags []string) {
	for _, name := range names {
		if o.isSet(name) {
			flags = append(flags, o.given[name])
		}
	}
	return flags
}

func (o *options) isSet(name string) bool { return o.given[name] != "" }

// buildFlags returns the flags for go build. It omits those that the user did not set, so that GOFLAGS applies.
func (o *options) buildFlags(race bool) []string {
	if o.isSet("race") {
		return append(o.givenFlags("tags", "mod"), fmt.Sprint("-race=", race))
	}
	return o.givenFlags("tags", "mod")
}

// testFlags returns the user's flags that mean the same to go test and to try test, except -run.
func (o *options) testFlags(race bool) []string {
	return append(o.buildFlags(race), o.givenFlags("short", "skip", "parallel", "timeout")...)
}

// packageAndArgs returns the end of a command line for a package.
func (o *options) packageAndArgs(pkg string) []string {
	if len(o.args) == 0 {
		return []string{pkg}
	}
	return append([]string{pkg, "-args"}, o.args...)
}
