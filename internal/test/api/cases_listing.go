package api

const (
	readPath  = "/key-value-store-read"
	watchPath = "/key-value-store-watch"
)

// listingCases returns test cases that list keys from several shards, with values and with pagination.
func listingCases() []Case {
	const (
		key   = KeysPath + "list-{node}-"
		all   = ListingPath + "?prefix=list-{node}-"
		token = "{l}"
	)
	page := func(query, members string) Case {
		return Case{Method: "GET", Path: all + query, Token: token, Status: 200,
			Want: `{"message":"Keys retrieved successfully","causal-metadata":"*",` + members + `}`}
	}
	other := func(query, members string) Case {
		testCase := page("", members)
		testCase.Path = ListingPath + query
		return testCase
	}
	watch := func(query, entries string) Case {
		return Case{Method: "GET", Path: all + query, Token: token, Header: "Accept: text/event-stream", Status: 200,
			Want: `{"all":true,"entries":` + entries + `,"age-ms":"#","elapsed-ms":"#","causal-metadata":"*"}`}
	}
	cases := []Case{
		{Method: "GET", Path: all, Status: 200, Want: `{"message":"Keys retrieved successfully","keys":[],"causal-metadata":"?"}`},
		{Method: "PUT", Path: key + "%C3%A9", Body: `{"value":{"b":1.0,"a":[ ]}}`, Status: 201, Want: AddedBody, Save: "l"},
	}
	for _, name := range []string{"a", "b%2Fc", "b&c", "%FF"} {
		cases = append(cases, Case{
			Method: "PUT",
			Path:   key + name,
			Body:   `{"value":null}`,
			Token:  token,
			Status: 201,
			Want:   AddedBody,
			Save:   "l",
		})
	}
	cases = append(cases,
		page("", `"keys":["list-{node}-a","list-{node}-b&c","list-{node}-b/c","list-{node}-é",{"url":"list-{node}-%FF"}]`),
		page("&after=&limit=&values=false", `"keys":["list-{node}-a","list-{node}-b&c","list-{node}-b/c","list-{node}-é",{"url":"list-{node}-%FF"}]`),
		page("&limit=2", `"keys":["list-{node}-a","list-{node}-b&c"],"next":"`+ListingPath+`?after-prefix=b%26c&limit=2&prefix=list-{node}-"`),
		page("&limit=2&after=list-{node}-b%26c", `"keys":["list-{node}-b/c","list-{node}-é"],"next":"`+ListingPath+`?after-prefix=%C3%A9&limit=2&prefix=list-{node}-"`),
		page("&limit=2&after=list-{node}-%C3%A9", `"keys":[{"url":"list-{node}-%FF"}]`),
		page("&limit=2&after-prefix=%C3%A9", `"keys":[{"url":"list-{node}-%FF"}]`),
		page("&end=list-{node}-b/c&reverse=false", `"keys":["list-{node}-a","list-{node}-b&c"]`),
		page("&end=list-{node}-c&limit=1", `"keys":["list-{node}-a"],"next":"`+ListingPath+`?after-prefix=a&end-prefix=c&limit=1&prefix=list-{node}-"`),
		page("&reverse=true&limit=2", `"keys":[{"url":"list-{node}-%FF"},"list-{node}-é"],"next":"`+ListingPath+`?end-prefix=%C3%A9&limit=2&prefix=list-{node}-&reverse=true"`),
		page("&reverse=true&end-prefix=%C3%A9&after=list-{node}-a", `"keys":["list-{node}-b/c","list-{node}-b&c"]`),
		page("b&delimiter=/&end-prefix=z&values=true", `"entries":[{"key":"list-{node}-b&c","value":null}],"prefixes":["list-{node}-b/"]`),
		page("&delimiter=b&limit=2&values=true", `"entries":[{"key":"list-{node}-a","value":null}],"prefixes":["list-{node}-b"],`+
			`"next":"`+ListingPath+`?after-prefix=b&limit=2&prefix=list-{node}-&delimiter=b&values=true"`),
		page("&delimiter=b&after-prefix=b&end-prefix=c&values=true", `"entries":[],"prefixes":[]`),
		page("b&delimiter=c&reverse=true&quorum=true&values=true",
			`"entries":[],"prefixes":["list-{node}-b/c","list-{node}-b&c"],"committed":true`),
		page("&end=a", `"keys":[]`),
		page("b&values=true&limit=10000", `"entries":[{"key":"list-{node}-b&c","value":null},{"key":"list-{node}-b/c","value":null}]`),
		page("é&values=true", `"entries":[{"key":"list-{node}-é","value":{"b":1.0,"a":[]}}]`),
		Case{Method: "GET", Path: all + "a", Body: `{"causal-metadata":"{l}"}`, Status: 200,
			Want: `{"message":"Keys retrieved successfully","causal-metadata":"*","keys":["list-{node}-a"]}`},
		Case{Method: "HEAD", Path: all, Token: token, Status: 200},
		Case{Method: "HEAD", Path: ListingPath + "?limit=1", Token: token + ", " + token, Status: 200},
		other("?after=%FF%FF&values=true", `"entries":[]`),
		other("?key=list-{node}-a", `"entries":[{"key":"list-{node}-a","value":null}]`),
		other("?key=list-{node}-%FF&key=list-{node}-a&key=list-{node}-none&key=&key=list-{node}-a",
			`"entries":[{"key":"list-{node}-a","value":null},{"key":{"url":"list-{node}-%FF"},"value":null}]`),
		Case{Method: "POST", Path: readPath, Body: `{"keys":[{"url":"list-{node}-%FF"},"list-{node}-a","list-{node}-none","","list-{node}-a"],"causal-metadata":"{l}"}`, Status: 200,
			Want: `{"message":"Keys retrieved successfully","causal-metadata":"*","entries":[{"key":"list-{node}-a","value":null},{"key":{"url":"list-{node}-%FF"},"value":null}]}`},
		Case{Method: "POST", Path: watchPath, Body: `{"keys":["list-{node}-a","list-{node}-b"]}`, Token: token,
			Header: "Accept: text/event-stream", Status: 200,
			Want: `{"all":true,"entries":[{"key":"list-{node}-a","value":null}],"age-ms":"#","elapsed-ms":"#","causal-metadata":"*"}`},
		watch("a", `[{"key":"list-{node}-a","value":null}]`),
		watch("a&values=false", `[{"key":"list-{node}-a"}]`),
	)
	for _, name := range []string{"a", "b%2Fc", "b&c", "%FF", "%C3%A9"} {
		cases = append(cases, Case{
			Method: "DELETE",
			Path:   key + name,
			Token:  token,
			Status: 200,
			Want:   `{"message":"*","causal-metadata":"*","shard-id":"*","doesExist":true}`,
			Save:   "l",
		})
	}
	return append(cases, page("", `"keys":[]`))
}

