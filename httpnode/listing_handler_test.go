package httpnode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// listingMachine returns a machine for two shards with the given sorted keys. It responds with parts of two keys. If
// strange is not nil, it may override the response.
func listingMachine(shards map[shard.ID][]string, strange func(shard.ID, *wire.Listing) *core.Response) *fakeMachine {
	m := &fakeMachine{configuration: bootstrapConfig(2, "a:1", "b:1", "c:1", "d:1")}
	m.onStep = func(input core.Input, out *core.Output) {
		if input.Kind != core.InputRequest {
			return
		}
		id := input.Request.Shard
		question, err := wire.ReadListing(input.Request.Value)
		if err != nil || input.Request.Op != wire.OpList {
			panic(input.Request)
		}
		var response *core.Response
		if strange != nil {
			response = strange(id, &question)
		}
		if response == nil {
			response = &core.Response{Status: wire.StatusAnswered}
			up, n, most := question.After, 0, min(question.Limit, 2)
			for _, key := range shards[id] {
				if key > question.After && strings.HasPrefix(key, question.Prefix) && n < most {
					response.Value = wire.AppendEntry(response.Value, key, []byte("1"), 0)
					up = key
					n++
				}
			}
			response.Value = wire.AppendPartEnd(response.Value, up, n < most)
		}
		response.ID, response.Shard = input.Request.ID, id
		out.Replies = append(out.Replies, *response)
	}
	return m
}

func TestListing(t *testing.T) {
	shards := map[shard.ID][]string{1: {"a", "b", "c", "x"}, 2: {"d", "e", "f", "g", "h"}}
	moved := 0
	for _, test := range []struct {
		name, query string
		strange     func(shard.ID, *wire.Listing) *core.Response
		status      int
		want        string
	}{
		{"all", "", nil, 200, `{"message":"Keys retrieved successfully","keys":["a","b","c","d","e","f","g","h","x"],"causal-metadata":""}`},
		{"a page", "?limit=4&prefix=", nil, 200,
			`{"message":"Keys retrieved successfully","keys":["a","b","c","d"],"next":"/key-value-store-keys?after=d&limit=4","causal-metadata":""}`},
		{"a page of a prefix", "?limit=1&prefix=d&after=c", func(shard.ID, *wire.Listing) *core.Response {
			return &core.Response{Status: wire.StatusAnswered, Value: wire.AppendPartEnd(wire.AppendEntry(nil, "d", nil, 0), "d", false)}
		}, 200, `{"message":"Keys retrieved successfully","keys":["d"],"next":"/key-value-store-keys?after-prefix=&limit=1&prefix=d","causal-metadata":""}`},
		{"values", "?values=true&after=g", nil, 200,
			`{"message":"Keys retrieved successfully","entries":[{"key":"h","value":1},{"key":"x","value":1}],"causal-metadata":""}`},
		{"owners change", "?after=f", func(id shard.ID, _ *wire.Listing) *core.Response {
			if moved++; id == 1 && moved < 5 {
				return &core.Response{Status: wire.StatusMoved}
			}
			return nil
		}, 200, `{"message":"Keys retrieved successfully","keys":["g","h","x"],"causal-metadata":""}`},
		{"shard down", "", func(id shard.ID, _ *wire.Listing) *core.Response {
			if id == 2 {
				return &core.Response{Status: wire.StatusShardDown}
			}
			return nil
		}, 503, `{"error":"Shard 2 is down: none of c:1, d:1 responded","message":"Error in GET"}`},
		{"later it does not answer", "", func(id shard.ID, l *wire.Listing) *core.Response {
			if id == 1 && l.After != "" {
				return &core.Response{Status: wire.StatusNoAnswer}
			}
			return nil
		}, 503, `{"error":"Shard 1 is not responding; try again later: none of a:1, b:1 responded","message":"Error in GET"}`},
		{"an earlier release", "", func(shard.ID, *wire.Listing) *core.Response {
			return &core.Response{Status: wire.StatusRefused, Reason: "Shard 1 cannot list its keys"}
		}, 503, `{"error":"Shard 1 cannot list its keys","message":"Error in GET"}`},
		{"waits in vain", "", func(shard.ID, *wire.Listing) *core.Response {
			return &core.Response{Status: wire.StatusUnsatisfied}
		}, 503, `{"error":"Causal dependencies not satisfied; try again later","message":"Error in GET"}`},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := fakeNode(t, listingMachine(shards, test.strange), Config{})
			wantJSON(t, do(n.Handler(), "GET", listingPath+test.query, ""), test.status, test.want)
		})
	}
}

