package routes

import (
	"strings"
)

// addAllowedValues records the literals that the handler compares the request field with, as likely valid values of the
// field.
func (in *requestField) addAllowedValues(literals ...abstractValue) {
	for _, v := range literals {
		if s, _ := v.(scalarValue); !in.exhaustive && !s.guess && !s.fromMethod {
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

// inferFieldFromLibraryCall infers the kind or the format of a request field from a call into an external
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
