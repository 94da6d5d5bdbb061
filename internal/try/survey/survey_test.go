package survey

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// notesService is a fake service with one configurable oddity. It implements World.
type notesService struct {
	oddity       string
	now, started netsim.Time
	notes        []note
	accounts     map[string]bool
}

type note struct {
	ID      int    `json:"id"`
	Text    string `json:"text"`
	Kind    string `json:"kind"`
	owner   string
	written netsim.Time
}

func (s *notesService) Now() netsim.Time         { return s.now }
func (s *notesService) Wait(d netsim.Time) error { s.now += d; return nil }
func (s *notesService) Restart() error           { s.started = s.now; return nil }
func (s *notesService) Reset() error {
	*s = notesService{oddity: s.oddity, accounts: map[string]bool{}}
	return nil
}

func (s *notesService) Ask(m program.Message) (program.Message, error) {
	s.now += 2 * netsim.Millisecond
	r, w := httptest.NewRequest(m.Method, m.Path, strings.NewReader(m.Body)), httptest.NewRecorder()
	_, owner, _ := strings.Cut(m.Get("Authorization"), "Token ")
	status, resp := s.serve(r, owner)
	_ = json.NewEncoder(w).Encode(resp)
	return program.Message{Status: status, Body: w.Body.String()}, nil
}

func (s *notesService) serve(r *http.Request, owner string) (int, any) {
	var in struct{ Text, Kind, Email string }
	body, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(body, &in)
	visible := slices.DeleteFunc(slices.Clone(s.notes), func(n note) bool {
		return n.owner != owner || s.oddity == "expires" && s.now > n.written+10*netsim.Second || s.oddity == "late" && s.now < n.written+netsim.Second ||
			s.oddity == "warms" && s.started > 0 && s.now < s.started+netsim.Second
	})
	switch route := r.Method + " " + r.URL.Path; {
	case route == "POST /auth/register":
		s.accounts[in.Email] = true
		return http.StatusCreated, nil
	case route == "POST /login" && s.accounts[in.Email]:
		return http.StatusOK, map[string]string{"access_token": in.Email, "refresh_token": "r"}
	case s.oddity == "closed" && !s.accounts[owner]:
		return http.StatusUnauthorized, nil
	case route == "POST /notes" && s.oddity == "picky" && in.Kind != "memo":
		return http.StatusBadRequest, "kind must be one of: memo, letter"
	case route == "POST /notes" && s.oddity == "single" && len(s.notes) > 0:
		return http.StatusConflict, nil
	case route == "POST /notes":
		s.notes = append(s.notes, note{len(s.notes) + 1, in.Text, in.Kind, owner, s.now})
		return http.StatusCreated, map[string]int{"id": len(s.notes)}
	case route == "GET /archive":
		return http.StatusOK, visible
	case route == "GET /notes" && s.oddity == "pages":
		return http.StatusOK, visible[:min(10, len(visible))]
	case route == "GET /notes" && s.oddity != "once":
		return http.StatusOK, visible
	case s.oddity == "once" || s.oddity == "errs":
		id, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/notes/"))
		if id > 0 && id <= len(s.notes) && s.notes[id-1].ID == id {
			if s.oddity == "once" {
				s.notes[id-1].ID = 0
			}
			return http.StatusOK, s.notes[id-1]
		}
		return http.StatusInternalServerError, nil
	}
	return http.StatusNotFound, nil
}

func TestOddities(t *testing.T) {
	account := []routes.Field{{Name: "email"}, {Name: "password"}}
	all := []routes.Route{
		{Method: "POST", Path: "/notes", Body: routes.JSON, Fields: []routes.Field{{Name: "text"}, {Name: "kind"}}},
		{Method: "GET", Path: "/notes"}, {Method: "GET", Path: "/notes/{id}"},
		{Method: "POST", Path: "/auth/register", Body: routes.JSON, Fields: account}, {Method: "POST", Path: "/login", Body: routes.JSON, Fields: account},
	}
	for oddity, fits := range map[string]func(write, read *web.Request, r *Result) bool{
		"none": func(w, read *web.Request, r *Result) bool {
			return w.Adds && read.Lists == w.As && w.Late+w.Lasts+r.Warms == 0 && w.Most == 0 && !w.Private && !read.Takes
		},
		"once": func(_, read *web.Request, _ *Result) bool { return read.Takes && read.Path == "/notes/$note_id" },
		"expires": func(w, _ *web.Request, _ *Result) bool {
			return w.Lasts > 3*netsim.Second && w.Lasts < 10*netsim.Second
		},
		"late":  func(w, _ *web.Request, r *Result) bool { return w.Late > 0 && w.Adds && r.Warms == 0 },
		"warms": func(w, _ *web.Request, r *Result) bool { return r.Warms >= netsim.Second && w.Lasts == 0 },
		"errs":  func(_, read *web.Request, _ *Result) bool { return read.Absent == 500 && !read.Takes },
		"pages": func(w, _ *web.Request, _ *Result) bool { return w.Most == 3 },
		"picky": func(w, _ *web.Request, _ *Result) bool { return strings.Contains(w.Body, `"kind":"memo"`) },
		"closed": func(w, read *web.Request, r *Result) bool {
			return w.Private && read.Private && r.Requests[1].Opens && strings.Contains(w.Header, "Authorization: Token $login_access_token")
		},
	} {
		known := all[:3]
		if oddity == "closed" {
			known = all
		}
		r, err := Run(&notesService{oddity: oddity, accounts: map[string]bool{}}, Options{Routes: known, Clients: 3})
		find := func(method string) int {
			return slices.IndexFunc(r.Requests, func(r web.Request) bool { return r.Method == method && strings.HasPrefix(r.Path, "/notes") })
		}
		if w, read := find("POST"), find("GET"); err != nil || w < 0 || read < 0 || !fits(&r.Requests[w], &r.Requests[read], r) {
			t.Errorf("%s: %v\n%s", oddity, err, fmt.Sprintf("%#v", r))
		}
	}
}

