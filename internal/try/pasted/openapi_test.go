package pasted

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const description = `# of notes
openapi: 3.1.0
servers: [{url: "https://{region}.example.com/{version}/", variables: {region: {default: eu}, version: {default: v1}}}]
security: [{bearer: []}]
paths:
  x-note: {get: {}}
  /notes:
    get:
      parameters:
        - {name: page, in: query, required: true, schema: {type: [integer, "null"], minimum: 2}}
        - {name: tag, in: query, required: true, example: [a, b]}
        - {name: x, in: query}
        - {name: X-Day, in: header, required: true, examples: {first: {value: 2026-03-04}}}
    post:
      requestBody:
        content:
          application/xml: {}
          application/json: {examples: {a: {$ref: "#/components/examples/a~1b"}}}
  /notes/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    put: &open
      security: []
      parameters: [{name: id, in: path, required: true, example: "a b"}]
      requestBody: {content: {"*/*": {schema: {properties: {id: {type: integer}}}}}}
    patch:
      <<: *open
      servers: [{url: /v2}]
    delete: {}
  /token:
    post:
      security: []
      requestBody: {content: {application/x-www-form-urlencoded: {schema: {properties: {username: {type: string}}}}}}
      responses:
        200: {content: {application/json: {schema: {properties: {access_token: {type: string}}}}}}
components:
  securitySchemes: {bearer: {type: http, scheme: bearer}}
  examples: {a/b: {value: {text: "<$value>", big: 12345678901234567890}}}
`

func TestOpenAPI(t *testing.T) {
	const token = "Authorization: Bearer $access_token\n"
	wantFile(t, description,
		web.Request{Method: "POST", Path: "/v1/token", Header: isForm, Body: "username=text"},
		web.Request{Method: "POST", Path: "/v1/notes", Header: isJSON + token, Body: `{"big":12345678901234567890,"text":"<\u0024value>"}`},
		web.Request{Method: "GET", Path: "/v1/notes?page=2&tag=a&tag=b", Header: "X-Day: 2026-03-04\n" + token},
		web.Request{Method: "PUT", Path: "/v1/notes/a%20b", Header: isJSON, Body: `{"id":1}`},
		web.Request{Method: "PATCH", Path: "/v2/notes/a%20b", Header: isJSON, Body: `{"id":1}`},
		web.Request{Method: "DELETE", Path: "/v1/notes/1", Header: token})
}

const swagger = `{"swagger": "2.0", "info": {"title": "\ud83d\ude00"}, "basePath": "/v1", "paths": {
	"/a/:id": {
		"post": {"parameters": [{"in": "formData", "name": "b", "type": "integer"}, {"in": "formData", "name": "email", "type": "string"}]},
		"put": {"parameters": [{"in": "body", "name": "b", "schema": {"type": "object", "properties": {"c": {"type": "string"}}}}]},
		"patch": {"parameters": [{"in": "body", "name": "b", "schema": {"type": "boolean"}}, {"in": "body", "name": "c", "schema": {"type": "string"}}]},
		"get": {"parameters": [{"in": "query", "name": "b", "required": true, "type": "array", "minItems": 2, "items": {"type": "integer"}}]}}}}`

func TestSwagger(t *testing.T) {
	wantFile(t, swagger,
		web.Request{Method: "POST", Path: "/v1/a/1", Header: isForm, Body: "b=1&email=a%40example.com"},
		web.Request{Method: "PUT", Path: "/v1/a/1", Header: isJSON, Body: `{"c":"text"}`},
		web.Request{Method: "PATCH", Path: "/v1/a/1", Header: isJSON, Body: `{"b":true,"c":"text"}`},
		web.Request{Method: "GET", Path: "/v1/a/1?b=1%2C1"})
}

