package pasted

import (
	"cmp"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

var (
	tokenName  = regexp.MustCompile(`(?i)^(?:(?:access_?|auth_?|jwt_?)?token|jwt)$`)
	signUpPath = regexp.MustCompile(`(?i)register|sign[-_]?up|/users/?$`)
)

// addAuthorization adds a bearer token header to the operations that require one, provided that some operation, such as
// a login, returns a token. It also moves sign-up operations to the front, followed by logins.
func addAuthorization(operations []*openAPIOperation) {
	turn, token := map[*openAPIOperation]int{}, ""
	for _, o := range operations {
		if o.method != http.MethodPost || o.needsToken() {
			continue
		}
		name := o.responseTokenField()
		if token = cmp.Or(token, name); signUpPath.MatchString(o.route) {
			turn[o] = -2
		} else if name != "" {
			turn[o] = -1
		}
	}
	slices.SortStableFunc(operations, func(a, b *openAPIOperation) int { return turn[a] - turn[b] })
	for _, o := range operations {
		if token != "" && o.needsToken() {
			o.setHeader("Authorization", "Bearer $"+token)
		}
	}
}

// needsToken reports whether the operation expects a token in the Authorization header.
func (o *openAPIOperation) needsToken() bool {
	schemes := asObject(cmp.Or[any](asObject(o.root["components"])["securitySchemes"], o.root["securityDefinitions"]))
	for _, requirement := range asList(cmp.Or[any](o.spec["security"], o.root["security"])) {
		for name := range asObject(requirement) {
			s := o.resolveObject(schemes[name])
			if s["type"] == "oauth2" || strings.EqualFold(asStringOrJSON(s["scheme"]), "bearer") || strings.EqualFold(asStringOrJSON(s["name"]), "Authorization") {
				return true
			}
		}
	}
	return false
}

// responseTokenField returns the name of the response field that holds a token, or "".
func (o *openAPIOperation) responseTokenField() string {
	s := schemaSampler{document: o.document}
	var level []any
	for _, status := range []string{"200", "201"} {
		response := o.resolveObject(o.resolveObject(o.spec["responses"])[status])
		content := asObject(response["content"])
		level = append(level, response["schema"], asObject(cmp.Or[any](content[jsonType], content["*/*"]))["schema"])
	}
	for range 2 { // many APIs wrap their responses, for example in "data"
		var next []any
		for _, schema := range level {
			properties := asObject(s.flattenSchema(schema, 0)["properties"])
			for _, name := range slices.Sorted(maps.Keys(properties)) {
				if tokenName.MatchString(name) {
					return name
				}
				next = append(next, properties[name])
			}
		}
		level = next
	}
	return ""
}
