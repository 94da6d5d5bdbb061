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
	// idempotencyHeader and idempotencyField name the id by which a service knows a request that comes again.
	idempotencyHeader = regexp.MustCompile(`(?i)^(x-)?idempoten(cy|t)[-_]?(key|token|id)$`)
	idempotencyField  = regexp.MustCompile(`(?i)"(id|uuid|(?:request|event|message|transaction|operation|client|external)_?id|idempotency_?key)"\s*:\s*"[^"]*"`)
)

// withNewIDs has a request carry another id each time, where it carries the same one.
func withNewIDs(r web.Request) *web.Request {
	var header strings.Builder
	for line := range strings.Lines(r.Header) {
		if name, id, _ := strings.Cut(line, ":"); idempotencyHeader.MatchString(name) && !strings.Contains(id, "$") {
			line = name + ": $newid\n"
		}
		header.WriteString(line)
	}
	r.Header = header.String()
	if r.Method == http.MethodPost {
		r.Body = idempotencyField.ReplaceAllStringFunc(r.Body, func(member string) string { return someUUID.ReplaceAllLiteralString(member, "$newid") })
	}
	return &r
}

// variants are the ways in which a request may carry a value that nobody else writes: as it says itself, or in place of one
// of its texts or numbers.
func variants(r *web.Request) (all []web.Request) {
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
				continue // the name of a member, or a word that stands for something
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
