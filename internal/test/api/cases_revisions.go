package api

import (
	"fmt"
	"slices"
	"strings"
)

// asSession makes each case send the token of the last one that has saved its own.
func asSession(cases []Case) []Case {
	token := ""
	for i := range cases {
		cases[i].Token = token
		if cases[i].Save != "" {
			token = "{" + cases[i].Save + "}"
		}
	}
	return cases
}

// keyStateError returns the expected body of an error that shows the key's value.
func keyStateError(method, code, text, value string) string {
	return fmt.Sprintf(`{"error":%q,"code":%q,"message":"Error in %s","doesExist":true,"value":%s,%s}`,
		text, code, method, value, tokenAndShardFields)
}

func resultsBody(result string) string {
	return `{"message":"Written successfully","committed":true,"results":[` + result + `],"causal-metadata":"*"}`
}

// revisionCases returns the test cases for a key that is deleted, and created again with the same value.
func revisionCases() []Case {
	const (
		name    = `"key":"revision-{node}"`
		key     = KeysPath + "revision-{node}"
		prefer  = "Prefer: revisions"
		other   = "Condition does not hold: the key has another revision"
		current = `"revision":"{new.revision}"`
		entries = `"entries":[{` + name + `,"value":1,` + current + `}],"causal-metadata":"*"}`
		page    = `{"message":"Keys retrieved successfully",` + entries
	)
	cases := []Case{
		{Method: "PUT", Path: key + "?w=all", Body: `{"value":1}`, Status: 201, Want: AddedBody, Save: "old"},
		{Method: "DELETE", Path: key + "?if-revision={old.revision}", Status: 200, Save: "gone",
			Want: `{"message":"Deleted successfully","doesExist":true,"committed":true,` + tokenAndShardFields + `}`},
		{Method: "PUT", Path: key + "?if-revision={gone.revision}", Body: `{"value":1}`, Status: 412,
			Want: `{"error":"*","message":"Error in PUT","doesExist":false,"causal-metadata":"*"}`},
		asCommand(Case{
			Method: "PUT",
			Path:   key + "?quorum=true",
			Body:   `{"value":1}`,
			Status: 201,
			Want:   AddedBody,
			Save:   "new",
		}),
		{Method: "GET", Path: key, Status: 200, Want: FoundBody("*", "1", "*"), Revision: "{new.revision}"},
		{Method: "PUT", Path: key, Body: `{"value":2}`, Header: "If-None-Match: *", Status: 412,
			Want: keyStateError("PUT", "not-met", "*", "1"), Revision: "{new.revision}"},
		{Method: "PUT", Path: key, Body: `{"value":2,"if-revision":"{old.revision}"}`, Status: 412,
			Want: keyStateError("PUT", "not-met", other, "1"), Revision: "{new.revision}"},
		{Method: "POST", Path: key + "?if-revision={old.revision}", Body: `{"add":1}`, Status: 412,
			Want: keyStateError("POST", "not-met", other, "1"), Revision: "{new.revision}"},
		{Method: "POST", Path: transactionPath, Body: `{"changes":[{` + name + `,"if-revision":"1"}]}`, Header: prefer, Status: 412,
			Want: `{"error":"*","message":"Error in POST",` + name + `,"doesExist":true,"value":1,` + current + `,"causal-metadata":"*"}`},
		{Method: "POST", Path: transactionPath, Body: `{"changes":[{` + name + `,"if-revision":"{new.revision}"}]}`, Header: prefer,
			Status: 200, Want: resultsBody(`{` + name + `,"existed":true,` + current + `}`)},
		{Method: "GET", Path: ListingPath + "?prefix=revision-{node}&values=true", Header: prefer, Status: 200, Want: page},
		{Method: "GET", Path: ListingPath + "?key=revision-{node}", Header: prefer, Status: 200, Want: page},
		{Method: "POST", Path: transactionPath + "?if-revision=1", Body: `{"changes":[{` + name + `,"value":2}]}`, Status: 400,
			Want: ErrorBody("*", "POST")},
		{Method: "DELETE", Path: key + "?if-revision=1", Body: `{"if-revision":"2"}`, Status: 400, Want: ErrorBody("*", "DELETE")},
	}
	for _, invalid := range []string{`""`, `"0"`, `"-1"`, `"18446744073709551616"`, `7`, `false`} {
		cases = append(cases, Case{
			Method: "DELETE",
			Path:   key,
			Body:   `{"if-revision":` + invalid + `}`,
			Status: 400,
			Want:   ErrorBody("*", "DELETE"),
		})
	}
	return asSession(cases)
}

// previousValueCases returns the test cases for writes that return the value that they replace.
func previousValueCases() []Case {
	const (
		name    = `"key":"previous-{node}"`
		key     = KeysPath + "previous-{node}"
		asking  = key + "?previous=true"
		updated = `{"message":"Updated successfully","replaced":true,` + tokenAndShardFields
	)
	largest := `"` + strings.Repeat("a", 4094) + `"`
	tooLarge := `"a` + largest[1:]
	swap := func(value, previous string) Case {
		want := updated + `,"committed":true,"previous":` + previous + `}`
		return Case{Method: "PUT", Path: asking, Body: `{"value":` + value + `}`, Status: 200, Want: want, Save: "c"}
	}
	create := asCommand(Case{Method: "PUT", Path: asking, Body: `{"value":null}`, Status: 201, Want: AddedBody, Save: "c"})
	take := Case{Method: "DELETE", Path: asking, Status: 200, Save: "c",
		Want: `{"message":"Deleted successfully","doesExist":true,"previous":7,"committed":true,` + tokenAndShardFields + `}`}
	return asSession(slices.Concat([]Case{
		create,
		swap(largest, "null"),
		swap(tooLarge, largest),
		{Method: "DELETE", Path: asking, Status: 409, Want: keyStateError("DELETE", "invalid", "*", tooLarge)},
		{Method: "PUT", Path: key + "?previous=false", Body: `{"value":7}`, Status: 200, Want: committed(updated + `}`), Save: "c"},
	}, withIdempotentRetry("take", take), []Case{
		{Method: "DELETE", Path: asking, Status: 404, Want: MissingKeyBody("DELETE", "*")},
		create,
		{Method: "POST", Path: transactionPath, Body: `{"changes":[{` + name + `,"add":1,"previous":true}]}`, Status: 400,
			Want: ErrorBody("changes[0]: previous requires value or delete", "POST")},
		{Method: "POST", Path: transactionPath, Body: `{"changes":[{` + name + `,"delete":true,"previous":true}]}`, Status: 200,
			Want: resultsBody(`{` + name + `,"existed":true,"previous":null}`)},
	}))
}
