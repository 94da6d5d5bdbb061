package api

import "strings"

// BadInputCases returns test cases with invalid requests, which may run in any order. A final test case checks that
// none of those requests created the key that they refer to.
func BadInputCases(limits SizeLimits) []Case {
	const key = KeysPath + "bad"
	cases := append(badPutCases(key, limits), badTokenCases(key)...)
	cases = append(cases, badPostCases(key)...)
	cases = append(cases, unsupportedOptionCases(key)...)
	cases = append(cases, badRouteCases(key)...)
	cases = append(cases, badListingCases()...)
	return append(cases, Case{Method: "GET", Path: key, Status: 404, Want: MissingKeyBody("GET", "?")})
}

func errorCase(method, path, body string, status int, errorText string) Case {
	return Case{Method: method, Path: path, Body: body, Status: status, Want: ErrorBody(errorText, method)}
}

func badPutCases(key string, limits SizeLimits) []Case {
	var cases []Case
	for _, body := range []string{``, `{}`, `{"causal-metadata":""}`} {
		cases = append(cases, errorCase("PUT", key, body, 400, "Value is missing"))
	}
	for _, body := range []string{
		`{"value":1`, `value=1`, `[1]`, `"x"`, `null`, `{"value":1}{}`, `{"value":1} x`, `{"value":1,"value":1}`, `{"value":{"a":1,"a":1}}`,
		`{"value":{"a":1,"a":2}}`, `{"value":01}`, `{"value":'x'}`, `{"value":NaN}`, "{\"value\":\"\xff\"}", `{"value":"\x"}`, `{value:1}`,
		`{"value":` + strings.Repeat("[", 10_001) + strings.Repeat("]", 10_001) + `}`,
		`{"value":` + strings.Repeat("[", MaxValueDepth+1) + strings.Repeat("]", MaxValueDepth+1) + `}`, `{"Value":1}`,
		`{"value":1,"causal-metadata":5}`, `{"value":1,"causal-metadata":{}}`, `{"value":1,"causal-metadata":"nonsense"}`,
		`{"value":1,"ttl":0}`, `{"value":1,"ttl":-5}`, `{"value":1,"ttl":0.5}`, `{"value":1,"ttl":4294967296}`, `{"value":1,"ttl":"60"}`, `{"value":1,"ttl":true}`,
	} {
		cases = append(cases, errorCase("PUT", key, body, 400, "*"))
	}
	value := func(bytes int) string { return `{"value":"` + strings.Repeat("a", bytes-2) + `"}` }
	return append(cases,
		errorCase("PUT", KeysPath+strings.Repeat("k", limits.KeyLength+1), `{"value":1}`, 400, "Key is too long"),
		errorCase("PUT", key, value(limits.ValueSize+1), 413, "Value is too large"),
		errorCase("PUT", key, value(3*limits.ValueSize), 413, "*"),
		errorCase("PUT", key, value(20<<20), 413, "Body is too large"),
	)
}

// badTokenCases returns test cases whose causal token or write concern (the query parameter w) is malformed.
func badTokenCases(key string) []Case {
	var cases []Case
	for _, method := range []string{"GET", "DELETE"} {
		for _, body := range []string{
			`nonsense`, `[]`, `"x"`, `{"causal-metadata":["x"]}`, `{"causal-metadata":{}}`, `{"causal-metadata":"AAAA"}`,
			`{"causal-metadata":"","causal-metadata":""}`,
		} {
			cases = append(cases, errorCase(method, key, body, 400, "*"))
		}
	}
	for _, w := range []string{"0", "2", "x", "", "majority&w=all"} {
		cases = append(cases, errorCase("PUT", key+"?w="+w, `{"value":1}`, 400, "*"), errorCase("DELETE", key+"?w="+w, ``, 400, "*"))
	}
	// A node reads the token in the header unless the body has a string instead.
	for _, request := range [][3]string{
		{"GET", key, ``}, {"PUT", key, `{"value":1}`}, {"PUT", key, `{"value":1,"causal-metadata":null}`}, {"DELETE", key, `{}`},
		{"POST", key, `{"add":1}`}, {"POST", key, `{"add":1,"causal-metadata":null}`}, {"GET", ListingPath, `{"causal-metadata":null}`},
		{"POST", transactionPath, `{"changes":[{"key":"bad","value":1}]}`},
	} {
		cases = append(cases, Case{Method: request[0], Path: request[1], Body: request[2], Token: "nonsense", Status: 400, Want: ErrorBody("*", request[0])})
	}
	return cases
}

// unsupportedOptionCases returns writes with unsupported or contradictory options.
func unsupportedOptionCases(key string) []Case {
	var cases []Case
	for _, header := range []string{"If-None-Match: none", `If-None-Match: "x"`, "If-Match: x", "If-Unmodified-Since: Sat, 31 Jan 2026 12:00:00 GMT"} {
		cases = append(cases,
			Case{Method: "PUT", Path: key, Body: `{"value":1}`, Header: header, Status: 400, Want: ErrorBody("*", "PUT")},
			Case{Method: "DELETE", Path: key, Header: header, Status: 400, Want: ErrorBody("*", "DELETE")})
	}
	for _, query := range []string{"nx=true", "ifAbsent", "ttl=0", "ttl=5s", "ttl=5&TTL=6", "ex=5", "qourum=true", "prev_kv=true", "previous=page2"} {
		cases = append(cases, errorCase("PUT", key+"?"+query, `{"value":1}`, 400, "*"))
	}
	for _, member := range []string{`"xx":true`, `"tll":60`, `"previous":true`, `"w":"two"`, `"ttl":5,"TTL":6`, `"expires":"2026-01-31T12:00:00Z"`} {
		cases = append(cases, errorCase("PUT", key, `{"value":1,`+member+`}`, 400, "*"))
	}
	return append(cases, errorCase("PUT", key+"?w=1", `{"value":1,"w":"all"}`, 400, "*"))
}

// badRouteCases returns requests for unknown paths and unsupported methods.
func badRouteCases(key string) []Case {
	noKey := strings.TrimSuffix(KeysPath, "/")
	cases := []Case{errorCase("DELETE", KeysPath, ``, 404, "*"), errorCase("PUT", noKey, `{"value":1}`, 404, "*")}
	for _, path := range []string{"/", "/x", KeysPath, noKey, ViewPath + "/", ShardsPath, ShardsPath + "x"} {
		cases = append(cases, errorCase("GET", path, ``, 404, "*"))
	}
	cases = append(cases, errorCase("PATCH", key, `{"value":1}`, 405, "*"))
	for _, request := range [][2]string{
		{"PATCH", key}, {"POST", ViewPath}, {"PATCH", ViewPath}, {"PUT", ShardsPath + "shard-ids"},
		{"DELETE", ShardsPath + "node-shard-id"}, {"PUT", ShardsPath + "shard-id-members/1"}, {"POST", ShardsPath + "shard-id-key-count/1"},
		{"GET", ShardsPath + "add-member/1"}, {"DELETE", ShardsPath + "reshard"}, {"PUT", healthPath},
	} {
		cases = append(cases, errorCase(request[0], request[1], ``, 405, "*"))
	}
	return cases
}
