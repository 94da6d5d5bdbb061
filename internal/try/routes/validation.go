package routes

import (
	"cmp"
	"go/types"
	"reflect"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// isFormStruct reports whether a struct is meant to be filled from a form: it has a file field, or more form tags than
// json tags.
func isFormStruct(t types.Type) bool {
	s, ok := underlyingType(t).(*types.Struct)
	more := 0
	for i := 0; ok && i < s.NumFields(); i++ {
		if strings.Contains(s.Field(i).Type().String(), "multipart.FileHeader") {
			return true
		}
		tags := reflect.StructTag(s.Tag(i))
		if name := tags.Get("form"); name != "" && name != "-" {
			more++
		}
		if name := tags.Get("json"); name != "" && name != "-" {
			more--
		}
	}
	return more > 0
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
	in.applyRules(fallback.RulesOfSchemaTags(tags))
}

func (in *requestField) applyRules(rules []fallback.FieldRule) {
	for _, rule := range rules {
		in.applyValidationRule(rule.Name, rule.Argument)
	}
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

// addAllowedValues records the literals that the handler compares the request field with, as likely valid values of the
// field.
func (in *requestField) addAllowedValues(literals ...abstractValue) {
	for _, v := range literals {
		if s, _ := v.(scalarValue); !in.exhaustive && !s.guess && s.from == 0 {
			if text, _ := s.is.(string); strings.Trim(text, "./-*") != "" {
				in.OneOf = appendUnique(in.OneOf, text)
			}
		}
	}
}

// inferKindFromParseFunc infers the kind of a string field from the name of the function that parses it.
func (in *requestField) inferKindFromParseFunc(function string) {
	switch {
	case in.Kind != Text:
	case in.goName != "" && containsAny(function, "Int", "Atoi", "Uint", "Float"):
		in.Format = "numeric"
	case containsAny(function, "Int", "Atoi", "Uint"):
		in.Kind = Integer
	case strings.Contains(function, "Float"):
		in.Kind = Float
	case strings.Contains(function, "Bool") && in.goName == "":
		in.Kind = Bool
	}
}

// inferFieldFromLibraryCall infers the kind, format or constraints of a request field from a call into an external
// package. It reports whether the call received a request field.
func inferFieldFromLibraryCall(f *externalValue, recv abstractValue, args []abstractValue) (abstractValue, bool) {
	in := firstOfType[*requestField](args)
	if in == nil {
		in, _ = recv.(*requestField)
		return nil, in != nil
	}
	other, _ := stringOf(valueAt(args, 1))
	switch name := f.pkg + "." + f.name; {
	case isOneOf(name, "strings.TrimSpace", "strings.ToLower", "strings.ToUpper", "strings.Trim", "html.EscapeString"):
		return in, true
	case isOneOf(name, "validation.Field", "validation.Validate"):
		for _, rule := range args[1:] {
			in.applyOzzoRule(rule)
		}
	case name == "utf8.RuneCountInString":
		return requestFieldLength{in}, true
	case f.pkg == "strconv" && !strings.HasPrefix(f.name, "Format") && f.name != "Itoa":
		in.inferKindFromParseFunc(f.name)
		return in, true
	case in.Kind != Text || in.Format != "":
	case isOneOf(name, "time.Parse", "time.ParseInLocation"):
		in.Format, _ = stringOf(args[0])
	case name == "mail.ParseAddress", name == "strings.Contains" && other == "@", f.name == "IsEmail":
		in.Format = "email"
	case isOneOf(name, "url.Parse", "url.ParseRequestURI"), f.name == "IsURL", name == "strings.HasPrefix" && strings.HasPrefix(other, "http"):
		in.Format = "url"
	case f.pkg == "uuid":
		in.Format = "uuid"
	}
	return nil, true
}

// applyOzzoRule applies a rule of the ozzo-validation library.
func (in *requestField) applyOzzoRule(v abstractValue) {
	rule, ok := v.(*externalValue)
	if !ok {
		return
	}
	var args []string
	for _, a := range rule.args {
		if isA[scalarValue](a) {
			args = append(args, formatValue(a))
		} else if rule.name != "In" {
			args = append(args, "")
		}
	}
	in.applyRules(fallback.RulesOfOzzo(rule.name, args))
}
