package httpnode

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestRequestOptions checks that each option of a request either reaches the machine, in any letter case, or is rejected.
func TestRequestOptions(t *testing.T) {
	const (
		one, half, all = core.CopiesOne, core.CopiesMajority, core.CopiesAll
		usual          = core.CopiesDefault
		noCondition    = " is not supported; use If-Match or If-None-Match, or put if-revision in the query or the body. Nothing was written"
		notOfPut       = `\" is not a parameter of this request, which accepts ttl, keep-ttl, if-revision, previous, w, quorum, until, causal-metadata, session`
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
		{"PUT", "w=all", `{"value":1,"w":null,"ttl":null}`, nil, all, 0, "", ""},
		{"DELETE", "", `{"w":"All"}`, nil, all, 0, "", ""},
		{"GET", "causal-metadata=A&causal-metadata=B", ``, []string{tokenHeader, "C"}, one, 0, "C,A,B", ""},
		{"GET", "causal-metadata=A", `{"Causal-Metadata":"B"}`, nil, one, 0, "B", ""},
		{"PUT", "CAUSAL-METADATA=A", `{"value":1}`, nil, usual, 0, ",A", ""},
		{"PUT", "", `{"value":1}`, []string{"If-Modified-Since", "x", "If-Range", "x", "Cache-Control", "no-cache"}, usual, 0, "", ""},
		{"GET", "_=1700000000", ``, []string{"If-None-Match", `"x"`, "If-Match", "*"}, one, 0, "", ""},
		{"PUT", "Until=2999-01-31T12:00:00%2B01:00", `{"value":1,"until":"2999-01-31T12:00:00Z"}`, nil, usual, 0, "", ""},

		{"PUT", "until=soon", `{"value":1}`, nil, 0, 0, "", "until is \\\"soon\\\"; a time such as 2026-01-31T12:00:00Z is expected"},
		{"PUT", "ttl=5", `{"value":1,"ttl":6}`, nil, 0, 0, "", "ttl is given twice: 6 and 5"},
		{"PUT", "w=all", `{"value":1,"w":"majority"}`, nil, 0, 0, "", "Write concern w is given twice"},
		{"PUT", "", `{"value":1,"w":3}`, nil, 0, 0, "", "Write concern w is not 1, local, majority or all"},
		{"PUT", "ttl=60s", `{"value":1}`, nil, 0, 0, "", "ttl is 60s; a whole number of seconds from 1 to 4294967295 is expected"},
		{"PUT", "ttl=", `{"value":1}`, nil, 0, 0, "", "ttl is empty; a whole number of seconds from 1 to 4294967295 is expected"},
		{"PUT", "", `{"value":1,"causal-metadata":"A","Causal-Metadata":"A"}`, nil, 0, 0, "", "causal-metadata is given twice"},
		{"PUT", "", `{"value":1}`, []string{"If-None-Match", "*", "If-Match", "*"}, 0, 0, "", "If-Match and If-None-Match cannot be combined; use one condition"},
		{"PUT", "", `{"value":1}`, []string{"If-None-Match", "none"}, 0, 0, "", "If-None-Match must be * or a quoted tag from the ETag header of a response"},
		{"PUT", "", `{"value":1}`, []string{"if-unmodified-since", "x"}, 0, 0, "", "The request header If-Unmodified-Since" + noCondition},
		{"PUT", "", `{"value":1}`, []string{"If-None-Match", `"*"`}, 0, 0, "", "If-None-Match must be * or a quoted tag from the ETag header of a response"},
		{"DELETE", "", ``, []string{"If-Match", `"x", *`}, 0, 0, "", "If-Match must be * or a quoted tag from the ETag header of a response"},
		{"PUT", "", `{"value":1}`, []string{"If", `(<urn:x>)`}, 0, 0, "", "The request header If" + noCondition},
		{"PUT", "nx", `{"value":1}`, nil, 0, 0, "", `\"nx` + notOfPut},
		{"PUT", "qourum=true", `{"value":1}`, nil, 0, 0, "", `\"qourum` + notOfPut},
		{"PUT", "keep_ttl=true", `{"value":1}`, nil, 0, 0, "", `\"keep_ttl` + notOfPut},
		{"PUT", "", `{"value":1,"tll":null}`, nil, 0, 0, "",
			`\"tll\" is not a field of this request, which accepts value, ttl, keep-ttl, if-revision, w, quorum, until, causal-metadata`},
		{"DELETE", "", `{"value":1}`, nil, 0, 0, "",
			`\"value\" is not a field of this request, which accepts if-revision, w, quorum, until, causal-metadata`},
		{"DELETE", "", `{"previous":true}`, nil, 0, 0, "", `\"previous\" belongs in the query, not in the body`},
		{"PUT", "value=1", ``, nil, 0, 0, "", `\"value\" belongs in the body, not in the query`},
		{"DELETE", "previous=perhaps", ``, nil, 0, 0, "", `previous must be true or false, got \"perhaps\"`},
		{"GET", "session=cookies", ``, nil, 0, 0, "", `session is \"cookies\"; cookie is expected`},
		{"GET", "quorum=true;x", ``, nil, 0, 0, "",
			"The query is malformed: invalid semicolon separator in query; encode a percent sign as %25 and a semicolon as %3B"},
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

// TestOriginalBodies sends causal-metadata wherever a client of the original API may.
func TestOriginalBodies(t *testing.T) {
	const shards = "/key-value-store-shard/"
	for _, test := range [][3]string{
		{"GET", keyX}, {"PUT", keyX, `"value":1,`}, {"DELETE", keyX},
		{"GET", "/key-value-store-view"}, {"GET", shards + "shard-ids"}, {"GET", shards + "node-shard-id"},
		{"GET", shards + "shard-id-members/1"}, {"GET", shards + "shard-id-key-count/1"},
		{"PUT", "/key-value-store-view", `"socket-address":"a:1",`}, {"DELETE", "/key-value-store-view", `"socket-address":"a:1",`},
		{"PUT", shards + "add-member/1", `"socket-address":"a:1",`}, {"PUT", shards + "reshard", `"shard-count":2,`},
	} {
		for _, token := range []string{`null`, `""`, `"A"`} {
			var asked []core.Request
			n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusShardDown}, &asked), Config{})
			w := do(n.Handler(), test[0], test[1], `{`+test[2]+`"causal-metadata":`+token+`}`)
			if len(asked) == 0 {
				t.Errorf("%q with the token %s: %d %s", test, token, w.Code, w.Body)
			}
		}
	}
}

