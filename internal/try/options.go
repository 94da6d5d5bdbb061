package try

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// serviceOptions holds the command line of "try PACKAGE". It does not change after the flags have been parsed.
type serviceOptions struct {
	flags              *pflag.FlagSet
	pkg                string
	arguments          []string
	requestFlags       []string
	requestsFile       string
	scenarioFile       string
	checkFlags         []string
	drafting           bool // the command is "try init"
	logins, headers    []string
	nodeName           string
	nodeCount          int
	withFlags, env     []string
	realFlags, schemas []string
	files              []string
	tags               string
	port               int
	faultNames         []string
	seed               uint64
	seeds              int
	timeLimit          time.Duration
	testFile           string
	json, verbose      bool
}

func (o *serviceOptions) scenarioPath() string { return cmp.Or(o.scenarioFile, "try.hurl") }

// selectsRaces reports whether --faults includes the search for races.
func (o *serviceOptions) selectsRaces() bool {
	return len(o.faultNames) == 0 || slices.Contains(o.faultNames, "none") || slices.Contains(o.faultNames, racesGroup)
}

// validateFaultFlags rejects values of --faults and --seeds that would test nothing.
func (o *serviceOptions) validateFaultFlags() error {
	for _, name := range o.faultNames {
		if !slices.Contains(faultGroupNames(), name) {
			return fmt.Errorf("--faults: unknown kind %q; the kinds are %s", name, words.List(faultGroupNames()))
		}
	}
	if o.seeds < 1 {
		return fmt.Errorf("--seeds must be at least 1, got %d", o.seeds)
	}
	return nil
}

// validateTestFileName validates the file name of --write-test before any work is done.
func (o *serviceOptions) validateTestFileName() error {
	if o.testFile == "" {
		return nil
	}
	if !strings.HasSuffix(o.testFile, "_test.go") {
		return fmt.Errorf("--write-test %s: the file name must end in _test.go", o.testFile)
	}
	if _, err := os.Stat(o.testFile); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--write-test %s: the file already exists; choose another name", o.testFile)
	}
	if _, err := os.Stat(filepath.Dir(o.testFile)); err != nil {
		return fmt.Errorf("--write-test: %w", err)
	}
	return nil
}

// reproCommand returns the command that reproduces a failure.
func (o *serviceOptions) reproCommand(faults string, seed uint64) string {
	return output.ShellCommand(output.Self(), o.commandLine(faults, seed))
}

// commandLine returns the arguments that repeat this command with the given values of --faults and --seed.
func (o *serviceOptions) commandLine(faults string, seed uint64) (line []string) {
	omitted := []string{"faults", "seed", "write-test", "json", "verbose"}
	if seed != 0 && faults != racesGroup {
		omitted = append(omitted, "seeds", "for")
	}
	o.flags.Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			if !slices.Contains(omitted, f.Name) {
				line = append(line, "--"+f.Name, value)
			}
		}
	})
	if faults != "" {
		line = append(line, "--faults", faults)
	}
	if seed != 0 {
		line = append(line, "--seed", fmt.Sprint(seed))
	}
	return slices.Concat(line, []string{o.pkg}, o.arguments)
}
