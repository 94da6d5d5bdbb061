package survey

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// style selects which fields a body has.
type style int

const (
	full     style = iota // all fields that a client may send
	sparse                // the required fields, and one for the value
	keyed                 // all fields, with a fixed key that a read's path can use
	numbered              // all fields, with the value in the numeric ones
)

// draft is a request whose fields can still change.
type draft struct {
	base     web.Request
	encoding routes.Encoding
	list     bool
	fields   []draftField
}

// draftField is a field with its candidate JSON values. The first is the current one, and "" omits the field.
type draftField struct {
	name    string
	file    bool
	query   bool
	choices []string
	hinted  bool // an error response has listed valid values
}

// drafts returns candidate requests for a route, most likely first.
func (s *surveyor) drafts(r *routes.Route, path string) (all []*draft) {
	base := web.Request{Method: cmp.Or(r.Method, http.MethodPost), Path: path, Header: s.headerOf(r)}
	add := func(d *draft) {
		if !slices.ContainsFunc(all, func(other *draft) bool { return other.request() == d.request() }) {
			all = append(all, d)
		}
	}
	for _, style := range []style{full, sparse, keyed, numbered} {
		d := &draft{base: base, encoding: r.Body, list: r.List, fields: s.draftFields(r.Fields, style, base.Method != http.MethodPost)}
		for _, query := range s.draftFields(r.Query, style, false) {
			if query.query = true; len(r.Fields) == 0 || style == keyed {
				d.fields = append(d.fields, query)
			}
		}
		if r.Body == routes.Raw || r.Body == routes.Unknown {
			d.base.Body = "$value"
		}
		if request := d.request(); style != numbered || !strings.Contains(request.Body+request.Path, "$value") {
			add(d)
		}
	}
	if len(r.Fields) == 0 && r.Body != routes.None {
		for _, encoding := range []routes.Encoding{routes.JSON, routes.Form} {
			add(&draft{base: base, encoding: encoding, fields: []draftField{{name: "value", choices: []string{`"$value"`}}}})
		}
	}
	return all
}

var (
	// serverAssigned matches fields that the service fills in.
	serverAssigned = regexp.MustCompile(`^(created|updated|deleted|modified)(at|on|by)?$`)
	// credential matches fields whose change would end the session.
	credential = regexp.MustCompile(`^(email|username|login)$`)
)

func (s *surveyor) draftFields(fields []routes.Field, style style, changes bool) (all []draftField) {
	carries := false
	for _, f := range fields {
		choices := s.choices(f, style)
		first := !carries && strings.Contains(choices[0], "$value")
		name := normalize(f.Name)
		switch {
		case changes && len(s.loginRequests) > 0 && (credential.MatchString(name) || isPassword(name)):
			continue
		case f.Required || isPassword(name):
		case serverAssigned.MatchString(name), name == "id" && (changes || f.Kind == routes.Integer && style != keyed), style == sparse && !first,
			isReference(f.Name) && s.idOf(f.Name) == "" && style == full:
			choices = append([]string{""}, choices...)
		default:
			choices = append(choices, "")
		}
		carries = carries || strings.Contains(choices[0], "$value")
		all = append(all, draftField{name: cmp.Or(f.Name, example), file: f.Kind == routes.File, choices: choices})
	}
	return all
}

// request returns the request with the current value of each field.
func (d *draft) request() web.Request {
	const boundary = "sequitur"
	r := d.base
	var body []draftField
	var query, parts []string
	for _, f := range d.fields {
		switch {
		case f.choices[0] == "":
		case f.query:
			query = append(query, f.name+"="+inForm(f.choices[0]))
		default:
			body = append(body, f)
		}
	}
	if len(query) > 0 {
		r.Path += "?" + strings.Join(query, "&")
	}
	switch d.encoding {
	case routes.JSON:
		if r.Body = object(body); d.list {
			r.Body = "[" + r.Body + "]"
		}
		r.Header = merged("Content-Type: application/json\n", r.Header)
	case routes.Form:
		for _, f := range body {
			parts = append(parts, f.name+"="+inForm(f.choices[0]))
		}
		r.Body, r.Header = strings.Join(parts, "&"), merged("Content-Type: application/x-www-form-urlencoded\n", r.Header)
	case routes.Multipart:
		for _, f := range body {
			file := ""
			if f.file {
				file = "; filename=\"$value.txt\"\r\nContent-Type: text/plain"
			}
			r.Body += fmt.Sprintf("--%s\r\nContent-Disposition: form-data; name=%q%s\r\n\r\n%s\r\n", boundary, f.name, file, bare(f.choices[0]))
		}
		r.Body, r.Header = r.Body+"--"+boundary+"--\r\n", merged("Content-Type: multipart/form-data; boundary="+boundary+"\n", r.Header)
	default:
	}
	return r
}

func object(slots []draftField) string {
	var members []string
	for _, f := range slots {
		if f.choices[0] != "" {
			members = append(members, strconv.Quote(f.name)+":"+f.choices[0])
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

// bare strips the brackets and quotes from a JSON value, for use in a form.
func bare(value string) string { return strings.Trim(value, `[]"`) }

func inForm(value string) string {
	return strings.NewReplacer(" ", "%20", "+", "%2B", "&", "%26", "#", "%23").Replace(bare(value))
}

var (
	enumeration = regexp.MustCompile(`(?i)(?:one of|must be|should be|allowed|valid values|expected|oneof)(?: one of| either| are| is| the following| values)*[:= ]+(.{1,80})`)
	unwanted    = regexp.MustCompile(`(?i)unknown (key|field)|unexpected (field|property)`)
	several     = regexp.MustCompile(`^[^"]*([,'\[|]| or )`)
	enumerated  = regexp.MustCompile(`[A-Za-z][\w-]*`)
)

// adjust advances each field that an error response mentions to its next candidate value. It reports whether any
// field changed.
func (d *draft) adjust(rejection string) (changed bool) {
	var words []string
	for _, word := range enumerated.FindAllString(rejection, 200) {
		words = append(words, normalize(word))
	}
	for i := range d.fields {
		f := &d.fields[i]
		name := normalize(f.name)
		if isPassword(name) && strings.Contains(strings.ToLower(rejection), "password") { // the confirmation field must change too
			words = append(words, name)
		}
		if !slices.Contains(words, name) && (len(name) < 5 || !strings.Contains(strings.Join(words, ""), name)) {
			continue
		}
		if unwanted.MatchString(rejection) && f.choices[0] != "" {
			f.choices, changed = []string{""}, true
			continue
		}
		if m := enumeration.FindStringSubmatch(rejection); m != nil && !f.hinted && several.MatchString(m[1]) {
			if first := enumerated.FindString(m[1]); first != "" {
				f.choices, f.hinted = slices.Insert(f.choices, 1, strconv.Quote(first)), true
			}
		}
		if len(f.choices) > 1 {
			f.choices, changed = f.choices[1:], true
		}
	}
	return changed
}

// flatten returns fields and, recursively, their nested fields.
func flatten(fields []routes.Field) (all []routes.Field) {
	for _, f := range fields {
		all = append(append(all, f), flatten(f.Fields)...)
	}
	return all
}

// copyValues gives each field the current value of the field with the same name in other.
func (d *draft) copyValues(other []draftField) {
	for i := range d.fields {
		for _, f := range other {
			if f.choices[0] != "" && (normalize(f.name) == normalize(d.fields[i].name) || isPassword(f.name) && isPassword(d.fields[i].name)) {
				d.fields[i].choices = f.choices[:1]
			}
		}
	}
}
