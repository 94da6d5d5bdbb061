package httpnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// specObject is an object of openapi.yaml, with its references resolved.
type specObject map[string]any

func loadSpec(t *testing.T) specObject {
	t.Helper()
	var root map[string]any
	if err := yaml.Unmarshal([]byte(openAPI), &root); err != nil {
		t.Fatal(err)
	}
	var resolve func(any) any
	resolve = func(v any) any {
		switch v := v.(type) {
		case []any:
			for i := range v {
				v[i] = resolve(v[i])
			}
		case map[string]any:
			if ref, ok := v["$ref"].(string); ok {
				target := specObject(root).at(strings.Split(ref, "/")[1:]...)
				if target == nil {
					t.Fatalf("%s names nothing", ref)
				}
				return map[string]any(target)
			}
			for name := range v {
				v[name] = resolve(v[name])
			}
		}
		return v
	}
	resolve(root)
	return root
}

// at returns the object at a path, or nil.
func (d specObject) at(path ...string) specObject {
	for _, name := range path {
		d, _ = d[name].(map[string]any)
	}
	return d
}

func (d specObject) names() []string { return slices.Sorted(maps.Keys(d)) }

func (d specObject) text(name string) string {
	text, _ := d[name].(string)
	return text
}

func (d specObject) list(name string) (objects []specObject) {
	items, _ := d[name].([]any)
	for _, item := range items {
		objects = append(objects, item.(map[string]any))
	}
	return objects
}

// texts returns a field that is a string or a list of strings.
func (d specObject) texts(name string) (texts []string) {
	if text, ok := d[name].(string); ok {
		return []string{text}
	}
	items, _ := d[name].([]any)
	for _, item := range items {
		texts = append(texts, item.(string))
	}
	return texts
}

type specOperation struct {
	specObject
	method, path string
	parameters   []specObject // including those of its path
}

func (o *specOperation) name() string { return o.method + " " + o.path }

func (d specObject) operations() (all []*specOperation) {
	for _, path := range d.at("paths").names() {
		item := d.at("paths", path)
		for _, method := range item.names() {
			if o := item.at(method); o != nil {
				parameters := slices.Concat(item.list("parameters"), o.list("parameters"))
				all = append(all, &specOperation{o, strings.ToUpper(method), path, parameters})
			}
		}
	}
	return all
}

// fitsText validates JSON text against a schema. Unlike JSON Schema, it rejects unknown fields. The description can
// thus stay open for later releases, and is still checked to be complete for this one.
func (d specObject) fitsText(text []byte) error {
	var value any
	if err := json.Unmarshal(text, &value); err != nil {
		return err
	}
	return d.fits(value)
}

func (d specObject) fits(value any) error {
	for _, keyword := range d.names() {
		if err := d.obeys(keyword, value); err != nil {
			return err
		}
	}
	return nil
}

// obeys checks one keyword. An unknown keyword is an error, so that none goes unchecked.
func (d specObject) obeys(keyword string, value any) (err error) {
	text, _ := value.(string)
	object, _ := value.(map[string]any)
	holds := true
	switch keyword {
	case "description":
	case "type":
		holds = slices.ContainsFunc(d.texts(keyword), func(name string) bool { return hasType(value, name) })
	case "const":
		holds = value == d[keyword]
	case "enum":
		holds = slices.Contains(d.texts(keyword), text)
	case "pattern":
		holds = regexp.MustCompile(d.text(keyword)).MatchString(text)
	case "format":
		_, err = time.Parse(time.RFC3339, text) // the only format used in responses
	case "required":
		holds = !slices.ContainsFunc(d.texts(keyword), func(name string) bool { _, ok := object[name]; return !ok })
	case "oneOf":
		holds = len(slices.DeleteFunc(d.list(keyword), func(s specObject) bool { return s.fits(value) != nil })) == 1
	case "items":
		items, _ := value.([]any)
		for _, item := range items {
			err = errors.Join(err, d.at(keyword).fits(item))
		}
	case "additionalProperties":
		for _, field := range object {
			err = errors.Join(err, d.at(keyword).fits(field))
		}
	case "properties":
		for name, field := range object {
			if schema := d.at(keyword, name); schema == nil {
				return fmt.Errorf("the field %s is not described", name)
			} else if err := schema.fits(field); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	default:
		return fmt.Errorf("this test does not know the keyword %s", keyword)
	}
	if !holds {
		return fmt.Errorf("%.100s violates %s: %v", fmt.Sprint(value), keyword, d[keyword])
	}
	return err
}

func hasType(value any, name string) bool {
	switch value := value.(type) {
	case bool:
		return name == "boolean"
	case float64:
		return name == "number" || name == "integer" && value == math.Trunc(value)
	case string:
		return name == "string"
	case []any:
		return name == "array"
	case map[string]any:
		return name == "object"
	default:
		return name == "null"
	}
}

func TestSchemasRefuse(t *testing.T) {
	schemas := loadSpec(t).at("components", "schemas")
	for _, row := range [][3]string{
		{"Event", `{}`, "required"},
		{"Event", `{"entries":[],"other":1}`, "other is not described"},
		{"Event", `{"entries":[],"age-ms":0.5}`, "type"},
		{"Event", `{"entries":[{"key":{"url":"a","b":1}}]}`, "oneOf"},
		{"Event", `{"entries":[{"key":"a","expires":"soon"}]}`, "parsing time"},
		{"Token", `"a b"`, "pattern"},
		{"Code", `"late"`, "enum"},
		{"Deleted", `{"doesExist":false}`, "const"},
		{"Status", `{"have":{"1":"2"}}`, "type"},
	} {
		if err := schemas.at(row[0]).fitsText([]byte(row[1])); err == nil || !strings.Contains(err.Error(), row[2]) {
			t.Errorf("%s as %s: %v, want %s", row[1], row[0], err, row[2])
		}
	}
}
