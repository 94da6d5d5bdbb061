//go:build !js && !wasip1

package web

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

func TestKeepsCookies(t *testing.T) {
	const date = "Date: Mon, 01 Jan 2024 00:00:00 GMT\n"
	for _, test := range []struct{ set, path, header, want string }{
		{"", "/shop/cart", "", "Cookie: a=1\n"},
		{"Set-Cookie: b=\"x y\"\n", "/shop?q", "A: b", "A: b\nCookie: b=\"x y\"; a=1\n"},
		{"Set-Cookie: b=2\n", "/shopping", "", "Cookie: a=1\n"},
		{"set-cookie: a=2; Path=/; Secure\r\n", "/", "", "Cookie: a=2\n"},
		{"Set-Cookie: a=; Path=/; Max-Age=0\n", "/", "", ""},
		{date + "Set-Cookie: a=; Path=/; Expires=Sun, 31 Dec 2023 00:00:00 GMT\n", "/", "", ""},
		{date + "Set-Cookie: a=3; Path=/; Expires=Tue, 02 Jan 2024 00:00:00 GMT\n", "/", "", "Cookie: a=3\n"},
		{"Set-Cookie: b=2; Path=/\n", "/", "Cookie: a=own\n", "Cookie: b=2; a=own\n"},
	} {
		var known Responses
		r := &Request{Path: "/shop/login?next=/a/b", KeepsCookies: true}
		known.Record(r, 0, program.Message{Status: 200, Header: "Set-Cookie: a=1; Path=/\n"})
		known.Record(r, 0, program.Message{Status: 401, Header: test.set})
		known.Record(&Request{}, 0, program.Message{Status: 200, Header: "Set-Cookie: ignored=1\n"})
		if got := known.Fill(program.Message{Path: test.path, Header: test.header}).Header; got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

// TestClientRemembersSetup checks that a simulated client reuses the cookie and the UUID of a request that writes no value.
func TestClientRemembersSetup(t *testing.T) {
	r := Requests{{Method: "PUT", Path: "/$newid", Opens: true, KeepsCookies: true, Captures: "cart=request $newid"}, {Path: "/$cart"}}
	setup := r.newMessage(0, 10_000)
	got := r.prepareMessage(r.newMessage(1, 10_001), []lab.Call{{Request: setup, Answer: program.Message{Status: 200, Header: "Set-Cookie: a=1\n"}}})
	if got.Path != setup.Path || got.Header != "Cookie: a=1\n" {
		t.Errorf("got %v after %v", got, setup)
	}
}

func TestClientKeepsSession(t *testing.T) {
	r := Requests{
		{Method: "POST", Path: "/login", Opens: true, KeepsCookies: true},
		{Method: "PUT", Path: "/cart", Body: "$value", KeepsCookies: true},
		{Method: "POST", Path: "/visit", KeepsCookies: true},
		{Path: "/cart"},
	}
	for i, want := range []string{"a=2; b=3", "a=2; b=3", "a=1; b=3"} {
		known := r.collectResponses([]lab.Call{
			{Request: r.newMessage(2, 10_000), Answer: program.Message{Status: 200, Header: "Set-Cookie: a=1\n"}},
			{Request: r.newMessage(i, 10_001), Answer: program.Message{Status: 200, Header: "Set-Cookie: a=2\nSet-Cookie: b=3\n"}},
		})
		if got := known.Fill(r[3].With(10_002)).Get("Cookie"); got != want {
			t.Errorf("after %s: got %q, want %q", r[i], got, want)
		}
	}
}
