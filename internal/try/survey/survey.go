package survey

import (
	"cmp"
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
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
	// Restart stops the service's process, starts it again, and returns once it accepts requests.
	Restart() error
	// Reset restarts the service with empty disks and databases.
	Reset() error
}

// Options holds what is known about the service before any request is sent.
type Options struct {
	Given   web.Requests   // requests from the user; if empty, Routes is used
	Routes  []routes.Route // routes found in the source
	Login   web.Requests   // login requests from the user
	Header  string         // header lines for every request
	Keys    []string       // values from the settings that may authenticate a client
	Queued  bool           // the service uses a message queue
	Clients int            // number of clients in a run
	// Discover adds the routes for which Given has no request.
	Discover bool
	// Tables holds the rows with which the database starts.
	Tables map[string][]map[string]any
	// Passwords may belong to an account in Tables.
	Passwords []string
	// LastChange, if not nil, returns the time at which the service last changed its database.
	LastChange func() netsim.Time
	// Progress, if not nil, is called with the current activity and its progress.
	Progress func(what string, done, all int)
}

// Result holds the workload that Run found for a service, and what it learned about the service's behavior.
type Result struct {
	// Script holds the login, all of Options.Given in order, and a request for each discovered route. Unlike Requests, it
	// includes the writes whose values cannot be read back.
	Script web.Requests
	// Rejected holds a request for each route in Skipped. It may succeed when the service is in another state.
	Rejected web.Requests
	// Unsent holds requests that may issue or redeem a token, and are not in Script: those that could end the session,
	// such as a password reset, and the reads that failed. Their tokens are made up.
	Unsent web.Requests

	Requests web.Requests
	Traits   []Trait
	Skipped  []Trait     // write routes for which no valid request was found
	Warms    netsim.Time // how long after a start the service responds without having loaded its data
	Slowest  netsim.Time // the highest latency among Requests
	// Doubts describes acknowledged writes that a read did not return, for an unknown reason.
	Doubts   []string
	Stale    bool // one of Doubts is about an update or a single item, which a ranking or a sample cannot explain
	Warnings []string
	Limited  bool // the service limits the request rate
	// Refusal is the error response that best explains why nothing could be written, with its request.
	Refusal Refusal
	// Guessed holds the names (web.Request.As) of the writes in Requests whose route, unique value or read is a guess.
	// If such a value cannot be read back, the guess may be wrong, so that is no reason for doubt.
	Guessed []string
}

// Refusal is a rejected request and its response.
type Refusal struct {
	Status          int
	Request, Answer string
}

// Late is how long after the faults end a write that goes through a message queue may take to become visible. It allows
// for consumer groups, which wait 45 seconds for a lost member.
const Late = 60 * netsim.Second

// surveyor is the state of one survey. After the first error it sends no more requests.
type surveyor struct {
	Options
	world World
	err   error

	values           int
	client           *clientSession
	loginRequests    web.Requests // the requests that log in
	accountFields    []draftField // the fields of the sign-up, if the survey has found it
	header           string       // header lines for every request, including authentication
	resources        []resourceType
	successfulWrites web.Requests // in the order in which they succeeded
	pairs            []*writeReadPair
	others           web.Requests    // requests from the user for which no matching read or write was found
	guessed          map[string]bool // by web.Request.As, whether a discovered write or its route is a guess
	status           map[string]int
	result           Result
}

// clientSession is the state of one simulated user who sends trial requests.
type clientSession struct {
	number     int // the value of $client
	vars       web.Responses
	loggedInAt netsim.Time
}

// Run sends trial requests to the service in world, to find writes and the reads that return their values.
func Run(world World, options Options) (*Result, error) {
	s := &surveyor{Options: options, world: world, client: &clientSession{number: 6}, header: options.Header, status: map[string]int{}, guessed: map[string]bool{}}
	if s.Progress == nil {
		s.Progress = func(string, int, int) {}
	}
	if len(s.Given) == 0 {
		s.chooseHost()
	}
	if len(s.Given) == 0 || len(s.Login) > 0 {
		s.setUpAuthentication()
	}
	s.result.Script = slices.Clone(s.loginRequests)
	if s.exploreUserRequests(); len(s.Given) == 0 || s.Discover {
		s.exploreRoutes()
	}
	s.attachUserDeletes()
	s.ruleOutFalsePositives()
	s.buildResult()
	return &s.result, s.err
}

