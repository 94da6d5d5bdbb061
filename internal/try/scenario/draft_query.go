package scenario

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// queryFor returns a query with which Hurl finds the value that package web calls field. If response does not show
// where that is, it returns a query with which try searches for it.
func queryFor(field string, response program.Message) string {
	want := valueOf(field, response)
	if want != "" {
		if path := pathOfMember(response.Body, field); path != "" && valueOf(quotedMember.Replace(path), response) == want {
			return fmt.Sprintf("jsonpath %q", path)
		}
		for _, query := range otherQueries { // these mean the same to Hurl and to package web, apart from the quotes
			if valueOf(headerQuotes.ReplaceAllString(query, "header $1"), response) == want {
				return query
			}
		}
	}
	if field == "location" {
		return otherQueries[0]
	}
	return fmt.Sprintf(`jsonpath "$..%s" nth 0`, field)
}

// otherQueries find the values that are not JSON members.
var otherQueries = []string{
	fmt.Sprintf(`header "Location" regex %q`, locationPattern),
	fmt.Sprintf(`header "Location" regex %q`, `([^/?]+)/?(?:\?|$)`),
	`header "Authorization"`,
	fmt.Sprintf(`regex %q`, `([^/?"\s]+)/?(?:\?\S*)?"?\s*$`),
	fmt.Sprintf(`regex %q`, `"https?://[^?"\s]*/([^/?"\s]+)/?[?"]`),
}

var headerQuotes = regexp.MustCompile(`^header "(\w+)"`)

// valueOf evaluates a query of web.Request.Captures.
func valueOf(query string, response program.Message) string {
	var known web.Responses
	known.Record(&web.Request{Captures: "x=" + query}, 0, response)
	if known.Unresolved("$x") != "" {
		return ""
	}
	return known.Fill(program.Message{Body: "$x"}).Body
}

var (
	identifier = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	// generatedKey matches a member name that may be an ID or a token, and so may be secret or differ in the next response.
	generatedKey = regexp.MustCompile(`^\d|\d.*\d|.{24}`)
)

// pathOfMember returns the JSONPath of the string or number that web.Members returns for name, or "".
func pathOfMember(body, name string) string {
	type node struct {
		path  string
		value any
	}
	var root any
	if json.Unmarshal([]byte(body), &root) != nil {
		return ""
	}
	for queue := []node{{"$", root}}; len(queue) > 0; queue = queue[1:] {
		switch value := queue[0].value.(type) {
		case []any:
			for i, item := range value {
				queue = append(queue, node{fmt.Sprintf("%s[%d]", queue[0].path, i), item})
			}
		case map[string]any:
			for _, key := range slices.Sorted(maps.Keys(value)) {
				path := queue[0].path + "." + key
				if !identifier.MatchString(key) {
					path = queue[0].path + "['" + key + "']"
				}
				text, _ := value[key].(string)
				if _, isNumber := value[key].(float64); key == name && (isNumber || text != "") && childPath.MatchString(path) {
					return path
				}
				if !generatedKey.MatchString(key) {
					queue = append(queue, node{path, value[key]})
				}
			}
		}
	}
	return ""
}
