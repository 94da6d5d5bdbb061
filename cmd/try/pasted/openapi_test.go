package pasted

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

func TestOpenAPI(t *testing.T) {
	all, err := file(`openapi: 3.0.3
servers: [{url: "https://example.com/v1/"}]
paths:
  /notes:
    get:
      parameters: [{name: page, in: query, required: true, schema: {type: integer}}, {name: x, in: query}]
    post:
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/Note"}}
  /notes/{id}:
    parameters: [{name: id, in: path, required: true, schema: {type: string}}]
    delete: {}
components:
  schemas:
    Note:
      allOf: [{$ref: "#/components/schemas/Base"}]
      properties:
        text: {type: string}
        tags: {type: array, items: {type: string, enum: [a, b]}}
        next: {$ref: "#/components/schemas/Base"}
    Base:
      type: object
      properties: {id: {type: string, readOnly: true}, at: {type: string, format: date}}
`)
	want := web.Requests{
		{Method: "POST", Path: "/v1/notes", Body: `{"at":"2026-01-02","next":{"at":"2026-01-02"},"tags":["a"],"text":"text"}`, Header: "Content-Type: application/json\n"},
		{Method: "GET", Path: "/v1/notes?page=1"},
		{Method: "DELETE", Path: "/v1/notes/1"},
	}
	if err != nil || !slices.Equal(all, want) {
		t.Errorf("%+v %v", all, err)
	}
	all, err = file(`{"swagger":"2.0","basePath":"/v1","paths":{"/a":{"put":{"parameters":[{"in":"body","name":"b","schema":{"type":"object","properties":{"c":{"type":"string"}}}}]}}}}`)
	want = web.Requests{{Method: "PUT", Path: "/v1/a", Body: `{"c":"text"}`, Header: "Content-Type: application/json\n"}}
	if err != nil || !slices.Equal(all, want) {
		t.Errorf("%+v %v", all, err)
	}
}
