package httpnode

import (
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestConditionOf checks the parsing of conditional headers against RFC 9110.
func TestConditionOf(t *testing.T) {
	one, two := wire.TagOf([]byte("1")), wire.TagOf([]byte("2"))
	for _, test := range []struct {
		name string
		text []string
		want core.Condition
	}{
		{ifNoneMatch, []string{"*"}, core.Condition{Asked: true, Not: true}},
		{ifMatch, []string{" * "}, core.Condition{Asked: true}},
		{ifMatch, []string{entityTag([]byte("1"))}, core.Condition{Asked: true, Tags: []wire.Tag{one}}},
		{ifMatch, []string{"W/" + entityTag([]byte("1")) + " ,  " + entityTag([]byte("2"))}, core.Condition{Asked: true, Tags: []wire.Tag{one, two}}},
		{ifNoneMatch, []string{entityTag([]byte("1")), entityTag([]byte("2"))}, core.Condition{Asked: true, Not: true, Tags: []wire.Tag{one, two}}},
		{ifMatch, []string{"w/" + entityTag([]byte("1")) + ","}, core.Condition{Asked: true, Tags: []wire.Tag{one}}},
		{ifMatch, []string{entityTag([]byte("1"))[:17] + `-gzip"`}, core.Condition{Asked: true, Tags: []wire.Tag{one}}},
		{ifMatch, []string{`"x", ` + entityTag([]byte("1"))}, core.Condition{Asked: true, Tags: []wire.Tag{foreignTag, one}}},
	} {
		got, problem := parseWriteCondition(http.Header{test.name: test.text})
		if diff := cmp.Diff(test.want, got); diff != "" || problem != "" {
			t.Errorf("%s: %s: %q\n%s", test.name, test.text, problem, diff)
		}
	}
}

// TestConditionalResponses checks the status, tag and body for each result of a conditional request.
func TestConditionalResponses(t *testing.T) {
	five, other := entityTag([]byte("5")), entityTag([]byte("6"))
	found := core.Response{Status: wire.StatusFound, Value: []byte("5"), Shard: 1, Token: []byte("T")}
	unmet := found
	unmet.Status = wire.StatusUnmet
	for _, test := range []struct {
		name, method string
		header       []string
		response     core.Response
		status       int
		tag, body    string
	}{
		{"read", "GET", nil, found, 200, five, `{"message":"Retrieved successfully","doesExist":true,"value":5,"shard-id":"1","causal-metadata":"T"}`},
		{"nothing new", "GET", []string{ifNoneMatch, five}, found, 304, five, ``},
		{"among foreign tags", "GET", []string{ifNoneMatch, `"x", ` + five}, found, 304, five, ``},
		{"both headers", "GET", []string{ifMatch, five, ifNoneMatch, five}, found, 304, five, ``},
		{"a foreign tag", "GET", []string{ifMatch, `"x"`}, found, 412, five,
			`{"error":"Condition does not hold: the tag is not an ETag of this store","code":"not-met","message":"Error in GET","causal-metadata":"T"}`},
		{"something new", "GET", []string{ifNoneMatch, other}, found, 200, five, `{"message":"Retrieved successfully","doesExist":true,"value":5,"shard-id":"1","causal-metadata":"T"}`},
		{"another one", "GET", []string{ifMatch, other}, found, 412, five,
			`{"error":"Condition does not hold: the key has another value","code":"not-met","message":"Error in GET","causal-metadata":"T"}`},
		{"written", "PUT", []string{ifNoneMatch, "*"}, core.Response{Status: wire.StatusCreated, Shard: 1, Token: []byte("T")}, 201, entityTag([]byte("7")),
			`{"message":"Added successfully","replaced":false,"shard-id":"1","causal-metadata":"T"}`},
		{"not written", "PUT", []string{ifMatch, other}, unmet, 412, five,
			`{"error":"Condition does not hold: the key has another value","code":"not-met","message":"Error in PUT","doesExist":true,"value":5,"shard-id":"1","causal-metadata":"T"}`},
		{"nothing there", "DELETE", []string{ifMatch, five}, core.Response{Status: wire.StatusUnmet, Token: []byte("T")}, 412, "",
			`{"error":"Condition does not hold: the key does not exist","code":"not-met","message":"Error in DELETE","doesExist":false,"causal-metadata":"T"}`},
		{"too few", "PUT", []string{ifMatch, five}, core.Response{Status: wire.StatusNoMajority, Reason: "Too few. Nothing was written"}, 503, "",
			`{"error":"Too few. Nothing was written","code":"unavailable","message":"Error in PUT","needs":"quorum"}`},
	} {
		var asked []core.Request
		n := fakeNode(t, respondingMachine(test.response, &asked), Config{})
		w := do(n.Handler(), test.method, "/key-value-store/x", map[string]string{"PUT": `{"value":7}`}[test.method], test.header...)
		if w.Code != test.status || w.Header().Get("ETag") != test.tag || w.Body.String() != test.body {
			t.Errorf("%s: %d %s %s", test.name, w.Code, w.Header().Get("ETag"), w.Body)
		}
		if w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%s: caches may keep the answer", test.name)
		}
		if len(asked) != 1 || asked[0].If.Asked != (test.method != "GET") {
			t.Errorf("%s: the machine was asked %+v", test.name, asked)
		}
	}
}
