package survey

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// listService is a service whose GET requests to /items return all stored values. It implements World.
type listService struct {
	// store returns the value that a write stores, or "" to reject it with the response "rejection".
	store     func(m program.Message) string
	rejection string
	login     func(body string) bool // if not nil, other requests need the token from POST /login
	host      string                 // if not empty, the only host that it serves

	now      netsim.Time
	items    []string
	received []string
}

func (s *listService) Now() netsim.Time         { return s.now }
func (s *listService) Wait(d netsim.Time) error { s.now += d; return nil }
func (s *listService) Restart() error           { return nil }
func (s *listService) Reset() error             { s.items = nil; return nil }

func (s *listService) Ask(m program.Message) (program.Message, error) {
	s.now, s.received = s.now+netsim.Millisecond, append(s.received, m.Method+" "+m.Path+" "+m.Body)
	switch {
	case m.Get("Host") != s.host:
		return program.Message{Status: http.StatusBadRequest, Body: "unknown tenant"}, nil
	case m.Path == "/login" && s.login(m.Body):
		return program.Message{Status: http.StatusOK, Body: `{"token":"t"}`}, nil
	case m.Path == "/login", s.login != nil && m.Get("Authorization") != "Bearer t":
		return program.Message{Status: http.StatusUnauthorized}, nil
	case m.Method == http.MethodGet && m.Path == "/items":
		body, err := json.Marshal(s.items)
		return program.Message{Status: http.StatusOK, Body: string(body)}, err
	case m.Method == http.MethodGet:
		return program.Message{Status: http.StatusNotFound}, nil
	}
	value := s.store(m)
	if value == "" {
		return program.Message{Status: http.StatusBadRequest, Body: s.rejection}, nil
	}
	s.items = append(s.items, value)
	return program.Message{Status: http.StatusCreated}, nil
}

func (s *listService) hasReceived(text string) bool {
	return slices.ContainsFunc(s.received, func(request string) bool { return strings.Contains(request, text) })
}

func storeMember(name string) func(program.Message) string {
	return func(m program.Message) string { return web.Members(m.Body)[name] }
}

var listRoute = routes.Route{Method: "GET", Path: "/items"}

func postItems(fields ...routes.Field) routes.Route {
	return routes.Route{Method: "POST", Path: "/items", Body: routes.JSON, Fields: fields}
}

// expectWorkload runs a survey, and checks the requests of its workload.
func expectWorkload(t *testing.T, s *listService, options Options, want string) *Result {
	t.Helper()
	r, err := Run(s, options)
	if got := fmt.Sprint(r.Requests); err != nil || got != want {
		t.Errorf("got %s, want %s; error %v", got, want, err)
	}
	return r
}

func TestPlacesOfUniqueValue(t *testing.T) {
	unknown := routes.Route{Method: "POST", Path: "/items", Body: routes.Unknown}
	for want, test := range map[string]struct {
		route routes.Route
		store func(program.Message) string
	}{
		`POST /items {"n":$number}`:      {postItems(routes.Field{Name: "n", Kind: routes.Integer}), storeMember("n")},
		`POST /items/$value`:             {routes.Route{Method: "POST", Path: "/items/{name}"}, func(m program.Message) string { return m.Path[len("/items/"):] }},
		`POST /items {"value":"$value"}`: {unknown, storeMember("value")},
		`POST /items value=$value`:       {unknown, func(m program.Message) string { form, _ := url.ParseQuery(m.Body); return form.Get("value") }},
	} {
		expectWorkload(t, &listService{store: test.store}, Options{Routes: []routes.Route{test.route, listRoute}}, "["+want+" GET /items]")
	}
}

func TestUniqueNumbersStayOutOfScript(t *testing.T) {
	known := []routes.Route{postItems(routes.Field{Name: "n", Kind: routes.Integer}), listRoute}
	r := expectWorkload(t, &listService{store: storeMember("n")}, Options{Routes: known}, `[POST /items {"n":$number} GET /items]`)
	if got, want := fmt.Sprint(r.Script), `[POST /items {"n":10} GET /items]`; got != want {
		t.Errorf("the script is %s, want %s", got, want)
	}
}

