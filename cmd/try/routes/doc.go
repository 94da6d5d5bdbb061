// Package routes reads the source of a service and says which HTTP requests it takes.
//
// Nothing is compiled or run. An abstract interpreter walks main, takes both sides of each branch that it cannot decide, and
// notes the calls that register a handler. It then walks each handler with a request whose method and path are known, and notes
// what the handler reads. Only the packages of the program's own modules are read. A call into any other package is
// understood by its name and by the shape of its arguments, so a router need not be a known one.
//
// # Reading order
//
//	route.go                  Find, and what it returns
//	module.go, load.go        the directories of the program's own packages; parsing and type-checking them
//	value.go                  what the interpreter knows about a value
//	statement.go, assign.go   branches and loops; variables and fields
//	expression.go, call.go    expressions; calls of the program's own functions
//	operator.go               comparisons and other operators
//	library.go, text.go       calls into other packages; those that work on strings
//	setup.go, register.go     the walk from main; routers, groups and registrations
//	pattern.go                the spellings of paths
//	serve.go, probe.go        the walk through a handler; the methods and paths that it tells apart
//	collect.go                from registrations to routes, through mounts
//	request.go, bind.go       what a handler reads from its request; the variables that it decodes into
//	fields.go, tags.go        the fields of a type; the rules in their tags
//	custom.go, checks.go      types that decode themselves; what the code demands of a field
package routes
