// Package routes finds the HTTP routes of a service by analyzing its source.
//
// Nothing is compiled or run. An abstract interpreter walks main, follows both sides of every branch that it cannot
// decide, and records the calls that register a handler. It then walks each handler with a request whose method and
// path are known, and records which parts of the request the handler reads. Only packages of the program's own
// modules are loaded. A call into any other package is interpreted from its name and the shape of its arguments, so
// unknown routers work too.
//
// The heuristics that need no interpreter are in package internal/try/fallback.
//
// # Reading order
//
//	route.go             Find and its result types
//	load.go              type-checking the program's own packages
//	abstract_value.go    the abstract values of the interpreter
//	eval_statement.go    branches and loops
//	eval_assignment.go   variables and fields
//	eval_expression.go   expressions
//	eval_call.go         calls of the program's own functions
//	eval_operator.go     comparisons and other operators
//	eval_library.go      calls into external packages
//	eval_strings.go      string and regexp functions
//	walk_setup.go        the interpreter's state, and the walk from main
//	registration.go      routers, route groups and the calls that register handlers
//	custom_routers.go    the program's own routers and route tables
//	operations.go        the typed handlers of huma, and the parameters of oapi-codegen
//	path_pattern.go      the path pattern syntaxes of the routers
//	walk_handler.go      the walk of a request through a handler and its middleware
//	manual_routing.go    the routes of a handler that inspects the method or the path itself
//	collect_routes.go    turning registrations into routes, across mounted routers, and guessing unresolved ones
//	request_reads.go     the parts of a request that a handler reads
//	request_decoding.go  the variables that a handler decodes a request into
//	request_fields.go    the request fields that a Go type describes
//	validation.go        constraints on fields, from struct tags and library calls
//	field_conditions.go  constraints on fields, from the conditions under which a handler rejects a request
//	field_hints.go       likely values of fields, from the names of constants
package routes
