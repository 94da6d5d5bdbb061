package bystander

import (
	"reflect"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

func TestRequestsRoundTrip(t *testing.T) {
	for _, o := range Generate(1, 0, 3, Period{To: 200 * netsim.Second, Interval: netsim.Second, Broken: netsim.Nodes(1)}) {
		text, flags := o.Request.Text()
		got, err := Parse(strings.Fields(text), strings.Fields(flags))
		if err != nil || !reflect.DeepEqual(got, o.Request) {
			t.Errorf("Parse(%q, %q) = %v, %v, want %v", text, flags, got, err, o.Request)
		}
	}
}

func TestInvalidRequests(t *testing.T) {
	for line, want := range map[string]string{
		"":               "needs a kind",
		"add b/0":        "unknown operation",
		"disturb":        "needs one key",
		"put":            "at least one key",
		"read n0":        "unknown key",
		"watch; quorum":  "unknown option",
		"read b/0;aside": "unknown option",
	} {
		text, flags, _ := strings.Cut(line, ";")
		if _, err := Parse(strings.Fields(text), strings.Fields(flags)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want one with %q", line, err, want)
		}
	}
}

// TestResults checks sequences of listings after a write in the session, and a transaction outside it.
func TestResults(t *testing.T) {
	before := state{"b/0": "1"}
	after := state{"b/0": "2", "b/1": "2"}
	for name, test := range map[string]struct {
		shown         []state
		quorum, valid bool
	}{
		"in order":              {shown: []state{before, before, after}, valid: true},
		"going back":            {shown: []state{after, before}},
		"without its own write": {shown: []state{{}}},
		"half a transaction":    {shown: []state{{"b/0": "2"}}},
		"another client's key":  {shown: []state{{"b/0": "1", "n0": "1"}}},
		"strong":                {shown: []state{after}, quorum: true, valid: true},
		"strong but stale":      {shown: []state{before}, quorum: true},
	} {
		s := newSession()
		s.recordWrite(request{kind: put, keys: []string{"b/0"}}, "")
		s.recordWrite(request{kind: put, keys: []string{"b/0", "b/1"}, aside: true}, "")
		valid := true
		for _, shown := range test.shown {
			valid = valid && s.recordRead(request{kind: read, quorum: test.quorum}, shown, "") == nil
		}
		if valid != test.valid {
			t.Errorf("%s: valid is %t, want %t", name, valid, test.valid)
		}
	}
}

func TestCost(t *testing.T) {
	for name, test := range map[string]struct {
		query        wire.Listing
		parts, bytes int
		valid        bool
	}{
		"small":          {query: wire.Listing{Prefix: prefix}, parts: 2, bytes: 100, valid: true},
		"many parts":     {query: wire.Listing{Prefix: prefix}, parts: 13},
		"large part":     {query: wire.Listing{Keys: []string{LastKey}}, parts: 1, bytes: 3000},
		"another client": {parts: 13, bytes: 3000, valid: true},
	} {
		var c cost
		for id := range core.RequestID(test.parts) {
			query := core.Request{ID: id, Op: wire.OpList, Value: wire.AppendListing(nil, &test.query)}
			part := core.Response{ID: id, Status: wire.StatusAnswered, Value: make([]byte, test.bytes)}
			c.addStep(&core.Input{Kind: core.InputRequest, Request: query}, &core.Output{})
			c.addStep(&core.Input{Kind: core.InputMessage}, &core.Output{Replies: []core.Response{part}})
		}
		if err := c.check(1, core.Limits{}); (err == nil) != test.valid {
			t.Errorf("%s: got error %v, want valid to be %t", name, err, test.valid)
		}
	}
}
