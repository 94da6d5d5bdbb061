package routes

import (
	"go/ast"
	"slices"
	"strings"
)

var statuses = map[string]int{
	"StatusMovedPermanently": 301, "StatusBadRequest": 400, "StatusNotFound": 404, "StatusMethodNotAllowed": 405,
	"StatusInternalServerError": 500, "StatusNotImplemented": 501,
}

var layouts = map[string]string{
	"RFC3339": "2006-01-02T15:04:05Z07:00", "RFC3339Nano": "2006-01-02T15:04:05Z07:00",
	"DateOnly": "2006-01-02", "DateTime": "2006-01-02 15:04:05", "TimeOnly": "15:04:05",
}

// libraryName returns the value of an identifier from an external package.
func (w *walker) libraryName(pkg, name string) value {
	if m := strings.ToUpper(strings.TrimPrefix(name, "Method")); isMethod(m) && (m == name && pkg == "echo" || strings.HasPrefix(name, "Method")) {
		return scalar{is: m}
	}
	if status, ok := statuses[name]; ok {
		return scalar{is: status}
	}
	if layout, ok := layouts[name]; ok && pkg == "time" {
		return scalar{is: layout}
	}
	if header, ok := strings.CutPrefix(name, "Header"); ok && header != "" && isOneOf(pkg, "echo", "fiber", "fasthttp") {
		return scalar{is: dashed(header)}
	}
	if name == "DefaultServeMux" {
		return w.defaultMux
	}
	return &external{pkg: pkg, name: name}
}

// dashed turns XRequestID into X-Request-ID.
func dashed(name string) string {
	var b strings.Builder
	lower := func(i int) bool { return i < len(name) && name[i] >= 'a' }
	for i := range len(name) {
		if i > 0 && !lower(i) && (lower(i-1) || lower(i+1)) {
			b.WriteByte('-')
		}
		b.WriteByte(name[i])
	}
	return b.String()
}

// library interprets a call of a function outside the program's own packages.
func (w *walker) library(f *external, args []value, e *ast.CallExpr) value {
	var recv value
	if b, ok := f.recv.(bound); ok {
		recv = b.to
	} else if f.pkg == "" || f.args != nil { // a function that another call returned
		recv, f = f, &external{}
	}
	if v, ok := w.text(f, recv, args); ok {
		return v
	}
	if w.serving() {
		return w.libraryInHandler(f, recv, args, e)
	}
	if v, ok := w.configDefault(f, recv, args, e); ok {
		return v
	}
	router, _ := recv.(*external)
	if router != nil {
		router = router.owner()
	}
	if v, ok := w.routerCall(f, router, args, e); ok {
		return v
	}
	for _, a := range args {
		switch a := a.(type) {
		case *closure:
			w.callBack(a)
		case *object:
			a.markGuessed(3)
		}
	}
	if isOneOf(f.pkg, "os", "errors", "fmt", "time", "context", "strconv", "strings") {
		return nil
	}
	made := w.wrap(f.pkg, f.name, args)
	if router != nil {
		made.pkg, made.parent = router.pkg, router
	} else if strings.Contains(f.pkg, "huma") {
		made.parent = firstOf[*external](args)
	}
	return made
}

// owner returns the router that a field such as Engine.RouterGroup belongs to.
func (f *external) owner() *external {
	if b, ok := f.recv.(bound); ok {
		if outer, ok := b.to.(*external); ok {
			return outer.owner()
		}
	}
	return f
}

func firstOf[T any](values []value) (found T) {
	for _, v := range values {
		if t, ok := v.(T); ok {
			return t
		}
	}
	return found
}

// markGuessed turns the fields of o into guesses, because a library may overwrite them, for example when it loads a
// configuration.
func (o *object) markGuessed(depth int) {
	for _, name := range o.names {
		if inner, ok := o.fields[name].(*object); ok && depth > 0 {
			inner.markGuessed(depth - 1)
		}
		o.fields[name] = asGuess(o.fields[name])
	}
}

// configDefault interprets calls that set or read the default of a flag or a configuration key. It reports whether f
// is such a call.
func (w *walker) configDefault(f *external, recv value, args []value, e *ast.CallExpr) (value, bool) {
	key, _ := textOf(at(args, 0))
	switch {
	case isOneOf(f.name, "StringVar", "StringVarP") && len(args) >= 4 && len(e.Args) >= 4:
		w.assign(e.Args[0], asGuess(args[len(args)-2]))
	case isOneOf(f.name, "String", "StringP") && len(args) >= 3:
		w.settings[key] = asGuess(args[len(args)-2])
		return w.settings[key], true
	case f.name == "SetDefault" && len(args) == 2:
		w.settings[key] = asGuess(args[1])
	case f.name == "GetString", f.name == "String" && recv != nil && len(args) == 1:
		return w.settings[key], true
	case f.pkg == "cmp" && f.name == "Or":
		if i := slices.IndexFunc(args, func(v value) bool { s, _ := textOf(v); return s != "" }); i >= 0 {
			return asGuess(args[i]), true
		}
	default:
		return nil, false
	}
	return nil, true
}
