package api

import (
	"slices"
	"strings"
)

const (
	transactionPath     = "/key-value-store-keys"
	tokenAndShardFields = `"causal-metadata":"*","shard-id":"*"`
)

// postAndIdempotencyCases returns the test cases of one client session that uses every kind of POST and of idempotent
// write.
func postAndIdempotencyCases() []Case {
	cases := slices.Concat(idempotentWriteCases(), counterAndSetCases(), expiringCounterAndSetCases(),
		timeToLiveCases(), spellingCases(), leaseCases(), transactionCases())
	for i := range cases {
		if cases[i].Status != 422 {
			cases[i].Save = "c"
		}
		if i > 0 {
			cases[i].Token = "{c}"
		}
	}
	cases = append(cases, deadlineCases()...)
	return append(cases,
		Case{Method: "POST", Path: KeysPath + "queue-{node}", Body: `{"wait":"7"}`, Status: 200, Want: `{"ready":true,"ticket":"7"}`},
		Case{Method: "POST", Path: KeysPath + "queue-{node}", Body: `{"leave":"7"}`, Status: 200, Want: `{"ready":false,"ticket":"*"}`},
		Case{Method: "POST", Path: KeysPath + "queue-{node}", Body: `{"wait":"soon"}`, Status: 400, Want: ErrorBody("*", "POST")},
		Case{Method: "POST", Path: KeysPath + "queue-{node}", Body: `{"wait":"","ttl":5}`, Status: 400, Want: ErrorBody("*", "POST")},
	)
}

// deadlineCases returns the test cases for a stream that has ended long ago.
func deadlineCases() []Case {
	const key, path = "sequitur-auto-s.0123456789abcdefABCDEF-1000.7", "/sequitur/release"
	const deadline = "Sequitur-Deadline: 1000"
	const release = `{"streams":[{"key":"` + key + `","slot":5,"checksum":"7"}]}`
	cases := []Case{
		{
			Method: "PUT",
			Path:   KeysPath + "late",
			Body:   `{"value":1}`,
			Header: "Idempotency-Key: " + key,
			Status: 503,
			Want:   `{"error":"*","message":"Error in PUT","code":"unknown"}`,
		},
		{Method: "PUT", Path: KeysPath + "late", Body: `{"value":1}`, Header: deadline, Status: 400, Want: ErrorBody("*", "PUT")},
		{Method: "POST", Path: path, Body: release, Status: 400, Want: ErrorBody("*", "POST")},
		{Method: "POST", Path: path, Body: release, Header: deadline, Status: 200, Want: `{"message":"Released successfully"}`},
	}
	mistakes := [][2]string{{"-1000", ""}, {":5", ":1024"}, {`"7"`, "7"}, {"streams", "keys"}, {"slot", "x"}, {"checksum", "x"}}
	for _, mistake := range mistakes {
		body := strings.Replace(release, mistake[0], mistake[1], 1)
		cases = append(cases, Case{Method: "POST", Path: path, Body: body, Header: deadline, Status: 400, Want: ErrorBody("*", "POST")})
	}
	return cases
}

// withIdempotentRetry returns two test cases: r with the idempotency key id, and a retry that expects the same response
// to be replayed.
func withIdempotentRetry(id string, r Case) []Case {
	r.Header = "Idempotency-Key: " + id
	again := r
	again.Replayed = true
	return []Case{r, again}
}

// asCommand returns r with "committed":true added to its expected response.
func asCommand(r Case) Case {
	r.Want = committed(r.Want)
	return r
}

func successfulGetCase(key, value string) Case {
	return Case{Method: "GET", Path: key, Status: 200, Want: `{"message":"Retrieved successfully","doesExist":true,"value":` + value + `,` + tokenAndShardFields + `}`}
}

func successfulDeleteCase(key string) Case {
	return Case{Method: "DELETE", Path: key, Status: 200, Want: `{"message":"Deleted successfully","doesExist":true,` + tokenAndShardFields + `}`}
}

// postCase returns a test case that sends a POST to a key. extraFields holds further JSON fields that the response must
// have, each followed by a comma.
func postCase(key, body string, status int, extraFields string) Case {
	begin := map[int]string{
		200: `{"message":"Updated successfully","replaced":true,`, 201: `{"message":"Added successfully","replaced":false,`,
		409: `{"code":"invalid","message":"Error in POST","doesExist":true,`, 412: `{"message":"Error in POST","doesExist":true,`,
	}[status]
	return Case{Method: "POST", Path: key, Body: body, Status: status, Want: begin + extraFields + tokenAndShardFields + `}`}
}

