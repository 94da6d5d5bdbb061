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

// methodOrder lists the HTTP methods in the order in which their requests are sent, so that a resource is created
// before it is changed.
var methodOrder = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodGet}

// openAPIOperation is an OpenAPI operation. It becomes one request.
type openAPIOperation struct {
	*document
	rawRequest
	spec, item jsonObject // the Operation Object and its Path Item Object
	route      string
}

// parseOpenAPI returns one request per operation of an OpenAPI 2 or 3 description, using its examples or generated
// values.
func parseOpenAPI(root jsonObject) (all web.Requests, err error) {
	d := &document{root: root}
	var operations []*openAPIOperation
	paths := d.resolveObject(root["paths"])
	for _, route := range slices.Sorted(maps.Keys(paths)) {
		if strings.HasPrefix(route, "x-") {
			continue
		}
		item := d.resolveObject(paths[route])
		for _, method := range methodOrder {
			if own := d.resolveObject(item[strings.ToLower(method)]); own != nil {
				o := &openAPIOperation{document: d, rawRequest: rawRequest{method: method, literal: true}, spec: own, item: item, route: route}
				if err := o.buildRequest(); err != nil {
					return nil, fmt.Errorf("%s %s: %w", method, route, err)
				}
				operations = append(operations, o)
			}
		}
	}
	if d.externalRef != "" {
		return nil, fmt.Errorf("references to other files are not supported (%s); bundle the OpenAPI description into one file", d.externalRef)
	}
	if len(operations) == 0 {
		return nil, errors.New("the OpenAPI description contains no operations")
	}
	addAuthorization(operations)
	for _, o := range operations {
		all = append(all, WithJSONContentType(o.toRequest()))
	}
	return all, nil
}

// pathParameter matches a path parameter: {id}, or :id as in some descriptions that the swag tool generates.
var pathParameter = regexp.MustCompile(`\{[^}]*\}|/:\w+`)

func (o *openAPIOperation) buildRequest() error {
	inPath, query := map[string]string{}, url.Values{}
	var form, bodies []jsonObject
	for _, p := range o.parameters() {
		name, required := asStringOrJSON(p["name"]), p["required"] == true
		switch place := p["in"]; {
		case place == "path":
			if text := strings.Join(asStrings(o.exampleValue(p)), ","); text != defaultText {
				inPath[name] = url.PathEscape(text)
			}
		case place == "query" && required:
			addQueryValue(query, name, o.exampleValue(p), p["explode"] != false && (o.root["swagger"] == nil || p["collectionFormat"] == "multi"))
		case place == "header" && required:
			o.addHeader(name, strings.Join(asStrings(o.exampleValue(p)), ","))
		case place == "cookie" && required:
			o.addCookie(name + "=" + asStringOrJSON(o.exampleValue(p)))
		case place == "body":
			bodies = append(bodies, p)
		case place == "formData":
			form = append(form, p)
		case place != nil && place != "query" && place != "header" && place != "cookie" && place != "querystring":
			return fmt.Errorf("OpenAPI parameter %s has an invalid location in its \"in\" field: %q", name, asStringOrJSON(place))
		}
	}
	route, _, _ := strings.Cut(o.route, "#")
	o.path = o.basePath() + pathParameter.ReplaceAllStringFunc("/"+strings.TrimPrefix(route, "/"), func(found string) string {
		value := cmp.Or(inPath[strings.Trim(found, "{}/:")], "1")
		if found[0] == '/' {
			return "/" + value
		}
		return value
	})
	o.addQuery(query.Encode())
	switch {
	case slices.ContainsFunc(form, func(p jsonObject) bool { return p["type"] == "file" }):
		o.setBodyFromContent(jsonObject{multipartType: bodyFromParameters(form)})
	case form != nil:
		o.setBodyFromContent(o.openAPI2BodyToContentMap(bodyFromParameters(form), "form", formType))
	case len(bodies) == 1:
		o.setBodyFromContent(o.openAPI2BodyToContentMap(bodies[0], "", "*/*"))
	case bodies != nil: // swag allows one body parameter per field
		o.setBodyFromContent(o.openAPI2BodyToContentMap(bodyFromParameters(bodies), "", "*/*"))
	default:
		o.setBodyFromContent(o.resolveObject(o.resolveObject(o.spec["requestBody"])["content"]))
	}
	return nil
}

// parameters returns the parameters of an OpenAPI operation, including those that it inherits from its path item and
// does not override.
func (o *openAPIOperation) parameters() []jsonObject {
	own := o.resolveObjects(o.spec["parameters"])
	inherited := slices.DeleteFunc(o.resolveObjects(o.item["parameters"]), func(p jsonObject) bool {
		return slices.ContainsFunc(own, func(q jsonObject) bool {
			return asStringOrJSON(p["name"]) == asStringOrJSON(q["name"]) && asStringOrJSON(p["in"]) == asStringOrJSON(q["in"])
		})
	})
	return append(inherited, own...)
}

// basePath returns the prefix of the operation's path, from the description's basePath or server URL.
func (o *openAPIOperation) basePath() string {
	text := strings.TrimPrefix(asStringOrJSON(o.root["basePath"]), "{{.BasePath}}") // old versions of swag leave their template there
	if servers := slices.Concat(o.resolveObjects(o.spec["servers"]), o.resolveObjects(o.item["servers"]), o.resolveObjects(o.root["servers"])); len(servers) > 0 {
		text = asStringOrJSON(servers[0]["url"])
		variables := asObject(servers[0]["variables"])
		for _, name := range slices.Sorted(maps.Keys(variables)) {
			text = strings.ReplaceAll(text, "{"+name+"}", asStringOrJSON(asObject(variables[name])["default"]))
		}
		text = strings.TrimPrefix(text, serverHost.FindString(text))
	}
	return strings.TrimSuffix("/"+strings.Trim(strings.TrimPrefix(text, "."), "/"), "/")
}