// badListingCases returns invalid listing requests.
func badListingCases() []Case {
	var cases []Case
	for _, query := range []string{
		"limit=0", "limit=-1", "limit=10001", "limit=x", "limit=1e2", "limit=99999999999999999999", "values=yes", "values=", "values",
		"prefix=a&prefix=b", "perfix=a", "prefix=%zz", "prefix=a;b", "prefix=a&b", "after=a&after-prefix=b",
		"end=a&end-prefix=b", "reverse=1", "key=a&reverse=true", "key=a&delimiter=/",
	} {
		cases = append(cases, errorCase("GET", ListingPath+"?"+query, ``, 400, "*"))
	}
	for _, body := range []string{``, `{"keys":[]}`, `{"keys":"a"}`, `{"keys":[1]}`, `{"keys":["a"],"quorum":1}`, `{"keys":["a"],"consistent":true}`, `{"keys":["a"],"causal-metadata":7}`} {
		cases = append(cases, errorCase("POST", readPath, body, 400, "*"), errorCase("POST", watchPath, body, 400, "*"))
	}
	return append(cases,
		errorCase("POST", readPath+"?prefix=a", `{"keys":["a"]}`, 400, "*"),
		errorCase("GET", ListingPath, `{"causal-metadata":7}`, 400, "*"),
		errorCase("GET", ListingPath, `{"causal-metadata":"nonsense"}`, 400, "*"),
		errorCase("GET", ListingPath+"/", ``, 404, "*"),
		errorCase("DELETE", ListingPath, ``, 405, "*"),
	)
}