// TestSumIsNoLostWrite checks that there is no doubt about a service that adds up the numbers, although its read
// returns the first unique number.
func TestSumIsNoLostWrite(t *testing.T) {
	sum := 0
	s := &listService{store: func(m program.Message) string {
		if n, _ := strconv.Atoi(storeMember("n")(m)); n > 1000 {
			sum += n
		}
		return strconv.Itoa(sum)
	}}
	r := expectWorkload(t, s, Options{Routes: []routes.Route{postItems(routes.Field{Name: "n", Kind: routes.Integer}), listRoute}}, "[]")
	if sum == 0 || len(r.Doubts) > 0 || len(r.Script) != 2 {
		t.Errorf("got the sum %d, the doubts %q and the script %v; want a sum, no doubts and both routes", sum, r.Doubts, r.Script)
	}
}

func TestGivenValueOverridesGuess(t *testing.T) {
	numbers := postItems(routes.Field{Name: "a", Kind: routes.Integer}, routes.Field{Name: "b", Kind: routes.Integer})
	for _, test := range []struct {
		route routes.Route
		given web.Request
		guess string
	}{
		{numbers, web.Request{Method: "POST", Path: "/items", Body: `{"a":1,"b":$number}`}, `"a":6`},
		{routes.Route{Method: "POST", Path: "/items/{name}"}, web.Request{Method: "POST", Path: "/items/x", Body: `{"b":"$value"}`}, "POST /items/v"},
	} {
		s := &listService{store: storeMember("b")}
		options := Options{Routes: []routes.Route{test.route, listRoute}, Given: web.Requests{test.given, {Path: "/items"}}, Discover: true}
		if expectWorkload(t, s, options, "["+test.given.String()+" GET /items]"); s.hasReceived(test.guess) {
			t.Errorf("%s was given, but a request with %s was sent", test.given, test.guess)
		}
	}
}

func TestReadThatWasNotFound(t *testing.T) {
	known := []routes.Route{postItems(routes.Field{Name: "text"})}
	expectWorkload(t, &listService{store: storeMember("text")}, Options{Routes: known}, `[POST /items {"text":"$value"} GET /items]`)
}

func TestUnknownFieldIsOmitted(t *testing.T) {
	s := &listService{rejection: `unknown field "note"`, store: func(m program.Message) string {
		if strings.Contains(m.Body, "note") {
			return ""
		}
		return storeMember("text")(m)
	}}
	known := []routes.Route{postItems(routes.Field{Name: "text"}, routes.Field{Name: "note", Required: true}), listRoute}
	expectWorkload(t, s, Options{Routes: known}, `[POST /items {"text":"$value"} GET /items]`)
}

// TestManyUnreadableWrites checks that the search for reads does not use up the unique values.
func TestManyUnreadableWrites(t *testing.T) {
	var known []routes.Route
	for i := range 80 {
		path := fmt.Sprintf("/kind%d/{id}", i)
		known = append(known, routes.Route{Method: "POST", Path: path, Body: routes.Unknown}, routes.Route{Method: "GET", Path: path})
	}
	expectWorkload(t, &listService{store: func(program.Message) string { return "x" }}, Options{Routes: known}, "[]")
}

