package pasted

import "github.com/sequitur-kv/sequitur/netsim/program/web"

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
