package survey

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

var (
	jsonText   = regexp.MustCompile(`([:\[,]\s*)"[^"\\]*"`)
	jsonNumber = regexp.MustCompile(`([:\[,]\s*)-?\d+(\.\d+)?`)
	someUUID   = regexp.MustCompile(`(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	formField  = regexp.MustCompile(`((?:^|&)[\w.\[\]-]+=)[^&{]*`)
)

var (
	// idempotencyHeader and idempotencyField match the idempotency key by which a service recognizes a retry.
	idempotencyHeader = regexp.MustCompile(`(?im)^(x-)?idempoten(cy|t)[-_]?(key|token|id)(:.*)?$`) // a name or a whole line
	idempotencyField  = regexp.MustCompile(`(?i)"(id|uuid|(?:request|event|message|transaction|operation|client|external)_?id|idempotency_?key)"\s*:\s*"[^"]*"`)
)

// withNewIDs replaces the fixed idempotency keys in r with $newid, so that each request gets its own.
func withNewIDs(r web.Request) *web.Request {
	for _, line := range idempotencyHeader.FindAllString(r.Header, -1) {
		if name, id, _ := strings.Cut(line, ":"); !strings.Contains(id, "$") {
			r.Header = strings.Replace(r.Header, line, name+": $newid", 1)
		}
	}
	if r.Method == http.MethodPost {
		r.Body = idempotencyField.ReplaceAllStringFunc(r.Body, func(member string) string { return someUUID.ReplaceAllLiteralString(member, "$newid") })
	}
	return &r
}

// placeholderVariants returns versions of r that can write a unique value. That is r itself if it already has a
// placeholder such as $value. Otherwise they are copies of r in which a placeholder replaces one string or number.
func placeholderVariants(r *web.Request) (all []web.Request) {
	r = withNewIDs(*r)
	if r.Writes() {
		return []web.Request{*r}
	}
	form := *r
	if r.Body != "" && !strings.ContainsAny(r.Body, "{[=<") {
		form.Body = "$value"
		return []web.Request{form}
	}
	for _, part := range []struct {
		find    *regexp.Regexp
		replace string
	}{
		{jsonText, `$1"$$value"`},
		{formField, `$1$$value`},
		{jsonNumber, `$1$$number`},
	} {
		for _, at := range part.find.FindAllStringIndex(r.Body, -1) {
			if strings.HasPrefix(strings.TrimSpace(r.Body[at[1]:]), ":") || strings.Contains(r.Body[at[0]:at[1]], "$") {
				continue // a field name, or a placeholder
			}
			form.Body = r.Body[:at[0]] + part.find.ReplaceAllString(r.Body[at[0]:at[1]], part.replace) + r.Body[at[1]:]
			all = append(all, form)
		}
	}
	form.Body = r.Body
	if path, query, found := strings.Cut(r.Path, "?"); found {
		for _, at := range formField.FindAllStringIndex(query, -1) {
			form.Path = path + "?" + query[:at[0]] + formField.ReplaceAllString(query[at[0]:at[1]], `$1$$value`) + query[at[1]:]
			all = append(all, form)
		}
	}
	return append(all, *r)
}