// serverHost matches the scheme and host of an absolute URL. Some descriptions omit the scheme.
var serverHost = regexp.MustCompile(`^(?:(?:[^/]*:)?//[^/]*|[^/.][^/]*[.:][^/]*|localhost\b|\{[^/]*)`)

// exampleValue returns the example of a parameter or a body or, if it has none, a value that satisfies its schema.
func (o *openAPIOperation) exampleValue(parameter jsonObject) any {
	if example := cmp.Or[any](parameter["example"], parameter["x-example"]); example != nil {
		return example
	}
	named := asObject(parameter["examples"])
	for _, name := range slices.Sorted(maps.Keys(named)) {
		if example := o.resolveObject(named[name])["value"]; example != nil {
			return example
		}
	}
	if content := asObject(parameter["content"]); len(content) > 0 {
		return asJSON(o.exampleValue(asObject(content[slices.Min(slices.Collect(maps.Keys(content)))])))
	}
	s := schemaSampler{document: o.document, creates: o.method == http.MethodPost}
	return s.sampleValue(cmp.Or[any](parameter["schema"], parameter), asStringOrJSON(parameter["name"]), 0) // OpenAPI 2 has the schema in the parameter
}

// asStrings returns the elements of a list, or a single value, as strings.
func asStrings(value any) (all []string) {
	list, several := value.([]any)
	if !several {
		return []string{asStringOrJSON(value)}
	}
	for _, element := range list {
		all = append(all, asStringOrJSON(element))
	}
	return all
}

// addQueryValue adds a parameter to query. If explode (the OpenAPI option of that name) is true, each element of a list
// and each member of an object becomes a separate parameter.
func addQueryValue(query url.Values, name string, value any, explode bool) {
	switch members := asObject(value); {
	case !explode:
		query.Set(name, strings.Join(asStrings(value), ","))
	case members == nil:
		query[name] = asStrings(value)
	default:
		for name, member := range members {
			query[name] = asStrings(member)
		}
	}
}

// openAPI2BodyToContentMap converts an OpenAPI 2 body to an OpenAPI 3 content map. Its keys are the media types under
// "consumes" that contain substring, or defaultType if there are none.
func (o *openAPIOperation) openAPI2BodyToContentMap(body jsonObject, substring, defaultType string) jsonObject {
	content := jsonObject{}
	for _, kind := range asList(cmp.Or[any](o.spec["consumes"], o.root["consumes"])) {
		if strings.Contains(asStringOrJSON(kind), substring) {
			content[asStringOrJSON(kind)] = body
		}
	}
	if len(content) == 0 {
		content[defaultType] = body
	}
	return content
}

// bodyFromParameters returns an OpenAPI body definition for an object that has one property for each parameter.
func bodyFromParameters(parameters []jsonObject) jsonObject {
	properties := jsonObject{}
	for _, p := range parameters {
		properties[asStringOrJSON(p["name"])] = cmp.Or[any](p["schema"], p)
	}
	return jsonObject{"schema": jsonObject{"properties": properties}}
}

// preferredMediaTypes lists substrings of media types, in order of preference.
var preferredMediaTypes = []string{jsonType, "merge-patch", "json", "*/*", formType, multipartType, "text/", ""}

// setBodyFromContent generates the body in the most preferred media type of content.
func (o *openAPIOperation) setBodyFromContent(content jsonObject) {
	if len(content) == 0 || o.method == http.MethodGet {
		return
	}
	rank := func(kind string) int {
		return slices.IndexFunc(preferredMediaTypes, func(part string) bool { return strings.Contains(kind, part) })
	}
	kind := slices.MinFunc(slices.Sorted(maps.Keys(content)), func(a, b string) int { return rank(a) - rank(b) })
	media := o.resolveObject(content[kind])
	value := o.exampleValue(media)
	text, isText := value.(string)
	members := asObject(value)
	switch {
	case strings.HasPrefix(kind, multipartType):
		o.setMultipart(o.formFields(members, media["schema"]))
		return
	case strings.HasPrefix(kind, formType) && !isText:
		form := url.Values{}
		addQueryValue(form, "", members, true)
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
		o.setDefaultHeader("Content-Type", kind)
	}
}

// formFields converts the members of a JSON object to form fields. Members that the schema marks as binary become file
// uploads.
func (o *openAPIOperation) formFields(members jsonObject, schema any) (all []formField) {
	s := schemaSampler{document: o.document}
	properties := asObject(s.flattenSchema(schema, 0)["properties"])
	for _, name := range slices.Sorted(maps.Keys(members)) {
		property := s.flattenSchema(properties[name], 0)
		if property["items"] != nil {
			property = s.flattenSchema(property["items"], 0)
		}
		f := formField{name: name}
		if property["type"] == "file" || property["format"] == "binary" || property["contentMediaType"] != nil {
			f.file = "file.txt"
		}
		for _, f.value = range asStrings(members[name]) {
			all = append(all, f)
		}
	}
	return all
}