// TestGivenAsItIs checks that a user's request is kept unchanged if it succeeds as given but is rejected with a
// generated value.
func TestGivenAsItIs(t *testing.T) {
	given := web.Requests{{Method: "POST", Path: "/notes", Body: `{"kind":"memo"}`}}
	r, err := Run(&notesService{oddity: "picky"}, Options{Given: given})
	if err != nil || len(r.Requests) != 1 || r.Requests[0].Body != given[0].Body || r.Traits[0].Status != http.StatusCreated {
		t.Errorf("%v, %+v", err, r)
	}
}

// TestGivenIsKept checks that the user's reads are not replaced by guessed ones, and that no write is dropped.
func TestGivenIsKept(t *testing.T) {
	given := web.Requests{{Method: "POST", Path: "/notes", Body: `{"text":"a"}`}, {Path: "/archive"}, {Path: "/notes"}}
	for count, want := range map[int]string{2: "[/archive]", 3: "[/notes /archive]"} {
		r, err := Run(&notesService{}, Options{Given: given[:count]})
		var keys []string
		for _, request := range r.Requests {
			if request.Writes() {
				keys = append(keys, request.Key)
			}
		}
		if err != nil || fmt.Sprint(keys) != want {
			t.Errorf("the write is checked against %v, want %s; error %v", keys, want, err)
		}
	}
	if r, err := Run(&notesService{oddity: "single"}, Options{Given: given}); err != nil || fmt.Sprint(r.Script) != fmt.Sprint(given) {
		t.Errorf("the script is %v, want %v; error %v", r.Script, given, err)
	}
}

func TestIDInBodyOfUpdate(t *testing.T) {
	r, err := Run(&notesService{}, Options{Routes: []routes.Route{
		{Method: "POST", Path: "/notes", Body: routes.JSON, Fields: []routes.Field{{Name: "text"}}},
		{Method: "PUT", Path: "/notes", Body: routes.JSON, Fields: []routes.Field{{Name: "id", Kind: routes.Integer}}},
	}})
	if want := `[PUT /notes {"id":$note_id}]`; err != nil || fmt.Sprint(r.Rejected) != want {
		t.Errorf("got %v, want %s; error %v", r.Rejected, want, err)
	}
}

func TestNoGuessedReadOfAnotherRoute(t *testing.T) {
	given := web.Requests{{Method: "POST", Path: "/notes", Body: `{"text":"a"}`}}
	r, err := Run(&notesService{}, Options{Given: given, Routes: []routes.Route{{Method: "POST", Path: "/notes"}, {Method: "GET", Path: "/{id}"}}})
	if err != nil || len(r.Requests) != 1 {
		t.Errorf("got %v, want only the write; error %v", r.Requests, err)
	}
}

// cartService stores one value for each session cookie.
type cartService struct {
	notesService
	carts    map[string]string
	sessions int
}

func (s *cartService) Reset() error { clear(s.carts); return nil }

func (s *cartService) Ask(m program.Message) (program.Message, error) {
	switch m.Method {
	case http.MethodPost:
		s.sessions++
		return program.Message{Status: http.StatusOK, Header: fmt.Sprintf("Set-Cookie: s=%d\n", s.sessions)}, nil
	case http.MethodPut:
		s.carts[m.Get("Cookie")] = m.Body
	}
	return program.Message{Status: http.StatusOK, Body: s.carts[m.Get("Cookie")]}, nil
}

func TestCookiesMakeWritesPrivate(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		given := web.Requests{{Method: "POST", Path: "/visit", Opens: true, KeepsCookies: keeps}, {Method: "PUT", Path: "/cart", Body: "$value"}, {Path: "/cart"}}
		found, err := Run(&cartService{carts: map[string]string{}}, Options{Given: given, Clients: 3})
		if i := slices.IndexFunc(found.Requests, func(r web.Request) bool { return r.Writes() }); err != nil || i < 0 || found.Requests[i].Private != keeps {
			t.Errorf("KeepsCookies %v: %+v, %v", keeps, found.Requests, err)
		}
	}
}

func TestPinnedReadKeepsDollarSigns(t *testing.T) {
	s := surveyor{client: &clientSession{number: 1}}
	s.client.vars.Record(&web.Request{}, 0, program.Message{Status: http.StatusOK, Body: `{"id":7,"count":1}`})
	read := s.pinToCurrentItem(web.Request{Path: "/notes/$id" + mark.Literal("/$value?$count=true")})
	if got := s.client.vars.Fill(read.With(10_000)).Path; got != "/notes/7/$value?$count=true" {
		t.Errorf("got %s", got)
	}
}
