package interleave

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// A job is not one transaction. A correct service lets a request see a job that is claimed but not finished, and may
// then leave data that no serial order leaves. Such an outcome is therefore a race only with the evidence of losesUpdate,
// overwritesRequest or usesStaleCheck.

// A jobTrial is a request and the job that it races with, for one value of noise.
type jobTrial struct {
	*search
	step     int
	setup    []call
	request  call
	noise    int
	bursts   []burst
	duration netsim.Time // of the request alone
	lead     netsim.Time // how long before a burst the request starts
	settle   netsim.Time // the delay between the last burst and the end of a run
	volatile volatileFields
	serial   []*jobOutcome // the request before each burst, and after the last
	outcomes map[jobSchedule]*jobOutcome
}

// with returns a trial with other noise and another delay, after it has run the serial orders. It returns nil if no job
// conflicts with the request, or if the service crashes without concurrency: the job may need a server.
func (t *jobTrial) with(noise int, settle netsim.Time) *jobTrial {
	other := *t
	if noise != t.noise || t.bursts == nil {
		other.bursts = t.findBursts(t.step, t.setup, noise)
	}
	other.noise, other.settle, other.serial, other.outcomes = noise, settle, nil, map[jobSchedule]*jobOutcome{}
	for i := 0; other.bursts != nil && i <= len(other.bursts); i++ {
		other.serial = append(other.serial, other.outcome(jobSchedule{burst: i}))
	}
	if other.serial == nil || slices.ContainsFunc(other.serial, func(o *jobOutcome) bool { return ruleOf(o.violation) == program.CrashRule }) {
		return nil
	}
	return &other
}

func (t *jobTrial) outcome(plan jobSchedule) *jobOutcome {
	if t.outcomes[plan] == nil {
		t.outcomes[plan] = t.run(plan)
	}
	return t.outcomes[plan]
}

func (t *jobTrial) first() *jobOutcome { return t.serial[0] }
func (t *jobTrial) last() *jobOutcome  { return t.serial[len(t.serial)-1] }

// newJobTrial returns a trial in which the request has an effect before or after the job, or nil.
func (s *search) newJobTrial(step int) *jobTrial {
	const settle = settleTime + 370*netsim.Millisecond // between the ticks of most jobs
	p := &s.profiles[step]
	setups := s.setups([]int{step}, p.setup, nil, union(p.setup, []int{step}))
	for _, setup := range setups {
		base := jobTrial{search: s, step: step, setup: s.calls(setup, 0), request: call{s.Script[step], 0, racingValues}, duration: p.duration, volatile: volatileFields{}}
		base.lead = p.duration + burstGap/2
		t := base.with(0, settle)
		if t != nil && !t.first().tookEffect() { // the request may check a deadline that precedes the job's tick
			t.lead = longestHold / 2
			t = t.with(0, settle)
		}
		if t != nil && (t.first().tookEffect() || t.last().tookEffect()) {
			return t
		}
	}
	return nil
}

// schedules returns the serial orders, and then the schedules that pause the request or the job.
func (t *jobTrial) schedules() (all []jobSchedule) {
	const maxPauses = 12 // in one burst
	for _, o := range t.serial {
		all = append(all, o.plan)
	}
	for n := range min(maxPauses, len(t.first().statementsOf(byRequest))) {
		all = append(all, jobSchedule{pauseRequest: n + 1})
	}
	for i, b := range t.bursts {
		for n := range min(maxPauses, len(b.statements)-1) {
			all = append(all, jobSchedule{burst: i, pauseJob: n + 1})
		}
	}
	return all
}

