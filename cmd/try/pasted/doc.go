// Package pasted reads the requests that people paste: lines of curl, HTTP archives and OpenAPI descriptions.
//
// # Reading order
//
//	curl.go, shell.go   a line of curl; shell quoting
//	har.go, openapi.go  those formats
package pasted
