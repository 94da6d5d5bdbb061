package pasted

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// jsonObject is a JSON or YAML object. Its values are jsonObject, []any, string, json.Number, bool or nil.
type jsonObject = map[string]any

var (
	versionLine   = regexp.MustCompile(`(?m)^["']?(?:openapi|swagger)["']? *:`)
	markdownFence = regexp.MustCompile("\\A```\\w*|\\n```\\s*\\z") // a Markdown fence around the whole text
)

func isJSONOrOpenAPI(text string) bool {
	return strings.IndexAny(skipBlanksAndComments(text), "{[") == 0 || versionLine.MatchString(text)
}

func parseHAROrOpenAPI(text string) (web.Requests, error) {
	tree, err := parseJSONOrYAML(markdownFence.ReplaceAllString(text, ""))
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

// parseJSONOrYAML parses text as JSON or, failing that, as YAML. JSON comes first because the YAML parser rejects some
// valid JSON, such as surrogate pairs.
func parseJSONOrYAML(text string) (tree any, err error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	notJSON := decoder.Decode(&tree)
	if notJSON == nil && strings.TrimSpace(text[decoder.InputOffset():]) == "" {
		return tree, nil
	}
	var node yaml.Node
	if err = yaml.Unmarshal([]byte(text), &node); err == nil {
		left := 10*len(text) + 10_000
		if tree = yamlToJSONValue(&node, &left, 0); left < 0 {
			return nil, errors.New("the YAML document is too large once its aliases (*name) are expanded")
		}
		return tree, nil
	}
	if strings.IndexAny(strings.TrimSpace(text), "{[") != 0 {
		return nil, err
	}
	if mistake, ok := errors.AsType[*json.SyntaxError](notJSON); ok {
		return nil, fmt.Errorf("invalid JSON at line %d: %w", lineNumberAt(text, min(int(mistake.Offset), len(text))), notJSON)
	}
	return nil, errors.New("the JSON is truncated or followed by other text")
}

// yamlToJSONValue converts node to the values that the equivalent JSON would yield, so dates and keys remain strings.
// budget is the number of nodes that may still be converted. It becomes negative if the document is too large.
func yamlToJSONValue(node *yaml.Node, budget *int, depth int) any {
	if *budget--; *budget < 0 || depth > 1000 {
		*budget = -1
		return nil
	}
	if node.Alias != nil {
		return yamlToJSONValue(node.Alias, budget, depth+1)
	}
	parts := make([]any, len(node.Content))
	for i, part := range node.Content {
		parts[i] = yamlToJSONValue(part, budget, depth+1)
	}
	switch tag := node.ShortTag(); {
	case node.Kind == yaml.DocumentNode && len(parts) == 1:
		return parts[0]
	case node.Kind == yaml.SequenceNode:
		return parts
	case node.Kind == yaml.MappingNode:
		return objectFromYAML(node, parts)
	case tag == "!!null":
		return nil
	case tag == "!!bool":
		return strings.EqualFold(node.Value, "true")
	case (tag == "!!int" || tag == "!!float") && json.Valid([]byte(node.Value)):
		return json.Number(node.Value)
	}
	return node.Value
}

// objectFromYAML builds an object from a YAML mapping, including << merges.
func objectFromYAML(node *yaml.Node, parts []any) jsonObject {
	o := jsonObject{}
	for i := 0; i+1 < len(parts); i += 2 {
		if key := node.Content[i]; key.ShortTag() != "!!merge" {
			o[key.Value] = parts[i+1]
			continue
		}
		for _, merged := range append(asList(parts[i+1]), parts[i+1]) {
			copyMissingMembers(o, asObject(merged))
		}
	}
	return o
}

// copyMissingMembers copies to dst the members of src that dst does not have yet.
func copyMissingMembers(dst, src jsonObject) {
	for name, value := range src {
		if _, has := dst[name]; !has {
			dst[name] = value
		}
	}
}

func asObject(v any) jsonObject {
	o, _ := v.(jsonObject)
	return o
}

func asList(v any) []any {
	list, _ := v.([]any)
	return list
}

// asStringOrJSON returns a string unchanged, "" for nil, and the JSON encoding of anything else.
func asStringOrJSON(v any) string {
	if text, ok := v.(string); ok || v == nil {
		return text
	}
	return asJSON(v)
}

func asJSON(v any) string {
	text, _ := words.JSON(v, "") // cannot fail: documents hold only JSON values
	return text
}

// A document is a JSON or YAML document that may contain $ref references to its own parts.
type document struct {
	root        jsonObject
	externalRef string // the first reference to another file that was needed
}

// resolveObject returns v as an object, following $ref references. Members next to a $ref override those of its target.
func (d *document) resolveObject(v any) jsonObject {
	o := asObject(v)
	for range 20 { // a reference may lead to another one, or to itself
		reference, refers := o["$ref"].(string)
		if !refers {
			return o
		}
		o = maps.Clone(o)
		delete(o, "$ref")
		copyMissingMembers(o, asObject(d.lookUpJSONPointer(reference)))
	}
	return nil
}

// lookUpJSONPointer returns the value that a JSON pointer refers to.
func (d *document) lookUpJSONPointer(reference string) (part any) {
	path, inside := strings.CutPrefix(reference, "#")
	if !inside {
		d.externalRef = cmp.Or(d.externalRef, reference)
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

func (d *document) resolveObjects(list any) (all []jsonObject) {
	for _, part := range asList(list) {
		if o := d.resolveObject(part); o != nil {
			all = append(all, o)
		}
	}
	return all
}