func timeToLiveCases() []Case {
	const key = KeysPath + "login-{node}"
	const expires = `"expires":"*","committed":true,`
	keep := Case{Method: "PUT", Path: key, Body: `{"value":2,"keep-ttl":true}`, Status: 200, Want: postCase("", "", 200, expires).Want}
	return slices.Concat([]Case{
		{Method: "POST", Path: key, Body: `{"touch":true,"ttl":600}`, Status: 404, Want: MissingKeyBody("POST", "*")},
		{Method: "PUT", Path: key + "?keep-ttl=true", Body: `{"value":1}`, Status: 201, Want: postCase("", "", 201, `"committed":true,`).Want},
	}, withIdempotentRetry("touch", postCase(key, `{"touch":true,"ttl":600}`, 200, expires)), []Case{
		keep,
		{
			Method: "POST", Path: transactionPath, Body: `{"changes":[{"key":"login-{node}","delete":true,"if-value":2},{"key":"no-login","touch":true,"ttl":60}]}`, Status: 200,
			Want: `{"message":"Written successfully","committed":true,"results":[{"key":"login-{node}","existed":true},{"key":"no-login","existed":false}],"causal-metadata":"*"}`,
		},
	})
}

func idempotentWriteCases() []Case {
	const key = KeysPath + "once-{node}"
	put := withIdempotentRetry("put", asCommand(Case{Method: "PUT", Path: key, Body: `{"value":1}`, Status: 201, Want: AddedBody}))
	alone := withIdempotentRetry("alone", asCommand(Case{Method: "PUT", Path: key + "?w=1", Body: `{"value":3}`, Status: 201, Want: AddedBody}))
	return slices.Concat(
		withIdempotentRetry("nothing", Case{Method: "DELETE", Path: key, Status: 404, Want: MissingKeyBody("DELETE", "*")}), put,
		[]Case{{Method: "PUT", Path: key, Body: `{"value":2}`, Header: `Idempotency-Key: "put"`, Status: 422, Want: ErrorBody("*", "PUT")}},
		withIdempotentRetry("delete", asCommand(successfulDeleteCase(key))), put[1:],
		[]Case{{Method: "GET", Path: key, Status: 404, Want: MissingKeyBody("GET", "*")}},
		alone, []Case{successfulDeleteCase(key)},
	)
}

func counterAndSetCases() []Case {
	const counter, set = KeysPath + "counter-{node}", KeysPath + "set-{node}"
	return slices.Concat(
		[]Case{postCase(counter+"?w=1", `{"add":5}`, 201, `"value":5,"committed":false,`)},
		withIdempotentRetry("add", postCase(counter, `{"add":2,"max":7}`, 200, `"value":7,"committed":true,`)),
		withIdempotentRetry("bound", postCase(counter, `{"add":-8,"min":0}`, 412, `"error":"Condition does not hold: the sum would be out of bounds","value":7,`)),
		withIdempotentRetry("unfit", postCase(counter, `{"insert":[1]}`, 409, `"error":"*","value":7,`)),
		[]Case{
			postCase(counter, `{"add":9007199254740991}`, 409, `"error":"*","value":7,`),
			successfulGetCase(counter, "7"), asCommand(successfulDeleteCase(counter)),
			postCase(set+"?w=1", `{"insert":["tea", "milk", { "a": 1 }]}`, 201, `"committed":false,`),
			postCase(set+"?w=all&quorum=false", `{"remove":["milk","tea"],"insert":["tea"]}`, 200, `"removed":2,"committed":false,`),
			postCase(set, `{"insert":["tea"]}`, 200, `"committed":true,`),
			postCase(set, `{"add":1}`, 409, `"error":"*","value":["tea",{"a":1}],`),
			successfulGetCase(set, `["tea",{"a":1}]`), asCommand(successfulDeleteCase(set)),
		},
	)
}

func expiringCounterAndSetCases() []Case {
	const counter, set, limit = KeysPath + "window-{node}", KeysPath + "visitors-{node}", `{"add":1,"max":2,"ttl":600}`
	return append(withIdempotentRetry("first", postCase(counter, limit, 201, `"value":1,"expires":"*","committed":true,`)),
		postCase(counter+"?w=1", `{"add":1}`, 200, `"value":2,"expires":"*","committed":true,`),
		postCase(counter, limit, 412, `"error":"*","value":2,"expires":"*",`),
		postCase(counter, `{"insert":[1]}`, 409, `"error":"Cannot change the set: the current value must be an array. Nothing was written","value":2,"expires":"*",`),
		asCommand(successfulDeleteCase(counter)),
		postCase(set, `{"insert":["ada"],"ttl":600,"refresh":true}`, 201, `"expires":"*","committed":true,`),
		asCommand(successfulDeleteCase(set)),
	)
}

