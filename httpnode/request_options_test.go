package httpnode

import (
	"net/http"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestRequestOptions checks that each option of a request either reaches the machine, in any spelling, or is rejected.
func TestRequestOptions(t *testing.T) {
	const (
		one, half, all = core.CopiesOne, core.CopiesMajority, core.CopiesAll
		usual          = core.CopiesDefault
		noCondition    = " is not supported; use the header If-Match or If-None-Match, or if-revision, for a conditional write, " +
			"and previous=true for the replaced value. Nothing was written"
		useW   = " is not supported; use quorum=true for a linearizable write, or w=majority or w=all to wait for more replicas. Nothing was written"
		useTTL = " is not supported; use ttl to set a time to live in seconds. Nothing was written"
	)
	for _, test := range []struct {
		method, query, body string
		header              []string
		copies              core.WriteConcern
		ttl                 uint32
		tokens, problem     string
	}{
		{"PUT", "ttl=5", `{"value":1}`, nil, usual, 5, "", ""},
		{"PUT", "TTL=5&W=ALL", `{"value":1}`, nil, all, 5, "", ""},
		{"PUT", "", `{"value":1,"w":"majority","Ttl":5}`, nil, half, 5, "", ""},
		{"PUT", "ttl=5&w=1", `{"value":1,"W":1,"ttl":5.0}`, nil, one, 5, "", ""},
		{"PUT", "w=all", `{"value":1,"w":null,"ttl":null,"nx":false,"if-match":null}`, nil, all, 0, "", ""},
		{"DELETE", "", `{"w":"All"}`, nil, all, 0, "", ""},
		{"GET", "causal-metadata=A&causal-metadata=B", ``, []string{tokenHeader, "C"}, one, 0, "C,A,B", ""},
		{"GET", "causal-metadata=A", `{"causalMetadata":"B"}`, nil, one, 0, "B", ""},
		{"PUT", "causal_metadata=A", `{"value":1}`, nil, usual, 0, ",A", ""},
		// Options that do not apply to the request are ignored.
		{"PUT", "v=3&pretty&timeout=5", `{"value":1,"flags":0,"metadata":{"nx":true},"type":"string","a-name-that-is-longer-than-all-others":1}`,
			[]string{"If-Modified-Since", "x", "If-Range", "x", "Cache-Control", "no-cache"}, usual, 0, "", ""},
		{"GET", "w=9&ttl=x&nx=1&%zz", `{"ttl":"x","w":[],"cas":1}`, []string{"If-None-Match", `"x"`, "If-Match", "*"}, one, 0, "", ""},
		{"DELETE", "ttl=5", `{"value":1,"ttl":0,"expires":"x"}`, nil, usual, 0, "", ""},

		{"PUT", "Until=2999-01-31T12:00:00%2B01:00", `{"value":1,"until":"2999-01-31T12:00:00Z"}`, nil, usual, 0, "", ""},
		{"GET", "until=x", ``, nil, one, 0, "", ""},

		{"PUT", "until=soon", `{"value":1}`, nil, 0, 0, "", "until is \\\"soon\\\"; a time such as 2026-01-31T12:00:00Z is expected"},
		{"PUT", "ttl=5", `{"value":1,"ttl":6}`, nil, 0, 0, "", "ttl is given twice: 6 and 5"},
		{"PUT", "w=all", `{"value":1,"w":"majority"}`, nil, 0, 0, "", "Write concern w is given twice"},
		{"PUT", "", `{"value":1,"w":3}`, nil, 0, 0, "", "Write concern w is not 1, local, majority or all"},
		{"PUT", "ttl=60s", `{"value":1}`, nil, 0, 0, "", "ttl is 60s; a whole number of seconds from 1 to 4294967295 is expected"},
		{"PUT", "ttl=", `{"value":1}`, nil, 0, 0, "", "ttl is empty; a whole number of seconds from 1 to 4294967295 is expected"},
		{"PUT", "", `{"value":1,"causal-metadata":"A","Causal-Metadata":"A"}`, nil, 0, 0, "", "causal-metadata is given twice"},
		{"PUT", "", `{"value":1}`, []string{"If-None-Match", "*", "If-Match", "*"}, 0, 0, "", "If-Match and If-None-Match cannot be combined; use one condition"},
		{"PUT", "", `{"value":1}`, []string{"If-None-Match", "none"}, 0, 0, "", "If-None-Match must be * or a quoted tag from the ETag header of a response"},
		{"PUT", "", `{"value":1}`, []string{"if-unmodified-since", "x"}, 0, 0, "", "If-Unmodified-Since" + noCondition},
		{"PUT", "", `{"value":1}`, []string{"If-None-Match", `"*"`}, 0, 0, "", "If-None-Match must be * or a quoted tag from the ETag header of a response"},
		{"DELETE", "", ``, []string{"If-Match", `"x", *`}, 0, 0, "", "If-Match must be * or a quoted tag from the ETag header of a response"},
		{"PUT", "", `{"value":1}`, []string{"If", `(<urn:x>)`}, 0, 0, "", "If" + noCondition},
		{"PUT", "nx", `{"value":1}`, nil, 0, 0, "", "nx" + noCondition},
		{"PUT", "prevExist=false", `{"value":1}`, nil, 0, 0, "", "prevExist" + noCondition},
		{"PUT", "", `{"value":1,"if_absent":true}`, nil, 0, 0, "", "if_absent" + noCondition},
		{"DELETE", "cas=0", ``, nil, 0, 0, "", "cas" + noCondition},
		{"PUT", "", `{"value":1,"writeConcern":{"w":"all"}}`, nil, 0, 0, "", "writeConcern" + useW},
		{"PUT", "", `{"value":1,"expiration_ttl":60}`, nil, 0, 0, "", "expiration_ttl" + useTTL},
		{"PUT", "px=5000", `{"value":1}`, nil, 0, 0, "", "px" + useTTL},
	} {
		var asked []core.Request
		n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusNotFound}, &asked), Config{})
		w := do(n.Handler(), test.method, "/key-value-store/x?"+test.query, test.body, test.header...)
		name := strings.Join(append([]string{test.method, test.query, test.body}, test.header...), " ")
		switch {
		case test.problem != "":
			wantJSON(t, w, http.StatusBadRequest, `{"error":"`+test.problem+`","message":"Error in `+test.method+`"}`)
			if len(asked) != 0 {
				t.Errorf("%s: the machine was asked %+v", name, asked)
			}
		case len(asked) != 1:
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		case asked[0].Copies != test.copies || asked[0].TTL != test.ttl || asked[0].Tokens != test.tokens:
			t.Errorf("%s: the machine was asked %+v", name, asked[0])
		}
	}
}

// TestOptionKinds checks that every name in optionKinds can be looked up.
func TestOptionKinds(t *testing.T) {
	for name, want := range optionKinds {
		if got := optionKindOf(strings.ToUpper(name[:1]) + "-" + name[1:]); got != want {
			t.Errorf("%s is longer than all others, or not plain: it means %d", name, got)
		}
	}
}

// TestUntil sends a write whose deadline has passed.
func TestUntil(t *testing.T) {
	var asked []core.Request
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusCreated}, &asked), Config{})
	w := do(n.Handler(), "PUT", "/key-value-store/x?until=2026-01-31T12:00:00Z", `{"value":1}`)
	wantJSON(t, w, http.StatusServiceUnavailable, `{"error":"The until deadline has passed on this node's clock; nothing was written","message":"Error in PUT"}`)
	if len(asked) != 0 {
		t.Errorf("the machine was asked %+v", asked)
	}
}
