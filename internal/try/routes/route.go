package routes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
)

// Route describes one endpoint of a service.
type Route struct {
	Method string // POST, PUT, PATCH, GET or DELETE; "" if the code does not specify one

	// Path is the full path, including group prefixes. Each parameter is written {name}, as in /api/v1/users/{id}.
	// Unnamed wildcards, and segments that the handler extracts itself, are written {rest}, {rest2} and so on.
	Path string

	Body    Encoding
	Fields  []Field  // body fields; a JSON map with arbitrary keys is one Field whose Name is ""
	List    bool     // the JSON body is an array of such objects
	Query   []Field  // the parameters that the handler reads
	Headers []string // the request headers that the handler or its middleware reads
	Handler string   // the handler's name, such as UserHandler.Login
	Place   string   // file:line of the handler, or of the registration if the handler is not in the source

	// Subtree is set if Path was inferred from a handler that inspects the request path. It is the path under which
	// that handler is registered.
	Subtree string

	// Guessed is set if the only evidence for the route is a heuristic: an entry of a route table, a function that main
	// does not reach, or the conventions of huma or go-restful. The program may not serve it.
	Guessed bool
}

// Field is a field of a request body, or a query parameter.
type Field struct {
	Name     string
	Kind     Kind
	Required bool
	Format   string   // email, url, uuid, e164, numeric, alpha, alphanum, or a layout of package time
	Min, Max int      // bounds on the length or the value; 0 means no limit
	OneOf    []string // from oneof tags, the constants of its type, or the literals that the code compares it with
	Same     string   // the Name of the field that it must equal
	Fields   []Field  // the fields of an Object, or the single element type of a List
	// Hints are values that may select a branch of the handler, but need not be valid: a single literal that the code
	// compares the field with, and constants that are named after it.
	Hints []string
}

// Encoding is the encoding of a request body.
type Encoding int

// The possible encodings of a request body.
const (
	None Encoding = iota
	JSON
	Form
	Multipart
	Raw     // the handler reads it as bytes
	Unknown // a write method whose handler could not be analyzed
)

func (e Encoding) String() string {
	return [...]string{"none", "json", "form", "multipart", "raw", "unknown"}[e]
}

// Kind is the data type of a body field or query parameter, such as text or a list.
type Kind int

// The possible data types of a body field or query parameter.
const (
	Text Kind = iota
	Integer
	Float
	Bool
	Time // RFC 3339
	UUID
	List
	Object
	File
	Any
)

func (k Kind) String() string {
	return [...]string{"text", "integer", "float", "bool", "time", "uuid", "list", "object", "file", "any"}[k]
}

// Find returns the routes of the main package pkg, sorted by path and then by method. pkg is a directory, a Go file
// or an import path, resolved from the current directory. tags are build tags, separated by commas or spaces.
func Find(ctx context.Context, pkg, tags string) (found []Route, err error) {
	defer func() { // go/types and the interpreter can panic on a program with missing imports
		if p := recover(); p != nil {
			found, err = nil, fmt.Errorf("cannot analyze the routes of %s: %v", pkg, p)
		}
	}()
	p, err := loadProgram(ctx, pkg, tags)
	if err != nil {
		return nil, err
	}
	w := newInterpreter(ctx, p)
	w.walkStartupCode()
	found = w.withUnresolvedWrites(w.collectRoutes())
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	slices.SortStableFunc(found, func(a, b Route) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), slices.Index(reportedMethods, a.Method)-slices.Index(reportedMethods, b.Method))
	})
	return found, nil
}

// Match returns the most specific route for a request, or nil.
func Match(all []Route, method, path string) (best *Route) {
	path, _, _ = strings.Cut(mark.Plain(path), "?")
	segments := func(path string) []string { return strings.Split(strings.Trim(path, "/"), "/") }
	for i := range all {
		r := &all[i]
		matches := slices.EqualFunc(segments(r.Path), segments(path), func(want, got string) bool { return want == got || strings.Contains(want, "{") })
		if matches && (r.Method == method || r.Method == "") && (best == nil || r.Path == path || strings.Count(r.Path, "{") < strings.Count(best.Path, "{")) {
			best = r
		}
	}
	return best
}

// reportedMethods lists the HTTP methods for which routes are reported.
var reportedMethods = []string{"POST", "PUT", "PATCH", "GET", "DELETE"}

func isHTTPMethod(s string) bool {
	return slices.Contains(reportedMethods, s) || isOneOf(s, "HEAD", "OPTIONS", "TRACE", "CONNECT")
}

func isWriteMethod(method string) bool { return isOneOf(method, "POST", "PUT", "PATCH") }

func isOneOf(s string, all ...string) bool { return slices.Contains(all, s) }

// appendUnique appends the elements of more that list does not contain yet.
func appendUnique[T comparable](list []T, more ...T) []T {
	for _, m := range more {
		if !slices.Contains(list, m) {
			list = append(slices.Clip(list), m)
		}
	}
	return list
}