// TestValueDepth writes the deepest value in every way, and one that is a level deeper.
func TestValueDepth(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for i, test := range []struct {
		method, format string
		wrapped        int // the levels that the node adds
	}{
		{"PUT", `{"value":%s}`, 0},
		{"POST", `{"insert":%s}`, 0},
		{"POST", `{"lease":%s,"ttl":60}`, 1},
		{"POST", `{"changes":[{"key":"a","value":%s}]}`, 0},
		{"POST", `{"changes":[{"key":"b","insert":%s}]}`, 0},
		{"POST", `{"changes":[{"key":"c","lease":%s,"ttl":60}]}`, 1},
	} {
		path := keyX + strconv.Itoa(i)
		if strings.Contains(test.format, "changes") {
			path = listingPath
		}
		write := func(depth int) *httptest.ResponseRecorder {
			value := strings.Repeat("[", depth-1) + `{"a":"[["},1` + strings.Repeat("]", depth-1)
			return do(h, test.method, path, fmt.Sprintf(test.format, value))
		}
		limit := maxValueDepth - test.wrapped
		wantStatusAndText(t, write(limit+1), http.StatusBadRequest, fmt.Sprintf("has %d levels of arrays and objects; the limit is %d", limit+1, limit))
		if w := write(limit); w.Code >= http.StatusMultipleChoices {
			t.Errorf("%s with %d levels: %d %s", test.format, limit, w.Code, w.Body)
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
