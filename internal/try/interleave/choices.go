package interleave

import (
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const maxChoices = 8 // of one enumeration, besides the value in the request

// A choice is the joined text of a request in which one field has another value.
type choice struct{ field, text string }

// choices returns a choice for each other value of each enumeration in a request.
func (s *search) choices(r web.Request) (all []choice) {
	enumerations := 0
	for _, in := range s.inputs(r) {
		var values []string
		for _, value := range slices.Concat(in.declared.OneOf, in.declared.Hints) {
			if value = mark.Literal(mark.Escape(in.escape, value)); value != in.value() && value != "" && !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
		if len(values) == 0 || enumerations == maxFields {
			continue
		}
		enumerations++
		for _, value := range values[:min(maxChoices, len(values))] {
			all = append(all, choice{in.name, in.with(value)})
		}
	}
	return all
}

// addChoices adds the choices of a write to the script. One choice often enables another, as a deposit enables a
// withdrawal, or one state the next.
func (s *search) addChoices(step int) {
	p := s.profiles[step]
	unreachable := []int{0, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed}
	if slices.Contains(unreachable, p.response.Status) {
		return
	}
	family := []int{step}
	for _, c := range s.choices(s.Script[step]) {
		family = append(family, s.derive(step, c.text, p.setup))
	}
	for _, i := range family {
		if len(family) > 1 && !s.profiles[i].tookEffect() {
			s.enable(i, family)
		}
	}
	for _, i := range family[1:] {
		if !s.profiles[i].tookEffect() && s.fitAmount(i) < 0 && !s.profiles[i].succeeded() {
			s.profiles[i].role = unused
		}
	}
}

// enable looks for one of others after which a write that has no effect has one.
func (s *search) enable(step int, others []int) {
	const attempts = 3
	p := &s.profiles[step]
	if !slices.ContainsFunc(p.statements, succeeded) { // it was rejected as invalid
		return
	}
	others = filter(others, func(i int) bool {
		return s.profiles[i].tookEffect() && s.profiles[i].affects(p) && !slices.Contains(p.setup, i) && !slices.Contains(s.profiles[i].setup, step)
	})
	slices.SortStableFunc(others, func(a, b int) int { return max(a-step, step-a) - max(b-step, step-b) })
	for _, i := range others[:min(attempts, len(others))] {
		setup := union(p.setup, s.profiles[i].setup, []int{i})
		if e := s.rehearseWrite(step, setup); e.tookEffect() {
			p.setup, p.exchange = setup, e
			return
		}
	}
}

// setupChoices returns the variations in which a request uses a resource that was created with another choice or with a
// negated boolean, such as a coupon for a single use. It omits the fields that the request does not read.
func (s *search) setupChoices(step int) (all []variation) {
	p := &s.profiles[step]
	for _, provider := range s.providers(step) {
		creator := s.Script[provider]
		if creator.Opens || creator.Reads() {
			continue
		}
		for _, c := range slices.Concat(negations(creator), s.choices(creator)) {
			if slices.ContainsFunc(p.statements, func(s statement) bool { return mentions(fold(s.Text+s.Result), fold(c.field)) }) {
				v := s.newValues(step)
				v.replaced = map[int]string{provider: c.text}
				all = append(all, v)
			}
		}
	}
	return all
}

// negations returns a choice for each boolean of a request.
func negations(r web.Request) (all []choice) {
	for _, f := range fieldsIn(joined(&r)) {
		if opposite := map[string]string{"true": "false", "false": "true"}[f.value()]; opposite != "" && len(all) < maxFields {
			all = append(all, choice{f.name, f.with(opposite)})
		}
	}
	return all
}

// withNegations returns the script, followed by copies of its writes in which one boolean is negated. Often only one of
// the two values is guarded, like going off call.
func withNegations(script web.Requests) web.Requests {
	all := slices.Clone(script)
	for _, r := range filter(script, func(r web.Request) bool { return !r.Opens && !r.Reads() }) {
		r.As, r.Captures = "", ""
		for _, c := range negations(r) {
			negated := withText(r, c.text)
			if !slices.ContainsFunc(all, func(other web.Request) bool { return other.String() == negated.String() }) {
				all = append(all, negated)
			}
		}
	}
	return all
}
