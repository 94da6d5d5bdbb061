package api

import "strings"

// BadInput returns rows with invalid requests, which may run in any order, and a final row that checks that none of
// them created the key.
func BadInput(limits Limits) []Row {
	const key = KeysPath + "bad"
	rows := append(badPuts(key, limits), badTokens(key)...)
	rows = append(rows, badPosts(key)...)
	rows = append(rows, unsupportedOptions(key)...)
	rows = append(rows, badRoutes(key)...)
	rows = append(rows, badListings()...)
	return append(rows, Row{Method: "GET", Path: key, Status: 404, Want: Gone("GET", "?")})
}

func errorRow(method, path, body string, status int, sentence string) Row {
	return Row{Method: method, Path: path, Body: body, Status: status, Want: Refused(sentence, method)}
}

func badPuts(key string, limits Limits) []Row {
	var rows []Row
	for _, body := range []string{``, `{}`, `{"causal-metadata":""}`, `{"Value":1}`} {
		rows = append(rows, errorRow("PUT", key, body, 400, "Value is missing"))
	}
	for _, body := range []string{
		`{"value":1`, `value=1`, `[1]`, `"x"`, `null`, `{"value":1}{}`, `{"value":1} x`, `{"value":1,"value":1}`, `{"value":{"a":1,"a":1}}`,
		`{"value":{"a":1,"a":2}}`, `{"value":01}`, `{"value":'x'}`, `{"value":NaN}`, "{\"value\":\"\xff\"}", `{"value":"\x"}`, `{value:1}`,
		`{"value":` + strings.Repeat("[", 10_001) + strings.Repeat("]", 10_001) + `}`,
		`{"value":1,"causal-metadata":5}`, `{"value":1,"causal-metadata":{}}`, `{"value":1,"causal-metadata":"nonsense"}`,
		`{"value":1,"ttl":0}`, `{"value":1,"ttl":-5}`, `{"value":1,"ttl":0.5}`, `{"value":1,"ttl":4294967296}`, `{"value":1,"ttl":"60"}`, `{"value":1,"ttl":true}`,
	} {
		rows = append(rows, errorRow("PUT", key, body, 400, "*"))
	}
	value := func(bytes int) string { return `{"value":"` + strings.Repeat("a", bytes-2) + `"}` }
	return append(rows,
		errorRow("PUT", KeysPath+strings.Repeat("k", limits.KeyLength+1), `{"value":1}`, 400, "Key is too long"),
		errorRow("PUT", key, value(limits.ValueSize+1), 413, "Value is too large"),
		errorRow("PUT", key, value(3*limits.ValueSize), 413, "*"),
		errorRow("PUT", key, value(20<<20), 413, "Body is too large"),
	)
}

// badTokens returns requests with malformed metadata or write concerns.
func badTokens(key string) []Row {
	var rows []Row
	for _, method := range []string{"GET", "DELETE"} {
		for _, body := range []string{
			`nonsense`, `[]`, `"x"`, `{"causal-metadata":["x"]}`, `{"causal-metadata":{}}`, `{"causal-metadata":"AAAA"}`,
			`{"causal-metadata":"","causal-metadata":""}`,
		} {
			rows = append(rows, errorRow(method, key, body, 400, "*"))
		}
	}
	for _, w := range []string{"0", "2", "x", "", "majority&w=all"} {
		rows = append(rows, errorRow("PUT", key+"?w="+w, `{"value":1}`, 400, "*"), errorRow("DELETE", key+"?w="+w, ``, 400, "*"))
	}
	return append(rows, Row{Method: "GET", Path: key, Token: "nonsense", Status: 400, Want: Refused("*", "GET")})
}

// unsupportedOptions returns writes with unsupported or contradictory options.
func unsupportedOptions(key string) []Row {
	var rows []Row
	for _, header := range []string{"If-None-Match: none", `If-None-Match: "x"`, "If-Match: x", "If-Unmodified-Since: Sat, 31 Jan 2026 12:00:00 GMT"} {
		rows = append(rows,
			Row{Method: "PUT", Path: key, Body: `{"value":1}`, Header: header, Status: 400, Want: Refused("*", "PUT")},
			Row{Method: "DELETE", Path: key, Header: header, Status: 400, Want: Refused("*", "DELETE")})
	}
	for _, query := range []string{"nx=true", "ifAbsent", "ttl=0", "ttl=5s", "ttl=5&TTL=6", "ex=5"} {
		rows = append(rows, errorRow("PUT", key+"?"+query, `{"value":1}`, 400, "*"))
	}
	for _, member := range []string{`"xx":true`, `"w":"two"`, `"ttl":5,"TTL":6`, `"expires":"2026-01-31T12:00:00Z"`} {
		rows = append(rows, errorRow("PUT", key, `{"value":1,`+member+`}`, 400, "*"))
	}
	return append(rows, errorRow("PUT", key+"?w=1", `{"value":1,"w":"all"}`, 400, "*"))
}

// badRoutes returns requests for unknown paths and unsupported methods.
func badRoutes(key string) []Row {
	noKey := strings.TrimSuffix(KeysPath, "/")
	rows := []Row{errorRow("DELETE", KeysPath, ``, 404, "*"), errorRow("PUT", noKey, `{"value":1}`, 404, "*")}
	for _, path := range []string{"/", "/x", KeysPath, noKey, ViewPath + "/", ShardsPath, ShardsPath + "x"} {
		rows = append(rows, errorRow("GET", path, ``, 404, "*"))
	}
	rows = append(rows, errorRow("PATCH", key, `{"value":1}`, 405, "*"))
	for _, request := range [][2]string{
		{"PATCH", key}, {"POST", ViewPath}, {"PATCH", ViewPath}, {"PUT", ShardsPath + "shard-ids"},
		{"DELETE", ShardsPath + "node-shard-id"}, {"PUT", ShardsPath + "shard-id-members/1"}, {"POST", ShardsPath + "shard-id-key-count/1"},
		{"GET", ShardsPath + "add-member/1"}, {"DELETE", ShardsPath + "reshard"}, {"PUT", healthPath},
	} {
		rows = append(rows, errorRow(request[0], request[1], ``, 405, "*"))
	}
	return rows
}
