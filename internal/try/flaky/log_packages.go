package flaky

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// readLog reads the file of -from, if any. A data race in it turns -race on.
func (c *command) readLog() (err error) {
	if c.from == "" {
		return nil
	}
	if c.redJob, err = readTestLogFile(c.from); err != nil {
		return err
	}
	for _, p := range c.redJob {
		for name, t := range p.tests {
			if !c.isSet("race") && p.result(name) == actionFail && slices.ContainsFunc(t.output, func(line string) bool { return strings.TrimSpace(line) == raceStart }) {
				c.race, c.given["race"] = true, "-race=true"
			}
		}
	}
	return nil
}

// readTestLogFile reads the events of go test -json, or else the text output of go test or gotestsum.
func readTestLogFile(name string) (testLog, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text := newTextLog()
	log, err := readEvents(file, text.addLine)
	if err != nil {
		return nil, err
	}
	if unnamed := log[""]; unnamed != nil && len(unnamed.failedTests()) > 0 { // from go tool test2json
		log[unknownPackage] = unnamed
	}
	delete(log, "")
	if other := text.end(); len(log.failedPackages()) == 0 && len(other) > 0 {
		log = other
	}
	if len(log) == 0 {
		return nil, errors.New(`found no test results; want the output of go test or gotestsum, with at least a line "--- FAIL" or a panic`)
	}
	for _, p := range log {
		p.blameByStacks()
	}
	return log, nil
}

// loggedPackages returns the packages to test with -from. It moves the tests of a package that the log does not name in
// full, or not at all, to the package that declares them.
func (c *command) loggedPackages(ctx context.Context) ([]gotest.Package, error) {
	failed, patterns := c.redJob.failedPackages(), c.patterns
	if len(patterns) == 0 && len(failed) == 0 {
		return nil, nil
	} else if len(patterns) == 0 {
		patterns = []string{"work"}
	}
	packages, err := gotest.ListPackages(ctx, "", c.listArgs(patterns...)...)
	if err != nil && c.patterns != nil {
		return nil, err
	}
	var missing []string
	for _, name := range failed {
		if slices.ContainsFunc(packages, func(p gotest.Package) bool { return p.ImportPath == name }) {
			continue
		}
		switch found, err := c.assignTests(name, packages, len(failed) == 1); {
		case err != nil:
			return nil, fmt.Errorf("-from %s: %w", c.from, err)
		case !found && name == unknownPackage:
			return nil, fmt.Errorf("-from %s: the log does not name its package, and none here has its tests or files; check the directory and the commit", c.from)
		case !found && c.patterns == nil:
			missing = append(missing, name)
		}
	}
	packages = slices.DeleteFunc(packages, func(p gotest.Package) bool { return !c.redJob.of(p.ImportPath).failed() })
	if missing == nil {
		return packages, nil
	}
	others, err := gotest.ListPackages(ctx, "", c.listArgs(missing...)...) // patterns skip some directories, such as testdata
	return append(packages, others...), err
}

// assignTests copies the failed tests of a logged package to the packages that have them, and reports whether there are
// any. If anyName is set, the names of the packages need not be alike, as in a fork.
func (c *command) assignTests(logged string, packages []gotest.Package, anyName bool) (found bool, err error) {
	log := c.redJob[logged]
	tests := log.failedTests()
	if len(tests) == 0 {
		tests = []string{""}
	}
	hasName := func(p *gotest.Package) bool {
		return logged == "." && p.PathInModule() == "" || strings.HasSuffix(p.ImportPath, "/"+logged) || p.PathInModule() != "" && strings.HasSuffix(logged, "/"+p.PathInModule())
	}
	for _, test := range tests {
		hasFile := func(p *gotest.Package) bool { return mentionsFileOf(log.message(test), p) }
		candidates := slices.DeleteFunc(slices.Clone(packages), func(p gotest.Package) bool {
			if isPartOf(logged, p.Module) || !anyName && logged != unknownPackage && !hasName(&p) {
				return true
			}
			declared, _ := declaredTests(&p) // the build reports a file that does not parse
			return test != "" && !slices.Contains(declared, test) || test == "" && !hasName(&p) && !hasFile(&p)
		})
		for _, prefers := range []func(*gotest.Package) bool{hasName, func(p *gotest.Package) bool { return mentionsDirectory(log.message(test), p) }, hasFile} {
			if some := slices.DeleteFunc(slices.Clone(candidates), func(p gotest.Package) bool { return !prefers(&p) }); len(some) > 0 {
				candidates = some
			}
		}
		if len(candidates) > 1 {
			var names []string
			for i := range candidates {
				names = append(names, candidates[i].ImportPath)
			}
			return false, fmt.Errorf("the failure can be in %s; add the right package to the command line", words.List(names))
		}
		if len(candidates) == 1 {
			found = true
			c.redJob.of(candidates[0].ImportPath).merge(log, func(name string) bool { return name == test })
		}
	}
	return found, nil
}

// mentionsFileOf reports whether a message has a position in one of the test files of a package, or in its directory.
func mentionsFileOf(message string, p *gotest.Package) bool {
	return mentionsDirectory(message, p) || slices.ContainsFunc(positionText.FindAllStringSubmatch(message, -1), func(m []string) bool {
		return slices.Contains(p.Files, baseName(m[1]))
	})
}

// mentionsDirectory reports whether a message has a function of a package, or a path to one of its test files.
func mentionsDirectory(message string, p *gotest.Package) bool {
	message = strings.ReplaceAll(message, `\`, "/")
	return strings.Contains(message, "\n"+p.ImportPath+".") || strings.Contains(message, " "+p.ImportPath+".") ||
		slices.ContainsFunc(p.Files, func(file string) bool {
			return p.PathInModule() != "" && strings.Contains(message, "/"+path.Join(p.PathInModule(), file)+":")
		})
}
