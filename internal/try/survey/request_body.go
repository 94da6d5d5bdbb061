package survey

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// bodyStyle selects which fields a generated request body has.
type bodyStyle int

const (
	allFields       bodyStyle = iota // every field that a client may send
	minimalFields                    // the required fields, and one that holds the unique value
	fixedKeyFields                   // every field, with a fixed key that a read can use in its path
	uniqueNumbers                    // every field, with the unique value in the numeric ones
	existingValues                   // every field, with the values of existing rows, such as a coupon code
	smallestAmounts                  // like existingValues, with numbers that fit any stock or balance
	hintedValues                     // like existingValues, with routes.Field.Hints
	nextDay                          // like minimalFields, with times that span one hour on the next day, which suits a booking
)

// requestDraft is a generated request whose field values can still be changed if the service rejects it.
type requestDraft struct {
	base       web.Request
	encoding   routes.Encoding
	style      bodyStyle
	list       bool
	fields     []draftField
	isFallback bool // see fallbackDrafts
}

// draftField is a field with its candidate JSON values. The first is the current one, and "" omits the field.
type draftField struct {
	name    string
	file    bool
	query   bool
	choices []string
	hinted  bool // an error response has listed valid values
}

// draftsForRoute returns candidate requests for a route, most likely first.
func (s *surveyor) draftsForRoute(r *routes.Route, path string) (all []*requestDraft) {
	for _, style := range []bodyStyle{allFields, existingValues, smallestAmounts, minimalFields, fixedKeyFields, hintedValues, nextDay} {
		if style == nextDay && !slices.ContainsFunc(flattenFields(r.Fields), func(f routes.Field) bool { return f.Kind == routes.Time }) {
			continue
		}
		d := s.draftInStyle(r, path, style)
		if !slices.ContainsFunc(all, func(other *requestDraft) bool { return other.toRequest() == d.toRequest() }) {
			all = append(all, d)
		}
	}
	return all
}

// fallbackDrafts returns the requests to try if no read returns the value of those from draftsForRoute. They put the
// unique value in the numbers, in a guessed field, or in the path.
func (s *surveyor) fallbackDrafts(r *routes.Route) (all []*requestDraft) {
	paths := []string{s.fillPathParameters(r.Path, "")}
	if fallback.PathCanHoldValue(r.Path, len(r.Fields)) {
		paths = append(paths, s.fillPathParameters(r.Path, "$value"))
	}
	for i, path := range paths {
		if i > 0 {
			all = append(all, s.draftsForRoute(r, path)...)
		}
		d := s.draftInStyle(r, path, uniqueNumbers)
		if text := d.toRequest().String(); strings.Contains(text, "$number") && !strings.Contains(text, "$value") {
			all = append(all, d)
		}
		if len(r.Fields) == 0 && r.Body != routes.None {
			for _, encoding := range []routes.Encoding{routes.JSON, routes.Form} {
				field := draftField{name: fallback.UnknownBodyField, choices: []string{`"$value"`}}
				all = append(all, &requestDraft{base: d.base, encoding: encoding, fields: []draftField{field}})
			}
		}
	}
	for _, d := range all {
		d.isFallback = true
	}
	return all
}

func (s *surveyor) draftInStyle(r *routes.Route, path string, style bodyStyle) *requestDraft {
	base := web.Request{Method: cmp.Or(r.Method, http.MethodPost), Path: path, Header: s.headersForRoute(r)}
	d := &requestDraft{base: base, style: style, encoding: r.Body, list: r.List, fields: s.draftFields(r.Fields, style, base.Method != http.MethodPost)}
	for _, query := range s.draftFields(r.Query, style, false) {
		if query.query = true; len(r.Fields) == 0 || style == fixedKeyFields {
			d.fields = append(d.fields, query)
		}
	}
	if i := slices.IndexFunc(d.fields, func(f draftField) bool { return normalizeName(f.name) == "id" }); i >= 0 && base.Method != http.MethodPost && !strings.Contains(r.Path, "{") {
		id := cmp.Or(s.idPlaceholderFor(resourceName(r.Path)+"_id"), defaultParameterValue) // only the body names the resource
		if strings.Contains(fmt.Sprint(d.fields[i].choices), `"`) {
			id = strconv.Quote(id)
		}
		d.fields[i].choices = slices.Insert(d.fields[i].choices, 0, id)
	}
	if r.Body == routes.Raw || r.Body == routes.Unknown {
		d.base.Body = "$value"
	}
	return d
}

var (
	// serverAssigned matches fields that the service fills in.
	serverAssigned = regexp.MustCompile(`^(created|updated|deleted|modified)(at|on|by)?$`)
	// credentialField matches fields whose change would end the session.
	credentialField = regexp.MustCompile(`^(email|username|login)$`)
)

