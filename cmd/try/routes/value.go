package routes

import (
	"go/ast"
	"go/types"
	"strings"
)

// A value is what the walker knows about an expression. It is nil if nothing is known, or else a scalar, tuple, *object, *list,
// *closure, *foreign, expression, part, *input or test. A pointer is the same value as what it points to.
type value any

// scalar is a string, an int or a bool.
type scalar struct {
	is     any
	guess  bool // it may be another one at run time, as a default may; it decides no branch
	from   origin
	counts bool // it is the number of segments of the path
}

// origin says which parts of the request line a value follows from.
type origin uint8

const (
	fromMethod origin = 1 << iota
	fromPath
)

// gap stands in a string for a piece that is not known.
const gap = "\x00"

type tuple []value

// object is a struct, or a variable of a type that may be decoded into.
type object struct {
	typ      types.Type
	names    []string // of fields, in the order in which they were set
	fields   map[string]value
	inputs   []*input // what a request filled it with
	typeOnly bool     // only its type is known
}

// list is a slice, an array or a map.
type list struct {
	typ         types.Type
	keys, items []value
	open        bool // it may have more items
	from        origin
	element     *input // what a request filled it with
}

// closure is a function of the program.
type closure struct {
	name     string
	syntax   *ast.FuncType
	body     *ast.BlockStmt
	recvName *ast.Ident
	recv     value
	sig      *types.Signature
	scope    *scope
}

// external is a function of another package, or what such a function returned. Any of them may turn out to be a router.
type external struct {
	pkg, name string
	recv      value   // of a method that is not called yet
	args      []value // that it was made from; a wrapper has its handler here

	wraps bool // one of args is a handler

	parent  *external // the router of a group
	prefix  string
	partial bool // it is a route that still lacks its handler
	methods []string
	uses    []value       // middleware
	last    *registration // the registration that returned it
	routes  int           // how many registrations are on it and its groups
	mounts  []mount
}

// regexpValue is a regular expression.
type regexpValue string

// scope holds the variables of a call, or of one turn of a loop.
type scope struct {
	parent *scope
	cells  map[types.Object]*cell
}

type cell struct {
	value       value
	branchDepth int // that of the walker at the declaration
}

func (s *scope) find(o types.Object) *cell {
	for ; s != nil; s = s.parent {
		if c := s.cells[o]; c != nil {
			return c
		}
	}
	return nil
}

func (s *scope) child() *scope { return &scope{parent: s, cells: map[types.Object]*cell{}} }

func (o *object) set(name string, v value) {
	if o.fields == nil {
		o.fields = map[string]value{}
	}
	if _, ok := o.fields[name]; !ok {
		o.names = append(o.names, name)
	}
	o.fields[name] = v
}

func (f *external) root() *external {
	for f.parent != nil {
		f = f.parent
	}
	return f
}

// scalarOf returns the T that v is.
func scalarOf[T any](v value) (T, bool) {
	s, _ := v.(scalar)
	t, ok := s.is.(T)
	return t, ok
}

func textOf(v value) (string, bool) { return scalarOf[string](v) }

// at is an item, or nil if there are too few.
func at(values []value, i int) value {
	if i < 0 || i >= len(values) {
		return nil
	}
	return values[i]
}

func first(v value) value {
	if t, ok := v.(tuple); ok {
		return at(t, 0)
	}
	return v
}

// asGuess is v as a guess. Only a string is worth one.
func asGuess(v value) value {
	s, ok := v.(scalar)
	if !ok {
		return v
	}
	if _, ok := s.is.(string); !ok {
		return nil
	}
	s.guess = true
	return s
}

// merge is the more telling of two values that a variable or a result may have.
func merge(old, next value) value {
	switch o := old.(type) {
	case scalar:
		if n, ok := next.(scalar); ok && o == n {
			return o
		}
		if _, ok := next.(*input); ok {
			return next
		}
		if s, _ := textOf(o); strings.Trim(s, gap+"/") != "" || next == nil {
			return asGuess(old)
		}
	case *input:
		return old
	case tuple:
		n, _ := next.(tuple)
		both := make(tuple, len(o))
		for i := range o {
			both[i] = merge(o[i], at(n, i))
		}
		return both
	case *object:
		if n, ok := next.(*object); ok && len(n.names)+len(n.inputs) == 0 {
			return old
		}
	}
	if f, ok := next.(*external); next == nil || ok && old != nil && isOneOf(f.pkg, "errors", "fmt") {
		return old
	}
	return asGuess(next)
}