// valuesPerClient limits the number of unique values in a survey; see web.Request.With.
const valuesPerClient = 10_000

// newValue returns a value that has not been written before.
func (s *surveyor) newValue() int {
	if s.values++; s.values == valuesPerClient {
		s.err = cmp.Or(s.err, errors.New("the service has too many routes to try them all; select some with --request"))
	}
	return s.client.number*valuesPerClient + s.values
}

// valueForRead is like newValue, but does not use up a value if the read has no placeholder for one.
func (s *surveyor) valueForRead(read web.Request) int {
	if next := s.client.number*valuesPerClient + 1; read.With(next) == read.With(next+1) {
		return next
	}
	return s.newValue()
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

// sendWithValue fills in the placeholders of r, using value for $value, and sends it. If the session has expired, it
// logs in again and retries.
func (s *surveyor) sendWithValue(r web.Request, value int) program.Message {
	const recent = 5 * netsim.Second
	resp := s.send(s.client.vars.Fill(r.With(value)))
	if resp.Status == http.StatusUnauthorized && len(s.loginRequests) > 0 && !r.Opens && !r.Proves && s.world.Now() > s.client.loggedInAt+recent {
		s.runLogin()
		resp = s.send(s.client.vars.Fill(r.With(value)))
	}
	s.client.vars.Record(&r, value, resp)
	if isSuccess(resp.Status) || s.status[requestKey(&r)] == 0 {
		s.status[requestKey(&r)] = resp.Status
	}
	return resp
}

func requestKey(r *web.Request) string { return r.String() + "\n" + r.Header }

// sendWithNewValue sends a write with a new unique value. If the write is rejected, it saves the response in
// s.result.Refusal, unless a more informative one is already there.
func (s *surveyor) sendWithNewValue(r web.Request) (value int, resp program.Message) {
	value = s.newValue()
	sent := s.client.vars.Fill(r.With(value))
	if resp = s.sendWithValue(r, value); !isSuccess(resp.Status) && errorStatusRank(resp.Status) > errorStatusRank(s.result.Refusal.Status) {
		sent.Header = ""
		s.result.Refusal = Refusal{resp.Status, sent.String(), resp.String()}
	}
	return value, resp
}

// errorStatusRank ranks error statuses by how much they reveal about the cause.
func errorStatusRank(status int) int {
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
		s.sendWithValue(r, s.newValue())
	}
}

// standardStatuses lists the statuses that have the same meaning in every service.
var standardStatuses = []int{http.StatusUnauthorized, http.StatusNotFound, http.StatusGone, http.StatusTooManyRequests}

// resetService restarts the service without any data, learns how its reads report a missing item, and then creates one
// resource of each type.
func (s *surveyor) resetService() {
	if s.err == nil {
		s.err = s.world.Reset()
	}
	s.client = &clientSession{number: s.client.number}
	s.runLogin()
	for _, p := range s.pairs { // nothing is written yet
		if p.read.Proves {
			continue
		}
		resp := s.sendWithValue(p.first, s.newValue())
		if resp.Status < http.StatusBadRequest || slices.Contains(standardStatuses, resp.Status) {
			continue
		}
		p.read.Absent, p.read.Says = resp.Status, web.Wording(resp.Body)
		if id := path.Base(p.first.Path); strings.Contains(p.read.Path, "$") && slices.Contains(strings.Fields(p.read.Says), id) { // the message differs for each item
			p.read.Says = ""
		}
	}
	for _, r := range s.successfulWrites {
		s.sendWithNewValue(r)
	}
}

// isSuccess reports whether status indicates success.
func isSuccess(status int) bool { return status != 0 && status < http.StatusBadRequest }
