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

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// object is a part of a description, whose members are as the document has them.
type object = map[string]any

// openAPI is a description of an HTTP API: OpenAPI 3, or Swagger 2, in JSON or YAML.
type openAPI struct{ root object }

// isOpenAPI tells whether a text begins like such a description: with a member that names the version.
func isOpenAPI(text string) bool {
	var head struct{ OpenAPI, Swagger string }
	return yaml.Unmarshal([]byte(text), &head) == nil && head.OpenAPI+head.Swagger != ""
}

// parseOpenAPI makes a request of each operation that has a path, with the examples of the description or made-up values.
func parseOpenAPI(text string) (all web.Requests, err error) {
	var d openAPI
	if err := yaml.Unmarshal([]byte(text), &d.root); err != nil {
		return nil, fmt.Errorf("it is no OpenAPI description: %w", err)
	}
	paths := d.object(d.root["paths"])
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		item := d.object(paths[path])
		for _, method := range methods {
			if operation := d.object(item[strings.ToLower(method)]); operation != nil {
				parameters := slices.Concat(d.list(item["parameters"]), d.list(operation["parameters"]))
				all = append(all, d.request(method, d.base()+path, parameters, operation))
			}
		}
	}
	if len(all) == 0 {
		return nil, errors.New("there is no operation in it")
	}
	return all, nil
}

// base is the path before all others.
func (d *openAPI) base() string {
	text, _ := d.root["basePath"].(string)
	if servers := d.list(d.root["servers"]); len(servers) > 0 {
		address, _ := servers[0]["url"].(string)
		if u, err := url.Parse(address); err == nil {
			text = u.Path
		}
	}
	return strings.TrimSuffix(text, "/")
}

func (d *openAPI) request(method, path string, parameters []object, operation object) web.Request {
	r := web.Request{Method: method}
	query := url.Values{}
	var body any
	for _, p := range parameters {
		name, _ := p["name"].(string)
		schema := cmp.Or(d.schema(p["schema"]), &p) // Swagger has it in the parameter
		value := p["example"]
		if value == nil {
			value = d.sample(*schema, 0)
		}
		required, _ := p["required"].(bool)
		switch place, _ := p["in"].(string); {
		case place == "path":
			if value == "text" {
				value = 1
			}
			path = strings.ReplaceAll(path, "{"+name+"}", url.PathEscape(fmt.Sprint(value)))
		case place == "query" && required:
			query.Set(name, fmt.Sprint(value))
		case place == "header" && required:
			r.Header += fmt.Sprintf("%s: %v\n", name, value)
		case place == "body":
			body = value
		}
	}
	r.Path = placeholder.ReplaceAllString(path, "1")
	if len(query) > 0 {
		r.Path += "?" + query.Encode()
	}
	content := d.object(d.object(operation["requestBody"])["content"])
	for _, kind := range slices.Sorted(maps.Keys(content)) {
		if media := d.object(content[kind]); body == nil && (strings.Contains(kind, "json") || strings.HasPrefix(kind, "text/")) {
			if body = media["example"]; body == nil {
				body = d.sample(d.object(media["schema"]), 0)
			}
			r.Header += "Content-Type: " + kind + "\n"
		}
	}
	switch body := body.(type) {
	case nil:
	case string:
		r.Body = body
	default:
		text, _ := json.Marshal(body) // it came from YAML or from sample
		r.Body = string(text)
	}
	if method == http.MethodGet || method == http.MethodDelete {
		r.Body = ""
	}
	return WithType(r)
}

// schema is one that is there, or nil.
func (d *openAPI) schema(of any) *object {
	if o := d.object(of); o != nil {
		return &o
	}
	return nil
}

// deepest is how far objects within objects are filled in: some have themselves as members.
const deepest = 5

// sample is a value that a schema allows.
func (d *openAPI) sample(schema object, depth int) any {
	for _, name := range []string{"example", "default", "const"} {
		if value := schema[name]; value != nil {
			return value
		}
	}
	for _, name := range []string{"examples", "enum"} {
		if values, ok := schema[name].([]any); ok && len(values) > 0 {
			return values[0]
		}
	}
	if choices := slices.Concat(d.list(schema["oneOf"]), d.list(schema["anyOf"])); len(choices) > 0 {
		return d.sample(choices[0], depth)
	}
	whole := object{}
	for _, part := range append(d.list(schema["allOf"]), schema) {
		for name, of := range d.object(part["properties"]) {
			if readOnly, _ := d.object(of)["readOnly"].(bool); !readOnly && depth < deepest {
				whole[name] = d.sample(d.object(of), depth+1)
			}
		}
	}
	kind, _ := schema["type"].(string)
	format, _ := schema["format"].(string)
	switch {
	case kind == "integer" || kind == "number":
		return 1
	case kind == "boolean":
		return true
	case kind == "array":
		if depth >= deepest {
			return []any{}
		}
		return []any{d.sample(d.object(schema["items"]), depth+1)}
	case kind == "string":
		return cmp.Or(formats[format], "text")
	case kind == "object" || len(whole) > 0:
		return whole
	}
	return "text"
}

// formats are texts that pass for what a format asks.
var formats = map[string]string{
	"date-time": "2026-01-02T15:04:05Z", "date": "2026-01-02", "email": "a@example.com", "uri": "http://example.com/",
	"uuid": "00000000-0000-4000-8000-000000000001",
}

// object is a part of the description, wherever it stands.
func (d *openAPI) object(of any) object {
	o, _ := of.(object)
	for range deepest { // a reference may lead to another one
		reference, refers := o["$ref"].(string)
		path, inside := strings.CutPrefix(reference, "#/")
		if !refers || !inside {
			return o
		}
		var at any = d.root
		for name := range strings.SplitSeq(path, "/") {
			members, _ := at.(object)
			at = members[strings.NewReplacer("~1", "/", "~0", "~").Replace(name)]
		}
		o, _ = at.(object)
	}
	return nil
}

func (d *openAPI) list(of any) (all []object) {
	parts, _ := of.([]any)
	for _, part := range parts {
		if o := d.object(part); o != nil {
			all = append(all, o)
		}
	}
	return all
}

// methods are in the order in which they are tried: what is made first can then be changed.
var methods = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodGet}

var placeholder = regexp.MustCompile(`\{[^}]*\}`)