// spellingCases checks that set elements and if-value are compared by JSON value.
func spellingCases() []Case {
	const set = KeysPath + "spelling-{node}"
	return slices.Concat(
		[]Case{postCase(set, `{"insert":["caf\u00e9",2.0,"\u0026"]}`, 201, `"committed":true,`)},
		withIdempotentRetry("spelling", postCase(set, `{"remove":["café",2,3]}`, 200, `"removed":2,"committed":true,`)),
		[]Case{
			{Method: "POST", Path: transactionPath, Body: `{"changes":[{"key":"spelling-{node}","if-value":[ "&" ],"remove":[2]}]}`, Status: 200,
				Want: `{"message":"Written successfully","committed":true,"results":[{"key":"spelling-{node}","existed":true,"removed":0}],"causal-metadata":"*"}`},
			asCommand(successfulDeleteCase(set)),
		},
	)
}

func leaseCases() []Case {
	const key, take = KeysPath + "lease-{node}", `{"lease":"ada","ttl":600}`
	return append(withIdempotentRetry("take", postCase(key, take, 201, `"value":"{}","expires":"*","committed":true,`)),
		postCase(key, take, 412, `"error":"Condition does not hold: the key exists","value":"{}","expires":"*",`),
		Case{Method: "POST", Path: transactionPath, Body: `{"changes":[{"key":"lease-{node}","if-lease":1},{"key":"fenced-{node}","value":1}]}`, Status: 412,
			Want: `{"error":"Condition does not hold: the key is not a lease with this fencing token","message":"Error in POST",` +
				`"key":"lease-{node}","doesExist":true,"value":"{}","expires":"*","causal-metadata":"*"}`},
		Case{Method: "GET", Path: KeysPath + "fenced-{node}", Status: 404, Want: MissingKeyBody("GET", "*")},
		asCommand(successfulDeleteCase(key)),
	)
}

func transactionCases() []Case {
	// The test cases below use upper-case placeholders: ADA, BO and NOBODY for keys, and EIGHT, NINE and TEN for the
	// ETags of the values 8, 9 and 10.
	names := strings.NewReplacer("ADA", `"key":"ada-{node}"`, "BO", `"key":"bo-{node}"`, "NOBODY", `"key":{"url":"%FFnobody"}`,
		"EIGHT", `"\"LGJCMs3SIXcSlN-7\""`, "NINE", `"\"GVgeJ9587QD_HOUL\""`, "TEN", `"\"SkTcFTZCBKgP6A6Q\""`)
	several := func(changes string, status int, members string) Case {
		begin := `{"message":"Error in POST","error":"*",`
		if status == 200 {
			begin = `{"message":"Written successfully","committed":true,`
		}
		return Case{Method: "POST", Path: transactionPath, Body: names.Replace(`{"changes":[` + changes + `]}`), Status: status,
			Want: names.Replace(begin + members + `,"causal-metadata":"*"}`)}
	}
	return slices.Concat(
		[]Case{several(`{ADA,"value":10},{BO,"value":8}`, 200, `"results":[{ADA,"existed":false,"tag":TEN},{BO,"existed":false,"tag":EIGHT}]`)},
		withIdempotentRetry("transfer", several(`{ADA,"add":-1,"min":0,"if-match":TEN},{BO,"add":1}`, 200,
			`"results":[{ADA,"existed":true,"value":9,"tag":NINE},{BO,"existed":true,"value":9,"tag":NINE}]`)),
		withIdempotentRetry("too much", several(`{ADA,"add":10},{BO,"add":-10,"min":0}`, 412, `BO,"doesExist":true,"value":9`)),
		[]Case{
			several(`{ADA,"delete":true},{BO,"insert":[1]}`, 409, `"code":"invalid",BO,"doesExist":true,"value":9`),
			several(`{ADA,"delete":true},{NOBODY,"if-value":9}`, 412, `NOBODY,"doesExist":false`),
			several(`{ADA,"if-value":9}`, 200, `"results":[{ADA,"existed":true}]`),
			several(`{ADA,"delete":true},{BO,"delete":true,"if-value":9},{NOBODY,"if-none-match":"*"}`, 200,
				`"results":[{ADA,"existed":true},{BO,"existed":true},{NOBODY,"existed":false}]`),
			{Method: "GET", Path: KeysPath + "bo-{node}", Status: 404, Want: MissingKeyBody("GET", "*")},
		},
	)
}

// badPostCases returns invalid POST requests.
func badPostCases(key string) []Case {
	var cases []Case
	for _, body := range []string{``, `{"value":1}`, `{"add":0.5}`, `{"add":1,"insert":[]}`, `{"add":1,"refresh":true}`, `{"lease":"ada"}`} {
		cases = append(cases, errorCase("POST", key, body, 400, "*"))
	}
	change := `{"key":"` + strings.TrimPrefix(key, KeysPath) + `","value":1}`
	for _, second := range []string{change, `{"key":"other","valeu":1}`} {
		cases = append(cases, errorCase("POST", transactionPath, `{"changes":[`+change+`,`+second+`]}`, 400, "*"))
	}
	for _, query := range []string{"?quorum=2", "?quorum=true&w=1"} {
		cases = append(cases, errorCase("POST", transactionPath+query, `{"changes":[`+change+`]}`, 400, "*"))
	}
	return cases
}
