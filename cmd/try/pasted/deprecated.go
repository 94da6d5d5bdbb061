// Package pasted parses HTTP requests that users copy from other tools.
//
// Deprecated: this package is an implementation detail of the program try. It forwards the names of release 0.5.0 and
// earlier to internal/try/pasted, and gets no new ones.
package pasted

import (
	"github.com/sequitur-kv/sequitur/internal/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// ParseRequest parses a line such as "PUT /value hello", a curl command, or a fetch call.
//
// Deprecated: see the package comment.
func ParseRequest(line string) (web.Request, error) { return pasted.ParseRequest(line) }

// ParseFile parses an OpenAPI description, an HTTP archive, or a sequence of requests.
//
// Deprecated: see the package comment.
func ParseFile(data []byte) (web.Requests, error) { return pasted.ParseFile(data) }

// DecodeText returns the text of a file in UTF-8, with LF line endings and without a byte order mark.
//
// Deprecated: see the package comment.
func DecodeText(data []byte) (string, error) { return pasted.DecodeText(data) }

// WithJSONContentType adds a JSON Content-Type header to r if the body looks like JSON and r has no such header.
//
// Deprecated: see the package comment.
func WithJSONContentType(r web.Request) web.Request { return pasted.WithJSONContentType(r) }

// SplitShellWords splits a line into words as a POSIX shell does.
//
// Deprecated: see the package comment.
func SplitShellWords(line string) ([]string, error) { return pasted.SplitShellWords(line) }

// Request is the former name of ParseRequest.
//
// Deprecated: use ParseRequest.
func Request(line string) (web.Request, error) { return ParseRequest(line) }

// File is the former name of ParseFile.
//
// Deprecated: use ParseFile.
func File(data []byte) (web.Requests, error) { return ParseFile(data) }

// WithType is the former name of WithJSONContentType.
//
// Deprecated: use WithJSONContentType.
func WithType(r web.Request) web.Request { return WithJSONContentType(r) }

// Words is the former name of SplitShellWords.
//
// Deprecated: use SplitShellWords.
func Words(line string) ([]string, error) { return SplitShellWords(line) }
