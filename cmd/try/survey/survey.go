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

// World is a simulation that runs the service without faults.
type World interface {
	// Ask sends a request and returns the response. The status is 0 if there is none.
	Ask(m program.Message) (program.Message, error)
	Wait(long netsim.Time) error
	Now() netsim.Time
	// Restart stops the process, and returns when the next one accepts requests.
	Restart() error
	// Reset starts over with no data.
	Reset() error
}

// Options holds the prior knowledge about the service.
type Options struct {
	Given   web.Requests   // requests from the user; if empty, Routes is used
	Routes  []routes.Route // routes found in the source
	Login   web.Requests   // login requests from the user
	Header  string         // header lines for every request
	Keys    []string       // values from the settings that may authenticate a client
	Queued  bool           // the service uses a message queue
	Clients int            // number of clients in a run
	// Progress, if not nil, is called with the current activity and its progress.
	Progress func(what string, done, all int)
}

// Result holds the findings of a survey.
type Result struct {
	Requests web.Requests
	Traits   []Trait
	Skipped  []Trait     // write routes for which no valid request was found
	Warms    netsim.Time // warm-up: how long after a start the service responds without its data
	Slowest  netsim.Time // the highest latency among Requests
	// Doubts describes acknowledged writes that a read did not return, for an unknown reason.
	Doubts   []string
	Warnings []string
	Limited  bool // the service limits the request rate
	// Refusal is the error response that best explains why nothing could be written, with its request.
	Refusal Refusal
}

// Refusal is a rejected request and its response.
type Refusal struct {
	Status          int
	Request, Answer string
}

// Late is how long a write that goes through a queue may take to appear after the faults end. Consumer groups wait 45
// s for a lost member.
const Late = 60 * netsim.Second

// surveyor is the state of one survey. After the first error it sends no more requests.
type surveyor struct {
	Options
	world World
	err   error

	values           int
	client           *account
	loginRequests    web.Requests // the requests that log in
	header           string       // header lines for every request, including authentication
	resources        []resource
	successfulWrites web.Requests // in the order in which they succeeded
	pairs            []*pair
	others           web.Requests // requests from the user that belong to no pair
	status           map[string]int
	result           Result
}

// account is a client of the survey.
type account struct {
	number     int // the value of $client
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

// newValue returns a value that has not been written before.
func (s *surveyor) newValue() int {
	const each = 10_000
	if s.values++; s.values == each {
		s.err = cmp.Or(s.err, errors.New("it has too many routes to try them all; name some by --request"))
	}
	return s.client.number*each + s.values
}

// send sends a message. If the service limits the rate, it backs off and retries.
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

// do sends r with the given value. If the session has expired, it logs in again and retries.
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

// put sends a write with a new value. If the write is rejected, it keeps the most informative error response.
func (s *surveyor) put(r web.Request) (value int, answer program.Message) {
	value = s.newValue()
	asked := s.client.vars.Fill(r.With(value))
	if answer = s.do(r, value); !succeeded(answer.Status) && weight(answer.Status) > weight(s.result.Refusal.Status) {
		asked.Header = ""
		s.result.Refusal = Refusal{answer.Status, asked.String(), answer.String()}
	}
	return value, answer
}

// weight ranks error statuses by how much they reveal about the cause.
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

// runLogin sends the login requests.
func (s *surveyor) runLogin() {
	s.client.loggedInAt = s.world.Now()
	for _, r := range s.loginRequests {
		s.do(r, s.newValue())
	}
}

// standardStatuses lists the statuses that have the same meaning in every service.
var standardStatuses = []int{http.StatusUnauthorized, http.StatusNotFound, http.StatusGone, http.StatusTooManyRequests}

// reset restarts from an empty service, learns how reads report a missing item, and then creates one resource of each
// type.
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
		if id := path.Base(p.first.Path); strings.Contains(p.read.Path, "$") && slices.Contains(strings.Fields(p.read.Says), id) { // the message differs for each item
			p.read.Says = ""
		}
	}
	for _, r := range s.successfulWrites {
		s.put(r)
	}
}

// succeeded reports whether status indicates success.
func succeeded(status int) bool { return status != 0 && status < http.StatusBadRequest }
