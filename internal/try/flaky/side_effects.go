package flaky

import (
	"cmp"
	"context"
	"errors"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// notShown is the risk of a test about which the simulator has shown nothing.
const notShown = "it did not run to its end in the simulator"

// errNotRepeated is returned in place of a native run that the repeatGuard has refused.
var errNotRepeated = errors.New("the tests may have side effects")

// repeatGuard decides whether tests may run natively again. A risk is the reason why they may not, or "". It is safe
// for concurrent use.
type repeatGuard struct {
	mutex   sync.Mutex
	off     bool              // by -repeat-all
	risks   map[string]string // by test; a missing test has the risk notShown
	refused map[string]string // the risks that have prevented a run
}

func newRepeatGuard(off bool) *repeatGuard {
	return &repeatGuard{off: off, risks: map[string]string{}, refused: map[string]string{}}
}

func (g *repeatGuard) setRisk(test, risk string) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	g.risks[test] = risk
}

// allows reports whether all the tests may run again, and remembers those that may not. The test "" is the code that
// runs in every process.
func (g *repeatGuard) allows(tests ...string) bool {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	allowed := true
	for _, test := range tests {
		if risk := cmp.Or(g.risk(""), g.risk(test)); risk != "" && !g.off {
			g.refused[test], allowed = risk, false
		}
	}
	return allowed
}

func (g *repeatGuard) risk(test string) string {
	if risk, known := g.risks[test]; known {
		return risk
	}
	return notShown
}

// knownRisk returns the first risk that was set for one of the tests, or "". Unlike allows, it refuses no run.
func (g *repeatGuard) knownRisk(tests []string) (risk string) {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	for _, test := range tests {
		risk = cmp.Or(risk, g.risks[test])
	}
	return risk
}

// refusal returns the risk that has prevented a native run of a test, or "".
func (g *repeatGuard) refusal(test string) string {
	g.mutex.Lock()
	defer g.mutex.Unlock()
	return g.refused[test]
}

// repeatable returns the tests that may run again.
func (g *repeatGuard) repeatable(tests []string) []string {
	return slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return !g.allows(test) })
}

// riskOf returns the risk of a test with the given footprint and native log. A subtest that the simulator did not run
// may do anything, unless go test skipped it too.
func riskOf(test string, f gotest.Footprint, native *packageLog) string {
	if f.Effect != "" {
		return "it " + f.Effect
	}
	if !slices.ContainsFunc(f.Completed, func(t gotest.TestResult) bool { return t.Name == test && t.Result == "PASS" }) {
		return notShown
	}
	missing := 0 // counted, because the names of subtests can be random
	for name := range native.tests {
		if topLevel(name) == test && native.result(name) != actionSkip {
			missing++
		}
	}
	for _, t := range f.Completed {
		if t.Result != "SKIP" {
			missing--
		} else if native.result(t.Name) != actionSkip {
			return "the simulator skipped " + t.Name
		}
	}
	if missing > 0 {
		return "some of its subtests did not run in the simulator"
	}
	return ""
}

// simulateOnce runs tests undisturbed in one process.
func (s *packageSearch) simulateOnce(tests ...string) (o gotest.Outcome, f gotest.Footprint) {
	run := gotest.Run{Seed: 1}
	for _, t := range s.result.Tests {
		if slices.Contains(tests, t.Test) {
			run.Pace = max(run.Pace, t.Pace)
		}
	}
	o, err := s.suite.Run(gotest.NarrowPattern(s.run, tests...), run)
	if err == nil {
		f.Add(&o)
	}
	return o, f
}

// startupRisk returns the risk of TestMain and the init functions, which run in every native process.
func (s *packageSearch) startupRisk() string {
	switch o, _ := s.simulateOnce(""); {
	case o.Effect != "":
		return "TestMain or an init function " + o.Effect
	case o.Verdict != gotest.Passes:
		return "TestMain fails in the simulator if it runs no test"
	}
	if name := unsimulatedStartup(s.pkg, strings.TrimPrefix(s.given["tags"], "-tags=")); name != "" {
		return name + " has TestMain or an init function, and is not built for the simulator"
	}
	return ""
}

// unsimulatedStartup returns a test file with TestMain or an init function that a build constraint hides from the
// simulator, or "". tags is the value of -tags.
func unsimulatedStartup(p *gotest.Package, tags string) string {
	native := build.Default
	native.BuildTags = strings.Fields(strings.ReplaceAll(tags, ",", " "))
	simulated := native
	simulated.GOOS, simulated.GOARCH, simulated.CgoEnabled = "linux", "wasm", false
	simulated.BuildTags = append(slices.Clone(native.BuildTags), "netsim")
	for _, name := range p.Files {
		here, _ := native.MatchFile(p.Dir, name) // declaredTests has read the file
		there, _ := simulated.MatchFile(p.Dir, name)
		if here && !there && declaresStartup(filepath.Join(p.Dir, name)) {
			return name
		}
	}
	return ""
}

// declaresStartup reports whether a source file may declare TestMain or an init function.
func declaresStartup(path string) bool {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	return err != nil || slices.ContainsFunc(file.Decls, func(d ast.Decl) bool {
		f, ok := d.(*ast.FuncDecl)
		return ok && f.Recv == nil && (f.Name.Name == "init" || f.Name.Name == "TestMain")
	})
}

// checkJointEffects revokes the permission to repeat tests if they have an effect together that none has alone, as when
// one of them sets an address that another one uses.
func (s *packageSearch) checkJointEffects(ctx context.Context) {
	tests := s.guard.repeatable(s.passingNatively(func(t *testReport) bool { return t.Footprint.Completed != nil }))
	if len(tests) < 2 || s.repeatAll || s.stopped || ctx.Err() != nil {
		return
	}
	if o, _ := s.simulateOnce(tests...); o.Effect != "" {
		for _, test := range tests {
			s.guard.setRisk(test, "when the tests run together, one of them "+o.Effect)
		}
	}
}