// draftFields returns the fields of a request, each with its candidate values. isUpdate is true if the request modifies
// an existing resource.
func (s *surveyor) draftFields(fields []routes.Field, style bodyStyle, isUpdate bool) (all []draftField) {
	carries := false
	takesText := func(f routes.Field) bool { return f.Kind == routes.Text || f.Kind == routes.List }
	for i, f := range fields {
		choices := s.candidateValues(f, style)
		isDoubtful := f.Kind == routes.Any && !f.Required && slices.ContainsFunc(fields[i+1:], takesText) // its type may be a library's struct
		first := !carries && !isDoubtful && strings.Contains(choices[0], "$value")
		name := normalizeName(f.Name)
		switch {
		case isUpdate && len(s.loginRequests) > 0 && (credentialField.MatchString(name) || isPassword(name)):
			choices = []string{"", perClientValues.Replace(choices[0])} // if it is required, it keeps its value
		case f.Required || isPassword(name):
		case serverAssigned.MatchString(name), name == "id" && (isUpdate || f.Kind == routes.Integer && style != fixedKeyFields), (style == minimalFields || style == nextDay) && !first,
			isReference(f.Name) && s.idPlaceholderFor(f.Name) == "" && style == allFields:
			choices = append([]string{""}, choices...)
		default:
			choices = append(choices, "")
		}
		carries = carries || strings.Contains(choices[0], "$value")
		all = append(all, draftField{name: cmp.Or(f.Name, defaultParameterValue), file: f.Kind == routes.File, choices: choices})
	}
	return all
}

// toRequest returns the request with the current value of each field.
func (d *requestDraft) toRequest() web.Request {
	const boundary = "sequitur"
	r := d.base
	var body []draftField
	var query, form []string
	for _, f := range d.fields {
		switch {
		case f.choices[0] == "":
		case f.query:
			query = append(query, f.name+"="+formatFormValue(f.choices[0]))
		default:
			body = append(body, f)
			form = append(form, f.name+"="+formatFormValue(f.choices[0]))
		}
	}
	if len(query) > 0 {
		r.Path += "?" + strings.Join(query, "&")
	}
	switch d.encoding {
	case routes.JSON:
		if r.Body = formatJSONObject(body); d.list {
			r.Body = "[" + r.Body + "]"
		}
		r.Header = mergeHeaders("Content-Type: application/json\n", r.Header)
	case routes.Form:
		r.Body, r.Header = strings.Join(form, "&"), mergeHeaders("Content-Type: application/x-www-form-urlencoded\n", r.Header)
	case routes.Multipart:
		for _, f := range body {
			file := ""
			if f.file {
				file = "; filename=\"$value.txt\"\r\nContent-Type: text/plain"
			}
			r.Body += fmt.Sprintf("--%s\r\nContent-Disposition: form-data; name=%q%s\r\n\r\n%s\r\n", boundary, f.name, file, unquoteJSON(f.choices[0]))
		}
		r.Body, r.Header = r.Body+"--"+boundary+"--\r\n", mergeHeaders("Content-Type: multipart/form-data; boundary="+boundary+"\n", r.Header)
	default:
	}
	return r
}

func formatJSONObject(fields []draftField) string {
	var members []string
	for _, f := range fields {
		if f.choices[0] != "" {
			members = append(members, strconv.Quote(f.name)+":"+f.choices[0])
		}
	}
	return "{" + strings.Join(members, ",") + "}"
}

// unquoteJSON strips the brackets and quotes from a JSON value, for use in a form.
func unquoteJSON(value string) string { return strings.Trim(value, `[]"`) }

func formatFormValue(value string) string {
	return strings.NewReplacer(" ", "%20", "+", "%2B", "&", "%26", "#", "%23").Replace(unquoteJSON(value))
}

var (
	validValuesHint = regexp.MustCompile(`(?i)(?:one of|must be|should be|allowed|valid values|expected|oneof)(?: one of| either| are| is| the following| values)*[:= ]+(.{1,80})`)
	listOfValues    = regexp.MustCompile(`^[^"]*([,'\[|]| or )`)
	wordPattern     = regexp.MustCompile(`[A-Za-z][\w-]*`)
)

// adjustAfterRejection advances each field that an error response mentions to its next candidate value. It reports
// whether any field changed.
func (d *requestDraft) adjustAfterRejection(errorBody string) (changed bool) {
	if d.encoding == routes.None && strings.Contains(strings.ToLower(errorBody), "content-type") {
		d.encoding = routes.JSON
		return true
	}
	var words []string
	for _, word := range wordPattern.FindAllString(errorBody, 200) {
		words = append(words, normalizeName(word))
	}
	for i := range d.fields {
		f := &d.fields[i]
		name := normalizeName(f.name)
		if isPassword(name) && strings.Contains(strings.ToLower(errorBody), "password") { // the confirmation field must change too
			words = append(words, name)
		}
		if !slices.Contains(words, name) && (len(name) < 5 || !strings.Contains(strings.Join(words, ""), name)) {
			continue
		}
		if fallback.RejectsFieldAsUnknown(errorBody) && f.choices[0] != "" {
			f.choices, changed = []string{""}, true
			continue
		}
		if m := validValuesHint.FindStringSubmatch(errorBody); m != nil && !f.hinted && listOfValues.MatchString(m[1]) {
			if first := wordPattern.FindString(m[1]); first != "" {
				f.choices, f.hinted = slices.Insert(f.choices, 1, strconv.Quote(first)), true
			}
		}
		if len(f.choices) > 1 {
			f.choices, changed = f.choices[1:], true
		}
	}
	return changed
}

// flattenFields returns fields and, recursively, their nested fields.
func flattenFields(fields []routes.Field) (all []routes.Field) {
	for _, f := range fields {
		all = append(append(all, f), flattenFields(f.Fields)...)
	}
	return all
}

// copyValues gives each field the current value of the field with the same name in other.
func (d *requestDraft) copyValues(other []draftField) {
	for i := range d.fields {
		for _, f := range other {
			if f.choices[0] != "" && (normalizeName(f.name) == normalizeName(d.fields[i].name) || isPassword(f.name) && isPassword(d.fields[i].name)) {
				d.fields[i].choices = f.choices[:1]
			}
		}
	}
}
