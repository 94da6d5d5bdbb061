// Package pasted reads the requests that people paste: lines of curl, calls of fetch, HTTP archives and OpenAPI
// descriptions. It aims at the request that the tool recorded, without what would spoil a replay.
//
// # Reading order
//
//	pasted.go              what kind of text it is, and its encoding
//	draft.go               from an address, headers and a body to a request
//	shell.go, windows.go   the words of a command in a POSIX shell, and in cmd.exe
//	curl.go, form.go       the options of curl; bodies that are forms
//	fetch.go, har.go       "Copy as fetch"; HTTP archives
//	document.go            JSON and YAML with references
//	openapi.go, login.go   a request for each operation; the token that it needs
//	schema.go, scalar.go   values that a schema allows
//	split.go               a program with which the GitHub Action splits its inputs
package pasted
