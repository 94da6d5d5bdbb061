package httpnode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const keyX = keyPathPrefix + "x"

func list(changes ...string) string { return `{"changes":[` + strings.Join(changes, ",") + `]}` }

func byteTexts(texts ...string) (all [][]byte) {
	for _, text := range texts {
		all = append(all, []byte(text))
	}
	return all
}

// TestWritesSentToMachine checks the wire.Write that each request produces.
func TestWritesSentToMachine(t *testing.T) {
	one, two := wire.TagOf([]byte("1")), wire.TagOf([]byte(`{"a":[2]}`))
	quoted := entityTag([]byte("1"))
	id := []string{idempotencyKeyHeader, "7f"}
	type changes = []wire.Change
	add := changes{{Key: "x", Action: wire.Add, Amount: 1}}
	both := changes{{Key: "a", Action: wire.Put, Value: []byte("null")}, {Key: "b", Action: wire.Delete}}
	plain := list(`{"key":"a","value":null}`, `{"key":"b","delete":true}`)
	for _, test := range []struct {
		method, target, body string
		header               []string
		want                 wire.Write
	}{
		{"POST", keyX, `{"add":1,"min":null,"insert":null,"ttl":null}`, nil, wire.Write{Changes: add}},
		{"POST", keyX, `{"add":1}`, []string{idempotencyKeyHeader, `"a b"`}, wire.Write{ID: "a b", Changes: add}},
		{"POST", keyX + "?w=1", `{"add":1}`, nil, wire.Write{Alone: true, Changes: add}},
		{"POST", keyX + "?w=1", `{"min":0,"add":-9007199254740991}`, nil, wire.Write{Changes: changes{
			{Key: "x", Action: wire.Add, Amount: -wire.MaxCount, Bounds: &wire.Bounds{Max: wire.MaxCount}}}}},
		{"POST", keyX, `{"add":0,"max":-3}`, []string{ifMatch, quoted}, wire.Write{Changes: changes{
			{Key: "x", Action: wire.Add, Bounds: &wire.Bounds{Min: -wire.MaxCount, Max: -3}, If: wire.Condition{Asked: true, Tags: []wire.Tag{one}}}}}},
		{"POST", keyX, `{"insert": [ "a, b]" , { "c" : [ 1 , 2 ] }, null ], "remove":[[]]}`, nil, wire.Write{Changes: changes{
			{Key: "x", Action: wire.Amend, Insert: byteTexts(`"a, b]"`, `{"c":[1,2]}`, "null"), Remove: byteTexts("[]")}}}},
		{"POST", keyX, `{"insert":[ ]}`, nil, wire.Write{Changes: changes{{Key: "x", Action: wire.Amend}}}},
		{"POST", keyX + "?ttl=10", `{"lease":{ "a": 1 }}`, nil, wire.Write{Changes: changes{{Key: "x", Action: wire.Acquire, Value: []byte(`{"a":1}`), TTL: 10}}}},
		{"PUT", keyX + "?w=1", `{"value": [ 1 ],"ttl":5}`, id, wire.Write{ID: "7f", Changes: changes{{Key: "x", Action: wire.Put, Value: []byte("[1]"), TTL: 5}}}},
		{"DELETE", keyX, ``, append([]string{ifMatch, "*"}, id...), wire.Write{ID: "7f", Changes: changes{{Key: "x", Action: wire.Delete, If: wire.Condition{Asked: true}}}}},
		{"POST", listingPath, plain, id, wire.Write{ID: "7f", Changes: both}},
		{"POST", listingPath + "?w=1", plain, nil, wire.Write{Alone: true, Changes: both}},
		{"POST", listingPath + "?quorum=true", plain, nil, wire.Write{Changes: both}},
		{"POST", listingPath + "?quorum=false&w=1", plain, nil, wire.Write{Alone: true, Changes: both}},
		{"POST", listingPath + "?w=all", `{"quorum":true,` + plain[1:], id, wire.Write{ID: "7f", Changes: both}},
		{"POST", keyX + "?Quorum=True", `{"add":1,"quorum":null}`, nil, wire.Write{Changes: add}},
		{"PUT", keyX, `{"value":1,"quorum":true}`, nil, wire.Write{Changes: changes{{Key: "x", Action: wire.Put, Value: []byte("1")}}}},
		{"DELETE", keyX + "?quorum=true", ``, nil, wire.Write{Changes: changes{{Key: "x", Action: wire.Delete}}}},
		{"POST", listingPath, list(
			`{"key":{"url":"%FF"}, "if-value": { "a": [ 2 ] }, "if-lease":7}`,
			`{"key":"a","value":{ "b": 1 },"ttl":9,"if-none-match":"*"}`,
			fmt.Sprintf(`{"key":"b","add":2,"if-match":[%q,%s]}`, quoted, quoted),
			`{"key":"c","lease":"ada","ttl":3}`,
		), nil, wire.Write{Changes: changes{
			{Key: "\xff", Action: wire.Check, If: wire.Condition{Asked: true, ByValue: true, Tags: []wire.Tag{two, wire.ValueCondition([]byte(`{"a":[2.0]}`)).Tags[1]}}, Lease: 7},
			{Key: "a", Action: wire.Put, Value: []byte(`{"b":1}`), TTL: 9, If: wire.Condition{Asked: true, Not: true}},
			{Key: "b", Action: wire.Add, Amount: 2, If: wire.Condition{Asked: true, Tags: []wire.Tag{one, one}}},
			{Key: "c", Action: wire.Acquire, Value: []byte(`"ada"`), TTL: 3},
		}}},
	} {
		var asked []core.Request
		n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusShardDown}, &asked), Config{})
		w := do(n.Handler(), test.method, test.target, test.body, test.header...)
		if len(asked) != 1 || asked[0].Op != wire.OpChange {
			t.Errorf("%s %s %s: the machine was asked %+v; the answer is %s", test.method, test.target, test.body, asked, w.Body)
			continue
		}
		got, err := wire.ReadWrite(asked[0].Value)
		if diff := cmp.Diff(test.want, got, cmpopts.EquateEmpty()); diff != "" || err != nil {
			t.Errorf("%s %s %s: %v\n%s", test.method, test.target, test.body, err, diff)
		}
	}
}

