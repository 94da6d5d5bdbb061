// Package routes finds the HTTP routes of a service by analyzing its source.
//
// Deprecated: this package is an implementation detail of the program try. It forwards the names of release 0.5.0 and
// earlier to internal/try/routes, and gets no new ones.
package routes

import (
	"context"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
)

// Route describes one endpoint of a service.
//
// Deprecated: see the package comment.
type Route = routes.Route

// Field is a field of a request body, or a query parameter.
//
// Deprecated: see the package comment.
type Field = routes.Field

// Encoding is the encoding of a request body.
//
// Deprecated: see the package comment.
type Encoding = routes.Encoding

// The possible encodings of a request body.
const (
	// Deprecated: see the package comment.
	None = routes.None
	// Deprecated: see the package comment.
	JSON = routes.JSON
	// Deprecated: see the package comment.
	Form = routes.Form
	// Deprecated: see the package comment.
	Multipart = routes.Multipart
	// Deprecated: see the package comment.
	Raw = routes.Raw
	// Deprecated: see the package comment.
	Unknown = routes.Unknown
)

// Kind is the data type of a field.
//
// Deprecated: see the package comment.
type Kind = routes.Kind

// The possible data types of a field.
const (
	// Deprecated: see the package comment.
	Text = routes.Text
	// Deprecated: see the package comment.
	Integer = routes.Integer
	// Deprecated: see the package comment.
	Float = routes.Float
	// Deprecated: see the package comment.
	Bool = routes.Bool
	// Deprecated: see the package comment.
	Time = routes.Time
	// Deprecated: see the package comment.
	UUID = routes.UUID
	// Deprecated: see the package comment.
	List = routes.List
	// Deprecated: see the package comment.
	Object = routes.Object
	// Deprecated: see the package comment.
	File = routes.File
	// Deprecated: see the package comment.
	Any = routes.Any
)

// Find returns the routes of the main package pkg, sorted by path and then by method.
//
// Deprecated: see the package comment.
func Find(ctx context.Context, pkg, tags string) ([]Route, error) {
	return routes.Find(ctx, pkg, tags)
}

// Match returns the most specific route for a request, or nil.
//
// Deprecated: see the package comment.
func Match(all []Route, method, path string) *Route { return routes.Match(all, method, path) }