// explore returns the first failure, or nil.
func (t *jobTrial) explore() *Finding {
	const attempts = 3 // to confirm a failure
	t.learnFrom(t.with(1, t.settle))
	var others []*jobTrial
	for _, plan := range t.schedules() {
		if rule, _ := t.check(plan); rule == "" || t.fail(nil) {
			continue
		}
		if t.outcome(plan).violation != nil {
			return t.newFinding(plan)
		}
		// The failure must outlast a job that repairs it, and recur with other random numbers.
		for noise := 0; noise <= attempts && len(others) < attempts; noise++ {
			if other := t.with(noise, t.settle+catchUpTime+t.bursts[0].begin); other != nil && len(other.bursts) == len(t.bursts) {
				others = append(others, other)
				others[0].learnFrom(other)
			}
		}
		if len(others) > 1 && every(others, func(other *jobTrial) bool { rule, _ := other.check(plan); return rule != "" }) {
			return others[0].newFinding(plan)
		}
	}
	return nil
}

// learnFrom learns the volatile fields from a trial with other noise, which may be nil.
func (t *jobTrial) learnFrom(other *jobTrial) {
	if other == nil {
		return
	}
	for _, pair := range [][2]*jobOutcome{{t.first(), other.first()}, {t.last(), other.last()}} {
		if a, b := pair[0], pair[1]; sameStatuses(a.outcome, b.outcome) {
			t.volatile.learn("", a.tables, b.tables)
			t.volatile.learn("response", normalizeResponse(a.responses[0]), normalizeResponse(b.responses[0]))
		}
	}
}

// statementsOf returns the statements that ran while it was a party's turn.
func (o *jobOutcome) statementsOf(party int) []statement {
	return statementsIn(filter(o.events, func(e event) bool { return e.call == party }))
}

func statementsIn(events []event) (all []statement) {
	for _, e := range events {
		all = append(all, filter(e.statements, usesData)...)
	}
	return all
}

// changes returns the sorted texts of the statements that changed data.
func changes(statements []statement) (texts []string) {
	for _, s := range statements {
		if s.Changed {
			texts = append(texts, s.Text)
		}
	}
	slices.Sort(texts)
	return texts
}

func (o *jobOutcome) tookEffect() bool {
	return o.succeeded(0) && changesData(o.statementsOf(byRequest))
}

// around returns the statements of the job before and after the first change of the request, or its response.
func (o *jobOutcome) around() (before, after []statement) {
	at := slices.IndexFunc(o.events, func(e event) bool { return e.call == byRequest && (e.statements == nil || changesData(e.statements)) })
	ofJob := func(e event) bool { return e.call == byJob }
	return statementsIn(filter(o.events[:max(0, at)], ofJob)), statementsIn(filter(o.events[max(0, at):], ofJob))
}

func (t *jobTrial) sameResponse(a, b *jobOutcome) bool {
	format := func(o *jobOutcome) string { return t.volatile.format("response", normalizeResponse(o.responses[0])) }
	return !a.succeeded(0) && !b.succeeded(0) || format(a) == format(b)
}

func (t *jobTrial) sameTables(a, b *jobOutcome) bool {
	return t.volatile.format("", a.tables) == t.volatile.format("", b.tables)
}

// check returns the rule that a schedule violates and a description, or "".
func (t *jobTrial) check(plan jobSchedule) (rule, text string) {
	o, name := t.outcome(plan), t.request.request.Method+" "+t.request.request.Path
	if o.violation != nil {
		return ruleOf(o.violation), o.violation.Error()
	}
	explains := func(s *jobOutcome) bool { return t.sameTables(o, s) && t.sameResponse(o, s) }
	switch {
	case isServerError(o.responses[0]) && slices.ContainsFunc(statementsIn(o.events), isRejected) && every(t.serial, func(s *jobOutcome) bool {
		return s.responses[0].Status < http.StatusInternalServerError && !slices.ContainsFunc(statementsIn(s.events), isRejected)
	}):
		return ServerErrorRule, fmt.Sprintf("server error: %s fails with status %d during a background job, but neither before nor after it", name, o.responses[0].Status)
	case !o.succeeded(0) || o.blocked || explains(t.first()) || explains(t.last()):
	case t.losesUpdate(o):
		return RaceRule, fmt.Sprintf("race: %s and a background job lose an update", name)
	case !t.excludeEachOther(o):
	case t.overwritesRequest(o):
		return RaceRule, fmt.Sprintf("race: a background job overwrites the result of %s", name)
	case t.usesStaleCheck(o):
		return RaceRule, fmt.Sprintf("race: %s and a background job leave data that no serial order produces", name)
	}
	return "", ""
}

