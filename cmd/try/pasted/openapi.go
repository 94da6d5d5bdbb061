package pasted

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// methods are in the order in which they are tried: what is made first can then be changed.
var methods = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodGet}

// An operation of a description becomes one request.
type operation struct {
	*document
	draft
	own, item object // the operation and its path, as they are described
	route     string
}

// parseOpenAPI makes a request of each operation of OpenAPI 2 or 3, with the examples of the description or made-up values.
func parseOpenAPI(root object) (all web.Requests, err error) {
	d := &document{root: root}
	var operations []*operation
	paths := d.object(root["paths"])
	for _, route := range slices.Sorted(maps.Keys(paths)) {
		if strings.HasPrefix(route, "x-") {
			continue
		}
		item := d.object(paths[route])
		for _, method := range methods {
			if own := d.object(item[strings.ToLower(method)]); own != nil {
				o := &operation{document: d, draft: draft{method: method, literal: true}, own: own, item: item, route: route}
				if err := o.build(); err != nil {
					return nil, fmt.Errorf("%s %s: %w", method, route, err)
				}
				operations = append(operations, o)
			}
		}
	}
	if d.externalRef != "" {
		return nil, fmt.Errorf("it refers to another file, %s; bundle the description into one", d.externalRef)
	}
	if len(operations) == 0 {
		return nil, errors.New("there is no operation in it")
	}
	addAuthorization(operations)
	for _, o := range operations {
		all = append(all, WithType(o.request()))
	}
	return all, nil
}

// variable stands in a path: {id}, or :id as some write it for swag.
var variable = regexp.MustCompile(`\{[^}]*\}|/:\w+`)

func (o *operation) build() error {
	inPath, query := map[string]string{}, url.Values{}
	var form, bodies []object
	for _, p := range o.parameters() {
		name, required := asText(p["name"]), p["required"] == true
		switch place := p["in"]; {
		case place == "path":
			if text := strings.Join(texts(o.value(p)), ","); text != anyText {
				inPath[name] = url.PathEscape(text)
			}
		case place == "query" && required:
			addValue(query, name, o.value(p), p["explode"] != false && (o.root["swagger"] == nil || p["collectionFormat"] == "multi"))
		case place == "header" && required:
			o.add(name, strings.Join(texts(o.value(p)), ","))
		case place == "cookie" && required:
			o.addCookie(name + "=" + asText(o.value(p)))
		case place == "body":
			bodies = append(bodies, p)
		case place == "formData":
			form = append(form, p)
		case place != nil && place != "query" && place != "header" && place != "cookie" && place != "querystring":
			return fmt.Errorf("the parameter %s is in %q, which OpenAPI does not know", name, asText(place))
		}
	}
	route, _, _ := strings.Cut(o.route, "#")
	o.path = o.base() + variable.ReplaceAllStringFunc("/"+strings.TrimPrefix(route, "/"), func(found string) string {
		value := cmp.Or(inPath[strings.Trim(found, "{}/:")], "1")
		if found[0] == '/' {
			return "/" + value
		}
		return value
	})
	o.addQuery(query.Encode())
	switch {
	case slices.ContainsFunc(form, func(p object) bool { return p["type"] == "file" }):
		o.setContent(object{multipartType: asMembers(form)})
	case form != nil:
		o.setContent(o.consumed(asMembers(form), "form", formType))
	case len(bodies) == 1:
		o.setContent(o.consumed(bodies[0], "", "*/*"))
	case bodies != nil: // swag lets people write a parameter for each member
		o.setContent(o.consumed(asMembers(bodies), "", "*/*"))
	default:
		o.setContent(o.object(o.object(o.own["requestBody"])["content"]))
	}
	return nil
}

// parameters are those of the operation, and those of its path that it does not replace.
func (o *operation) parameters() []object {
	own := o.objects(o.own["parameters"])
	inherited := slices.DeleteFunc(o.objects(o.item["parameters"]), func(p object) bool {
		return slices.ContainsFunc(own, func(q object) bool {
			return asText(p["name"]) == asText(q["name"]) && asText(p["in"]) == asText(q["in"])
		})
	})
	return append(inherited, own...)
}

// base is the path before that of the operation.
func (o *operation) base() string {
	text := strings.TrimPrefix(asText(o.root["basePath"]), "{{.BasePath}}") // old versions of swag leave their template there
	if servers := slices.Concat(o.objects(o.own["servers"]), o.objects(o.item["servers"]), o.objects(o.root["servers"])); len(servers) > 0 {
		text = asText(servers[0]["url"])
		variables := asObject(servers[0]["variables"])
		for _, name := range slices.Sorted(maps.Keys(variables)) {
			text = strings.ReplaceAll(text, "{"+name+"}", asText(asObject(variables[name])["default"]))
		}
		if host := serverHost.FindString(text); host != "" {
			text = text[len(host):]
		}
	}
	return strings.TrimSuffix("/"+strings.Trim(strings.TrimPrefix(text, "."), "/"), "/")
}

