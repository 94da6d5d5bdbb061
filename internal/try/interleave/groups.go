package interleave

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A call is one use of a request. Its placeholders refer to the responses of its own actor, or else of actor 0.
type call struct {
	request web.Request
	actor   int
	value   int // for $value, $number and $newid
}

var placeholder = regexp.MustCompile(`\$[A-Za-z]\w*`)

func placeholders(r *web.Request) []string {
	return placeholder.FindAllString(r.Path+" "+r.Body+" "+r.Header, -1)
}

// provider returns the last step before step that provides a placeholder, or -1.
func (s *search) provider(step int, name string) int {
	for step--; step >= 0 && !s.Script[step].Makes(name); step-- {
	}
	return step
}

// providers returns the steps whose responses step refers to.
func (s *search) providers(step int) (all []int) {
	for _, name := range placeholders(&s.Script[step]) {
		all = append(all, s.provider(step, name))
	}
	return without(union(all), -1)
}

// prerequisites returns the steps without which the given ones cannot be sent.
func (s *search) prerequisites(steps ...int) (all []int) {
	for i := range s.Script {
		if s.Script[i].Opens {
			all = append(all, i)
		}
	}
	for _, step := range steps {
		for _, i := range s.providers(step) {
			all = union(all, s.profiles[i].setup, s.prerequisites(i), []int{i})
		}
	}
	return all
}

func union(sets ...[]int) []int {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(sets...))))
}

func without[T comparable](set []T, unwanted ...T) []T {
	return filter(set, func(item T) bool { return !slices.Contains(unwanted, item) })
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !keep(item) })
}

func every[T any](all []T, holds func(T) bool) bool { return len(filter(all, holds)) == len(all) }

// setups returns the distinct setups for steps that result from adding the prerequisites to each candidate.
func (s *search) setups(steps []int, candidates ...[]int) (all [][]int) {
	for _, c := range candidates {
		c = union(c, s.prerequisites(slices.Concat(steps, c)...))
		if !slices.ContainsFunc(all, func(other []int) bool { return slices.Equal(c, other) }) {
			all = append(all, c)
		}
	}
	return all
}

// setupCalls returns the setup calls of a variation.
func (s *search) setupCalls(step int, v variation) []call {
	steps := without(s.profiles[step].setup, v.omitted...)
	calls := s.calls(steps, 0)
	for i, step := range steps {
		if text, found := v.replaced[step]; found {
			calls[i].request = withText(calls[i].request, text)
		}
	}
	return calls
}

// The generated values of setup calls and of racing calls start at these numbers.
const setupValues, racingValues = 10_000, 90_000

func (s *search) calls(steps []int, actor int) (all []call) {
	for _, i := range steps {
		all = append(all, call{s.Script[i], actor, setupValues + actor*len(s.Script) + i})
	}
	return all
}

var tableName = regexp.MustCompile("(?i)\\b(?:from|join|into|update)\\s+(?:only\\s+)?(?:\\S+\\.)?[\"`]?(\\w+)")

// tablesIn returns the tables that statements use, or only those that they change. The name "" stands for Redis, and
// for anything else that a statement changes without naming a table.
func tablesIn(statements []program.Statement, onlyChanged bool) (names []string) {
	for _, s := range statements {
		found := tableName.FindAllStringSubmatch(s.Text, -1)
		if found == nil {
			found = [][]string{{"", ""}}
		}
		for _, m := range found {
			if (s.Changed || !onlyChanged) && !strings.EqualFold(s.Text, "commit") {
				names = append(names, strings.ToLower(m[1]))
			}
		}
	}
	return names
}

// affects reports whether the request changes a table that the other one uses.
func (p *profile) affects(other *profile) bool {
	return slices.ContainsFunc(tablesIn(p.statements, true), func(name string) bool { return slices.Contains(tablesIn(other.statements, false), name) })
}

// conflicts reports whether one request affects the other, and they have statements to interleave.
func conflicts(a, b *profile) bool {
	isAtomic := len(b.statements) == 1 && !b.caches && (len(a.statements) == 1 || !b.tookEffect()) &&
		!(a.tookEffect() && b.tookEffect() && slices.ContainsFunc(slices.Concat(a.statements, b.statements), readsAndWrites))
	return a.succeeded() && b.succeeded() && !isAtomic && (a.affects(b) || b.affects(a))
}

// pair returns a group of two different requests. It prefers a setup after which either can go first.
func (s *search) pair(i, j int) (best *group) {
	a, b := s.profiles[i].setup, s.profiles[j].setup
	for _, setup := range s.setups([]int{i, j}, without(union(a, b), i, j), union(a, b), without(a, j), without(b, i)) {
		g := s.newGroup(s.calls(setup, 0), []call{{s.Script[i], 0, racingValues}, {s.Script[j], 0, racingValues + 1}}, false, settleTime)
		if g.serial[0].succeeded(0) && g.serial[1].succeeded(1) {
			return g
		}
		if best == nil && g.isViable() {
			best = g
		}
	}
	return best
}

// repeat returns a group of count calls of one request. Its setup includes the calls that precede number first.
func (s *search) repeat(step int, v variation, first, count int) *group {
	setup, racing := s.setupCalls(step, v), []call{}
	for n := range first + count {
		prepare, c := v.nth(n)
		if setup = append(setup, prepare...); n < first {
			setup = append(setup, c)
		} else {
			racing = append(racing, c)
		}
	}
	g := s.newGroup(setup, racing, true, settleTime)
	if s.profiles[step].tookEffect() && !g.serial[0].succeeded(0) && s.meetsJob(step) { // a job may have been faster
		g = (&group{search: s, setup: setup, racing: racing, symmetric: true, settle: settleTime, prompt: true}).runSerial()
	}
	return g
}

// repeatAtLimit repeats a request until it has no effect, for example because the stock has run out. It returns a
// group in which two calls compete for the last unit, or nil if it finds no limit beyond the second call.
func (s *search) repeatAtLimit(step int, v variation) *group {
	if v.repeats == 0 || s.Script[step].Method == http.MethodPut && v.repeats == manyRepeats {
		return nil
	}
	r := s.start(0)
	defer r.sim.Close()
	r.sendAll(s.setupCalls(step, v))
	for n := range v.repeats {
		prepare, c := v.nth(n)
		if e := r.sendAll(append(prepare, c))[len(prepare)]; e.tookEffect() && !r.hasCrashed() {
			continue
		}
		if n < 2 {
			break
		}
		return s.repeat(step, v, n-1, 2)
	}
	return nil
}