func TestDescribedUpload(t *testing.T) {
	for _, text := range []string{
		"swagger: '2.0'\npaths: {/a: {post: {parameters: [{in: formData, name: a, type: file}, {in: formData, name: b, type: integer}]}}}",
		"openapi: 3.0.0\npaths: {/a: {post: {requestBody: {content: {multipart/form-data: {schema: {properties: {a: {format: binary}, b: {type: integer}}}}}}}}}",
	} {
		all, err := ParseFile([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := partsOf(t, all[0]); !slices.Equal(got, []string{"a|file.txt|text/plain|text", "b|||1"}) {
			t.Errorf("%q", got)
		}
	}
}

func TestServers(t *testing.T) {
	for server, want := range map[string]string{
		"/": "/a", "/api/": "/api/a", "api/v1": "/api/v1/a", "./api": "/api/a", "//x/api": "/api/a", "http://x:1": "/a",
		"localhost:8080/api": "/api/a", "{scheme}://x/api": "/api/a", "{host}/api": "/api/a",
	} {
		wantFile(t, "openapi: 3.0.0\nservers: [{url: '"+server+"'}]\npaths: {/a: {get: {}}}", web.Request{Method: "GET", Path: want})
	}
}

// schemas is a description with a %s in place of the body's schema.
const schemas = `openapi: 3.1.0
S:
  Base: {properties: {id: {type: integer}, at: {type: string, format: date, readOnly: true}, kind: {type: string}}}
  Cat: {allOf: [{$ref: "#/S/Base"}, {properties: {lives: {type: integer}}}]}
  Tree: {properties: {name: {}, parent: {anyOf: [{$ref: "#/S/Tree"}, {type: "null"}]}, children: {type: array, items: {$ref: "#/S/Tree"}}}}
  Loop: {$ref: "#/S/Loop"}
  Part: {allOf: [{$ref: "#/S/Part"}], properties: {a: {type: boolean}}}
paths: {/a: {post: {requestBody: {content: {application/json: {schema: %s}}}}}}
`

func TestSchemas(t *testing.T) {
	for _, test := range [][2]string{
		{`{type: ["null", integer]}`, `1`},
		{`{anyOf: [{type: "null"}, {type: string, format: uuid}], default: null}`, `"00000000-0000-4000-8000-000000000001"`},
		{`{enum: [null, b]}`, `"b"`},
		{`{examples: [false]}`, `false`},
		{`{type: integer, exclusiveMinimum: 10, multipleOf: 4}`, `12`},
		{`{type: integer, minimum: 5, exclusiveMinimum: true}`, `6`},
		{`{type: number, exclusiveMinimum: 0, exclusiveMaximum: 1}`, `0.5`},
		{`{type: integer, maximum: -3}`, `-3`},
		{`{minLength: 6}`, `"textxx"`},
		{`{maxLength: 2}`, `"te"`},
		{`{pattern: '^[A-Z]{2}-\d+$', minLength: 5}`, `"AA-11"`},
		{`{additionalProperties: {type: integer}}`, `{"key":1}`},
		{`{$ref: "#/S/Cat"}`, `{"kind":"text","lives":1}`},
		{`{$ref: "#/S/Base", required: [id]}`, `{"id":1,"kind":"text"}`},
		{`{oneOf: [{$ref: "#/S/Cat"}], discriminator: {propertyName: kind, mapping: {cat: "#/S/Cat"}}}`, `{"kind":"cat","lives":1}`},
		{`{$ref: "#/S/Tree"}`, `{"children":[],"name":"text"}`},
		{`{$ref: "#/S/Part"}`, `{"a":true}`},
		{`{properties: {a: {$ref: "#/S/Loop"}}}`, `{"a":"text"}`},
	} {
		wantFile(t, fmt.Sprintf(schemas, test[0]), web.Request{Method: "POST", Path: "/a", Header: isJSON, Body: test[1]})
	}
}

// TestDenseSchemas checks that the body stays small for 30 schemas that all require each other.
func TestDenseSchemas(t *testing.T) {
	var names, members []string
	for i := range 30 {
		names = append(names, fmt.Sprint("s", i))
		members = append(members, fmt.Sprintf(`s%d: {$ref: "#/s%d"}`, i, i))
	}
	text := fmt.Sprintf(schemas, `{$ref: "#/s0"}`)
	for _, name := range names {
		text += fmt.Sprintf("%s: {required: [%s], properties: {%s}}\n", name, strings.Join(names, ","), strings.Join(members, ","))
	}
	if all, err := ParseFile([]byte(text)); err != nil || len(all[0].Body) > 100_000 {
		t.Error(len(all), err)
	}
}
