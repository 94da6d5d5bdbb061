package interleave

import (
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A profile describes the behavior of a request when it runs alone.
type profile struct {
	role   role
	origin int   // the step from which this one was derived, or itself
	setup  []int // the steps after which it succeeds, as indexes in Script
	exchange
	unsent bool // its origin is from Options.Unsent
	caches bool // it is a read that runs other statements the second time
	once   bool // it is a read that changes data, and is rejected the second time
	counts bool // it is a read that changes data each time, like one with a view counter or a rate limit
}

// A role is the purpose of a step in the script.
type role int

const (
	given      role = iota // from Options.Script
	repaired               // replaces a step that has no effect
	variant                // has another choice or amount than a step that has an effect
	auxiliary              // from Options.Unsent; it may be sent to obtain a token
	secondUser             // signs up or logs in another user
	unused                 // an attempt that has failed
)

// isTested reports whether the search races the step.
func (p *profile) isTested() bool { return p.role <= variant }

// add appends a step to the script, and returns its index.
func (s *search) add(r web.Request, p profile) int {
	s.Script, s.profiles = append(s.Script, r), append(s.profiles, p)
	return len(s.Script) - 1
}

// derive adds a copy of a step with another text, profiles it after setup, and returns its index.
func (s *search) derive(from int, text string, setup []int) int {
	r, p := withText(s.Script[from], text), profile{role: repaired, origin: s.profiles[from].origin, unsent: s.profiles[from].unsent}
	if original := &s.profiles[from]; original.role == variant || original.isTested() && original.tookEffect() {
		p.role = variant
	}
	r.As, r.Captures = "", ""
	step := s.add(r, p)
	s.profiles[step].setup = union(setup, s.prerequisites(step))
	s.profiles[step].exchange = s.rehearseWrite(step, s.profiles[step].setup)
	return step
}

// deriveFirstEffective sends copies of a step with each of texts in one run, and adds the first that changes data. It
// returns the new step, or -1.
func (s *search) deriveFirstEffective(from int, setup []int, texts []string) int {
	if len(texts) == 0 {
		return -1
	}
	r := s.startAfter(setup)
	defer r.sim.Close()
	for i, text := range texts {
		if e := r.sendText(from, text, i); r.hasCrashed() {
			break
		} else if e.tookEffect() {
			return s.derive(from, text, setup)
		}
	}
	return -1
}

// stepsWith returns the steps for which keep returns true.
func (s *search) stepsWith(keep func(r *web.Request, p *profile) bool) (all []int) {
	for i := range s.Script {
		if keep(&s.Script[i], &s.profiles[i]) {
			all = append(all, i)
		}
	}
	return all
}

// profileScript profiles each request, adds the steps that are derived from them, and returns the writes to race.
func (s *search) profileScript() []int {
	var negated []int
	count := len(s.Script)
	s.Script = withNegations(s.Script)
	for i := range s.Script {
		if s.profiles = append(s.profiles, profile{origin: i}); i >= count {
			negated = append(negated, i)
		}
	}
	isWrite := func(r *web.Request, p *profile) bool { return p.isTested() && !r.Opens && !r.Reads() }
	writes := s.stepsWith(isWrite)
	var working []int
	for _, i := range writes {
		if s.profileWrite(i, working, writes); s.profiles[i].succeeded() && s.Script[i].Method != http.MethodDelete {
			working = append(working, i)
		}
	}
	for _, i := range s.stepsWith(func(r *web.Request, _ *profile) bool { return r.Reads() }) {
		setup := s.prerequisites(i)
		twice := s.rehearse(i, s.calls(slices.Concat(setup, []int{i, i}), 0))[len(setup):]
		s.profiles[i] = profile{
			origin: i, setup: setup, exchange: twice[0], caches: len(twice[0].statements) != len(twice[1].statements),
			once:   twice[0].tookEffect() && !twice[1].succeeded() && twice[1].response.Status != http.StatusTooManyRequests,
			counts: twice[0].tookEffect() && changesData(twice[1].statements) && (twice[1].succeeded() || twice[1].response.Status == http.StatusTooManyRequests),
		}
	}
	s.watchBackground(working)
	s.profileUnsent()
	for _, i := range s.stepsWith(func(r *web.Request, p *profile) bool { return !r.Opens && !p.tookEffect() }) {
		s.repair(i)
	}
	isRepaired := func(step int) bool {
		return slices.ContainsFunc(s.profiles, func(p profile) bool { return p.role == repaired && p.origin == step })
	}
	for _, i := range s.stepsWith(isWrite) {
		if !isRepaired(i) && !slices.Contains(negated, i) {
			s.addChoices(i)
		}
	}
	for _, i := range s.stepsWith(func(r *web.Request, p *profile) bool { return isWrite(r, p) && p.tookEffect() }) {
		if !s.repeatsStatements(i) {
			s.addLimits(i)
		}
	}
	return s.stepsWith(func(r *web.Request, p *profile) bool { return isWrite(r, p) || p.isTested() && p.redeems() })
}

// redeems reports whether the step uses up something, even if it is a read, like a link that confirms an address.
func (p *profile) redeems() bool { return p.once || p.role == repaired }

// repeatsStatements reports whether three earlier variants of a request have the same statements as step. The other
// choices of such an enumeration are probably labels.
func (s *search) repeatsStatements(step int) bool {
	p := &s.profiles[step]
	return len(filter(s.profiles[:step], func(other profile) bool {
		return other.origin == p.origin && slices.EqualFunc(other.statements, p.statements, func(a, b statement) bool { return a.Text == b.Text })
	})) >= 3
}

// profileUnsent adds Options.Unsent to the script. Such a request may need a mail server, so one that crashes the service
// is dropped and not reported.
func (s *search) profileUnsent() {
	for _, request := range s.Unsent {
		if request.Reads() && len(s.tokenFields(request)) == 0 {
			continue
		}
		step := s.add(request, profile{role: auxiliary, origin: len(s.Script), unsent: true})
		p := &s.profiles[step]
		p.setup = s.prerequisites(step)
		r := s.startAfter(p.setup)
		p.exchange = r.sendAll(s.calls([]int{step}, 0))[0]
		again := r.sendAll(s.calls([]int{step}, 0))[0]
		if r.watch(catchUpTime+jobLength, nil); r.hasCrashed() {
			p.role = unused
		} else if refreshPath.MatchString(request.Path) && p.tookEffect() && !again.succeeded() { // its token is in a cookie
			p.role = repaired
		}
		r.sim.Close()
	}
}

// repair looks for a token, an amount or a user with which a request that has no effect has one.
func (s *search) repair(step int) {
	p, r := s.profiles[step], s.Script[step]
	if p.role == unused || s.findToken(step) >= 0 {
		return
	}
	if r.Reads() || p.role != given || s.fitAmount(step) >= 0 {
		return
	}
	owned := filter(s.providers(step), func(i int) bool { return !s.Script[i].Opens })
	if len(owned) > 0 && len(p.statements) > 0 && !p.succeeded() && r.Method != http.MethodDelete {
		texts := append([]string{joined(&r)}, s.fittingAmounts(step)...)
		s.asSecondUser(step, s.prerequisites(step), owned[len(owned)-1], texts)
	}
}

// profileWrite looks for a setup after which a write changes data, or at least succeeds. The script's own order is
// best, but an earlier write may prevent this one (cancel, then pay), or a later one may enable it.
func (s *search) profileWrite(step int, earlier, writes []int) {
	const nearest = 4
	candidates := [][]int{earlier}
	for _, i := range slices.Backward(earlier[max(0, len(earlier)-nearest):]) {
		candidates = append(candidates, without(earlier, i))
	}
	candidates = append(candidates, nil)
	at := slices.Index(writes, step)
	for _, i := range without(writes[max(0, at-nearest):min(len(writes), at+nearest+1)], step) {
		if s.Script[i].Method != http.MethodDelete && !slices.Contains(s.prerequisites(i), step) {
			candidates = append(candidates, []int{i})
		}
	}
	p := &s.profiles[step]
	for i, setup := range s.setups([]int{step}, candidates...) {
		e := s.rehearseWrite(step, setup)
		if i == 0 || e.tookEffect() || e.succeeded() && !p.succeeded() {
			p.setup, p.exchange = setup, e
		}
		if e.tookEffect() || len(e.statements) == 0 { // without a statement, the data cannot matter
			break
		}
	}
	s.shortenSetup(step)
}

// shortenSetup removes the setup steps that change no table which the request depends on, if it still behaves the same.
func (s *search) shortenSetup(step int) {
	p, needed := &s.profiles[step], []int{step}
	for _, i := range slices.Backward(p.setup) {
		if other := &s.profiles[i]; !other.tookEffect() || slices.ContainsFunc(needed, func(j int) bool { return other.affects(&s.profiles[j]) }) {
			needed = append(needed, i)
		}
	}
	if setup := s.setups([]int{step}, needed[1:])[0]; len(setup) < len(p.setup) && p.tookEffect() {
		if e := s.rehearseWrite(step, setup); e.tookEffect() && len(e.statements) == len(p.statements) {
			p.setup = setup
		}
	}
}

func (s *search) rehearseWrite(step int, setup []int) exchange {
	return s.rehearse(step, append(s.calls(setup, 0), call{s.Script[step], 0, racingValues}))[len(setup)]
}