func TestWritesKeepOptions(t *testing.T) {
	for _, request := range [][3]string{
		{"PUT", keyX + "?w=all", `{"value":1,"causal-metadata":"T"}`},
		{"POST", keyX, `{"add":1,"w":"all","causal-metadata":"T"}`},
		{"POST", listingPath, `{"w":"all","causal-metadata":"T","changes":[{"key":"a","value":1}]}`},
	} {
		var asked []core.Request
		n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusShardDown}, &asked), Config{})
		do(n.Handler(), request[0], request[1], request[2], idempotencyKeyHeader, "1")
		if len(asked) != 1 || asked[0].Tokens != "T" || asked[0].Copies != core.CopiesAll {
			t.Errorf("%s: the machine was asked %+v", request, asked)
		}
	}
}

// TestBadWrites checks that each invalid write gets a specific error and does not reach the machine.
func TestBadWrites(t *testing.T) {
	var asked []core.Request
	n := fakeNode(t, respondingMachine(core.Response{Status: wire.StatusShardDown}, &asked), Config{MaxKeyLength: 20, MaxValueSize: 100})
	refused := func(status int, want, method, target, body string, header ...string) {
		t.Helper()
		w := do(n.Handler(), method, target, body, header...)
		var answer struct{ Error string }
		if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || w.Code != status || !strings.Contains(answer.Error, want) || len(asked) > 0 {
			t.Errorf("%s %s %.200s %s: %d %s, after %d requests; want %d %s", method, target, body, header, w.Code, w.Body, len(asked), status, want)
		}
		asked = nil
	}
	for members, want := range map[string]string{ // invalid both in a POST on a key and in a transaction
		`"add":1,"add":2`:                      "duplicate member",
		`"add":1,"mni":0`:                      `"mni"`,
		`"add":1,"insert":[1]`:                 "add and insert cannot be combined",
		`"remove":[],"lease":1,"ttl":1`:        "remove and lease cannot be combined",
		`"add":1.5`:                            "add is 1.5; it must be an integer",
		`"add":1e3`:                            "add is 1e3",
		`"add":"1"`:                            `add is "1"`,
		`"add":null`:                           "add is null",
		`"add":9007199254740992`:               "to 9007199254740991",
		`"add":1,"min":-9007199254740992`:      "min is -9007199254740992",
		`"add":1,"max":1e400`:                  "max is 1e400",
		`"add":1,"min":2,"max":1`:              "min (2) must not exceed max (1)",
		`"min":2`:                              "min and max require add",
		`"insert":[1],"max":2`:                 "min and max require add",
		`"touch":true`:                         "touch requires a time to live",
		`"touch":1,"ttl":5`:                    "touch must be true or false, got 1",
		`"touch":true,"ttl":5,"add":1`:         "touch and add cannot be combined",
		`"touch":true,"ttl":5,"keep-ttl":true`: "keep-ttl requires value",
		`"add":1,"ttl":5,"refresh":true,"keep-ttl":true`: "cannot be combined with refresh",
		`"add":1,"refresh":true`:                         "refresh requires ttl",
		`"add":1,"ttl":5,"refresh":1`:                    "refresh must be true or false, got 1",
		`"lease":1,"ttl":5,"refresh":true`:               "one of add, insert and remove",
		`"insert":"tea"`:                                 `insert is "tea"; it must be an array`,
		`"lease":"ada"`:                                  "ttl is missing",
		`"lease":"ada","ttl":0.5`:                        "ttl is 0.5",
	} {
		refused(400, want, "POST", keyX, "{"+members+"}")
		refused(400, want, "POST", listingPath, list(`{"key":"a","value":1}`, `{"key":"x",`+members+"}"))
	}
	hidden := url.PathEscape(shard.SystemKey(1, []byte("a")))
	for change, want := range map[string]string{
		`7`:                                 "changes[1]: an object is expected",
		`{"value":1}`:                       "key is missing",
		`{"key":"","value":1}`:              "key is empty",
		`{"key":7,"value":1}`:               "key is 7",
		`{"key":"\ud800","value":1}`:        "valid Unicode string",
		`{"key":{"url":"%61"},"value":1}`:   `changes[1]: key "a" is also in changes[0]`,
		`{"key":"x"}`:                       "requires an action or a condition",
		`{"key":"x","delete":1}`:            "delete must be true, got 1",
		`{"key":"x","delete":true,"ttl":1}`: "ttl requires value, add",
		`{"key":"x","value":1,"w":1}`:       `"w" is not a field of a change`,
		`{"key":"x","if-lease":0}`:          "if-lease is 0",
		`{"key":"x","if-match":null}`:       "if-match contains null",
		`{"key":"x","if-match":""}`:         `if-match contains ""`,
		`{"key":"x","if-match":[]}`:         "if-match has 0 tags",
		`{"key":"x","if-match":["*"]}`:      `if-match contains "*"`,
		`{"key":"x","if-none-match":"7"}`:   `if-none-match contains "7"`,

		`{"key":"x","value":1,"delete":true}`:               "value and delete cannot be combined",
		`{"key":"x","if-match":"*","if-value":1}`:           "if-match and if-value cannot be combined",
		`{"key":"x","lease":1,"ttl":1,"if-lease":1}`:        "can never hold",
		`{"key":"` + strings.Repeat("k", 21) + `","add":1}`: "Key is too long",
		`{"key":{"url":"` + hidden + `"},"delete":true}`:    reservedKeyMessage,
	} {
		refused(400, want, "POST", listingPath, list(`{"key":"a","value":1}`, change))
	}
	one := `{"key":"a","value":1}`
	for body, want := range map[string]string{
		``: "changes is missing", `{"changes":{}}`: "not an array", list(): "changes has 0 elements", one: `"key" is not a field`,
		list(strings.Repeat(one+",", 128) + one):        "changes has 129 elements",
		`{"ttl":1,"changes":[` + one + `]}`:             `"ttl" is not a field`,
		`{"if-match":"*","changes":[` + one + `]}`:      `"if-match" is not a field`,
		`{"causal-metadata":1,"changes":[` + one + `]}`: wrongMetadataMessage,
	} {
		refused(400, want, "POST", listingPath, body)
	}
	refused(400, "do not apply to a transaction", "POST", listingPath, list(one), ifNoneMatch, "*")
	refused(400, "Action is missing", "POST", keyX, ``)
	refused(400, "PUT to write a value", "POST", keyX, `{"value":1}`)
	refused(400, `"if-match" is not a field`, "POST", keyX, `{"add":1,"if-match":"*"}`)
	refused(400, `"if-lease" is not a field`, "PUT", keyX, `{"value":1,"if-lease":7}`)
	refused(400, `"min" belongs in the body`, "POST", keyX+"?min=0", `{"add":-1}`)
	refused(400, "can never hold", "POST", keyX, `{"lease":1,"ttl":1}`, ifMatch, "*")
	refused(400, "Key is too long", "POST", keyX+strings.Repeat("k", 20), `{"add":1}`)
	refused(404, "Key is missing", "POST", keyPathPrefix, `{"add":1}`)
	refused(503, "until deadline has passed", "POST", keyX+"?until=2000-01-01T00:00:00Z", `{"add":1}`)
	refused(503, "until deadline has passed", "POST", listingPath+"?until=2000-01-01T00:00:00Z", list(one))

	sixty := `"` + strings.Repeat("v", 58) + `"`
	refused(413, "Values are too large", "POST", listingPath, list(`{"key":"a","value":`+sixty+`}`, `{"key":"b","insert":[`+sixty+`]}`))
	refused(413, "Value is too large", "POST", keyX, `{"insert":[`+sixty+`],"remove":[`+sixty+`]}`)
	refused(413, "Value is too large", "POST", keyX, `{"lease":[`+sixty+`,1234567],"ttl":1}`) // too large once wrapped in a lease value
	refused(413, "Value is too large", "PUT", keyX, `{"value":[`+sixty+`,`+sixty+`]}`, idempotencyKeyHeader, "1")

	for _, request := range [][3]string{{"PUT", keyX, `{"value":1}`}, {"DELETE", keyX, ``}, {"POST", keyX, `{"add":1}`}, {"POST", listingPath, list(one)}} {
		method, target, body := request[0], request[1], request[2]
		refused(400, "given 2 times", method, target, body, idempotencyKeyHeader, "a", idempotencyKeyHeader, "a")
		refused(400, "has 0 characters", method, target, body, idempotencyKeyHeader, `""`)
		refused(400, "has 256 characters", method, target, body, idempotencyKeyHeader, strings.Repeat("i", 256))
		refused(400, "printable ASCII", method, target, body, idempotencyKeyHeader, "é")
		refused(400, `quorum must be true or false, got ""`, method, target+"?quorum", body)
		refused(400, `quorum must be true or false, got "2"`, method, target+"?quorum=2", body)
		refused(400, "quorum is given twice", method, target+"?quorum=true&quorum=false", body)
		refused(400, "cannot be combined with w=1", method, target+"?quorum=true&w=1", body)
	}
	refused(400, `quorum must be true or false, got "majority"`, "PUT", keyX, `{"value":1,"quorum":"majority"}`)
	refused(400, "quorum is given twice", "POST", keyX+"?quorum=true", `{"add":1,"quorum":false}`)
	refused(400, "cannot be combined with w=1", "PUT", keyX, `{"value":1,"quorum":true,"w":1}`, idempotencyKeyHeader, "1")
	refused(400, `"quorum" is not a field of a change`, "POST", listingPath, list(`{"key":"a","value":1,"quorum":true}`))

	for _, method := range []string{"GET", "PUT", "DELETE", "POST"} {
		refused(400, reservedKeyMessage, method, keyPathPrefix+hidden, `{"value":1}`)
	}
	refused(400, reservedKeyMessage, "GET", listingPath+"?key=a&key="+hidden, ``)
}

