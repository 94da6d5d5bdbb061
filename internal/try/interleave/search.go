// Package interleave finds races between the requests of a service that uses a real database.
//
// It runs a group of two or three requests in every serial order, and then concurrently: a request is paused after one
// of its SQL statements or Redis commands while the others run. A concurrent outcome that no serial order produces is
// a race. A request also races with the background jobs that use its tables. Every run starts a new process with a new
// database, so runs do not affect each other.
//
// # Reading order
//
//	search.go         Search: the order of the work, and its time limits
//	profile.go        running each request alone, and deriving further steps of the script
//	fields.go         the places of values in a request
//	choices.go        steps with the other values of enumerations and booleans
//	amounts.go        steps with amounts near a limit
//	tokens.go         steps that redeem a token from another step
//	second_user.go    steps of a user other than the resource's owner
//	plan.go           the groups to explore, by priority
//	groups.go         the requests of a group, and the setup that they need
//	variation.go      the ways in which two calls of one request can differ
//	run.go            running a group under one schedule
//	compare.go        deciding whether a serial order explains an outcome
//	expiry.go         detecting a Redis key that has lost its expiry
//	server_errors.go  deciding whether concurrency has caused a 5xx status
//	jobs.go           finding background jobs, and running a request during one
//	jobs_compare.go   deciding whether such a run shows a race
//	normalize.go      ignoring generated IDs, timestamps and the order of rows
//	finding.go        the report, with the requests side by side
package interleave

