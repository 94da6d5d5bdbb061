package routes

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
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
	if v, ok := w.evalStringFunc(f, recv, args); ok {
		return v
	}
	if w.isInHandler() {
		return w.evalLibraryCallInHandler(f, recv, args, e)
	}
	if v, ok := w.evalConfigDefault(f, args, e); ok {
		return v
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
	} else if f.role() == fallback.APIAdapter {
		made.parent = firstOfType[*externalValue](args)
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

// evalConfigDefault interprets calls that set or read the default of a flag or a configuration key. It reports whether
// f is such a call.
func (w *interpreter) evalConfigDefault(f *externalValue, args []abstractValue, e *ast.CallExpr) (abstractValue, bool) {
	key, _ := stringOf(valueAt(args, 0))
	switch fallback.ClassifyPrefixSource(f.pkg, f.name, len(args)) {
	case fallback.PrefixFlagVar:
		w.assign(e.Args[0], asUncertain(args[len(args)-2]))
	case fallback.PrefixFlag:
		w.settings[key] = asUncertain(args[len(args)-2])
		return w.settings[key], true
	case fallback.PrefixDefault:
		w.settings[key] = asUncertain(args[1])
	case fallback.PrefixLookup:
		return w.settings[key], true
	case fallback.PrefixFirstOfAll:
		return asUncertain(valueAt(args, slices.IndexFunc(args, func(v abstractValue) bool { s, _ := stringOf(v); return s != "" }))), true
	default:
		return nil, false
	}
	return nil, true
}