// TestTornPage lists a value that depends on a write in the other shard, whose replica never gets that write.
func TestTornPage(t *testing.T) {
	photo := causal.Dot{Replica: 1, Seq: 2}
	album := causal.Dot{Replica: 3, Seq: 1}
	var token []byte
	m := listingMachine(nil, func(id shard.ID, l *wire.Listing) *core.Response {
		response := &core.Response{Status: wire.StatusAnswered}
		switch {
		case l.Since != nil:
			response.Status = wire.StatusUnsatisfied
		case id == 1:
			response.Have = causal.AppendVector(nil, causal.Vector{{Replica: photo.Replica, Seq: photo.Seq - 1}})
		case id == 2:
			response.Have = causal.AppendVector(nil, causal.Vector{album})
			response.Value = wire.AppendEntry(nil, "album", []byte("1"), 0)
			response.Token = token
		}
		response.Value = wire.AppendPartEnd(response.Value, "album", true)
		return response
	})
	token, _ = m.configuration.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Clock: 9, Vector: causal.Vector{photo, album}})
	h := fakeNode(t, m, Config{}).Handler()
	const path = listingPath + "?values=true"
	wantStatusAndText(t, do(h, "GET", path, ""), 503, `or send partial=true to accept a torn page","code":"unavailable"`)
	wantStatusAndText(t, do(h, "GET", path+"&partial=true", ""), 200, `"entries":[{"key":"album","value":1}],"torn":true`)
	wantStatusAndText(t, do(h, "GET", path+"&partial=true&quorum=true", ""), 503, `with a lower limit","code":"unavailable"`)
}

func TestDirectoryWithoutValues(t *testing.T) {
	h := realNode(t, Config{}).Handler()
	for _, key := range []string{"d/a/1", "d/a/2", "d/b", "d/%FF/1"} {
		do(h, "PUT", keyPathPrefix+key, `{"value":1}`)
	}
	wantStatusAndText(t, do(h, "GET", listingPath+"?prefix=d/&delimiter=/", ""), 200, `"keys":["d/b"],"prefixes":["d/a/",{"url":`)
}

// A node may be deleted while it builds a page. The client must get the error even after the deadline, because an
// empty page would come with an empty token.
func TestLateListingWithoutStore(t *testing.T) {
	m := listingMachine(nil, func(shard.ID, *wire.Listing) *core.Response { return &core.Response{Status: wire.StatusRefused} })
	m.configuration = nil
	l := &pageBuilder{engine: fakeNode(t, m, Config{}).engine, query: pageQuery{Query: page.Query{Limit: 5}}, tokens: "seen"}
	_, c := l.build(t.Context())
	defer c.release()
	if c.response.Status != wire.StatusRefused {
		t.Errorf("%s, with the token %q", c.response.Status, l.token)
	}
}

// A page of large values ends early, and no key is left out.
func TestListingOfLargeValues(t *testing.T) {
	large := `"` + strings.Repeat("v", 400<<10) + `"`
	n := fakeNode(t, listingMachine(nil, func(id shard.ID, l *wire.Listing) *core.Response {
		key := fmt.Sprintf("%d-%d", len(l.After)+1, id) // keys in ascending order
		if l.After != "" {
			key = l.After + "+"
		}
		last := len(key) > 8
		return &core.Response{Status: wire.StatusAnswered, Value: wire.AppendPartEnd(wire.AppendEntry(nil, key, []byte(large), 0), key, last)}
	}), Config{})
	keys, pages := 0, 0
	for next := listingPath + "?values=true"; next != ""; pages++ {
		w := do(n.Handler(), "GET", next, "")
		if w.Code != 200 || w.Body.Len() > maxPageBytes+len(large)+1000 {
			t.Fatalf("%d with %d bytes", w.Code, w.Body.Len())
		}
		keys += strings.Count(w.Body.String(), `"key":`)
		_, rest, _ := strings.Cut(w.Body.String(), `"next":"`)
		next, _, _ = strings.Cut(rest, `"`)
	}
	if keys != 11 || pages < 4 {
		t.Errorf("%d keys on %d pages", keys, pages)
	}
}

// The node accepts its own next links, however long the keys are.
func TestListingOfLongKeys(t *testing.T) {
	prefix := strings.Repeat("é", LargestMaxKeyLength/2-1)
	keys := []string{prefix, prefix + "1", prefix + "2", "ü"}
	_, address := serveNode(t, listingMachine(map[shard.ID][]string{1: keys}, nil), Config{MaxKeyLength: LargestMaxKeyLength})
	for _, test := range []struct {
		query string
		want  []string
	}{{"", keys}, {"&prefix=" + url.QueryEscape(prefix), keys[:3]}} {
		var got []string
		for next := listingPath + "?limit=1" + test.query; next != ""; {
			response, err := http.Get("http://" + address + next)
			if err != nil {
				t.Fatal(err)
			}
			var page struct {
				Keys        []string
				Next, Error string
			}
			err = json.NewDecoder(response.Body).Decode(&page)
			response.Body.Close()
			if err != nil || response.StatusCode != 200 {
				t.Fatalf("after %d keys: %d %s %v", len(got), response.StatusCode, page.Error, err)
			}
			got, next = append(got, page.Keys...), page.Next
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%d keys, want %d", len(got), len(test.want))
		}
	}
}

