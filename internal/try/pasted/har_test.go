package pasted

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const archive = `{"log": {"version": "1.2", "entries": [
{"request": {"method": "GET", "url": "http://localhost:5173/"}},
{"request": {"method": "POST", "url": "https://counter.example.com/hit"}},
{"request": {"method": "GET", "url": "data:image/png;base64,AA"}},
{"request": {"method": "OPTIONS", "url": "http://localhost:8080/login"}},
{"request": {"method": "POST", "url": "http://localhost:8080/login",
  "postData": {"mimeType": "application/x-www-form-urlencoded", "params": [{"name": "who", "value": "a b&c"}, {"name": "at", "value": "a%40b"}]}},
 "response": {"status": 200, "content": {"text": "{\"data\":{\"jwt\":\"0123456789abcdef0\"}}"}}},
{"request": {"method": "POST", "url": "http://localhost:8080/a/$value?b=c",
  "headers": [{"name": ":authority", "value": "x"}, {"name": "Host", "value": "x"}, {"name": "If-None-Match", "value": "1"},
    {"name": "cookie", "value": "a=1"}, {"name": "cookie", "value": "b=2"}, {"name": "Authorization", "value": "Bearer 0123456789abcdef0"}],
  "postData": {"mimeType": "application/json", "text": "{\"d\":\"\ud83d\ude00 $id $5\"}"}}},
{"request": {"method": "GET", "url": "http://localhost:8080/app.js?v=1"}},
{"request": {"method": "GET", "url": "http://localhost:8080/logo"}, "response": {"content": {"mimeType": "image/png"}}},
{"request": {"method": "GET", "url": "http://localhost:8080/live"}, "response": {"status": 101}},
{"request": {"method": "PUT", "url": "http://localhost:8080/me.png", "postData": {"text": "/wA=", "encoding": "base64"}}},
{"request": {"method": "GET", "url": "http://localhost:8080/me.png"}},
{"request": {"method": "GET", "url": "http://localhost:8080/me.png"}},
{"request": {"method": "GET", "url": "http://localhost:8080/a", "queryString": [{"name": "n", "value": 1}], "cookies": [{"name": "s", "value": "t"}]}}
]}}`

func TestArchive(t *testing.T) {
	wantFile(t, archive,
		web.Request{Method: "POST", Path: "/login", Header: isForm, Body: "who=a+b%26c&at=a%40b"},
		web.Request{Method: "POST", Path: "/a/%24value?b=c", Header: "Cookie: a=1; b=2\nAuthorization: Bearer $jwt\n" + isJSON, Body: `{"d":"😀 \u0024id $5"}`},
		web.Request{Method: "PUT", Path: "/me.png", Body: "\xff\x00"},
		web.Request{Method: "GET", Path: "/me.png"},
		web.Request{Method: "GET", Path: "/a?n=1", Header: "Cookie: s=t\n"})
}

func TestArchiveOfSite(t *testing.T) {
	wantFile(t, `{"log": {"entries": [{"request": {"url": "https://www.example.com/"}},
		{"request": {"method": "POST", "url": "https://counter.example.net/1"}}, {"request": {"method": "POST", "url": "https://counter.example.net/2"}},
		{"request": {"method": "DELETE", "url": "https://api.example.com/a"}}]}}`, web.Request{Method: "DELETE", Path: "/a"})
}

func TestArchivedUpload(t *testing.T) {
	all, err := ParseFile([]byte(`{"log": {"entries": [{"request": {"method": "POST", "url": "http://x/", "postData": {"mimeType": "multipart/form-data; boundary=old",
		"params": [{"name": "a", "value": "b"}, {"name": "c", "fileName": "d", "contentType": "x/y"}]}}}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	if got := partsOf(t, all[0]); !slices.Equal(got, []string{"a|||b", "c|d|x/y|"}) {
		t.Errorf("%q", got)
	}
}
