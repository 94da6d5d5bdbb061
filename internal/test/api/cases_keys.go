package api

import (
	"fmt"
	"strings"
)

// MaxValueDepth is the number of levels of arrays and objects that a value may have.
const MaxValueDepth = 500

// SizeLimits holds a node's configured limits in bytes: the maximum length of a key after URL decoding, and the maximum
// size of a value's JSON text.
type SizeLimits struct{ KeyLength, ValueSize int }

// keyLifecycleCases returns test cases that apply every operation to one key. The key must stay in the shard that the
// first PUT reported.
func keyLifecycleCases() []Case {
	const (
		key       = KeysPath + "story-{node}"
		readded   = `{"message":"Added successfully","causal-metadata":"*","shard-id":"{a.shard}","replaced":false}`
		passing   = `{"message":"Added successfully","causal-metadata":"*","shard-id":"{a.shard}","replaced":false,"expires":"*"}`
		updated   = `{"message":"Updated successfully","causal-metadata":"*","shard-id":"{a.shard}","replaced":true}`
		passingOn = `{"message":"Updated successfully","causal-metadata":"*","shard-id":"{a.shard}","replaced":true,"expires":"*"}`
		deleted   = `{"message":"Deleted successfully","causal-metadata":"*","shard-id":"{a.shard}","doesExist":true}`
	)
	is := func(token, value string) string { return FoundBody(token, value, "{a.shard}") }
	return []Case{
		{Method: "GET", Path: key, Status: 404, Want: MissingKeyBody("GET", "?")},
		{Method: "DELETE", Path: key, Status: 404, Want: MissingKeyBody("DELETE", "?")},
		{Method: "PUT", Path: key, Body: `{"value":"v1","causal-metadata":""}`, Status: 201, Want: AddedBody, Save: "a"},
		{Method: "GET", Path: key, Body: `{"causal-metadata":"{a}"}`, Status: 200, Want: is("{a}", `"v1"`)},
		{Method: "GET", Path: key, Token: "{a}", Status: 200, Want: is("{a}", `"v1"`)},
		{Method: "HEAD", Path: key, Token: "{a}", Status: 200, Returns: "{a}"},
		{Method: "PUT", Path: key, Body: `{"value":{"v":[2]},"causal-metadata":"{a}"}`, Status: 200, Want: updated, Save: "b"},
		{Method: "GET", Path: key, Body: `{"causal-metadata":"{b}"}`, Token: "nonsense", Status: 200, Want: is("{b}", `{"v":[2]}`)},
		{Method: "GET", Path: key, Token: "{a}, {b}", Status: 200, Want: is("{b}", `{"v":[2]}`)},
		{Method: "DELETE", Path: key, Body: `{"causal-metadata":"{b}"}`, Status: 200, Want: deleted, Save: "c"},
		{Method: "GET", Path: key, Token: "{c}", Status: 404, Want: MissingKeyBody("GET", "{c}")},
		{Method: "DELETE", Path: key, Token: "{c}", Status: 404, Want: MissingKeyBody("DELETE", "{c}")},
		{Method: "PUT", Path: key, Body: `{"value":null,"causal-metadata":"{c}"}`, Status: 201, Want: readded, Save: "d"},
		{Method: "GET", Path: key, Token: "{d}", Status: 200, Want: is("{d}", `null`)},
		{Method: "PUT", Path: key + "?w=1", Body: `{"value":3}`, Token: "{d}", Status: 200, Want: updated, Save: "e"},
		{Method: "DELETE", Path: key + "?w=1", Token: "{e}", Status: 200, Want: deleted, Save: "f"},
		{Method: "PUT", Path: key + "?w=majority", Body: `{"value":"v4","causal-metadata":"{f}"}`, Status: 201, Want: readded, Save: "g"},
		{Method: "DELETE", Path: key + "?w=all", Token: "{g}", Status: 200, Want: deleted, Save: "h"},
		{Method: "PUT", Path: key, Body: `{"value":5,"ttl":6e2}`, Token: "{h}", Status: 201, Want: passing, Save: "i"},
		{Method: "GET", Path: key, Token: "{i}", Status: 200, Want: strings.Replace(is("{i}", "5"), "{", `{"expires":"*",`, 1)},
		{Method: "PUT", Path: key + "?TTL=600&W=All", Body: `{"value":6}`, Token: "{i}", Status: 200, Want: passingOn, Save: "j"},
		{Method: "PUT", Path: key, Body: `{"value":7,"Ttl":600,"w":"majority"}`, Token: "{j}", Status: 200, Want: passingOn, Save: "k"},
		{Method: "GET", Path: key + "?causal-metadata={k}", Status: 200, Want: strings.Replace(is("{k}", "7"), "{", `{"expires":"*",`, 1)},
		{Method: "PUT", Path: key, Body: `{"value":8}`, Header: "If-None-Match: *", Token: "{k}", Status: 412, Want: `{"error":"*","message":"Error in PUT","doesExist":true,"value":7,"shard-id":"{a.shard}","expires":"*","causal-metadata":"*"}`},
		{Method: "PUT", Path: key, Body: `{"value":8}`, Header: "If-Match: *", Token: "{k}", Status: 200, Want: committed(updated), Save: "l"},
		{Method: "PUT", Path: key + "?w=1", Body: `{"value":8}`, Token: "{l}", Status: 200, Want: committed(updated), Save: "l"}, // guarded
		{Method: "DELETE", Path: key, Header: `If-Match: "LGJCMs3SIXcSlN-7"`, Token: "{l}", Status: 200, Want: committed(deleted), Save: "m"},
		{Method: "DELETE", Path: key, Header: "If-Match: *", Token: "{m}", Status: 412, Want: `{"error":"*","message":"Error in DELETE","doesExist":false,"causal-metadata":"*"}`},
		{Method: "PUT", Path: key, Body: `{"value":9}`, Header: "If-None-Match: *", Token: "{m}", Status: 201, Want: committed(readded)},
		{Method: "OPTIONS", Path: healthPath, Status: 204},
	}
}