func TestAdminLogin(t *testing.T) {
	const workload = `POST /items {"text":"$value"} GET /items]`
	known := []routes.Route{
		postItems(routes.Field{Name: "text"}), listRoute,
		{Method: "POST", Path: "/login", Body: routes.JSON, Fields: []routes.Field{{Name: "username"}, {Name: "password"}}},
	}
	accepting := func(bodies ...string) *listService {
		return &listService{store: storeMember("text"), login: func(body string) bool { return slices.Contains(bodies, body) }}
	}
	const admin, configured, own = `{"username":"admin","password":"admin"}`, `{"username":"admin","password":"a\"b"}`, `{"username":"ann","password":"x"}`
	expectWorkload(t, accepting(admin), Options{Routes: known}, "[POST /login "+admin+" "+workload)
	expectWorkload(t, accepting(configured), Options{Routes: known, Keys: []string{`a"b`}}, "[POST /login "+configured+" "+workload)

	for want, options := range map[string]Options{
		"[POST /login " + own + " " + workload: {Routes: known, Login: web.Requests{{Method: "POST", Path: "/login", Body: own}}},
		"[" + workload:                         {Routes: known, Header: "Authorization: Bearer t\n"},
	} {
		s := accepting(admin, own)
		if expectWorkload(t, s, options, want); s.hasReceived("admin") {
			t.Errorf("the admin account was tried despite the login %v and the header %q", options.Login, options.Header)
		}
	}
}

func TestSeededAccount(t *testing.T) {
	const login = `{"email":"boss@shop.test","password":"second"}`
	s := &listService{store: storeMember("text"), login: func(body string) bool { return body == login }}
	options := Options{
		Routes: []routes.Route{
			postItems(routes.Field{Name: "text"}), listRoute,
			{Method: "POST", Path: "/login", Body: routes.JSON, Fields: []routes.Field{{Name: "email"}, {Name: "password"}}},
		},
		Passwords: []string{"first", "second"},
		Tables: map[string][]map[string]any{
			"contacts": {{"email": "admin@shop.test"}},
			"users":    {{"email": "ann@shop.test", "password_hash": "x"}, {"email": "boss@shop.test", "password_hash": "y", "role": "admin"}},
		},
	}
	expectWorkload(t, s, options, "[POST /login "+login+` POST /items {"text":"$value"} GET /items]`)
}

func TestLocalhost(t *testing.T) {
	known := []routes.Route{postItems(routes.Field{Name: "text"}), listRoute}
	expectWorkload(t, &listService{store: storeMember("text"), host: "localhost"}, Options{Routes: known}, `[POST /items {"text":"$value"} GET /items]`)
}

// TestDemandingRoutes checks routes that accept only one of the later drafts, or need a header.
func TestDemandingRoutes(t *testing.T) {
	text := routes.Field{Name: "text"}
	guarded := postItems(text)
	guarded.Headers = []string{"X-Requested-With", "X-Project-ID"}
	for name, test := range map[string]struct {
		route   routes.Route
		accepts func(m program.Message) bool
	}{
		"field of unknown type": {
			postItems(routes.Field{Name: "event", Kind: routes.Any}, text),
			func(m program.Message) bool { return !strings.Contains(m.Body, "event") },
		},
		"short booking": {
			postItems(text, routes.Field{Name: "enter", Kind: routes.Time, Required: true}, routes.Field{Name: "leave", Kind: routes.Time, Required: true}),
			func(m program.Message) bool {
				return strings.Contains(m.Body, `"enter":"2026-01-02T10:00:00Z","leave":"2026-01-02T11:00:00Z"`)
			},
		},
		"headers":      {guarded, func(m program.Message) bool { return m.Get("X-Requested-With") != "" && m.Get("X-Project-ID") != "" }},
		"content type": {routes.Route{Method: "POST", Path: "/items"}, func(m program.Message) bool { return m.Get("Content-Type") != "" }},
	} {
		s := &listService{rejection: "bad Content-Type or body", store: func(m program.Message) string {
			if !test.accepts(m) {
				return ""
			}
			return m.Body
		}}
		if r, err := Run(s, Options{Routes: []routes.Route{test.route, listRoute}}); err != nil || len(r.Skipped) > 0 {
			t.Errorf("%s: skipped %v after the requests %q; error %v", name, r.Skipped, s.received, err)
		}
	}
}
