package routes

import (
	"go/token"
	"path"
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

var formatVerb = regexp.MustCompile(`%[-+# 0-9.]*[a-zA-Z]`)

// evalStringFunc evaluates the standard library functions that build and split paths. It reports whether f is one of
// them.
func (w *interpreter) evalStringFunc(f *externalValue, recv abstractValue, args []abstractValue) (abstractValue, bool) {
	if re, ok := recv.(regexpValue); ok {
		return w.evalRegexpCall(re, f.name, valueAt(args, 0)), true
	}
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
	case isOneOf(name, "regexp.MustCompile", "regexp.Compile") && known:
		return regexpValue(s), true
	case name == "slices.Contains" && len(args) == 2:
		return w.evalSlicesContains(args[0], args[1]), true
	case name == "strings.Join":
		l, ok := valueAt(args, 0).(*listValue)
		if !ok || l.open {
			return nil, true
		}
		var pieces []string
		for _, item := range l.items {
			pieces = append(pieces, formatValue(item))
		}
		return scalarDerivedFrom(strings.Join(pieces, formatValue(valueAt(args, 1))), append(args, scalarValue{from: l.from})...), true
	case name == "strings.EqualFold" && !known: // a request field
		return w.evalComparison(token.EQL, valueAt(args, 0), valueAt(args, 1)), true
	case known && (isOneOf(f.pkg, "strings", "path", "filepath") || isOneOf(name, "url.PathUnescape", "url.QueryUnescape")):
		return w.evalStringsCall(f.name, s, args), true
	}
	return nil, false
}

func (w *interpreter) evalSlicesContains(in, v abstractValue) abstractValue {
	l, ok := in.(*listValue)
	if !ok || len(l.items) == 0 {
		return nil
	}
	var found abstractValue = scalarValue{is: false}
	for _, item := range l.items {
		found = evalLogical(token.LOR, found, w.evalComparison(token.EQL, v, item))
	}
	if s, _ := v.(scalarValue); l.open && s.from == 0 {
		return nil
	}
	return found
}

func (w *interpreter) evalStringsCall(name, s string, args []abstractValue) abstractValue {
	of := func(is any) abstractValue { return scalarDerivedFrom(is, args...) }
	subject := args[0].(scalarValue)
	switch name {
	case "ToUpper":
		return of(strings.ToUpper(s))
	case "ToLower":
		return of(strings.ToLower(s))
	case "TrimSpace", "PathUnescape", "QueryUnescape":
		return of(strings.TrimSpace(s))
	case "Clean":
		return of(path.Clean(s))
	case "Base":
		w.request.slicedPath = w.request.slicedPath || subject.from&fromPath != 0
		return of(path.Base(s))
	case "Fields":
		return listOfSubstrings(strings.Fields(s), subject)
	}
	t, known := stringOf(valueAt(args, 1))
	if !known {
		if strings.HasPrefix(name, "Trim") {
			w.request.slicedPath = w.request.slicedPath || subject.from&fromPath != 0
			return asUncertain(subject)
		}
		return nil
	}
	if subject.from&fromPath != 0 {
		w.request.slicedPath = w.request.slicedPath || !isOneOf(name, "HasPrefix", "HasSuffix", "Contains", "EqualFold")
		w.request.paths.Searched(name, s, t)
	}
	switch name {
	case "EqualFold":
		return w.evalComparison(token.EQL, subject, args[1])
	case "Split", "SplitN":
		n, ok := scalarOf[int](valueAt(args, 2))
		if !ok {
			n = -1
		}
		return listOfSubstrings(strings.SplitN(s, t, n), subject)
	case "Replace", "ReplaceAll":
		return of(strings.ReplaceAll(s, t, formatValue(valueAt(args, 2))))
	case "Cut":
		before, after, found := strings.Cut(s, t)
		return tuple{of(before), of(after), of(found)}
	case "CutPrefix":
		return tuple{of(strings.TrimPrefix(s, t)), of(strings.HasPrefix(s, t))}
	case "CutSuffix":
		return tuple{of(strings.TrimSuffix(s, t)), of(strings.HasSuffix(s, t))}
	}
	if f, ok := trimFuncs[name]; ok {
		return of(f(s, t))
	}
	if f, ok := searchFuncs[name]; ok {
		return of(f(s, t))
	}
	if f, ok := indexFuncs[name]; ok {
		return of(f(s, t))
	}
	return nil
}

var (
	trimFuncs = map[string]func(string, string) string{
		"TrimPrefix": strings.TrimPrefix, "TrimSuffix": strings.TrimSuffix,
		"Trim": strings.Trim, "TrimLeft": strings.TrimLeft, "TrimRight": strings.TrimRight,
	}
	searchFuncs = map[string]func(string, string) bool{"HasPrefix": strings.HasPrefix, "HasSuffix": strings.HasSuffix, "Contains": strings.Contains}
	indexFuncs  = map[string]func(string, string) int{"Index": strings.Index, "LastIndex": strings.LastIndex, "Count": strings.Count}
)

func listOfSubstrings(substrings []string, whole scalarValue) abstractValue {
	l := &listValue{from: whole.from}
	for _, s := range substrings {
		l.items = append(l.items, scalarDerivedFrom(s, whole))
	}
	return l
}

// evalRegexpCall interprets a method call on a regular expression.
func (w *interpreter) evalRegexpCall(re regexpValue, name string, subject abstractValue) abstractValue {
	if in, ok := subject.(*requestField); ok {
		in.applyRules(fallback.RulesOfRegexp(string(re)))
	}
	s, _ := subject.(scalarValue)
	tests := name == "MatchString" && strings.HasPrefix(strings.TrimPrefix(string(re), "^"), "/")
	if s.from&fromPath == 0 || !tests && !strings.HasPrefix(string(re), "^/") {
		return nil
	}
	w.request.slicedPath = true
	if accepted := w.request.paths.Matched(string(re)); tests {
		return scalarValue{is: s.is == accepted, from: fromPath}
	}
	return nil
}
