package routes

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

var statusCodes = map[string]int{
	"StatusMovedPermanently": 301, "StatusBadRequest": 400, "StatusNotFound": 404, "StatusMethodNotAllowed": 405,
	"StatusInternalServerError": 500, "StatusNotImplemented": 501,
}

var timeLayouts = map[string]string{
	"RFC3339": "2006-01-02T15:04:05Z07:00", "RFC3339Nano": "2006-01-02T15:04:05Z07:00",
	"DateOnly": "2006-01-02", "DateTime": "2006-01-02 15:04:05", "TimeOnly": "15:04:05",
}

// evalLibraryIdentifier returns the value of an identifier from an external package.
func (w *interpreter) evalLibraryIdentifier(pkg, name string) abstractValue {
	if m := strings.ToUpper(strings.TrimPrefix(name, "Method")); isHTTPMethod(m) && (m == name && pkg == "echo" || strings.HasPrefix(name, "Method")) {
		return scalarValue{is: m}
	}
	if status, ok := statusCodes[name]; ok {
		return scalarValue{is: status}
	}
	if layout, ok := timeLayouts[name]; ok && pkg == "time" {
		return scalarValue{is: layout}
	}
	if header, ok := strings.CutPrefix(name, "Header"); ok && header != "" && isOneOf(pkg, "echo", "fiber", "fasthttp") {
		return scalarValue{is: wordStart.ReplaceAllString(header, "$1-$2")}
	}
	if name == "DefaultServeMux" {
		return w.defaultMux
	}
	return &externalValue{pkg: pkg, name: name}
}

// wordStart matches where a header constant such as XRequestID lacks a hyphen.
var wordStart = regexp.MustCompile(`([a-z]|^X)([A-Z])`)

// evalLibraryCall interprets a call of a function outside the program's own packages.
func (w *interpreter) evalLibraryCall(f *externalValue, args []abstractValue, e *ast.CallExpr) abstractValue {
	recv := f.recv
	if !f.isMember && (f.pkg == "" || f.args != nil) { // a function that another call returned
		recv, f = f, &externalValue{}
	}
	if v, ok := w.evalStringFunc(f, args); ok {
		return v
	}
	if w.isInHandler() {
		return w.evalLibraryCallInHandler(f, recv, args)
	}
	if isOneOf(f.name, "String", "StringP") && len(args) >= 3 { // the default of a flag
		return asUncertain(args[len(args)-2])
	}
	router := owningRouter(recv)
	if v, ok := w.evalRouterCall(f, router, args, e); ok {
		return v
	}
	for _, a := range args {
		switch a := a.(type) {
		case *closure:
			w.invokeAsCallback(a)
		case *structValue:
			a.markFieldsUncertain(3)
		}
	}
	if isOneOf(f.pkg, "os", "errors", "fmt", "time", "context", "strconv", "strings") {
		return nil
	}
	made := w.unknownLibraryCallResult(f.pkg, f.name, args)
	if router != nil {
		made.pkg, made.parent = router.pkg, router
	}
	return made
}

// owningRouter returns the router of which v is a field, such as the gin.Engine for Engine.RouterGroup. It returns v
// itself if v is not a field, and nil if v is not from a library.
func owningRouter(v abstractValue) (router *externalValue) {
	for f, ok := v.(*externalValue); ok; f, ok = f.recv.(*externalValue) {
		router = f
	}
	return router
}

func firstOfType[T any](values []abstractValue) (found T) {
	found, _ = valueAt(values, slices.IndexFunc(values, isA[T])).(T)
	return found
}

// markFieldsUncertain marks the values of o's fields as uncertain, because a library may overwrite them, for example
// when it loads a configuration.
func (o *structValue) markFieldsUncertain(depth int) {
	for _, name := range o.names {
		if inner, ok := o.fields[name].(*structValue); ok && depth > 0 {
			inner.markFieldsUncertain(depth - 1)
		}
		o.fields[name] = asUncertain(o.fields[name])
	}
}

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
