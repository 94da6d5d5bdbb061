package interleave

import (
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A plan holds the tasks of a search, each list with the most promising ones first.
type plan struct {
	required []task // with one pause; the search is incomplete without them
	further  []task // with one pause, for the variants of requests; they get the time that remains
	counting []task // with one pause, for reads that change data; they get the time that remains after that
	deep     []task // with two pauses
}

func newTask(group func() *group, steps ...int) task {
	return task{steps: steps, group: sync.OnceValue(group)}
}

func (s *search) planTasks(writes []int) plan {
	var basic, limits, varied, jobs, triples, further []task
	for _, i := range writes {
		p := &s.profiles[i]
		if len(p.statements) == 0 {
			continue
		}
		fresh := s.newValues(i)
		basic = append(basic, newTask(func() *group { return s.repeat(i, fresh, 0, 2) }, i))
		if s.replica == 0 && s.meetsJob(i) {
			if job := (task{steps: []int{i}}); p.role == variant {
				further = append(further, job)
			} else {
				jobs = append(jobs, job)
			}
		}
		// With one statement, only state outside the database can race. Of a route that ends sessions, only its token is
		// checked: few services order it with the logins in progress.
		if p.succeeded() && len(p.statements) == 1 && !readsAndWrites(p.statements[0]) || p.unsent {
			continue
		}
		limits = append(limits, newTask(func() *group { return s.repeatAtLimit(i, fresh) }, i))
		same, atLimit := s.variedTasks(i, s.variations(i))
		if p.role == variant {
			further = slices.Concat(further, same, atLimit)
			continue
		}
		triples = append(triples, newTask(func() *group { return s.repeat(i, fresh, 0, 3) }, i))
		if calls := partialUpdates(s.Script[i]); calls != nil {
			varied = append(varied, newTask(func() *group { return s.newGroup(s.calls(p.setup, 0), calls, false, settleTime) }, i))
		}
		varied, limits = append(varied, same...), append(limits, atLimit...)
		same, atLimit = s.variedTasks(i, s.setupChoices(i))
		further = slices.Concat(further, same, atLimit)
	}
	mixed, siblings, others := s.pairTasks(writes)
	return plan{
		required: slices.Concat(basic, varied, limits, jobs, mixed, s.crashes),
		further:  slices.Concat(siblings, further, others),
		counting: s.countingTasks(),
		deep:     slices.Concat(basic, varied, limits, mixed, triples),
	}
}

// countingTasks returns the tasks for the reads that change data in several statements. Of those that make the same
// changes, as under a common rate limit, only the first gets one.
func (s *search) countingTasks() (all []task) {
	var seen [][]string
	for _, i := range s.stepsWith(func(_ *web.Request, p *profile) bool { return p.counts && len(p.statements) > 1 }) {
		var texts []string
		for _, one := range filter(s.profiles[i].statements, func(s statement) bool { return s.Changed || isExpiry(s) }) {
			texts = append(texts, one.Text)
		}
		if !slices.ContainsFunc(seen, func(other []string) bool { return slices.Equal(texts, other) }) {
			seen, all = append(seen, texts), append(all, newTask(func() *group { return s.repeat(i, s.newValues(i), 0, 2) }, i))
		}
	}
	return all
}

// variedTasks returns the tasks for the first two calls of each variation, and for the last two before its limit.
func (s *search) variedTasks(step int, variations []variation) (first, atLimit []task) {
	for _, v := range variations {
		first = append(first, newTask(func() *group { return s.repeat(step, v, 0, 2) }, step))
		atLimit = append(atLimit, newTask(func() *group { return s.repeatAtLimit(step, v) }, step))
	}
	return first, atLimit
}

// pairTasks returns the tasks for two different steps: those without a variant, those for two variants of one request,
// and the others.
func (s *search) pairTasks(writes []int) (mixed, siblings, others []task) {
	for _, i := range writes {
		for j := range s.Script {
			a, b := &s.profiles[i], &s.profiles[j]
			isRead := s.Script[j].Reads() && !slices.Contains(writes, j)
			if j <= i && !isRead || !b.isTested() || a.unsent || b.unsent || !conflicts(a, b) {
				continue
			}
			switch t := newTask(func() *group { return s.pair(i, j) }, i, j); {
			case a.role != variant && b.role != variant:
				mixed = append(mixed, t)
			case a.origin == b.origin:
				siblings = append(siblings, t)
			case !isRead:
				others = append(others, t)
			}
		}
	}
	return mixed, siblings, others
}
