package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/hurl"
)

// status returns the expected status, or 0 for any.
func (t *translator) status(s *hurl.Status) int {
	if s == nil {
		return 0
	}
	if !slices.Contains([]string{"", "*", "1.1"}, s.Version) {
		t.warn(s.Pos, "try uses HTTP/1.1, and does not check for HTTP/%s", s.Version)
	}
	code, _ := strconv.Atoi(s.Code) // 0 for *
	if s.Code != "*" && (code < 100 || code > 999) {
		t.fail(s.Pos, "the status %s is not supported; want three digits or *", s.Code)
	}
	return code
}

// response binds the captures of a response, and rejects its assertions.
func (t *translator) response(m hurl.Message) {
	const advice = `try checks only the status, and the queries of "# try: check"`
	if len(m.Headers) > 0 {
		t.fail(m.Headers[0].Pos, "an expected response header is not supported; %s", advice)
	}
	for _, s := range m.Sections {
		for _, q := range s.Queries {
			if s.Name == "Asserts" {
				t.fail(s.Pos, "[Asserts] is not supported; %s", advice)
				return
			}
			t.scope.capture(t.scope.constant(q.Name, "the name of a capture"), t.scope.entry, t.queries(q)...)
		}
	}
	if m.Body != nil {
		t.fail(m.Body.Pos, "an expected response body is not supported; %s", advice)
	}
}

// locationPattern selects the ID in a Location header.
const locationPattern = "([^/]+)$"

var (
	childPath      = regexp.MustCompile(`^\$(?:\.[\pL\pN_-]+|\[\d+\]|\['[^'\\$.\[\]\s]+'\])+$`)
	descendantPath = regexp.MustCompile(`^\$\.\.(\w+)$`)
	quotedMember   = strings.NewReplacer("['", ".", "']", "")
)

// queries translates a capture's query and filters to the alternatives of web.Request.Captures.
func (t *translator) queries(q hurl.Query) []string {
	rest := q.Terms
	// accept consumes a word and its string argument.
	accept := func(word string) (string, bool) {
		if len(rest) < 2 || rest[0].Word != word || rest[1].Word != "" {
			return "", false
		}
		argument := t.scope.constant(rest[1].Value, "a query")
		rest = rest[2:]
		return argument, true
	}
	var all []string
	if path, ok := accept("jsonpath"); ok {
		switch m := descendantPath.FindStringSubmatch(path); {
		case childPath.MatchString(path):
			all = []string{quotedMember.Replace(path)}
		case m != nil && len(rest) >= 2 && rest[0].Word == "nth" && rest[1].Word == "0":
			all, rest = []string{m[1]}, rest[2:]
		default:
			t.fail(q.Terms[1].Pos, `the JSONPath %q is not supported; want members and indexes, as in "$.items[0].id"`, path)
		}
	} else if name, ok := accept("header"); ok {
		if all = []string{"header " + name}; !headerName.MatchString(name) {
			t.fail(q.Terms[1].Pos, "the header name %q is not supported", name)
		}
		if pattern, ok := accept("regex"); ok {
			all[0] += " " + t.regexQuery(q.Pos, pattern)
			if name == "Location" && pattern == locationPattern {
				// Release 0.5.0 also found an ID in the body, and its drafts rely on that.
				if all = append(all, "location"); t.oldDraft {
					all = all[1:]
				}
			}
		}
	} else if pattern, ok := accept("regex"); ok {
		all = []string{t.regexQuery(q.Pos, pattern)}
	} else if slices.Contains([]string{"jsonpath", "header", "regex"}, rest[0].Word) {
		t.fail(rest[0].Pos, "want a string after %s", rest[0].Word)
	} else {
		t.fail(rest[0].Pos, "the query %s is not supported; want jsonpath, header or regex", rest[0].Word)
	}
	switch {
	case len(rest) == 0:
	case rest[0].Word == "":
		t.fail(rest[0].Pos, "want a filter or the end of the line")
	case rest[0].Word == "redact":
		t.fail(rest[0].Pos, "redact is not supported; try recognizes secrets by their names and their randomness")
	default:
		t.fail(rest[0].Pos, "the filter %s is not supported here", rest[0].Word)
	}
	return all
}

func (t *translator) regexQuery(at hurl.Pos, pattern string) string {
	if re, err := regexp.Compile(pattern); err != nil {
		t.fail(at, "the regex is not supported: %v", err)
	} else if re.NumSubexp() == 0 {
		t.fail(at, "the regex must have a group")
	}
	return fmt.Sprintf("regex %q", pattern)
}
