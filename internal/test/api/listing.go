package api

// listing returns rows that list keys from several shards, with values and with pagination.
func listing() []Row {
	const (
		key   = KeysPath + "list-{node}-"
		all   = ListingPath + "?prefix=list-{node}-"
		token = "{l}"
	)
	page := func(query, members string) Row {
		return Row{Method: "GET", Path: all + query, Token: token, Status: 200,
			Want: `{"message":"Keys retrieved successfully","causal-metadata":"*",` + members + `}`}
	}
	other := func(query, members string) Row {
		row := page("", members)
		row.Path = ListingPath + query
		return row
	}
	watch := func(query, entries string) Row {
		return Row{Method: "GET", Path: all + query, Token: token, Header: "Accept: text/event-stream", Status: 200,
			Want: `{"all":true,"entries":` + entries + `,"age-ms":"#","elapsed-ms":"#","causal-metadata":"*"}`}
	}
	rows := []Row{
		{Method: "GET", Path: all, Status: 200, Want: `{"message":"Keys retrieved successfully","keys":[],"causal-metadata":"?"}`},
		{Method: "PUT", Path: key + "%C3%A9", Body: `{"value":{"b":1.0,"a":[ ]}}`, Status: 201, Want: Added, Save: "l"},
	}
	for _, name := range []string{"a", "b%2Fc", "b&c", "%FF"} {
		rows = append(rows, Row{Method: "PUT", Path: key + name, Body: `{"value":null}`, Token: token, Status: 201, Want: Added, Save: "l"})
	}
	rows = append(rows,
		page("", `"keys":["list-{node}-a","list-{node}-b&c","list-{node}-b/c","list-{node}-é",{"url":"list-{node}-%FF"}]`),
		page("&after=&limit=&values=false", `"keys":["list-{node}-a","list-{node}-b&c","list-{node}-b/c","list-{node}-é",{"url":"list-{node}-%FF"}]`),
		page("&limit=2", `"keys":["list-{node}-a","list-{node}-b&c"],"next":"`+ListingPath+`?after-prefix=b%26c&limit=2&prefix=list-{node}-"`),
		page("&limit=2&after=list-{node}-b%26c", `"keys":["list-{node}-b/c","list-{node}-é"],"next":"`+ListingPath+`?after-prefix=%C3%A9&limit=2&prefix=list-{node}-"`),
		page("&limit=2&after=list-{node}-%C3%A9", `"keys":[{"url":"list-{node}-%FF"}]`),
		page("&limit=2&after-prefix=%C3%A9", `"keys":[{"url":"list-{node}-%FF"}]`),
		page("b&values=true&limit=10000", `"entries":[{"key":"list-{node}-b&c","value":null},{"key":"list-{node}-b/c","value":null}]`),
		page("é&values=true", `"entries":[{"key":"list-{node}-é","value":{"b":1.0,"a":[]}}]`),
		Row{Method: "GET", Path: all + "a", Body: `{"causal-metadata":"{l}"}`, Status: 200,
			Want: `{"message":"Keys retrieved successfully","causal-metadata":"*","keys":["list-{node}-a"]}`},
		Row{Method: "HEAD", Path: all, Token: token, Status: 200},
		Row{Method: "HEAD", Path: ListingPath + "?limit=1", Token: token + ", " + token, Status: 200},
		other("?after=%FF%FF&values=true", `"entries":[]`),
		other("?key=list-{node}-a", `"entries":[{"key":"list-{node}-a","value":null}]`),
		other("?key=list-{node}-%FF&key=list-{node}-a&key=list-{node}-none&key=&key=list-{node}-a",
			`"entries":[{"key":"list-{node}-a","value":null},{"key":{"url":"list-{node}-%FF"},"value":null}]`),
		watch("a", `[{"key":"list-{node}-a","value":null}]`),
		watch("a&values=false", `[{"key":"list-{node}-a"}]`),
	)
	for _, name := range []string{"a", "b%2Fc", "b&c", "%FF", "%C3%A9"} {
		rows = append(rows, Row{Method: "DELETE", Path: key + name, Token: token, Status: 200, Want: `{"message":"*","causal-metadata":"*","shard-id":"*","doesExist":true}`, Save: "l"})
	}
	return append(rows, page("", `"keys":[]`))
}

// badListings returns invalid listing requests.
func badListings() []Row {
	var rows []Row
	for _, query := range []string{
		"limit=0", "limit=-1", "limit=10001", "limit=x", "limit=1e2", "limit=99999999999999999999", "values=yes", "values=", "values",
		"prefix=a&prefix=b", "perfix=a", "prefix=%zz", "prefix=a;b", "prefix=a&b", "after=a&after-prefix=b",
	} {
		rows = append(rows, errorRow("GET", ListingPath+"?"+query, ``, 400, "*"))
	}
	return append(rows,
		errorRow("GET", ListingPath, `{"causal-metadata":7}`, 400, "*"),
		errorRow("GET", ListingPath, `{"causal-metadata":"nonsense"}`, 400, "*"),
		errorRow("GET", ListingPath+"/", ``, 404, "*"),
		errorRow("DELETE", ListingPath, ``, 405, "*"),
	)
}
