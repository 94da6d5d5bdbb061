package survey

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// isNamed reports whether one of the user's requests is for r.
func (s *surveyor) isNamed(r *routes.Route) bool {
	return slices.ContainsFunc(s.Given, func(given web.Request) bool {
		match := routes.Match(s.Routes, given.Method, given.Path)
		return match != nil && match.Path == r.Path && given.Method == r.Method && !given.Opens
	})
}

// completeScript adds the login, the deletes and the reads to the script.
func (s *surveyor) completeScript() {
	for _, r := range s.loginRequests {
		if r.As == loginResponseName {
			r.Opens, r.As, r.Captures = false, "", ""
			s.result.Script = append(s.result.Script, r)
		}
	}
	for _, p := range s.pairs {
		if !p.read.Proves {
			s.addToScript(web.Request{Method: p.read.Method, Path: p.read.Path, Header: p.read.Header})
		}
	}
	for _, method := range []string{http.MethodGet, http.MethodDelete} {
		for i := range s.Routes {
			r := &s.Routes[i]
			if cmp.Or(r.Method, http.MethodGet) != method || harmfulPath.MatchString(r.Path) || operationalPath.MatchString(r.Path) || s.isNamed(r) {
				continue
			}
			request := web.Request{Method: method, Path: s.fillPathParameters(r.Path, "") + s.listQueries(r)[0], Header: s.headersForRoute(r)}
			if method == http.MethodDelete || isSuccess(s.sendWithValue(request, s.newValue()).Status) {
				s.addToScript(request)
			}
		}
	}
}

// operationalPath matches routes that describe the process rather than its data.
var operationalPath = regexp.MustCompile(`(?i)/(debug|metrics|health\w*|swagger\w*|docs|static|assets)\b`)

func (s *surveyor) addToScript(r web.Request) {
	if !slices.ContainsFunc(s.result.Script, func(other web.Request) bool { return other.String() == r.String() }) {
		s.result.Script = append(s.result.Script, r)
	}
}

var plainPlaceholder = regexp.MustCompile(`\$[A-Za-z]\w*`)

// bindPlaceholders makes each placeholder in r, such as $id, refer to one request of the script: the latest whose path
// precedes the placeholder in r's path, or else the latest whose response has that member.
func (s *surveyor) bindPlaceholders(r web.Request) web.Request {
	path := r.Path
	for _, text := range []*string{&r.Path, &r.Header, &r.Body} {
		*text = plainPlaceholder.ReplaceAllStringFunc(*text, func(name string) string {
			var latest, parent string
			for _, earlier := range s.result.Script {
				if earlier.Makes(name) || new(web.Responses).Unresolved(name) == "" { // captured or generated
					return name
				}
				if bound := "$" + earlier.As + "_" + name[1:]; earlier.As != "" && s.client.vars.Unresolved(bound) == "" {
					if latest = bound; strings.HasPrefix(path, earlier.Path+"/"+name) {
						parent = bound
					}
				}
			}
			return cmp.Or(parent, latest, name)
		})
	}
	return r
}

// existingValue returns a value that identifies an existing row, for a field or parameter with the given name, or "".
// owner is the name of the resource, if it is known. The row is one that a request creates, or one from the schema.
func (s *surveyor) existingValue(owner, name string) string {
	matches := func(resource, column string) bool {
		name, column := normalizeName(name), normalizeName(column)
		return name == resource+column || name == column && (owner == resource || owner == "" && name != "id") || name == resource && keyColumn.MatchString(column)
	}
	for _, t := range s.resources {
		for _, member := range []string{name, "code", "sku", "slug", "name", "id"} {
			if word := "$" + t.creator.As + "_" + member; matches(t.name, member) && identifierPattern.MatchString(member) && s.client.vars.Unresolved(word) == "" {
				return word
			}
		}
	}
	for _, table := range slices.Sorted(maps.Keys(s.Tables)) {
		for _, row := range s.Tables[table][:min(1, len(s.Tables[table]))] {
			for _, column := range slices.Sorted(maps.Keys(row)) {
				if value := fmt.Sprint(row[column]); matches(singular(normalizeName(table)), column) && plainValue.MatchString(value) && !isPassword(column) {
					return value
				}
			}
		}
	}
	return ""
}

var (
	keyColumn  = regexp.MustCompile(`^(code|sku|slug|name|id)$`)
	plainValue = regexp.MustCompile(`^[\w.@-]+$`)
	// partyName matches the normalized name of a field for one side of a transfer. It captures the receiving side, and the
	// name of the resource.
	partyName = regexp.MustCompile(`^(?:from|source|src|sender|payer|(to|destination|dest|dst|target|recipient|receiver|payee))([a-z]*?)(?:id)?$`)
)

// partyValue returns an ID for a field such as from_id or to_account, or "" for other fields. The two sides get different
// resources, so it may send a request that creates a second one.
func (s *surveyor) partyValue(f routes.Field) string {
	m := partyName.FindStringSubmatch(normalizeName(f.Name))
	if m == nil || m[2] == "" && f.Kind != routes.Integer && f.Kind != routes.UUID && !isReference(f.Name) {
		return ""
	}
	kinds := []string{m[2]}
	if m[2] == "" {
		kinds = []string{"account", "wallet", "user"}
	}
	for _, kind := range kinds {
		if i := slices.IndexFunc(s.resources, func(t resourceType) bool { return t.name == kind }); i >= 0 {
			if m[1] == "" {
				return s.resources[i].id
			}
			return s.secondInstance(s.resources[i])
		}
		if rows, side := s.Tables[kind+"s"], min(1, len(m[1])); len(rows) > side && rows[side]["id"] != nil {
			return fmt.Sprint(rows[side]["id"])
		}
	}
	return ""
}

// secondInstance returns the placeholder for the ID of another resource of type t, which it creates if necessary.
func (s *surveyor) secondInstance(t resourceType) string {
	second := t.creator
	if second.As, second.Captures = "other"+second.As, ""; !slices.Contains(s.successfulWrites, second) {
		s.sendWithNewValue(second)
		s.successfulWrites, s.result.Script = append(s.successfulWrites, second), append(s.result.Script, second)
	}
	return "$other" + t.id[1:]
}
