package pasted

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

func TestRequests(t *testing.T) {
	for line, want := range map[string]web.Request{
		"/a":                               {Method: "GET", Path: "/a"},
		"PUT /value hello you":             {Method: "PUT", Path: "/value", Body: "hello you"},
		`POST /a {"b":1}`:                  {Method: "POST", Path: "/a", Body: `{"b":1}`, Header: "Content-Type: application/json\n"},
		"curl localhost:8080":              {Path: "/"},
		"curl -s 'http://x/a?b=c#d'":       {Path: "/a?b=c"},
		`curl -XPUT -d "a b" x/y`:          {Method: "PUT", Path: "/y", Body: "a b"},
		`curl -d a=b x/y`:                  {Method: "POST", Path: "/y", Body: "a=b", Header: "Content-Type: application/x-www-form-urlencoded\n"},
		`curl --json '{"a":"\n"}' x/y`:     {Method: "POST", Path: "/y", Body: `{"a":"\n"}`, Header: "Content-Type: application/json\nAccept: application/json\n"},
		`curl -G -d a=b -d c=d x/y`:        {Path: "/y?a=b&c=d"},
		`curl -u me:you -X DELETE x/y -sS`: {Method: "DELETE", Path: "/y", Header: "Authorization: Basic bWU6eW91\n"},
	} {
		if got, err := Request(line); err != nil || got != want {
			t.Errorf("%s: %+v %v", line, got, err)
		}
	}
	for _, line := range []string{"", "hello", "put /a b", "curl", "curl --proxy a x/y", "curl -d", "curl -d @file x/y", "curl 'x"} {
		if got, err := Request(line); err == nil {
			t.Errorf("%q: %+v", line, got)
		}
	}
	all, err := file("# two\n\ncurl x/a \\\n  -d 'b'\r\nGET /a\n")
	if err != nil || len(all) != 2 || all[0].Body != "b" {
		t.Errorf("%+v %v", all, err)
	}
}

func TestArchive(t *testing.T) {
	const entry = `{"request":{"method":"POST","url":"http://localhost:8080/a?b=c","headers":[{"name":"Host","value":"x"},{"name":"X-Me","value":"1"}],"postData":{"text":"{\"d\":1}"}}}`
	all, err := file(`{"log":{"entries":[` + entry + "," + entry + `]}}`)
	want := web.Request{Method: "POST", Path: "/a?b=c", Header: "X-Me: 1\n", Body: `{"d":1}`}
	if err != nil || len(all) != 1 || all[0] != want {
		t.Errorf("%+v %v", all, err)
	}
	for _, text := range []string{"{", `{"openapi":"3.0.0"}`, `{"a":1}`, `{"log":{"entries":[]}}`} {
		if all, err := file(text); err == nil {
			t.Errorf("%s: %+v", text, all)
		}
	}
}

func file(text string) (web.Requests, error) { return File([]byte(text)) }
