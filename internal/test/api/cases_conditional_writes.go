package api

import "strings"

// conditionalWriteCases returns test cases for If-Match and If-None-Match with lists of ETags, also combined with the
// query parameters w and ttl.
func conditionalWriteCases() []Case {
	const (
		key     = KeysPath + "if-{node}"
		eight   = `"LGJCMs3SIXcSlN-7"` // the ETags of the values 8, 9 and 10
		nine    = `"GVgeJ9587QD_HOUL"`
		ten     = `"SkTcFTZCBKgP6A6Q"`
		other   = `"a4ayc_80_OGda4BO"`
		rest    = `"causal-metadata":"*","shard-id":"*"`
		updated = `{"message":"Updated successfully","replaced":true,"committed":true,` + rest + `}`
		passing = `{"message":"Updated successfully","replaced":true,"expires":"*","committed":true,` + rest + `}`
		deleted = `{"message":"Deleted successfully","doesExist":true,"committed":true,` + rest + `}`
	)
	put := func(query, value, header string, status int, want string) Case {
		return Case{Method: "PUT", Path: key + query, Body: `{"value":` + value + `}`, Header: header, Token: "{c}", Status: status, Want: want, Save: "c"}
	}
	remove := func(query, header string, status int, want string) Case {
		return Case{Method: "DELETE", Path: key + query, Header: header, Token: "{c}", Status: status, Want: want, Save: "c"}
	}
	unmet := func(method, value string) string {
		return `{"error":"*","message":"Error in ` + method + `","doesExist":true,"value":` + value + `,` + rest + `}`
	}
	return []Case{
		{Method: "PUT", Path: key, Body: `{"value":8}`, Header: "If-None-Match: " + nine, Status: 201, Want: committed(AddedBody), Save: "c"},
		put("", "9", "If-Match: "+eight+", "+other, 200, updated),
		put("", "10", "If-Match: "+other+", "+eight, 412, unmet("PUT", "9")),
		put("?w=all", "10", "If-Match: "+other+",W/"+nine+`,,"of another store"`, 200, updated),
		put("", "8", "If-None-Match: "+other+", "+ten, 412, unmet("PUT", "10")),
		put("?ttl=4294967295&w=majority", "8", "If-None-Match: "+other+", "+nine, 200, passing),
		put("?ttl=600", "9", "If-Match: "+strings.Repeat(other+",", 255)+eight, 200, passing),
		put("", "10", "If-Match: "+nine, 200, updated),
		remove("", "If-None-Match: *", 412, unmet("DELETE", "10")),
		remove("", "If-None-Match: "+ten, 412, unmet("DELETE", "10")),
		remove("?w=majority", "If-Match: "+other+", "+ten, 200, deleted),
		remove("", "If-None-Match: "+other+", "+ten, 404, MissingKeyBody("DELETE", "*")),
		{Method: "PUT", Path: key, Body: `{"value":8}`, Header: "If-Match: " + strings.Repeat(other+",", 257), Status: 400, Want: ErrorBody("*", "PUT")},
	}
}
