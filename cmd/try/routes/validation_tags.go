package routes

import (
	"cmp"
	"go/types"
	"reflect"
	"strconv"
	"strings"
)

// isFormStruct reports whether a struct is meant to be filled from a form: it has a file field, or more form tags than
// json tags.
func isFormStruct(t types.Type) bool {
	s, ok := underlyingType(t).(*types.Struct)
	return ok && (strings.Contains(s.String(), "multipart.FileHeader") || strings.Count(s.String(), "form:") > strings.Count(s.String(), "json:"))
}

// applyValidationTags applies the validation rules in a field's tags.
func (in *requestField) applyValidationTags(tags reflect.StructTag) {
	for _, key := range []string{"binding", "validate", "valid"} {
		target := in
		for rule := range strings.SplitSeq(tags.Get(key), ",") {
			if rule == "dive" && target.Kind == List {
				target = target.members[0]
			}
			rule, _, _ = strings.Cut(strings.TrimSpace(rule), "|")
			name, argument, _ := strings.Cut(rule, "=")
			target.applyValidationRule(name, argument)
		}
	}
	in.Format = cmp.Or(tags.Get("time_format"), in.Format)
}

func (in *requestField) applyValidationRule(name, argument string) {
	x, _ := strconv.ParseFloat(argument, 64)
	n := int(max(-1e9, min(x, 1e9)))
	switch name {
	case "required", "notblank", "nonzero":
		in.Required = true
	case "email", "url", "uuid", "e164", "numeric", "alpha", "alphanum":
		in.Format = name
	case "uri", "http_url":
		in.Format = "url"
	case "uuid4", "uuid_rfc4122":
		in.Format = "uuid"
	case "number":
		in.Format = "numeric"
	case "datetime":
		in.Format = argument
	case "min", "gte":
		in.Min = n
	case "gt":
		in.Min = n + 1
	case "max", "lte":
		in.Max = n
	case "lt":
		in.Max = n - 1
	case "len":
		in.Min, in.Max = n, n
	case "eqfield":
		in.Same = argument
	case "oneof", "eq":
		in.OneOf, in.exhaustive = nil, true
		for i, piece := range strings.Split(argument, "'") {
			if i%2 == 1 {
				in.OneOf = append(in.OneOf, piece)
			} else {
				in.OneOf = append(in.OneOf, strings.Fields(piece)...)
			}
		}
	}
}
