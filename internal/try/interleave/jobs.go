package interleave

import (
	"errors"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/try/stepper"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// The search cannot start a background job, but a simulation is deterministic. One run shows when the job acts on the
// data of a setup, and later runs send the request at those times.

const (
	jobHorizon  = 35 * 60 * netsim.Second // how long to wait for a job
	jobLength   = 30 * netsim.Second      // how long a job may continue after its first change
	longestHold = 10 * netsim.Second      // for which a request is paused
	burstGap    = 50 * netsim.Millisecond // a longer silence separates two bursts
)

// A timedStatement is a statement that no request has run.
type timedStatement struct {
	statement
	at netsim.Time
}

// watch returns the statements that the service runs on its own within limit. It stops early if enough returns true, or
// if the service is too busy. An error of the simulation ends it too, because a job may need an unsupported feature.
func (r *run) watch(limit netsim.Time, enough func([]timedStatement) bool) (all []timedStatement) {
	const maxStatements, maxEvents = 2000, 100_000
	r.sim.OnStatements = func(response program.ServerResponse) {
		for _, s := range filter(response.Statements, usesData) {
			all = append(all, timedStatement{s, r.sim.Now()})
		}
	}
	defer func() { r.sim.OnStatements = nil }()
	for end, total := r.sim.Now()+limit, 0; r.sim.Now() < end && len(all) < maxStatements && total < maxEvents && !r.fail(nil); {
		events, err := r.sim.Idle(netsim.Second)
		if errors.Is(err, stepper.ErrInterrupted) {
			r.fail(err)
		}
		if total += events; err != nil || r.hasCrashed() || enough != nil && enough(all) {
			break
		}
	}
	return all
}

// watchBackground sends each of the writes, and records the service's background statements.
func (s *search) watchBackground(writes []int) {
	r := s.startAfter(s.prerequisites())
	defer r.sim.Close()
	var seen []timedStatement
	for _, c := range s.calls(writes, 0) {
		r.sendAll([]call{c})
		seen = append(seen, r.watch(netsim.Second, nil)...)
	}
	s.polls = map[string]int{}
	for _, t := range append(seen, r.watch(jobHorizon, nil)...) {
		if !slices.ContainsFunc(s.background, func(known statement) bool { return known.Text == t.Text && known.Changed == t.Changed }) {
			s.background = append(s.background, t.statement)
		}
		s.polls[t.Text]++
	}
}

// sharesTable reports whether two lists of table names have one in common.
func sharesTable(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return name != "" && slices.Contains(b, name) })
}

// meetsJob reports whether a background job uses a table that the request uses.
func (s *search) meetsJob(step int) bool {
	return sharesTable(tablesIn(s.background, false), tablesIn(s.profiles[step].statements, false))
}

// A burst is a series of statements with which a job changes data.
type burst struct {
	begin, end netsim.Time
	statements []statement
}

// burstsIn returns the bursts that conflict with the statements of a request.
func burstsIn(seen []timedStatement, request []statement) (all []burst) {
	const maxReads = 8 // before the first change; a job that polls rapidly is never silent
	isChange := func(t timedStatement) bool { return t.Changed }
	for from, to := 0, 1; from < len(seen); to++ {
		if to < len(seen) && seen[to].at-seen[to-1].at < burstGap {
			continue
		}
		cluster := seen[from:to]
		from = to
		first, last := slices.IndexFunc(cluster, isChange), len(cluster)-1
		if first < 0 {
			continue
		}
		for !isChange(cluster[last]) {
			last--
		}
		cluster = cluster[max(0, first-maxReads):min(last+2, len(cluster))] // with the commit
		b := burst{begin: cluster[0].at, end: cluster[len(cluster)-1].at}
		for _, t := range cluster {
			b.statements = append(b.statements, t.statement)
		}
		if sharesTable(tablesIn(b.statements, true), tablesIn(request, false)) || sharesTable(tablesIn(b.statements, false), tablesIn(request, true)) {
			all = append(all, b)
		}
	}
	return all
}

// findBursts returns the bursts of the first job that conflicts with a request after its setup.
func (s *search) findBursts(step int, setup []call, noise int) []burst {
	const maxBursts = 4 // more are the ticks of a job that never ends
	r := s.start(noise)
	defer r.sim.Close()
	r.sendAll(setup)
	var bursts []burst
	r.watch(jobHorizon, func(seen []timedStatement) bool {
		bursts = burstsIn(seen, s.profiles[step].statements)
		return len(bursts) > maxBursts || len(bursts) > 0 && r.sim.Now() > bursts[0].begin+jobLength
	})
	if len(bursts) > maxBursts {
		return bursts[:1]
	}
	return bursts
}