// JSONValueCases returns pairs of test cases that write and read back each kind of JSON value.
func JSONValueCases(limits SizeLimits) []Case {
	deep := min(MaxValueDepth, limits.ValueSize/2)
	var cases []Case
	for i, value := range []string{
		`null`, `true`, `false`, `0`, `-0.10e+30`, `123456789012345678901234567890.10`, `""`, `"\u0000é😀\ud800\/"`, `[]`, `{}`,
		strings.Repeat("[", deep) + strings.Repeat("]", deep), `{"b":[1,{"c":null}],"a":"x"}`,
		`"` + strings.Repeat("a", limits.ValueSize-2) + `"`,
	} {
		cases = append(cases, writeThenReadCases(fmt.Sprintf("%svalue-%d", KeysPath, i), value)...)
	}
	return cases
}

// UnusualKeyCases returns pairs of test cases that write and read back distinct keys with unusual bytes. A final test
// case overwrites one of them under another URL encoding.
func UnusualKeyCases(limits SizeLimits) []Case {
	var cases []Case
	for i, key := range []string{
		"a%2Fb", "/", "a//b", "..", "../..", "../key-value-store-view", "x/", ".", "%00", "%FF%FE", "%F0%9F%98%80", "a+b", "a%20b", "%25", "a%3Fb",
		"*key", ":key", strings.Repeat("k", limits.KeyLength), strings.Repeat("%C3%A9", limits.KeyLength/2),
	} {
		cases = append(cases, writeThenReadCases(KeysPath+key, fmt.Sprint(i))...)
	}
	return append(cases, Case{
		Method: "PUT", Path: KeysPath + "a/b", Body: `{"value":"same"}`, Status: 200,
		Want: `{"message":"Updated successfully","causal-metadata":"*","shard-id":"*","replaced":true}`,
	})
}

func writeThenReadCases(path, value string) []Case {
	return []Case{
		{Method: "PUT", Path: path, Body: `{"value": ` + value + ` }`, Status: 201, Want: AddedBody, Save: "a"},
		{Method: "GET", Path: path, Token: "{a}", Status: 200, Want: FoundBody("{a}", value, "{a.shard}")},
	}
}