var (
	setClause  = regexp.MustCompile("(?is)\\bupdate\\s+(?:only\\s+)?(?:\\S+\\.)?[\"`]?(\\w+)\\S*\\s+(?:(?:as\\s+)?\\w+\\s+)?set\\s(.*?)(?:\\s(?:where|from|returning)\\s|$)")
	assignment = regexp.MustCompile("(?s)(\\w+)[\"`]?\\s*=((?:\\([^)]*\\)|'[^']*'|[^,])*)")
	// timeName matches the columns that hold a time, which depends on the schedule.
	timeName = regexp.MustCompile(`(?i:_(at|on|ts)|time|timestamp|date|until|ated|modified)$|[a-z]At$`)
)

// A column is a column of a table.
type column struct{ table, name string }

// assignedColumns returns the columns that statements have updated, except times. If blindly is true, it omits those
// whose new value depends on the old one.
func assignedColumns(statements []statement, blindly bool) (all []column) {
	for _, text := range changes(statements) {
		for _, set := range setClause.FindAllStringSubmatch(text, -1) {
			for _, m := range assignment.FindAllStringSubmatch(set[2], -1) {
				if !timeName.MatchString(m[1]) && !(blindly && (mentions(m[2], m[1]) || mentions(m[2], "case "))) {
					all = append(all, column{strings.ToLower(set[1]), m[1]})
				}
			}
		}
	}
	return all
}

// overwritten returns the columns that earlier has updated, and later has then replaced blindly.
func overwritten(earlier, later []statement) []column {
	return filter(assignedColumns(later, true), func(c column) bool { return slices.Contains(assignedColumns(earlier, false), c) })
}

// values returns the sorted values of a column at the end of a run.
func (t *jobTrial) values(o *jobOutcome, c column) (all []string) {
	for name, table := range o.tables {
		rows, _ := table.([]any)
		for _, row := range rows {
			cells, _ := row.(map[string]any)
			for key, value := range cells {
				if strings.EqualFold(key, c.name) && strings.EqualFold(name[strings.LastIndexAny(name, " .")+1:], c.table) {
					all = append(all, t.volatile.format("."+name+"[]."+key, value))
				}
			}
		}
	}
	slices.Sort(all)
	return all
}

func (t *jobTrial) sameValues(a, b *jobOutcome, c column) bool {
	return slices.Equal(t.values(a, c), t.values(b, c))
}

// losesUpdate reports whether both parties have run the updates of a serial order, but one has overwritten a column of
// the other, which now has a value that it has in no serial order.
func (t *jobTrial) losesUpdate(o *jobOutcome) bool {
	before, after := o.around()
	columns := overwritten(o.statementsOf(byRequest), after)
	if o.plan.pauseRequest > 0 {
		columns = overwritten(before, o.statementsOf(byRequest))
	}
	sameChanges := func(s *jobOutcome) bool {
		return s.tookEffect() && slices.Equal(changes(statementsIn(o.events)), changes(statementsIn(s.events)))
	}
	return (sameChanges(t.first()) || sameChanges(t.last())) && slices.ContainsFunc(columns, func(c column) bool {
		references := t.serial
		if t.sameValues(t.first(), t.last(), c) && t.last().tookEffect() { // the order does not matter, so it cannot explain a difference
			references = t.serial[:1]
		}
		return !slices.ContainsFunc(references, func(s *jobOutcome) bool { return t.sameValues(o, s, c) })
	})
}

// excludeEachOther reports whether the request has no effect after the job, but in o got the response that it gets before
// the job, although the job also did all of its work. Status 202 promises no result.
func (t *jobTrial) excludeEachOther(o *jobOutcome) bool {
	work, _ := t.last().around()
	return t.first().tookEffect() && !t.last().tookEffect() && t.last().responses[0].Status != http.StatusUnauthorized &&
		t.sameResponse(o, t.first()) && o.responses[0].Status != http.StatusAccepted &&
		len(without(changes(work), changes(o.statementsOf(byJob))...)) == 0
}