import (
	"cmp"
	"context"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// Options describes a service and limits the search.
type Options struct {
	Machines []lab.Machines[program.Message] // the service comes first
	Startup  netsim.Time                     // when the service is ready
	Pace     netsim.Time                     // the delay between setup requests, for a service with a rate limit
	Script   web.Requests                    // each request follows those whose responses it refers to
	Unsent   web.Requests                    // may issue or redeem a token; see survey.Result
	Routes   []routes.Route                  // describe the fields of the requests
	Checks   []string                        // queries that must return no rows
	Module   string                          // the import path of the service's module

	Workers   int
	TimeLimit time.Duration // for each write in Script but at least six times, and once for all schedules with two pauses
	Schedules int           // the maximum number of schedules with two pauses for one group
	Only      uint64        // if not 0, the Finding.Seed of the requests to explore
	Progress  func(runs int)
}

// Result is the result of Search.
type Result struct {
	Runs       int
	Groups     int          // groups that were explored, and whose requests succeeded
	Checked    web.Requests // writes that changed data, and were paused after each of their statements
	Unchanged  web.Requests // writes that succeeded in some group without changing data
	Undecided  []string     // the reasons why some groups have no verdict
	Findings   []*Finding   // for each method and path, at most one server error and one other
	Warnings   []string
	Unexplored int // groups for whose schedules with one pause there was no time
}

type search struct {
	Options
	ctx      context.Context
	profiles []profile     // by index in Script
	crashes  []task        // repeat the rehearsals in which the service crashed
	replica  netsim.NodeID // the node that gets the second call of a group
	runs     atomic.Int64
	started  int // tasks
	guessed  int // tokens

	opening    func() []exchange // returns the calls of the login and of the user's setup
	background []statement       // the distinct statements that the service runs on its own
	polls      map[string]int    // how often it ran each text

	mutex  sync.Mutex
	err    error // the first error of the simulation or a server
	result Result
}

// A task explores the schedules of one group.
type task struct {
	steps  []int         // the group's requests, as indexes in Script
	group  func() *group // returns nil if there is nothing to explore; nil for a request and the background jobs
	number int           // its position in the search
}

// Search looks for races. After an error, the result holds the findings so far.
func Search(ctx context.Context, options Options) (Result, error) {
	s := &search{Options: options, ctx: ctx}
	s.opening = sync.OnceValue(func() []exchange {
		r := s.startAfter(s.prerequisites())
		defer r.sim.Close()
		return r.history
	})
	writes := s.profileScript()
	for s.replica = range netsim.NodeID(min(2, s.Machines[0].Count)) { // a mutex protects only one process
		tasks, deadline := s.planTasks(writes), time.Now().Add(time.Duration(max(6, len(writes)))*s.TimeLimit)
		s.result.Unexplored += s.runTasks(tasks.required, 1, deadline)
		if late := s.runTasks(tasks.further, 1, deadline); late > 0 {
			s.warn("there was no time for " + words.Counted(late, "group") + " of concurrent requests with other choices or amounts; raise --for")
		}
		if late := s.runTasks(tasks.counting, 1, deadline); late > 0 {
			s.warn("there was no time to race " + words.Counted(late, "read") + " that changed data; raise --for")
		}
		if every(s.result.Findings, (*Finding).isServerError) {
			s.runTasks(tasks.deep, 2, time.Now().Add(s.TimeLimit))
		}
	}
	found := slices.SortedFunc(slices.Values(s.result.Findings), func(a, b *Finding) int { return a.task - b.task })
	s.result.Findings = nil
	for _, f := range found { // workers can find the same race at once
		if !s.isReported(f.steps, f.isServerError()) {
			s.result.Findings = append(s.result.Findings, f)
		}
	}
	s.result.Runs, s.result.Warnings = int(s.runs.Load()), slices.Compact(slices.Sorted(slices.Values(s.result.Warnings)))
	return s.result, s.err
}

// runTasks explores the schedules with a number of pauses, and returns how many tasks did not start in time.
func (s *search) runTasks(tasks []task, pauses int, deadline time.Time) (late int) {
	var workers sync.WaitGroup
	slots := make(chan struct{}, s.Workers)
	for _, t := range tasks {
		slots <- struct{}{}
		s.mutex.Lock()
		skip := s.err != nil || s.isReported(t.steps, false) || s.Only != 0 && s.Only != s.seed(t.steps...)
		wantsErrors := !s.isReported(t.steps, true)
		s.mutex.Unlock()
		if !skip && s.Only == 0 && time.Now().After(deadline) {
			skip, late = true, late+1
		}
		s.started++
		t.number = s.started
		workers.Go(func() {
			if !skip && t.group == nil {
				s.runJobTask(t)
			} else if !skip {
				s.runTask(t, pauses, wantsErrors)
			}
			<-slots
		})
	}
	workers.Wait()
	return late
}

func (s *search) runTask(t task, pauses int, wantsErrors bool) {
	g := t.group()
	if g == nil {
		return
	}
	failure, serverError := g.explore(pauses, wantsErrors)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.err != nil { // the outcomes may be incomplete
		return
	}
	if g.isViable() {
		s.result.Groups++
	}
	s.addFindings(t, failure, serverError)
	s.result.Undecided = append(s.result.Undecided, g.undecided...)
	switch interleaved := g.symmetric && g.isViable() && g.serial[0].points > 0; {
	case failure == nil && s.profiles[t.steps[0]].counts: // it does not stand in for a write
	case failure != nil, interleaved && g.serial[0].changed:
		s.result.Checked = append(s.result.Checked, s.original(t.steps[0]))
	case interleaved:
		s.result.Unchanged = append(s.result.Unchanged, s.original(t.steps[0]))
	}
}

func (s *search) runJobTask(t task) {
	trial := s.newJobTrial(t.steps[0])
	if trial == nil {
		return
	}
	f := trial.explore()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.err == nil {
		s.addFindings(t, f)
		s.result.Groups, s.result.Checked = s.result.Groups+1, append(s.result.Checked, s.original(t.steps[0]))
	}
}

// addFindings adds the findings of a task that are not nil. The caller holds the mutex.
func (s *search) addFindings(t task, findings ...*Finding) {
	for _, f := range without(findings, nil) {
		f.Seed, f.task, f.steps = s.seed(t.steps...), t.number, t.steps
		s.result.Findings = append(s.result.Findings, f)
	}
}

// original returns the request from which a step was derived.
func (s *search) original(step int) web.Request { return s.Script[s.profiles[step].origin] }

// seed identifies requests by their methods and paths, so that it selects the same ones after the service is changed.
func (s *search) seed(steps ...int) uint64 {
	var sum uint32
	for _, i := range steps {
		path, _, _ := strings.Cut(placeholder.ReplaceAllString(s.original(i).Path, ""), "?")
		sum += crc32.ChecksumIEEE([]byte(s.Script[i].Method + path))
	}
	return uint64(sum) + 1
}

// isReported reports whether one of the requests is part of a server error, or of another finding.
func (s *search) isReported(steps []int, serverError bool) bool {
	isOneOfSteps := func(reported int) bool {
		return slices.ContainsFunc(steps, func(step int) bool { return s.seed(step) == s.seed(reported) })
	}
	return slices.ContainsFunc(s.result.Findings, func(f *Finding) bool {
		return f.isServerError() == serverError && slices.ContainsFunc(f.steps, isOneOfSteps)
	})
}

func (s *search) warn(text string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.result.Warnings = append(s.result.Warnings, text)
}

// fail records err unless it is nil, and reports whether the search has failed.
func (s *search) fail(err error) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.err = cmp.Or(s.err, err)
	return s.err != nil
}