// TestCrossSitePost checks that cross-site POSTs that need no preflight are rejected.
func TestCrossSitePost(t *testing.T) {
	n := realNode(t, Config{})
	for _, test := range []struct {
		header  []string
		refused bool
	}{
		{[]string{"Content-Type", "application/x-www-form-urlencoded"}, false}, // curl
		{[]string{"Sec-Fetch-Site", "same-origin", "Content-Type", "text/plain"}, false},
		{[]string{"Sec-Fetch-Site", "cross-site", "Content-Type", "application/json; charset=utf-8"}, false},
		{[]string{"Sec-Fetch-Site", "cross-site", "Content-Type", "text/plain; application/json"}, true},
		{[]string{"Origin", "http://other.example"}, true},
	} {
		for target, body := range map[string]string{keyX: `{"add":1}`, listingPath: list(`{"key":"x","add":1}`), readPath: `{"keys":["x"]}`} {
			if w := do(n.Handler(), "POST", target, body, test.header...); (w.Code == http.StatusForbidden) != test.refused || w.Code == http.StatusBadRequest {
				t.Errorf("%s %s: %d %s", target, test.header, w.Code, w.Body)
			}
		}
	}
	if w := do(n.Handler(), "GET", keyX, ""); !strings.Contains(w.Body.String(), `"value":6,`) {
		t.Errorf("six additions were let in: %s", w.Body)
	}
}
