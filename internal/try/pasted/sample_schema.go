package pasted

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// Limits on the size of an example value that is generated from a JSON schema. Schemas may be recursive, and may refer
// to hundreds of others.
const (
	maxDepth         = 8    // nesting of objects
	maxOptionalDepth = 2    // from this depth on, only required members are generated
	maxSchemas       = 5000 // schemas visited
	maxLength        = 1000 // characters in a string
	maxItems         = 20
)

// schemaSampler generates one example value that satisfies a JSON schema.
type schemaSampler struct {
	*document
	creates bool     // the value creates a resource, whose ID the service assigns
	within  []string // the $ref targets being expanded, to detect recursion
	seen    int
}

// flattenSchema returns a schema with its subschemas merged in: all of allOf, and one alternative of oneOf and anyOf.
func (s *schemaSampler) flattenSchema(raw any, depth int) jsonObject {
	if s.seen++; s.seen > maxSchemas || depth > maxDepth {
		return nil
	}
	schema := s.resolveObject(raw)
	parts := slices.Clone(asList(schema["allOf"]))
	choices := slices.Concat(asList(schema["oneOf"]), asList(schema["anyOf"]))
	var choice any
	if at := slices.IndexFunc(choices, func(c any) bool { return s.resolveObject(c)["type"] != "null" && !s.isRecursive(c) }); at >= 0 {
		choice = choices[at]
		parts = append(parts, choice)
	}
	whole, properties := jsonObject{}, jsonObject{}
	copyMissingMembers(whole, schema)
	copyMissingMembers(properties, asObject(schema["properties"]))
	required := slices.Clone(asList(schema["required"]))
	for _, part := range slices.Backward(parts) { // a later part refines an earlier one
		flat := s.flattenSchema(part, depth+1)
		copyMissingMembers(whole, flat)
		copyMissingMembers(properties, asObject(flat["properties"]))
		required = append(required, asList(flat["required"])...)
	}
	if reference := asStringOrJSON(asObject(choice)["$ref"]); reference != "" && asObject(schema["discriminator"]) != nil {
		discriminator := asObject(schema["discriminator"])
		if name := asStringOrJSON(discriminator["propertyName"]); explicitValueInSchema(s.resolveObject(properties[name])) == nil {
			properties[name] = jsonObject{"const": discriminatorValue(reference, asObject(discriminator["mapping"]))}
		}
	}
	whole["properties"], whole["required"] = properties, required
	return whole
}

// discriminatorValue returns the value of the OpenAPI discriminator property that selects the schema named by
// reference.
func discriminatorValue(reference string, mapping jsonObject) string {
	for _, name := range slices.Sorted(maps.Keys(mapping)) {
		if path.Base(asStringOrJSON(mapping[name])) == path.Base(reference) {
			return name
		}
	}
	return path.Base(reference)
}

// directSchemaRefs returns the $ref targets of a schema itself and of its direct allOf, anyOf and oneOf subschemas.
func directSchemaRefs(raw any) (all []string) {
	schema := asObject(raw)
	for _, part := range slices.Concat([]any{raw}, asList(schema["allOf"]), asList(schema["anyOf"]), asList(schema["oneOf"])) {
		if reference := asStringOrJSON(asObject(part)["$ref"]); reference != "" {
			all = append(all, reference)
		}
	}
	return all
}

// isRecursive reports whether a schema refers to one of the schemas that enclose it.
func (s *schemaSampler) isRecursive(schema any) bool {
	all := directSchemaRefs(schema)
	return len(all) == 1 && slices.Contains(s.within, all[0])
}

// explicitValueInSchema returns the constant, example, default or enum value that a schema specifies, or nil.
func explicitValueInSchema(schema jsonObject) any {
	candidates := slices.Concat([]any{schema["const"], schema["example"], schema["x-example"]}, asList(schema["examples"]), []any{schema["default"]}, asList(schema["enum"]))
	return cmp.Or(slices.DeleteFunc(candidates, func(value any) bool { return value == "" })...)
}

// sampleValue returns a value that satisfies the schema, for a field with the given name. It returns nil where the
// schema would recurse.
func (s *schemaSampler) sampleValue(raw any, name string, depth int) any {
	if s.isRecursive(raw) {
		return nil
	}
	schema := s.flattenSchema(raw, depth)
	if value := explicitValueInSchema(schema); value != nil || schema == nil {
		return value
	}
	if all := directSchemaRefs(raw); len(all) == 1 {
		s.within = append(s.within, all[0])
		defer func() { s.within = s.within[:len(s.within)-1] }()
	}
	switch schemaType(schema) {
	case "object":
		return s.sampleObject(schema, depth)
	case "array":
		return s.sampleArray(schema, name, depth)
	case "integer":
		return sampleNumber(schema, 1)
	case "number":
		return sampleNumber(schema, 0)
	case "boolean":
		return true
	case "null":
		return nil
	}
	return sampleString(schema, name)
}

// schemaType returns the schema's first non-null type, or the type that its other keywords imply.
func schemaType(schema jsonObject) string {
	types := slices.DeleteFunc(asStrings(schema["type"]), func(kind string) bool { return kind == "" })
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

func (s *schemaSampler) sampleObject(schema jsonObject, depth int) jsonObject {
	whole, properties := jsonObject{}, asObject(schema["properties"])
	required := asStrings(schema["required"])
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		needed := slices.Contains(required, name)
		unwanted := depth >= maxOptionalDepth || s.creates && depth == 0 && strings.EqualFold(name, "id")
		if !needed && unwanted || s.flattenSchema(properties[name], depth+1)["readOnly"] == true {
			continue
		}
		if value := s.sampleValue(properties[name], name, depth+1); value != nil || needed {
			whole[name] = value
		}
	}
	if more := asObject(schema["additionalProperties"]); len(more) > 0 && len(properties) == 0 {
		if value := s.sampleValue(more, "", depth+1); value != nil {
			whole["key"] = value
		}
	}
	return whole
}

func (s *schemaSampler) sampleArray(schema jsonObject, name string, depth int) []any {
	all := []any{}
	for _, of := range asList(schema["prefixItems"]) {
		all = append(all, s.sampleValue(of, name, depth+1))
	}
	minItems, _ := asNumber(schema["minItems"])
	for float64(len(all)) < min(max(minItems, 1), maxItems) {
		// Pass depth unchanged, so that an object in a list gets as many optional members as it would outside the list.
		value := s.sampleValue(schema["items"], name, depth)
		if value == nil {
			break
		}
		all = append(all, value)
	}
	return all
}
