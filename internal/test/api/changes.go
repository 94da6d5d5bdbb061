package api

import (
	"slices"
	"strings"
)

const (
	transactionPath = "/key-value-store-keys"
	versioned       = `"causal-metadata":"*","shard-id":"*"`
)

// changes returns one session that exercises every kind of POST and idempotent write.
func changes() []Row {
	rows := slices.Concat(idempotentWrites(), counterAndSet(), lease(), transactions())
	for i := range rows {
		if rows[i].Status != 422 {
			rows[i].Save = "c"
		}
		if i > 0 {
			rows[i].Token = "{c}"
		}
	}
	return rows
}

// withRetry returns r with an idempotency key, followed by its retry.
func withRetry(id string, r Row) []Row {
	r.Header = "Idempotency-Key: " + id
	again := r
	again.Replayed = true
	return []Row{r, again}
}

func reads(key, value string) Row {
	return Row{Method: "GET", Path: key, Status: 200, Want: `{"message":"Retrieved successfully","doesExist":true,"value":` + value + `,` + versioned + `}`}
}

func deletes(key string) Row {
	return Row{Method: "DELETE", Path: key, Status: 200, Want: `{"message":"Deleted successfully","doesExist":true,` + versioned + `}`}
}

// post returns a POST on a key. members holds additional expected members, each followed by a comma.
func post(key, body string, status int, members string) Row {
	begin := map[int]string{
		200: `{"message":"Updated successfully","replaced":true,`, 201: `{"message":"Added successfully","replaced":false,`,
		409: `{"code":"invalid","message":"Error in POST","doesExist":true,`, 412: `{"message":"Error in POST","doesExist":true,`,
	}[status]
	return Row{Method: "POST", Path: key, Body: body, Status: status, Want: begin + members + versioned + `}`}
}

func idempotentWrites() []Row {
	const key = KeysPath + "once-{node}"
	put := withRetry("put", Row{Method: "PUT", Path: key, Body: `{"value":1}`, Status: 201, Want: Added})
	alone := withRetry("alone", Row{Method: "PUT", Path: key, Body: `{"value":3}`, Status: 201, Want: Added})
	alone[0].Path += "?w=1"
	return slices.Concat(
		withRetry("nothing", Row{Method: "DELETE", Path: key, Status: 404, Want: Gone("DELETE", "*")}), put,
		[]Row{{Method: "PUT", Path: key, Body: `{"value":2}`, Header: `Idempotency-Key: "put"`, Status: 422, Want: Refused("*", "PUT")}},
		withRetry("delete", deletes(key)), put[1:],
		[]Row{{Method: "GET", Path: key, Status: 404, Want: Gone("GET", "*")}},
		alone, []Row{deletes(key)},
	)
}

func counterAndSet() []Row {
	const counter, set = KeysPath + "counter-{node}", KeysPath + "set-{node}"
	return slices.Concat(
		[]Row{post(counter, `{"add":5}`, 201, `"value":5,`)},
		withRetry("add", post(counter, `{"add":2,"max":7}`, 200, `"value":7,`)),
		withRetry("bound", post(counter, `{"add":-8,"min":0}`, 412, `"error":"Condition does not hold: the sum would be out of bounds","value":7,`)),
		withRetry("unfit", post(counter, `{"insert":[1]}`, 409, `"error":"*","value":7,`)),
		[]Row{
			post(counter, `{"add":9007199254740991}`, 409, `"error":"*","value":7,`),
			reads(counter, "7"), deletes(counter),
			post(set, `{"insert":["tea", "milk", { "a": 1 }]}`, 201, ``),
			post(set+"?w=all", `{"remove":["milk","tea"],"insert":["tea"]}`, 200, ``),
			post(set, `{"add":1}`, 409, `"error":"*","value":["tea",{"a":1}],`),
			reads(set, `["tea",{"a":1}]`), deletes(set),
		},
	)
}

