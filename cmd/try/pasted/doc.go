// Package pasted parses HTTP requests that users copy from other tools: curl commands, fetch calls, HTTP archives
// (HAR) and OpenAPI descriptions. It reconstructs the request that the tool recorded, without the headers that would
// interfere with replaying it.
//
// # Reading order
//
//	pasted.go              detecting the format and the encoding of the input
//	draft.go               building a request from a URL, headers and a body
//	shell.go, windows.go   splitting a command into words, for a POSIX shell and for cmd.exe
//	curl.go, form.go       curl options; form bodies
//	fetch.go, har.go       "Copy as fetch"; HTTP archives
//	document.go            JSON and YAML with references
//	openapi.go, login.go   one request per operation; authentication tokens
//	schema.go, scalar.go   generating values that satisfy a schema
//	split.go               a command with which the GitHub Action splits its inputs
package pasted
