package routes

import (
	"go/ast"
	"go/types"
	"strings"
)

// A value is the abstract value of an expression. It is nil if unknown, and otherwise a scalar, tuple, *object,
// *list, *closure, *external, regexpValue, part, *input or fieldCondition. A pointer has the same value as its
// target.
type value any

// scalar is a string, an int or a bool.
type scalar struct {
	is     any
	guess  bool // may differ at run time, like a default; never decides a branch
	from   origin
	counts bool // the value is the number of path segments
}

// origin is the set of request line parts that a value is derived from.
type origin uint8

const (
	fromMethod origin = 1 << iota
	fromPath
)

// gap stands for an unknown part of a string.
const gap = "\x00"

type tuple []value

// object is a struct, or a variable of a type that may be decoded into.
type object struct {
	typ      types.Type
	names    []string // field names, in order of assignment
	fields   map[string]value
	inputs   []*input // the request fields decoded into it
	typeOnly bool     // only its type is known
}

// list is a slice, an array or a map.
type list struct {
	typ         types.Type
	keys, items []value
	open        bool // it may have more items
	from        origin
	element     *input // the request field decoded into it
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

// external is a function from a package that was not loaded, or the result of such a function. Any of them may turn
// out to be a router.
type external struct {
	pkg, name string
	recv      value   // the receiver of a method value
	args      []value // the arguments of the call that returned it; a wrapper's handler is here

	wraps bool // one of args is a handler

	parent  *external // for a group, its router
	prefix  string
	partial bool // a route that has no handler yet
	methods []string
	uses    []value       // middleware
	last    *registration // the registration that returned it
	routes  int           // number of registrations on it and its groups
	mounts  []mount
}

// regexpValue is a compiled regular expression, represented by its source.
type regexpValue string

// scope holds the variables of a call, or of one loop iteration.
type scope struct {
	parent *scope
	cells  map[types.Object]*cell
}

type cell struct {
	value       value
	branchDepth int // the walker's branchDepth at the declaration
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

// scalarOf returns the value of v, and whether v is a scalar of type T.
func scalarOf[T any](v value) (T, bool) {
	s, _ := v.(scalar)
	t, ok := s.is.(T)
	return t, ok
}

func textOf(v value) (string, bool) { return scalarOf[string](v) }

// at returns values[i], or nil if i is out of range.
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

// asGuess marks a string as a guess. Other scalars become unknown, and values that are not scalars are returned
// unchanged.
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

// merge returns the more informative of two values that a variable or a result may have.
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
