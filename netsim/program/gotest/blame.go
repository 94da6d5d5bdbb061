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

// Late is a goroutine that was held back.
type Late struct {
	For      netsim.Time `json:"for_ns"`
	Function string      `json:"function"`
	Place    string      `json:"place"`
	Started  string      `json:"started,omitempty"` // where somebody began it
}

// Wait is how the test waited before it failed.
type Wait struct {
	For   string `json:"for"` // "sleep", "chan receive", in the words of Go
	Place string `json:"place"`
}

// blame says who was late in the run that was found, and what the test waited for instead of it.
func (x *Search) blame() {
	f := x.found
	f.Outcome, f.Late = x.play(f.Run, 0), nil
	held, failed := x.path.Held, x.output.failedAt
	for _, h := range held {
		late := Late{For: h.For, Function: bareName(h.Function), Place: x.suite.place(h.Place)}
		for _, g := range parseGoroutines(x.stacksAt(f.Run, h.At+h.For/2)) {
			if g.number == h.Goroutine && !strings.HasPrefix(g.started.File, "testing/") && !strings.HasPrefix(g.started.File, "sync/") {
				late.Started = x.suite.place(g.started)
			}
		}
		f.Late = append(f.Late, late)
	}
	if len(held) == 0 || failed <= held[0].At {
		return
	}
	for _, g := range parseGoroutines(x.stacksAt(f.Run, failed-1)) {
		if at := g.frameIn(x.suite.Package.Module); g.runsTest() && at != nil && g.number != held[0].Goroutine {
			f.Waits = &Wait{For: g.state, Place: x.suite.place(*at)}
			return
		}
	}
}

// place is one in the source as people know it.
func (s *Suite) place(p program.Place) string {
	if p.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", s.short(p.File), p.Line)
}

// goroutine is one in the words of Go.
type goroutine struct {
	number  uint64
	state   string
	frames  []program.Place // the innermost first
	started program.Place
}

var (
	header = regexp.MustCompile(`^\s*goroutine (\d+) .*\[([^\],]+)`)
	frames = regexp.MustCompile(`(?m)^(created by )?(\S+?)(?:\([^()]*(?:\(.*\))?[^()]*\))?(?: in goroutine \d+)?\n\t(\S+):(\d+)`)
)

// parseGoroutines reads stacks as Go prints them.
func parseGoroutines(text string) (all []goroutine) {
	for one := range strings.SplitSeq(text, "\n\n") {
		is := header.FindStringSubmatch(one)
		if is == nil {
			continue
		}
		g := goroutine{state: is[2]}
		g.number, _ = strconv.ParseUint(is[1], 10, 64)
		for _, m := range frames.FindAllStringSubmatch(one, -1) {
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

// frameIn is where the goroutine is in the code of a module; nil: nowhere.
func (g *goroutine) frameIn(module string) *program.Place {
	for i := range g.frames {
		if strings.HasPrefix(g.frames[i].File, module+"/") {
			return &g.frames[i]
		}
	}
	return nil
}

// runsTest tells whether it runs a test, and not only waits for a part of it.
func (g *goroutine) runsTest() bool {
	has := func(name string) bool {
		return slices.ContainsFunc(g.frames, func(f program.Place) bool { return f.Function == name })
	}
	return has("testing.tRunner") && !has("testing.(*T).Run")
}

// bareName is a function without the path of its package.
func bareName(function string) string {
	name := function[strings.LastIndexByte(function, '/')+1:]
	_, name, _ = strings.Cut(name, ".")
	return name
}
