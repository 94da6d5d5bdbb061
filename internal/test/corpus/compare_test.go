package corpus

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// pattern is a regular expression for the beginning of a path. It begins with the name of a collection.
type pattern string

// fact is a published verdict on each matching history.
type fact struct {
	paths  pattern
	level  checker.Level
	status checker.Status
	source string
}

// total is the number of matching histories that violate a level. The others satisfy it.
type total struct {
	paths    pattern
	level    checker.Level
	violated int
	source   string
}

// difference is a known disagreement between the checker and a fact.
type difference struct {
	paths  pattern
	level  checker.Level
	status checker.Status
	why    string
}

// rejection is an expected error from reading a history.
type rejection struct {
	paths pattern
	says  string
}

// result is the outcome of reading and checking a history.
type result struct {
	path     string
	err      error // of reading
	verdicts map[checker.Level]checker.Status
}

// expectations are all tables.
type expectations struct {
	facts            []fact
	totals, opinions []total
	differences      []difference
	rejections       []rejection
}

// tally counts histories.
type tally struct {
	found, read int

	// The histories that were read, by the kind of published result: a verdict, only a total, or nothing.
	decided, inTotal, nothing int

	agree, differ int // of the first kind
}

// comparison compares the results of one collection with the expectations.
type comparison struct {
	expectations
	tally
	faults    []string
	undecided map[checker.Level]int // histories, for each level that suits them
	compiled  map[pattern]*regexp.Regexp
	used      map[any]bool // lines of the tables
}

func newComparison(e expectations) *comparison {
	return &comparison{
		expectations: e, undecided: map[checker.Level]int{}, compiled: map[pattern]*regexp.Regexp{}, used: map[any]bool{},
	}
}

func (c *comparison) fault(format string, arguments ...any) {
	c.faults = append(c.faults, fmt.Sprintf(format, arguments...))
}

func (c *comparison) fits(p pattern, path string) bool {
	if c.compiled[p] == nil {
		c.compiled[p] = regexp.MustCompile("^(?:" + string(p) + ")")
	}
	return c.compiled[p].MatchString(path)
}

// factsOf returns the facts of a history, at most one for a level.
func (c *comparison) factsOf(path string) []fact {
	var facts []fact
	for _, f := range c.facts {
		if c.fits(f.paths, path) && !slices.ContainsFunc(facts, func(g fact) bool { return g.level == f.level }) {
			facts = append(facts, f)
		}
	}
	return facts
}

// levelsOf returns the levels that the tables have expectations on for a history.
func (c *comparison) levelsOf(path string) []checker.Level {
	var levels []checker.Level
	for _, f := range c.factsOf(path) {
		levels = append(levels, f.level)
	}
	for _, sum := range slices.Concat(c.totals, c.opinions) {
		if c.fits(sum.paths, path) {
			levels = append(levels, sum.level)
		}
	}
	return levels
}

// compare counts the results of a collection, and notes the faults.
func (c *comparison) compare(name string, results []result) {
	for _, r := range results {
		c.found++
		if !c.rejected(r) {
			c.read++
			c.compareOne(r)
		}
	}
	within := func(p pattern) bool { return strings.HasPrefix(string(p), name+"/") }
	for _, sum := range slices.Concat(c.totals, c.opinions) {
		if within(sum.paths) {
			c.compareTotal(sum, results)
		}
	}
	needed := func(line any, p pattern) {
		if within(p) && !c.used[line] {
			c.fault("no history needs the %T for %s", line, p)
		}
	}
	for _, f := range c.facts {
		needed(f, f.paths)
	}
	for _, d := range c.differences {
		needed(d, d.paths)
	}
	for _, r := range c.rejections {
		needed(r, r.paths)
	}
}

// rejected reports whether a history was not read. That is a fault unless it is expected.
func (c *comparison) rejected(r result) bool {
	i := slices.IndexFunc(c.rejections, func(e rejection) bool { return c.fits(e.paths, r.path) })
	switch {
	case i >= 0 && r.err != nil && strings.Contains(r.err.Error(), c.rejections[i].says):
		c.used[c.rejections[i]] = true
	case r.err != nil:
		c.fault("%s: %v", r.path, r.err)
	case i >= 0:
		c.fault("%s was read, want the error %q", r.path, c.rejections[i].says)
	}
	return r.err != nil
}

func (c *comparison) compareOne(r result) {
	for level, status := range r.verdicts {
		if status == checker.Undecided {
			c.undecided[level]++
		}
	}
	facts := c.factsOf(r.path)
	switch {
	case len(facts) > 0:
		c.decided++
	case slices.ContainsFunc(c.totals, func(sum total) bool { return c.fits(sum.paths, r.path) }):
		c.inTotal++
		return
	default:
		c.nothing++
		return
	}
	agrees := true
	for _, f := range facts {
		c.used[f] = true
		if got := r.verdicts[f.level]; got != f.status {
			agrees = false
			c.explain(r.path, f, got)
		}
	}
	if agrees {
		c.agree++
	} else {
		c.differ++
	}
}

// explain finds the reason for a difference.
func (c *comparison) explain(path string, f fact, got checker.Status) {
	for _, d := range c.differences {
		if c.fits(d.paths, path) && d.level == f.level && d.status == got && d.why != "" {
			c.used[d] = true
			return
		}
	}
	c.fault("%s: %v: %v, want %v (%s)", path, f.level, got, f.status, f.source)
}

func (c *comparison) compareTotal(sum total, results []result) {
	counts := map[checker.Status]int{}
	for _, r := range results {
		if r.err == nil && c.fits(sum.paths, r.path) {
			counts[r.verdicts[sum.level]]++
		}
	}
	if len(counts) == 0 || counts[violated] != sum.violated || counts[checker.Undecided] > 0 {
		c.fault("%s: %v: %d violated, %d hold, %d undecided, want %d violated (%s)", sum.paths, sum.level,
			counts[violated], counts[holds], counts[checker.Undecided], sum.violated, sum.source)
	}
}
