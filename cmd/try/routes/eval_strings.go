package routes

import (
	"go/token"
	"path"
	"regexp"
	"strings"
)

var formatVerb = regexp.MustCompile(`%[-+# 0-9.]*[a-zA-Z]`)

// evalStringFunc evaluates the standard library functions that build paths. It reports whether f is one of them.
func (w *interpreter) evalStringFunc(f *externalValue, args []abstractValue) (abstractValue, bool) {
	s, known := stringOf(valueAt(args, 0))
	switch name := f.pkg + "." + f.name; {
	case name == "fmt.Sprintf" && known:
		i := 0
		return scalarDerivedFrom(formatVerb.ReplaceAllStringFunc(s, func(string) string { i++; return formatValue(valueAt(args, i)) }), args...), true
	case isOneOf(name, "path.Join", "url.JoinPath", "filepath.Join"):
		var pieces []string
		for _, a := range args {
			pieces = append(pieces, formatValue(a))
		}
		return scalarDerivedFrom(path.Join(pieces...), args...), true
	case name == "slices.Contains" && len(args) == 2:
		return w.evalSlicesContains(args[0], args[1]), true
	case name == "strings.EqualFold":
		return w.evalComparison(token.EQL, valueAt(args, 0), valueAt(args, 1)), true
	case name == "strings.Cut" && known: // as in "GET /users"
		before, after, _ := strings.Cut(s, formatValue(valueAt(args, 1)))
		return tuple{scalarDerivedFrom(before, args...), scalarDerivedFrom(after, args...), nil}, true
	case known && stringMappers[name] != nil:
		return scalarDerivedFrom(stringMappers[name](s), args...), true
	case known && stringTrimmers[name] != nil:
		return scalarDerivedFrom(stringTrimmers[name](s, formatValue(valueAt(args, 1))), args...), true
	}
	return nil, false
}

func (w *interpreter) evalSlicesContains(in, v abstractValue) abstractValue {
	l, ok := in.(*listValue)
	if !ok || l.open || len(l.items) == 0 {
		return nil
	}
	var found abstractValue = scalarValue{is: false}
	for _, item := range l.items {
		found = evalLogical(token.LOR, found, w.evalComparison(token.EQL, v, item))
	}
	return found
}

var (
	stringMappers = map[string]func(string) string{
		"strings.ToUpper": strings.ToUpper, "strings.ToLower": strings.ToLower, "strings.TrimSpace": strings.TrimSpace, "path.Clean": path.Clean,
	}
	stringTrimmers = map[string]func(string, string) string{
		"strings.TrimPrefix": strings.TrimPrefix, "strings.TrimSuffix": strings.TrimSuffix,
		"strings.Trim": strings.Trim, "strings.TrimLeft": strings.TrimLeft, "strings.TrimRight": strings.TrimRight,
	}
)