// overwritesRequest reports whether the request wrote a final value, such as the status "canceled", and the job then
// replaced it with its own. A value that the job is meant to replace, such as "canceling", is not final.
func (t *jobTrial) overwritesRequest(o *jobOutcome) bool {
	_, after := o.around()
	written := fmt.Sprint(filter(o.statementsOf(byRequest), func(s statement) bool { return s.Changed }))
	return o.plan.pauseRequest == 0 && slices.ContainsFunc(overwritten(o.statementsOf(byRequest), after), func(c column) bool {
		final := without(t.values(t.first(), c), t.values(t.last(), c)...)
		return t.sameValues(o, t.last(), c) && slices.Contains(assignedColumns(o.statementsOf(byRequest), true), c) &&
			slices.ContainsFunc(final, func(value string) bool { return mentions(written, value) })
	})
}

// usesStaleCheck reports whether the paused party had only read data when the other one ran, and the tables are the
// result neither of a serial order nor of a request that meets a job in progress.
func (t *jobTrial) usesStaleCheck(o *jobOutcome) bool {
	before, _ := o.around()
	switch n := o.plan.pauseRequest; {
	case n > 0 && changesData(o.statementsOf(byRequest)[:min(n, len(o.statementsOf(byRequest)))]):
		return false
	case n == 0 && (o.plan.pauseJob == 0 || o.plan.burst > 0 || changesData(before) || t.polls[t.bursts[0].statements[0].Text] < 2):
		return false // a job that does not start with a poll may have claimed its work during the setup
	}
	return !slices.ContainsFunc(t.schedules(), func(plan jobSchedule) bool {
		if plan.pauseRequest > 0 {
			return false
		}
		other := t.outcome(plan)
		claimed, _ := other.around()
		return (plan.pauseJob == 0 || changesData(claimed) && !other.blocked && !t.overwritesRequest(other)) && t.sameTables(o, other)
	})
}

// newFinding repeats a schedule that has failed, to record its stacks.
func (t *jobTrial) newFinding(plan jobSchedule) *Finding {
	rule, text := t.check(plan)
	o := t.outcome(plan)
	if plan.traced = true; t.sameTables(o, t.outcome(plan)) {
		o = t.outcome(plan)
	}
	shown := *o.outcome
	shown.events = withoutPolls(o.events)
	f := newFinding(&shown, rule, text, t.Module)
	f.Requests = []string{describe(o.sent[0]), "a background job"}
	all := []*outcome{o.outcome, t.first().outcome, t.last().outcome}
	for i, format := range []string{"concurrent: A gets %s", "serial: A gets %s; then B runs", "serial: B runs; then A gets %s"} {
		f.Outcomes = append(f.Outcomes, fmt.Sprintf(format, describe(all[i].responses[0])))
		for _, name := range slices.Sorted(maps.Keys(o.tables)) {
			differs := func(other *outcome) bool {
				return t.volatile.format("."+name, o.tables[name]) != t.volatile.format("."+name, other.tables[name])
			}
			if strings.HasPrefix(name, "table ") && slices.ContainsFunc(all, differs) {
				f.Outcomes = append(f.Outcomes, t.volatile.describeRows(all[i], name, all))
			}
		}
	}
	return f
}

// withoutPolls returns the events up to the last change or the response, without the reads that a job repeats.
func withoutPolls(events []event) (all []event) {
	end := len(events)
	for end > 0 && events[end-1].call == byJob && !changesData(events[end-1].statements) {
		end--
	}
	if end < len(events) && strings.EqualFold(events[end].statements[0].Text, "commit") {
		end++
	}
	seen := map[string]bool{}
	for _, e := range events[:end] {
		key := fmt.Sprint(e.statements)
		if e.call == byRequest || !seen[key] || changesData(e.statements) || len(all) > 0 && changesData(all[len(all)-1].statements) {
			all, seen[key] = append(all, e), e.call == byJob
		}
	}
	return all
}