func lease() []Row {
	const key, take = KeysPath + "lease-{node}", `{"lease":"ada","ttl":600}`
	return append(withRetry("take", post(key, take, 201, `"value":"{}","expires":"*",`)),
		post(key, take, 412, `"error":"Condition does not hold: the key exists","value":"{}","expires":"*",`),
		Row{Method: "POST", Path: transactionPath, Body: `{"changes":[{"key":"lease-{node}","if-lease":1},{"key":"fenced-{node}","value":1}]}`, Status: 412,
			Want: `{"error":"Condition does not hold: the key is not a lease with this fencing token","message":"Error in POST",` +
				`"key":"lease-{node}","doesExist":true,"value":"{}","expires":"*","causal-metadata":"*"}`},
		Row{Method: "GET", Path: KeysPath + "fenced-{node}", Status: 404, Want: Gone("GET", "*")},
		deletes(key),
	)
}

func transactions() []Row {
	// EIGHT, NINE and TEN are the tags of these values.
	names := strings.NewReplacer("ADA", `"key":"ada-{node}"`, "BO", `"key":"bo-{node}"`, "NOBODY", `"key":{"url":"%FFnobody"}`,
		"EIGHT", `"\"LGJCMs3SIXcSlN-7\""`, "NINE", `"\"GVgeJ9587QD_HOUL\""`, "TEN", `"\"SkTcFTZCBKgP6A6Q\""`)
	several := func(changes string, status int, members string) Row {
		begin := `{"message":"Error in POST","error":"*",`
		if status == 200 {
			begin = `{"message":"Written successfully",`
		}
		return Row{Method: "POST", Path: transactionPath, Body: names.Replace(`{"changes":[` + changes + `]}`), Status: status,
			Want: names.Replace(begin + members + `,"causal-metadata":"*"}`)}
	}
	return slices.Concat(
		[]Row{several(`{ADA,"value":10},{BO,"value":8}`, 200, `"results":[{ADA,"existed":false,"tag":TEN},{BO,"existed":false,"tag":EIGHT}]`)},
		withRetry("transfer", several(`{ADA,"add":-1,"min":0,"if-match":TEN},{BO,"add":1}`, 200,
			`"results":[{ADA,"existed":true,"value":9,"tag":NINE},{BO,"existed":true,"value":9,"tag":NINE}]`)),
		withRetry("too much", several(`{ADA,"add":10},{BO,"add":-10,"min":0}`, 412, `BO,"doesExist":true,"value":9`)),
		[]Row{
			several(`{ADA,"delete":true},{BO,"insert":[1]}`, 409, `"code":"invalid",BO,"doesExist":true,"value":9`),
			several(`{ADA,"delete":true},{NOBODY,"if-value":9}`, 412, `NOBODY,"doesExist":false`),
			several(`{ADA,"if-value":9}`, 200, `"results":[{ADA,"existed":true}]`),
			several(`{ADA,"delete":true},{BO,"delete":true,"if-value":9},{NOBODY,"if-none-match":"*"}`, 200,
				`"results":[{ADA,"existed":true},{BO,"existed":true},{NOBODY,"existed":false}]`),
			{Method: "GET", Path: KeysPath + "bo-{node}", Status: 404, Want: Gone("GET", "*")},
		},
	)
}

// badPosts returns invalid POST requests.
func badPosts(key string) []Row {
	var rows []Row
	for _, body := range []string{``, `{"value":1}`, `{"add":0.5}`, `{"add":1,"insert":[]}`, `{"add":1,"ttl":5}`, `{"lease":"ada"}`} {
		rows = append(rows, errorRow("POST", key, body, 400, "*"))
	}
	change := `{"key":"` + strings.TrimPrefix(key, KeysPath) + `","value":1}`
	for _, second := range []string{change, `{"key":"other","valeu":1}`} {
		rows = append(rows, errorRow("POST", transactionPath, `{"changes":[`+change+`,`+second+`]}`, 400, "*"))
	}
	return rows
}
