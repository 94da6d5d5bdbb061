package pasted

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// Limits on one generated value. Schemas may be recursive, and may refer to hundreds of others.
const (
	maxDepth         = 8    // nesting of objects
	maxOptionalDepth = 2    // from this depth on, only required members are generated
	maxSchemas       = 5000 // schemas visited
	maxLength        = 1000 // characters in a string
	maxItems         = 20
)

// A sampler generates one value from a schema.
type sampler struct {
	*document
	creates bool     // the value creates a resource, whose ID the service assigns
	within  []string // the references that lead to the current schema
	seen    int
}

// flatten returns a schema with its subschemas merged in: all of allOf, and one alternative of oneOf and anyOf.
func (s *sampler) flatten(of any, depth int) object {
	if s.seen++; s.seen > maxSchemas || depth > maxDepth {
		return nil
	}
	schema := s.object(of)
	parts := slices.Clone(asList(schema["allOf"]))
	choices := slices.Concat(asList(schema["oneOf"]), asList(schema["anyOf"]))
	var choice any
	if at := slices.IndexFunc(choices, func(c any) bool { return s.object(c)["type"] != "null" && !s.isRecursive(c) }); at >= 0 {
		choice = choices[at]
		parts = append(parts, choice)
	}
	whole, properties := object{}, object{}
	fillIn(whole, schema)
	fillIn(properties, asObject(schema["properties"]))
	required := slices.Clone(asList(schema["required"]))
	for _, part := range slices.Backward(parts) { // a later part refines an earlier one
		flat := s.flatten(part, depth+1)
		fillIn(whole, flat)
		fillIn(properties, asObject(flat["properties"]))
		required = append(required, asList(flat["required"])...)
	}
	if reference := asText(asObject(choice)["$ref"]); reference != "" && asObject(schema["discriminator"]) != nil {
		discriminator := asObject(schema["discriminator"])
		if name := asText(discriminator["propertyName"]); explicitValue(s.object(properties[name])) == nil {
			properties[name] = object{"const": kindOf(reference, asObject(discriminator["mapping"]))}
		}
	}
	whole["properties"], whole["required"] = properties, required
	return whole
}

// kindOf returns the discriminator value for the referenced schema.
func kindOf(reference string, mapping object) string {
	for _, name := range slices.Sorted(maps.Keys(mapping)) {
		if path.Base(asText(mapping[name])) == path.Base(reference) {
			return name
		}
	}
	return path.Base(reference)
}

// references returns the references that a schema consists of or directly wraps.
func references(of any) (all []string) {
	schema := asObject(of)
	for _, part := range slices.Concat([]any{of}, asList(schema["allOf"]), asList(schema["anyOf"]), asList(schema["oneOf"])) {
		if reference := asText(asObject(part)["$ref"]); reference != "" {
			all = append(all, reference)
		}
	}
	return all
}

// isRecursive reports whether a schema refers to one of the schemas that enclose it.
func (s *sampler) isRecursive(of any) bool {
	all := references(of)
	return len(all) == 1 && slices.Contains(s.within, all[0])
}

// explicitValue returns the constant, example, default or enum value that a schema specifies, or nil.
func explicitValue(schema object) any {
	candidates := slices.Concat([]any{schema["const"], schema["example"], schema["x-example"]}, asList(schema["examples"]), []any{schema["default"]}, asList(schema["enum"]))
	for _, value := range candidates {
		if value != nil && value != "" {
			return value
		}
	}
	return nil
}

// sample returns a value that satisfies the schema, for a field with the given name. It returns nil where the schema
// would recurse.
func (s *sampler) sample(of any, name string, depth int) any {
	if s.isRecursive(of) {
		return nil
	}
	schema := s.flatten(of, depth)
	if value := explicitValue(schema); value != nil || schema == nil {
		return value
	}
	if all := references(of); len(all) == 1 {
		s.within = append(s.within, all[0])
		defer func() { s.within = s.within[:len(s.within)-1] }()
	}
	switch typeOf(schema) {
	case "object":
		return s.members(schema, depth)
	case "array":
		return s.items(schema, name, depth)
	case "integer":
		return sampleNumber(schema, 1)
	case "number":
		return sampleNumber(schema, 0)
	case "boolean":
		return true
	case "null":
		return nil
	}
	return sampleText(schema, name)
}

// typeOf returns the schema's first non-null type, or the type that its other keywords imply.
func typeOf(schema object) string {
	types := slices.DeleteFunc(texts(schema["type"]), func(kind string) bool { return kind == "" })
	switch at := slices.IndexFunc(types, func(kind string) bool { return kind != "null" }); {
	case at >= 0:
		return types[at]
	case len(types) > 0:
		return "null"
	case len(asObject(schema["properties"])) > 0 || schema["additionalProperties"] != nil:
		return "object"
	case schema["items"] != nil:
		return "array"
	}
	return "string"
}

func (s *sampler) members(schema object, depth int) object {
	whole, properties := object{}, asObject(schema["properties"])
	required := texts(schema["required"])
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		needed := slices.Contains(required, name)
		if !needed && (depth >= maxOptionalDepth || s.creates && depth == 0 && strings.EqualFold(name, "id")) {
			continue
		}
		if s.flatten(properties[name], depth+1)["readOnly"] == true {
			continue
		}
		if value := s.sample(properties[name], name, depth+1); value != nil || needed {
			whole[name] = value
		}
	}
	if more := asObject(schema["additionalProperties"]); len(more) > 0 && len(properties) == 0 {
		if value := s.sample(more, "", depth+1); value != nil {
			whole["key"] = value
		}
	}
	return whole
}

func (s *sampler) items(schema object, name string, depth int) []any {
	all := []any{}
	for _, of := range asList(schema["prefixItems"]) {
		all = append(all, s.sample(of, name, depth+1))
	}
	minItems, _ := bound(schema["minItems"])
	for float64(len(all)) < min(max(minItems, 1), maxItems) {
		// A list does not add to the depth: its elements get the same members as a single object in its place.
		value := s.sample(schema["items"], name, depth)
		if value == nil {
			break
		}
		all = append(all, value)
	}
	return all
}
