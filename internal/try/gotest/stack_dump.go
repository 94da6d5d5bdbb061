//go:build !js && !wasip1

package gotest

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// dumpedGoroutine is one entry of a Go stack dump.
type dumpedGoroutine struct {
	number  uint64
	state   string
	frames  []program.Place // innermost first
	started program.Place
}

var (
	goroutineHeader = regexp.MustCompile(`^\s*goroutine (\d+) .*\[([^\],]+)`)
	stackFrame      = regexp.MustCompile(`(?m)^(created by )?(\S+?)(?:\([^()]*(?:\(.*\))?[^()]*\))?(?: in goroutine \d+)?\n\t(\S+):(\d+)`)
)

// parseGoroutines parses a Go stack dump.
func parseGoroutines(text string) (all []dumpedGoroutine) {
	for one := range strings.SplitSeq(text, "\n\n") {
		is := goroutineHeader.FindStringSubmatch(one)
		if is == nil {
			continue
		}
		g := dumpedGoroutine{state: is[2]}
		g.number, _ = strconv.ParseUint(is[1], 10, 64)
		for _, m := range stackFrame.FindAllStringSubmatch(one, -1) {
			line, _ := strconv.Atoi(m[4])
			if p := (program.Place{Function: m[2], File: m[3], Line: line}); m[1] != "" {
				g.started = p
			} else {
				g.frames = append(g.frames, p)
			}
		}
		all = append(all, g)
	}
	return all
}

// innermostFrameIn returns the goroutine's innermost frame in the given module, or nil.
func (g *dumpedGoroutine) innermostFrameIn(module string) *program.Place {
	for i := range g.frames {
		if strings.HasPrefix(g.frames[i].File, module+"/") {
			return &g.frames[i]
		}
	}
	return nil
}

// innermostTestFrame returns the goroutine's innermost frame in a test file, or nil.
func (g *dumpedGoroutine) innermostTestFrame() *program.Place {
	if i := slices.IndexFunc(g.frames, func(at program.Place) bool { return strings.HasSuffix(at.File, "_test.go") }); i >= 0 {
		return &g.frames[i]
	}
	return nil
}

// testFrames returns the goroutine's frames in test files, innermost first.
func (g *dumpedGoroutine) testFrames() []program.Place {
	return slices.DeleteFunc(slices.Clone(g.frames), func(at program.Place) bool { return !strings.HasSuffix(at.File, "_test.go") })
}

// isRunningTest reports whether the goroutine runs a test or a spec of Ginkgo, and is not just waiting for other tests.
func (g *dumpedGoroutine) isRunningTest() bool {
	has := func(name string) bool {
		return slices.ContainsFunc(g.frames, func(f program.Place) bool { return strings.HasSuffix(f.Function, name) })
	}
	return has("testing.tRunner") && !g.waitsForTests() && !has("/ginkgo/v2.RunSpecs") ||
		strings.HasSuffix(g.started.Function, "/ginkgo/v2/internal.(*Suite).runNode")
}

// trimPackagePath returns a function name without its package path.
func trimPackagePath(function string) string {
	name := function[strings.LastIndexByte(function, '/')+1:]
	_, name, _ = strings.Cut(name, ".")
	return name
}
