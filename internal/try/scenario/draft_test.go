package scenario

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

func TestDraft(t *testing.T) {
	script := web.Requests{
		{Method: "POST", Path: "/login", Header: "Color: #fff\n", Body: "a=\"`\\\r\n$client", Opens: true},
		{Method: "POST", Path: "/notes/$newid", Header: typed, Body: `{"id":"$newid","key":"a \"b\" $id","text":"{{x}} $value"}`, As: "note"},
		{Method: "PUT", Path: "/$note_id/$note_location/$note_sent/$note_sentid", Header: typed + "Cookie: $note_cookie\n", Body: `{"n":1000$client}`},
	}
	created := program.Message{Status: 201, Header: "Location: /notes/9?new\n", Body: `{"new-notes":[{"id":7}]}`}
	redact := strings.NewReplacer(environment["HURL_VARIABLE_label"], "{{label}}").Replace
	text := Draft(script, web.Requests{{Method: "PUT", Path: "/rejected", Body: "{}"}}, []program.Message{{}, created}, nil, redact)
	_, entries, _ := strings.Cut(text, "\n\n")
	want := backquoted(`# try: login
POST {{host}}/login
Color: \#fff
~a="\~\\\r\n{{client}}~

# try: test
POST {{host}}/notes/{{uuid2}}
[Options]
variable: uuid2={{newUuid}}
variable: note_sent={{value}}
{"id":"{{uuid2}}","key":"{{label}}","text":"\u007b\u007bx}} {{value}}"}
HTTP *
[Captures]
note_id: jsonpath "$['new-notes'][0].id"
note_location: header "Location" regex "([^/?]+)/?(?:\\?|$)"

PUT {{host}}/{{note_id}}/{{note_location}}/{{note_sent}}/{{uuid2}}
Content-Type: application/json
~{"n":1000{{client}}}~

# The service rejected this request:
# PUT {{host}}/rejected
# {}
`)
	if entries != want {
		t.Errorf("got:\n%s\nwant:\n%s", entries, want)
	}
	s, err := parse(text)
	if got := wire(run(s, created)); err != nil || !s.Discover || s.Warnings != nil || got != "PUT /7/9/v10001/"+uuid+"\n"+typed+`{"n":10001}` {
		t.Errorf("got %q from %+v, %v", got, s, err)
	}
}

func TestQueryFor(t *testing.T) {
	for _, test := range []struct{ field, header, body, query, value string }{
		{"id", "", `{"a":{"b":{"id":1}},"c":{"id":2}}`, `jsonpath "$.c.id"`, "2"},
		{"id", "", `{"a.b":{"id":1}}`, `jsonpath "$..id" nth 0`, "1"},
		{"id", "", `{"v10002":{"id":1}}`, `jsonpath "$..id" nth 0`, "1"},
		{"location", "Location: /a/5\n", "", `header "Location" regex "([^/]+)$"`, "5"},
		{"location", "", "http://a/5\n", `regex `, "5"},
		{"location", "", `{"url":"http://a/5","b":1}`, `regex `, "5"},
		{"authorization", "Authorization: t\n", "", `header "Authorization"`, "t"},
	} {
		response := program.Message{Status: 200, Header: test.header, Body: test.body}
		query := queryFor(test.field, response)
		s, err := parse("GET /a\nHTTP *\n[Captures]\nx: " + query + "\nGET /{{x}}")
		if got := run(s, response).Path; err != nil || !strings.HasPrefix(query, test.query) || got != "/"+test.value {
			t.Errorf("%+v: %s gives %s, %v", test, query, got, err)
		}
	}
}

// FuzzDraft checks that a draft sends the body that it was made from.
func FuzzDraft(f *testing.F) {
	for _, body := range []string{"a`#\\\r\n", `{"a":"{{b}} \"$c"}`, "{{{$client}}}", "\xff", "[1]\n", "{ a }"} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		r := web.Request{Method: "POST", Path: "/", Body: body}
		s, err := parse(Draft(web.Requests{r}, nil, nil, nil, strings.Clone))
		if err != nil && !strings.Contains(body, "\ufdef") {
			t.Fatal(err)
		}
		got, want := run(s, response).Body, r.With(10_000).Body
		var a, b any
		if err == nil && got != want && got != strings.TrimSpace(want) &&
			(json.Unmarshal([]byte(got), &a) != nil || json.Unmarshal([]byte(want), &b) != nil || !reflect.DeepEqual(a, b)) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}
