// Package routes finds the HTTP routes of a service by analyzing its source.
//
// Nothing is compiled or run. An abstract interpreter walks main, follows both sides of every branch that it cannot
// decide, and records the calls that register a handler. It then walks each handler with a request whose method and
// path are known, and records which parts of the request the handler reads. Only packages of the program's own
// modules are loaded. A call into any other package is interpreted from its name and the shape of its arguments, so
// unknown routers work too.
//
// # Reading order
//
//	route.go                  Find and its result types
//	module.go, load.go        locating, parsing and type-checking the program's own packages
//	value.go                  the abstract values of the interpreter
//	statement.go, assign.go   branches and loops; variables and fields
//	expression.go, call.go    expressions; calls of the program's own functions
//	operator.go               comparisons and other operators
//	library.go, strings.go    calls into external packages; string and regexp functions
//	setup.go, register.go     the walk from main; routers, groups and registrations
//	pattern.go                the path pattern syntaxes of the routers
//	serve.go, probe.go        the walk through a handler; finding the methods and paths that it distinguishes
//	collect.go                turning registrations into routes, across mounted routers
//	request.go, bind.go       the parts of a request that a handler reads; the variables that it decodes into
//	fields.go, tags.go        the fields of a type; validation rules in struct tags
//	unmarshaler.go            types with their own UnmarshalJSON or UnmarshalText
//	constraints.go            constraints on fields, inferred from validation code
package routes