// serverHost is the start of an address that is not relative. Some leave the scheme out.
var serverHost = regexp.MustCompile(`^(?:(?:[^/]*:)?//[^/]*|[^/.][^/]*[.:][^/]*|localhost\b|\{[^/]*)`)

// value is the example of a parameter or a body, or else one that its schema allows.
func (o *operation) value(of object) any {
	if example := firstNonNil(of["example"], of["x-example"]); example != nil {
		return example
	}
	named := asObject(of["examples"])
	for _, name := range slices.Sorted(maps.Keys(named)) {
		if example := o.object(named[name])["value"]; example != nil {
			return example
		}
	}
	if content := asObject(of["content"]); len(content) > 0 {
		return asJSON(o.value(asObject(content[slices.Min(slices.Collect(maps.Keys(content)))])))
	}
	s := sampler{document: o.document, creates: o.method == http.MethodPost}
	return s.sample(firstNonNil(of["schema"], of), asText(of["name"]), 0) // OpenAPI 2 has the schema in the parameter
}

// firstNonNil is the first value that is not nil.
func firstNonNil(a, b any) any {
	if a != nil {
		return a
	}
	return b
}

// texts are the elements of a list, or the one value.
func texts(value any) (all []string) {
	list, several := value.([]any)
	if !several {
		return []string{asText(value)}
	}
	for _, element := range list {
		all = append(all, asText(element))
	}
	return all
}

// addValue adds a parameter to a query. Exploded, a list repeats its name, and an object gives its members.
func addValue(query url.Values, name string, value any, explode bool) {
	switch members := asObject(value); {
	case !explode:
		query.Set(name, strings.Join(texts(value), ","))
	case members == nil:
		query[name] = texts(value)
	default:
		for name, member := range members {
			query[name] = texts(member)
		}
	}
}

// consumed is a body of OpenAPI 2 as OpenAPI 3 describes it, with the media types that contain a word.
func (o *operation) consumed(body object, word, otherwise string) object {
	content := object{}
	for _, kind := range asList(firstNonNil(o.own["consumes"], o.root["consumes"])) {
		if strings.Contains(asText(kind), word) {
			content[asText(kind)] = body
		}
	}
	if len(content) == 0 {
		content[otherwise] = body
	}
	return content
}

// asMembers describes an object that has a member for each parameter.
func asMembers(parameters []object) object {
	properties := object{}
	for _, p := range parameters {
		properties[asText(p["name"])] = firstNonNil(p["schema"], p)
	}
	return object{"schema": object{"properties": properties}}
}

// preferred are parts of the names of media types, the best first.
var preferred = []string{jsonType, "merge-patch", "json", "*/*", formType, multipartType, "text/", ""}

// setContent makes the body, in the best of its media types.
func (o *operation) setContent(content object) {
	if len(content) == 0 || o.method == http.MethodGet {
		return
	}
	rank := func(kind string) int {
		return slices.IndexFunc(preferred, func(part string) bool { return strings.Contains(kind, part) })
	}
	kind := slices.MinFunc(slices.Sorted(maps.Keys(content)), func(a, b string) int { return rank(a) - rank(b) })
	media := o.object(content[kind])
	value := o.value(media)
	text, isText := value.(string)
	members := asObject(value)
	switch {
	case strings.HasPrefix(kind, multipartType):
		o.setMultipart(o.fields(members, media["schema"]))
		return
	case strings.HasPrefix(kind, formType) && !isText:
		form := url.Values{}
		addValue(form, "", members, true)
		text = form.Encode()
	case !isText:
		text = asJSON(value)
		if !strings.Contains(kind, "json") || strings.Contains(kind, "*") {
			kind = jsonType
		}
	case strings.Contains(kind, "json") && (!startOfJSON.MatchString(text) || !json.Valid([]byte(text))):
		text = asJSON(text)
	}
	if o.body = text; !strings.Contains(kind, "*") {
		o.setDefault("Content-Type", kind)
	}
}

// fields are the members of a form. Those that the schema calls binary are files.
func (o *operation) fields(members object, schema any) (all []field) {
	s := sampler{document: o.document}
	properties := asObject(s.flatten(schema, 0)["properties"])
	for _, name := range slices.Sorted(maps.Keys(members)) {
		property := s.flatten(properties[name], 0)
		if property["items"] != nil {
			property = s.flatten(property["items"], 0)
		}
		f := field{name: name}
		if property["type"] == "file" || property["format"] == "binary" || property["contentMediaType"] != nil {
			f.file = "file.txt"
		}
		for _, f.value = range texts(members[name]) {
			all = append(all, f)
		}
	}
	return all
}
