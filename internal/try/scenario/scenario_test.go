package scenario

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

func parse(text string) (Scenario, error) {
	return Parse([]byte(text), func(name string) (string, bool) { return "sesame", name == "password" })
}

func TestParse(t *testing.T) {
	const text = `# try: check select 1
# try: login
POST http://localhost:8080/login
{
  "user": "u{{client}}", "password": "{{ password }}"
}
HTTP 200
[Captures]
team: jsonpath "$.teams[1].id"
tag: header "ETag"
# try: test
PUT {{host}}/teams/{{team}}
If-Match: {{tag}}
{"size":{{number}}}
`
	s, err := parse(text)
	if err != nil || len(s.Entries) != 2 || !s.Entries[0].Login || s.Entries[0].Status != 200 || s.Entries[1].Opens || s.Discover || len(s.Checks) != 1 {
		t.Fatalf("%+v, %v", s, err)
	}
	var known web.Responses
	known.Record(&s.Entries[0].Request, 0, program.Message{Status: 200, Header: "Etag: 5\n", Body: `{"id":1,"teams":[{"id":2},{"id":3}]}`})
	got := s.Entries[0].Body + known.Fill(s.Entries[1].With(10_000)).String()
	if want := `{"user": "u$client", "password": "sesame"}PUT /teams/3 (If-Match: 5; Content-Type: application/json) {"size":10000}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, variant := range []string{"\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"} {
		if other, err := parse(variant); err != nil || !reflect.DeepEqual(other, s) {
			t.Errorf("%.20q: %+v, %v", variant, other, err)
		}
	}
}

func TestParseErrors(t *testing.T) {
	for text, want := range map[string]string{
		"post /a":                                 "line 1: want a request",
		"POST /a\n{}\nget /b":                     "line 3: want a request",
		"GET /{{id}}":                             "HURL_id",
		"GET /{{client}}x":                        "must not be followed",
		"GET /a\nHTTP 200\n[Asserts]":             "[Asserts] is not supported",
		"GET /a\n[Captures]\na: xpath \"/\"":      "want a capture",
		"GET /a\n[Captures]\nvalue: header \"A\"": "reserved",
		"GET /a\n# try: login":                    "must precede",
		"# try check select 1":                    "want a colon",
		"# try: chek select 1":                    "want login, setup",
		"POST /a\n{\"b\": 1\nGET /a":              "line 3: the body above has no closing",
		"POST /a\n[1,":                            "no closing",
		"POST /a\n```\nb":                         "no closing",
	} {
		if _, err := parse(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestDraftRoundTrip(t *testing.T) {
	script := web.Requests{
		{Method: "POST", Path: "/login", Body: "a=\"`\\\r\n$client", Opens: true},
		{Method: "POST", Path: "/notes", Body: `{"text":"$value"}`, As: "note"},
		{Method: "GET", Path: "/notes/$note_id/$note_location"},
	}
	text := Draft(script, web.Requests{{Method: "PUT", Path: "/rejected", Body: "{}"}}, nil, strings.Clone)
	s, err := parse(text)
	if err != nil || !s.Discover || len(s.Entries) != len(script) || s.Entries[1].Captures != "note_id=id\nnote_location=location\n" {
		t.Fatalf("%+v, %v from:\n%s", s, err, text)
	}
	for i, want := range script {
		if got := s.Entries[i]; got.String() != want.String() || got.Opens != want.Opens {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
