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

// methods lists the methods in the order in which they are tried, so that a resource is created before it is changed.
var methods = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodGet}

// An operation is an OpenAPI operation. It becomes one request.
type operation struct {
	*document
	draft
	own, item object // the Operation Object and its Path Item Object
	route     string
}

// parseOpenAPI returns one request per operation of an OpenAPI 2 or 3 description, using its examples or generated
// values.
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
		return nil, fmt.Errorf("references to other files are not supported (%s); bundle the description into one file", d.externalRef)
	}
	if len(operations) == 0 {
		return nil, errors.New("the description contains no operations")
	}
	addAuthorization(operations)
	for _, o := range operations {
		all = append(all, WithType(o.request()))
	}
	return all, nil
}

// variable matches a path parameter: {id}, or :id as some users of swag write it.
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
			return fmt.Errorf("parameter %s has the invalid location %q", name, asText(place))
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
	case bodies != nil: // swag allows one body parameter per field
		o.setContent(o.consumed(asMembers(bodies), "", "*/*"))
	default:
		o.setContent(o.object(o.object(o.own["requestBody"])["content"]))
	}
	return nil
}

// parameters returns the parameters of the operation, and those of its path item that it does not override.
func (o *operation) parameters() []object {
	own := o.objects(o.own["parameters"])
	inherited := slices.DeleteFunc(o.objects(o.item["parameters"]), func(p object) bool {
		return slices.ContainsFunc(own, func(q object) bool {
			return asText(p["name"]) == asText(q["name"]) && asText(p["in"]) == asText(q["in"])
		})
	})
	return append(inherited, own...)
}

// base returns the base path that precedes the operation's path.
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

// serverHost matches the scheme and host of an absolute URL. Some descriptions omit the scheme.
var serverHost = regexp.MustCompile(`^(?:(?:[^/]*:)?//[^/]*|[^/.][^/]*[.:][^/]*|localhost\b|\{[^/]*)`)

// value returns the example of a parameter or a body or, if it has none, a value that satisfies its schema.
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

// firstNonNil returns a, or b if a is nil.
func firstNonNil(a, b any) any {
	if a != nil {
		return a
	}
	return b
}

// texts returns the elements of a list, or a single value, as strings.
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

// addValue adds a parameter to query. With explode, a list repeats its name, and each member of an object becomes a
// parameter.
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

// consumed converts an OpenAPI 2 body to an OpenAPI 3 content map. It uses the consumed media types that contain
// word, or otherwise if there are none.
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

// preferred lists substrings of media types, in order of preference.
var preferred = []string{jsonType, "merge-patch", "json", "*/*", formType, multipartType, "text/", ""}

// setContent generates the body in the most preferred media type of content.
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

// fields converts members to form fields. Those that the schema marks as binary become files.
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
