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
	Wait(d netsim.Time) error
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
	vars       web.Responses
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
func (s *surveyor) send(m program.Message) (resp program.Message) {
	for pause := netsim.Second; s.err == nil; pause *= 4 {
		resp, s.err = s.world.Ask(m)
		if resp.Status = web.Status(resp); resp.Status != http.StatusTooManyRequests || pause > Late*2 {
			break
		}
		s.result.Limited = true
		s.wait(pause)
	}
	return resp
}

func (s *surveyor) wait(d netsim.Time) {
	if s.err == nil && d > 0 {
		s.err = s.world.Wait(d)
	}
}

// do sends r with the given value. If the session has expired, it logs in again and retries.
func (s *surveyor) do(r web.Request, value int) program.Message {
	const recent = 5 * netsim.Second
	resp := s.send(s.client.vars.Fill(r.With(value)))
	if resp.Status == http.StatusUnauthorized && len(s.loginRequests) > 0 && !r.Opens && !r.Proves && s.world.Now() > s.client.loggedInAt+recent {
		s.runLogin()
		resp = s.send(s.client.vars.Fill(r.With(value)))
	}
	s.client.vars.Record(&r, value, resp)
	if succeeded(resp.Status) || s.status[requestKey(&r)] == 0 {
		s.status[requestKey(&r)] = resp.Status
	}
	return resp
}

func requestKey(r *web.Request) string { return r.String() + "\n" + r.Header }

// put sends a write with a new value. If the write is rejected, it keeps the most informative error response.
func (s *surveyor) put(r web.Request) (value int, resp program.Message) {
	value = s.newValue()
	sent := s.client.vars.Fill(r.With(value))
	if resp = s.do(r, value); !succeeded(resp.Status) && weight(resp.Status) > weight(s.result.Refusal.Status) {
		sent.Header = ""
		s.result.Refusal = Refusal{resp.Status, sent.String(), resp.String()}
	}
	return value, resp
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
		resp := s.do(p.first, s.newValue())
		if resp.Status < http.StatusBadRequest || slices.Contains(standardStatuses, resp.Status) {
			continue
		}
		p.read.Absent, p.read.Says = resp.Status, web.Wording(resp.Body)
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
