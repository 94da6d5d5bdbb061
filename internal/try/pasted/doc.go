// Package pasted parses HTTP requests that users copy from other tools: curl commands, fetch calls, HTTP archives
// (HAR) and OpenAPI descriptions. It reconstructs the request that the tool recorded, without the headers that would
// interfere with replaying it.
//
// # Reading order
//
//	pasted.go          detecting the format and the encoding of the input
//	raw_request.go     building a request from a URL, headers and a body, and cleaning it up for replay
//	shell_posix.go     splitting a command into words as a POSIX shell does
//	shell_cmdexe.go    splitting a command into words as cmd.exe does
//	curl.go            curl options
//	form.go            form bodies
//	fetch.go           JavaScript calls from a browser's "Copy as fetch"
//	har.go             HTTP archives
//	json_yaml.go       JSON and YAML documents with $ref references
//	openapi.go         one request for each OpenAPI operation
//	openapi_auth.go    passing the token of a login operation to the other operations
//	sample_schema.go   generating objects and arrays that satisfy a schema
//	sample_scalars.go  generating strings and numbers that satisfy a schema
//	split.go           a command with which the GitHub Action splits its inputs
package pasted