// TestEntryExpiry parses expiries in the formats of other programs.
func TestEntryExpiry(t *testing.T) {
	at := time.Unix(1_900_000_000, 0)
	for member, want := range map[string]Entry{
		`"ttl":79`:  {TTL: 79 * time.Second},
		`"ttl":-1`:  {}, // Redis: never
		`"pttl":-1`: {},
		`"expiration":null,"expiration_ttl":60.2`: {TTL: 61 * time.Second},
		`"ttl":3600,"expireat":1900000000`:        {TTL: time.Hour, Expires: at},
		`"expiration":1900000000`:                 {Expires: at},
		`"pexpireat":1900000000000`:               {Expires: at},
		`"pxat":1900000000000`:                    {Expires: at},
		`"expires":1900000000000`:                 {Expires: at},
		`"expires":"2030-03-17 18:46:40+01"`:      {Expires: at},
		`"expires":"infinity"`:                    {},
		`"pexpire":60000`:                         {TTL: time.Minute},
		`"TTL":"60"`:                              {TTL: time.Minute},
		`"pttl":31536000000`:                      {TTL: 365 * 24 * time.Hour},
		`"Expires":"2030-03-17T17:46:40Z"`:        {Expires: at},
	} {
		e, err := ReadEntry([]byte(`{"key":"a",` + member + `,"value":1}`))
		if e.TTL != want.TTL || !e.Expires.Equal(want.Expires) || err != nil {
			t.Errorf("%s is read as %v, %v: %v", member, e.TTL, e.Expires, err)
		}
	}
	for _, member := range []string{
		`"ttl":0`, `"ttl":-2`, `"ttl":"1h"`, `"ttl":true`, `"ttl":1e30`, `"expiration":0`, `"expiration":3600`, `"expiration":190000000000`, `"expiration":1900000000000000`, `"expires":"NaN"`, `"expires":""`,
		`"pxat":1900000000`, `"pexpireat":0`,
	} {
		name, value, _ := strings.Cut(member, ":")
		want := "Invalid " + strings.Trim(name, `"`) + " " + value + "; " + expiryHint
		if e, err := ReadEntry([]byte(`{"key":"a",` + member + `,"value":1}`)); err == nil || errorTextForClient(err) != want {
			t.Errorf("%s is read as %+v, %v", member, e, err)
		}
	}
}

func TestEntries(t *testing.T) {
	for _, test := range []struct{ text, key, value, problem string }{
		{`{"key":"a","value":1}`, "a", "1", ""},
		{"\ufeff { \"value\" : [ 1, {} ] , \"revision\":\"1\", \"tag\":\"a\", \"key\" : \"\\u00e9\" } \r", "é", "[1,{}]", ""},
		{`{"key":{"url":"%FF%20%2F"},"value":null}`, "\xff /", "null", ""},
		{`{"key":"a","value":1,"expires":"2026-01-31T13:00:00.5+01:00"}`, "a", "1", ""},
		{`{"key":"a","value":1,"expires":null}`, "a", "1", ""},
		{`{"key":"a","value":1,"expires":60}`, "", "", "Invalid expires 60; " + expiryHint},
		{`{"key":"a","value":1,"expires":"tomorrow"}`, "", "", `Invalid expires "tomorrow"; ` + expiryHint},
		{`{"key":"a"}`, "", "", "The value is missing"},
		{`{"value":1}`, "", "", "The key is missing"},
		{`{"key":"","value":1}`, "", "", "The key is missing"},
		{`{"Key":"a","value":1,"tll":null}`, "", "", `Unknown field "Key", "tll"; an entry has "key", "value", and "ttl" or "expires", so rename or remove any other`},
		{`{"key":"\ud83d","value":1}`, "", "", "The key contains an unpaired surrogate"},
		{`{"key":7,"value":1}`, "", "", `The key is not a string; write a key that is not UTF-8 as {"url":"%FF"}`},
		{`{"key":{"url":"%F"},"value":1}`, "", "", `The key is not a string; write a key that is not UTF-8 as {"url":"%FF"}`},
		{`{"key":"a","key":"b","value":1}`, "", "", "Duplicate member at byte 11"},
		{`[]`, "", "", "An object is expected"},
		{`{"key":"a","value":1`, "", "", "Unexpected end of input"},
	} {
		e, err := ReadEntry([]byte(test.text))
		problem := ""
		if err != nil {
			problem = errorTextForClient(err)
		}
		if e.Key != test.key || string(e.Value) != test.value || problem != test.problem {
			t.Errorf("%s is read as %q, %s, %q", test.text, e.Key, e.Value, problem)
		}
		if err != nil {
			continue
		}
		again, err := ReadEntry(AppendEntry(nil, &e))
		if again.Key != e.Key || !slices.Equal(again.Value, e.Value) || !again.Expires.Equal(e.Expires) || err != nil {
			t.Errorf("%+v comes back as %+v: %v", e, again, err)
		}
	}
}