// The two parties of a jobTrial, as event.call.
const byRequest, byJob = 0, 1

// A jobSchedule places a request among the statements of a job. Without a pause, it is a serial order.
type jobSchedule struct {
	burst        int  // the request starts before this burst, or after the last if there is no such burst
	pauseJob     int  // if not 0, it starts while this response of the burst is held
	pauseRequest int  // if not 0, this response to the request is held during the bursts
	traced       bool // record the stack of each statement
}

// A jobOutcome is the result of a jobSchedule. Its outcome has one call.
type jobOutcome struct {
	*outcome
	plan    jobSchedule
	blocked bool // the request could not finish before the job was resumed
}

// idleUntil advances the simulation to a time, unless it has passed.
func (r *run) idleUntil(at netsim.Time) {
	if at > r.sim.Now() && !r.fail(nil) {
		_, err := r.sim.Idle(at - r.sim.Now())
		r.fail(err)
	}
}

// run runs the setup, and then the request and the job. All schedules end at the same time, so that a periodic job runs
// equally often.
func (t *jobTrial) run(plan jobSchedule) *jobOutcome {
	r := t.start(t.noise)
	defer r.sim.Close()
	o := &jobOutcome{plan: plan, outcome: &outcome{schedule: schedule{order: []int{byRequest}}, setup: r.sendAll(t.setup), responses: make([]program.Message, 1)}}
	m, _ := r.message(t.request)
	o.sent = []program.Message{m}
	r.idleUntil(t.bursts[0].begin - t.lead)
	t.race(r, o)
	r.idleUntil(t.bursts[len(t.bursts)-1].end + t.settle)
	if r.sim.OnStatements = nil; !r.fail(nil) {
		r.observe(o.outcome, nil)
	}
	return o
}

// race sends the request, and records the statements of both parties until the run ends.
func (t *jobTrial) race(r *run, o *jobOutcome) {
	plan, lastEnd := o.plan, t.bursts[len(t.bursts)-1].end
	current, countdown := byJob, 0
	var held *program.ServerResponse
	r.sim.OnStatements = func(response program.ServerResponse) {
		e := event{call: current, statements: response.Statements, node: response.Client}
		if plan.traced && (current == byRequest || r.sim.Now() < lastEnd+netsim.Second) {
			e.stack = response.Stack(r.sim.World)
		}
		if o.events = append(o.events, e); countdown > 0 && slices.ContainsFunc(response.Statements, usesData) {
			if countdown--; countdown == 0 {
				response.Hold()
				held = &response
			}
		}
	}
	switch {
	case plan.burst == len(t.bursts):
		r.idleUntil(lastEnd + burstGap/2)
	case plan.pauseJob > 0:
		r.idleUntil(t.bursts[plan.burst].begin - netsim.Millisecond)
		countdown = plan.pauseJob
		r.wait(jobLength, func() bool { return held != nil })
	case plan.burst > 0:
		r.idleUntil(max(t.bursts[plan.burst].begin-t.lead, t.bursts[plan.burst-1].end+burstGap/2))
	}
	begin, id := r.sim.Now(), r.sim.Send(0, o.sent[0])
	answered := func() bool {
		if response := r.sim.Response(id); response.Status != o.responses[0].Status {
			o.responses[0], o.events = response, append(o.events, event{call: byRequest})
		}
		return o.responses[0].Status != 0
	}
	current, countdown = byRequest, plan.pauseRequest
	switch {
	case plan.pauseJob > 0:
		r.wait(t.duration+burstGap, answered)
		current, o.blocked = byJob, !answered()
	case plan.pauseRequest > 0:
		r.wait(responseTimeout, func() bool { return answered() || held != nil })
		current, countdown = byJob, 0
		within := filter(t.bursts, func(b burst) bool { return b.end <= t.bursts[0].end+longestHold })
		r.idleUntil(within[len(within)-1].end + burstGap)
		current = byRequest
	}
	if held != nil {
		r.sim.Release(*held)
	}
	r.wait(responseTimeout, answered)
	current, o.duration = byJob, r.sim.Now()-begin
}
