package pasted

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// object is a JSON or YAML object. Its values are object, []any, string, json.Number, bool or nil.
type object = map[string]any

var (
	versionLine = regexp.MustCompile(`(?m)^["']?(?:openapi|swagger)["']? *:`)
	fence       = regexp.MustCompile("\\A```\\w*|\\n```\\s*\\z") // a Markdown fence around the whole text
)

func isDocument(text string) bool {
	return strings.IndexAny(skipBlank(text), "{[") == 0 || versionLine.MatchString(text)
}

func parseDocument(text string) (web.Requests, error) {
	tree, err := parseTree(fence.ReplaceAllString(text, ""))
	if err != nil {
		return nil, err
	}
	switch root := asObject(tree); {
	case root["openapi"] != nil || root["swagger"] != nil:
		return parseOpenAPI(root)
	case root["log"] != nil:
		return parseHAR(asList(asObject(root["log"])["entries"]))
	case root["info"] != nil && root["item"] != nil:
		return nil, errors.New("collections from Postman are not supported; copy each request as cURL from its Code panel")
	case root["_type"] == "export":
		return nil, errors.New("the Insomnia format is not supported; export the requests as HAR")
	}
	return nil, errors.New(`the file is neither an HTTP archive (no "log" field) nor an OpenAPI description (no "openapi" or "swagger" field)`)
}

// parseTree parses text as JSON or, failing that, as YAML. JSON comes first because the YAML parser rejects some
// valid JSON, such as surrogate pairs.
func parseTree(text string) (tree any, err error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	notJSON := decoder.Decode(&tree)
	if notJSON == nil && strings.TrimSpace(text[decoder.InputOffset():]) == "" {
		return tree, nil
	}
	var node yaml.Node
	if err = yaml.Unmarshal([]byte(text), &node); err == nil {
		left := 10*len(text) + 10_000
		if tree = fromYAML(&node, &left, 0); left < 0 {
			return nil, errors.New("the YAML aliases expand to too many values")
		}
		return tree, nil
	}
	if strings.IndexAny(strings.TrimSpace(text), "{[") != 0 {
		return nil, err
	}
	if mistake, ok := errors.AsType[*json.SyntaxError](notJSON); ok {
		return nil, fmt.Errorf("invalid JSON at line %d: %w", lineAt(text, min(int(mistake.Offset), len(text))), notJSON)
	}
	return nil, errors.New("the JSON is truncated or followed by other text")
}

// fromYAML converts node to the values that the equivalent JSON would yield: dates and keys remain strings. left is
// the remaining node budget.
func fromYAML(node *yaml.Node, left *int, depth int) any {
	if *left--; *left < 0 || depth > 1000 {
		*left = -1
		return nil
	}
	if node.Alias != nil {
		return fromYAML(node.Alias, left, depth+1)
	}
	parts := make([]any, len(node.Content))
	for i, part := range node.Content {
		parts[i] = fromYAML(part, left, depth+1)
	}
	switch tag := node.ShortTag(); {
	case node.Kind == yaml.DocumentNode && len(parts) == 1:
		return parts[0]
	case node.Kind == yaml.SequenceNode:
		return parts
	case node.Kind == yaml.MappingNode:
		return mapping(node, parts)
	case tag == "!!null":
		return nil
	case tag == "!!bool":
		return strings.EqualFold(node.Value, "true")
	case (tag == "!!int" || tag == "!!float") && json.Valid([]byte(node.Value)):
		return json.Number(node.Value)
	}
	return node.Value
}

// mapping builds an object from a YAML mapping, including << merges.
func mapping(node *yaml.Node, parts []any) object {
	o := object{}
	for i := 0; i+1 < len(parts); i += 2 {
		if key := node.Content[i]; key.ShortTag() != "!!merge" {
			o[key.Value] = parts[i+1]
			continue
		}
		for _, merged := range append(asList(parts[i+1]), parts[i+1]) {
			fillIn(o, asObject(merged))
		}
	}
	return o
}

// fillIn copies the members of from that o does not have.
func fillIn(o, from object) {
	for name, value := range from {
		if _, has := o[name]; !has {
			o[name] = value
		}
	}
}

func asObject(of any) object {
	o, _ := of.(object)
	return o
}

func asList(of any) []any {
	list, _ := of.([]any)
	return list
}

// asText returns a string unchanged, "" for nil, and the JSON encoding of anything else.
func asText(of any) string {
	switch of := of.(type) {
	case nil:
		return ""
	case string:
		return of
	}
	return asJSON(of)
}

func asJSON(of any) string {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(of) // cannot fail: documents hold only JSON values
	return strings.TrimSuffix(b.String(), "\n")
}

// A document is a JSON or YAML document that may contain $ref references to its own parts.
type document struct {
	root        object
	externalRef string // the first reference to another file that was needed
}

// object returns of as an object, following references. Members next to a $ref override those of its target.
func (d *document) object(of any) object {
	o := asObject(of)
	for range 20 { // a reference may lead to another one, or to itself
		reference, refers := o["$ref"].(string)
		if !refers {
			return o
		}
		whole := object{}
		fillIn(whole, o)
		delete(whole, "$ref")
		fillIn(whole, asObject(d.at(reference)))
		o = whole
	}
	return nil
}

// at returns the value that a JSON pointer refers to.
func (d *document) at(reference string) (part any) {
	path, inside := strings.CutPrefix(reference, "#")
	if !inside {
		if d.externalRef == "" {
			d.externalRef = reference
		}
		return nil
	}
	if plain, err := url.PathUnescape(path); err == nil {
		path = plain
	}
	part = d.root
	for name := range strings.SplitSeq(strings.TrimPrefix(path, "/"), "/") {
		if i, err := strconv.Atoi(name); err == nil && i >= 0 && i < len(asList(part)) {
			part = asList(part)[i]
		} else {
			part = asObject(part)[strings.ReplaceAll(strings.ReplaceAll(name, "~1", "/"), "~0", "~")]
		}
	}
	return part
}

func (d *document) objects(of any) (all []object) {
	for _, part := range asList(of) {
		if o := d.object(part); o != nil {
			all = append(all, o)
		}
	}
	return all
}
