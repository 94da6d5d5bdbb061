//go:build !js && !wasip1

package gotest

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// DelayedGoroutine describes a goroutine that the simulator delayed to make a test fail: where, and for how long.
type DelayedGoroutine struct {
	For      netsim.Time `json:"for_ns"`
	Function string      `json:"function"`
	Place    string      `json:"place"`
	Started  string      `json:"started,omitempty"` // position of its go statement
}

// BlockedTestPosition describes where the test was blocked just before it failed.
type BlockedTestPosition struct {
	For   string `json:"for"` // Go's wait reason: "sleep", "chan receive"
	Place string `json:"place"`
}

// explainFailure replays the failing run, and records in the finding which goroutines were delayed and where the test
// was blocked just before it failed.
func (x *DelaySearch) explainFailure() {
	f := x.found
	f.Outcome, f.Late = x.runOnce(f.Run, 0), nil
	held, failed := x.path.Held, x.output.failedAt
	for _, h := range held {
		late := DelayedGoroutine{For: h.For, Function: trimPackagePath(h.Function), Place: x.suite.formatPosition(h.Place)}
		for _, g := range parseGoroutines(x.goroutineStacksAt(f.Run, h.At+h.For/2)) {
			if g.number == h.Goroutine && !strings.HasPrefix(g.started.File, "testing/") && !strings.HasPrefix(g.started.File, "sync/") {
				late.Started = x.suite.formatPosition(g.started)
			}
		}
		f.Late = append(f.Late, late)
	}
	if len(held) == 0 || failed <= held[0].At {
		return
	}
	for _, g := range parseGoroutines(x.goroutineStacksAt(f.Run, failed-1)) {
		if at := g.innermostFrameIn(x.suite.Package.Module); g.isRunningTest() && at != nil && g.number != held[0].Goroutine {
			f.Waits = &BlockedTestPosition{For: g.state, Place: x.suite.formatPosition(*at)}
			return
		}
	}
}

// formatPosition formats a source position for display.
func (s *Suite) formatPosition(p program.Place) string {
	if p.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", s.shortenPath(p.File), p.Line)
}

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

// isRunningTest reports whether the goroutine runs a test and is not just waiting for a subtest.
func (g *dumpedGoroutine) isRunningTest() bool {
	has := func(name string) bool {
		return slices.ContainsFunc(g.frames, func(f program.Place) bool { return f.Function == name })
	}
	return has("testing.tRunner") && !has("testing.(*T).Run")
}

// trimPackagePath returns a function name without its package path.
func trimPackagePath(function string) string {
	name := function[strings.LastIndexByte(function, '/')+1:]
	_, name, _ = strings.Cut(name, ".")
	return name
}
