package interleave

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A field is the place of a value in the joined text of a request.
type field struct {
	name     string
	text     string // the joined text; for an omitted field, with an empty value added
	from, to int    // of the value, without quotes
	escape   string // mark.InJSON, mark.InQuery or ""
}

func (f field) value() string { return f.text[f.from:f.to] }

// with returns the text with another value, which must be escaped.
func (f field) with(value string) string { return f.text[:f.from] + value + f.text[f.to:] }

var (
	jsonField = regexp.MustCompile(`"([^"\\]+)"\s*:\s*\[?\s*(?:"((?:[^"\\]|\\.)*)"|([\w$.-]+))`)
	formField = regexp.MustCompile(`[?&\x00]([\w.\[\]-]+)=([^&\x00]*)`)
)

// fieldsIn returns the scalar JSON members, form fields and query parameters of a joined text.
func fieldsIn(text string) (all []field) {
	for _, at := range jsonField.FindAllStringSubmatchIndex(text, -1) {
		all = append(all, field{text[at[2]:at[3]], text, max(at[4], at[6]), max(at[5], at[7]), mark.InJSON})
	}
	for _, at := range formField.FindAllStringSubmatchIndex(text, -1) {
		all = append(all, field{text[at[2]:at[3]], text, at[4], at[5], mark.InQuery})
	}
	return all
}

// An input is a field of a request, with its declaration in the source.
type input struct {
	field
	declared routes.Field
}

func flatten(fields []routes.Field) (all []routes.Field) {
	for _, f := range fields {
		if f.Kind == routes.List && len(f.Fields) == 1 {
			f.Fields = slices.Clone(f.Fields)
			f.Fields[0].Name = f.Name
		} else {
			all = append(all, f)
		}
		all = append(all, flatten(f.Fields)...)
	}
	return all
}

// inputs returns the fields of a request, followed by the text fields of its route that it omits.
func (s *search) inputs(r web.Request) (all []input) {
	var route routes.Route
	if found := routes.Match(s.Routes, r.Method, r.Path); found != nil {
		route = *found
	}
	declared, text := flatten(slices.Concat(route.Fields, route.Query)), joined(&r)
	for _, f := range fieldsIn(text) {
		all = append(all, input{field: f})
		if i := slices.IndexFunc(declared, func(d routes.Field) bool { return strings.EqualFold(d.Name, f.name) }); i >= 0 {
			all[len(all)-1].declared = declared[i]
		}
	}
	add := func(d routes.Field, at int, before, after, escape string) {
		if d.Name != "" && (d.Kind == routes.Text || d.Kind == routes.UUID) && !slices.ContainsFunc(all, func(in input) bool { return strings.EqualFold(in.name, d.Name) }) {
			all = append(all, input{field{d.Name, text[:at] + before + after + text[at:], at + len(before), at + len(before), escape}, d})
		}
	}
	for _, d := range route.Fields {
		if members, isObject := strings.CutPrefix(r.Body, "{"); isObject && strings.TrimSpace(members) == "}" {
			add(d, len(text)-len(r.Body), strconv.Quote(d.Name)+`:"`, `"`, mark.InJSON)
		} else if isObject {
			add(d, len(text)-len(r.Body), strconv.Quote(d.Name)+`:"`, `",`, mark.InJSON)
		} else if route.Body == routes.Form {
			add(d, len(text)-1, "&"+d.Name+"=", "", mark.InQuery)
		}
	}
	for _, d := range route.Query {
		add(d, len(r.Path), map[bool]string{false: "?", true: "&"}[strings.Contains(r.Path, "?")]+d.Name+"=", "", mark.InQuery)
	}
	return all
}

// pathParameters returns the segments of a request's path for which its route has a parameter.
func (s *search) pathParameters(r web.Request) (all []field) {
	route := routes.Match(s.Routes, r.Method, r.Path)
	if route == nil {
		return nil
	}
	path, _, _ := strings.Cut(r.Path, "?")
	patterns, at := strings.Split(route.Path, "/"), 0
	for i, segment := range strings.Split(path, "/") {
		if i < len(patterns) && strings.HasPrefix(patterns[i], "{") {
			all = append(all, field{strings.Trim(patterns[i], "{}"), joined(&r), at, at + len(segment), ""})
		}
		at += len(segment) + 1
	}
	return all
}

// withHeader returns the value of a header, which it adds or replaces. The value follows prefix.
func withHeader(r web.Request, name, prefix string) field {
	others := ""
	for line := range strings.Lines(r.Header) {
		if known, _, _ := strings.Cut(line, ":"); !strings.EqualFold(known, name) {
			others += line
		}
	}
	r.Header = name + ": " + prefix + "\n" + others
	at := len(r.Path+"\x00"+name+": ") + len(prefix)
	return field{name, joined(&r), at, at, ""}
}

var separators = strings.NewReplacer("_", "", "-", "")

// fold returns a name in lower case, without word separators.
func fold(name string) string { return strings.ToLower(separators.Replace(name)) }
