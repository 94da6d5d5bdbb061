package routes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// Route is one request that a service takes.
type Route struct {
	Method string // POST, PUT, PATCH, GET or DELETE; "" if the code does not say

	// Path is whole, with the prefixes of its groups. Each parameter is written {name}: /api/v1/users/{id}.
	// What a handler cuts out of the path by itself is {rest}, then {rest2}.
	Path string

	Body    Encoding
	Fields  []Field  // of the body; a JSON map with keys of the client's choice is one Field with the Name ""
	List    bool     // the JSON body is an array of such objects
	Query   []Field  // the parameters that the handler reads
	Headers []string // the request headers that the handler or its middleware reads
	Handler string   // its name, as UserHandler.Login
	Place   string   // file:line of the handler, or of the registration if the handler is not in the source
}

// Field is a member of a body, or a parameter of a query.
type Field struct {
	Name     string
	Kind     Kind
	Required bool
	Format   string   // email, url, uuid, e164, numeric, alpha, alphanum, or a layout of package time
	Min, Max int      // length, or value; 0 is no limit
	OneOf    []string // from oneof tags, the constants of its type, or the literals that the code compares it with
	Same     string   // the Name of the field that it must equal
	Fields   []Field  // of an Object; a List has one, its element
}

// Encoding is how a body is written.
type Encoding int

// The encodings of a body.
const (
	None Encoding = iota
	JSON
	Form
	Multipart
	Raw     // the handler reads it as bytes
	Unknown // the method writes, and the handler was not understood
)

func (e Encoding) String() string {
	return [...]string{"none", "json", "form", "multipart", "raw", "unknown"}[e]
}

// Kind is the type of a field.
type Kind int

// The kinds of a field.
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

// Find returns the routes of the main package pkg, which is a directory, a Go file or an import path, seen from the current
// directory. The build tags are separated by commas or spaces. The routes are ordered by path, then by method.
func Find(ctx context.Context, pkg, tags string) (found []Route, err error) {
	defer func() { // neither go/types nor the walker is safe from all programs whose imports are missing
		if p := recover(); p != nil {
			found, err = nil, fmt.Errorf("the routes of %s cannot be read: %v", pkg, p)
		}
	}()
	p, err := load(ctx, pkg, tags)
	if err != nil {
		return nil, err
	}
	w := newWalker(ctx, p)
	w.setUp()
	found = w.collect()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	slices.SortStableFunc(found, func(a, b Route) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), slices.Index(methods, a.Method)-slices.Index(methods, b.Method))
	})
	return found, nil
}

// methods are those that routes are reported for.
var methods = []string{"POST", "PUT", "PATCH", "GET", "DELETE"}

func isMethod(s string) bool {
	return slices.Contains(methods, s) || isOneOf(s, "HEAD", "OPTIONS", "TRACE", "CONNECT")
}

func writes(method string) bool { return isOneOf(method, "POST", "PUT", "PATCH") }

func isOneOf(s string, all ...string) bool { return slices.Contains(all, s) }

// appendUnique appends those of more that the list does not have.
func appendUnique[T comparable](list []T, more ...T) []T {
	for _, m := range more {
		if !slices.Contains(list, m) {
			list = append(slices.Clip(list), m)
		}
	}
	return list
}
