package survey

import (
	"cmp"
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/routes"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// World has the service in it, and no faults.
type World interface {
	// Ask returns the answer to a request; without one the status is 0.
	Ask(m program.Message) (program.Message, error)
	Wait(long netsim.Time) error
	Now() netsim.Time
	// Restart ends the process, and returns when the next one answers.
	Restart() error
	// Reset begins anew, with nothing written.
	Reset() error
}

// Options say what is known of the service.
type Options struct {
	Given   web.Requests   // by a person; without them the routes count
	Routes  []routes.Route // of its source
	Login   web.Requests   // by a person
	Header  string         // lines for every request
	Keys    []string       // settings of the service that may let a client in
	Queued  bool           // there is a queue behind it
	Clients int            // in a run
	// Progress gets what is done now, and how far that is.
	Progress func(what string, done, all int)
}

// Result is what a survey has found.
type Result struct {
	Requests web.Requests
	Traits   []Trait
	Skipped  []Trait     // routes that write, and that no request fitted
	Warms    netsim.Time // how long after its start the service answers without what it has
	Slowest  netsim.Time // of the answers to Requests
	// Doubts are writes that were acknowledged, and that a read did not show, for a reason that nobody knows.
	Doubts   []string
	Warnings []string
	Limited  bool // it limits the rate of requests
	// Refusal is an answer that says why nothing could be written, with its request.
	Refusal Refusal
}

// Refusal is a request that was not carried out.
type Refusal struct {
	Status          int
	Request, Answer string
}

// Late is how long a write behind a queue may take after the faults: groups of consumers wait 45 s for a lost member.
const Late = 60 * netsim.Second

// surveyor is one survey. After its first error no request is asked any more.
type surveyor struct {
	Options
	world World
	err   error

	values           int
	client           *account
	loginRequests    web.Requests // that log in
	header           string       // that shows it
	resources        []resource
	successfulWrites web.Requests // all writes that were carried out, in that order
	pairs            []*pair
	others           web.Requests // given ones that belong to no pair
	status           map[string]int
	result           Result
}

// account is a client of the survey.
type account struct {
	number     int // as $client
	vars       web.Told
	loggedInAt netsim.Time
}

// Run surveys a service.
func Run(world World, options Options) (*Result, error) {
	s := &surveyor{Options: options, world: world, client: &account{number: 6}, header: options.Header, status: map[string]int{}}
	if len(s.Given) > 0 {
		s.exploreGiven()
	} else {
		s.logIn()
		s.explore()
	}
	s.check()
	s.conclude()
	return &s.result, s.err
}

func (s *surveyor) progress(what string, done, all int) {
	if s.Progress != nil {
		s.Progress(what, done, all)
	}
}

// newValue is one that was not written before.
func (s *surveyor) newValue() int {
	const each = 10_000
	if s.values++; s.values == each {
		s.err = cmp.Or(s.err, errors.New("it has too many routes to try them all; name some by --request"))
	}
	return s.client.number*each + s.values
}

// send asks a message. It waits for a limit on the rate of requests.
func (s *surveyor) send(m program.Message) (answer program.Message) {
	for pause := netsim.Second; s.err == nil; pause *= 4 {
		answer, s.err = s.world.Ask(m)
		if answer.Status = web.Status(answer); answer.Status != http.StatusTooManyRequests || pause > Late*2 {
			break
		}
		s.result.Limited = true
		s.wait(pause)
	}
	return answer
}

func (s *surveyor) wait(long netsim.Time) {
	if s.err == nil && long > 0 {
		s.err = s.world.Wait(long)
	}
}

// do asks a request with a value, after a new login if the last one has expired.
func (s *surveyor) do(r web.Request, value int) program.Message {
	const recent = 5 * netsim.Second
	answer := s.send(s.client.vars.Fill(r.With(value)))
	if answer.Status == http.StatusUnauthorized && len(s.loginRequests) > 0 && !r.Opens && !r.Proves && s.world.Now() > s.client.loggedInAt+recent {
		s.runLogin()
		answer = s.send(s.client.vars.Fill(r.With(value)))
	}
	s.client.vars.Note(&r, value, answer)
	if succeeded(answer.Status) || s.status[requestKey(&r)] == 0 {
		s.status[requestKey(&r)] = answer.Status
	}
	return answer
}

func requestKey(r *web.Request) string { return r.String() + "\n" + r.Header }

// put asks a write with a new value, and notes why if it is refused.
func (s *surveyor) put(r web.Request) (value int, answer program.Message) {
	value = s.newValue()
	asked := s.client.vars.Fill(r.With(value))
	if answer = s.do(r, value); !succeeded(answer.Status) && weight(answer.Status) > weight(s.result.Refusal.Status) {
		asked.Header = ""
		s.result.Refusal = Refusal{answer.Status, asked.String(), answer.String()}
	}
	return value, answer
}

// weight says how much a refusal tells about what the service lacks.
func weight(status int) int {
	switch {
	case status == 0:
		return 0
	case status == http.StatusNotFound || status == http.StatusMethodNotAllowed || status == http.StatusNotImplemented:
		return 1
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return 3
	case status >= http.StatusInternalServerError:
		return 4
	}
	return 2
}

// runLogin logs in.
func (s *surveyor) runLogin() {
	s.client.loggedInAt = s.world.Now()
	for _, r := range s.loginRequests {
		s.do(r, s.newValue())
	}
}

// standardStatuses are the statuses that mean the same everywhere.
var standardStatuses = []int{http.StatusUnauthorized, http.StatusNotFound, http.StatusGone, http.StatusTooManyRequests}

// reset begins with a service that has one of each thing. Before that it learns how reads say that there is nothing.
func (s *surveyor) reset() {
	if s.err == nil {
		s.err = s.world.Reset()
	}
	s.client = &account{number: s.client.number}
	s.runLogin()
	for _, p := range s.pairs { // nothing is written yet
		if p.read.Proves {
			continue
		}
		answer := s.do(p.first, s.newValue())
		if answer.Status < http.StatusBadRequest || slices.Contains(standardStatuses, answer.Status) {
			continue
		}
		p.read.Absent, p.read.Says = answer.Status, web.Wording(answer.Body)
		if id := path.Base(p.first.Path); strings.Contains(p.read.Path, "$") && slices.Contains(strings.Fields(p.read.Says), id) { // it differs for each thing
			p.read.Says = ""
		}
	}
	for _, r := range s.successfulWrites {
		s.put(r)
	}
}

// succeeded tells whether a status says that a request was carried out.
func succeeded(status int) bool { return status != 0 && status < http.StatusBadRequest }
