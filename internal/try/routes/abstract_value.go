package routes

import (
	"go/ast"
	"go/types"
	"strings"
)

// abstractValue is what the interpreter knows about the value of an expression. It is nil if nothing is known, and
// otherwise a scalarValue, tuple, *structValue, *listValue, *closure, *externalValue, regexpValue, requestPart,
// *requestField, requestFieldLength or fieldCondition. A pointer has the same value as its target.
type abstractValue = any

// scalarValue is the abstract value of a string, an int or a bool.
type scalarValue struct {
	is     any
	guess  bool // the value may differ at run time, like a default, so it never decides a branch
	from   requestLineParts
	counts bool // the value is the number of path segments
}

// requestLineParts is a bit set that records whether a value is derived from the request's method, its path, or both.
type requestLineParts uint8

const (
	fromMethod requestLineParts = 1 << iota
	fromPath
)

// unknownText is a marker in a string value that replaces a part whose content static analysis cannot determine.
const unknownText = "\x00"

type tuple []abstractValue

// structValue is what the interpreter knows about a struct, or about any other variable into which an HTTP request may
// be decoded.
type structValue struct {
	typ      types.Type
	names    []string // field names, in order of assignment
	fields   map[string]abstractValue
	inputs   []*requestField // the request fields decoded into it
	typeOnly bool            // only its type is known
}

// listValue is the abstract value of a slice, an array or a map.
type listValue struct {
	typ         types.Type
	keys, items []abstractValue
	open        bool // the list may have more items than those known
	from        requestLineParts
	element     *requestField // the request field decoded into it
}

// closure is the abstract value of a function, method or function literal whose source is part of the program.
type closure struct {
	name   string
	syntax *ast.FuncType
	body   *ast.BlockStmt
	recv   abstractValue
	sig    *types.Signature
	scope  *scope
}

// externalValue represents a function from a dependency whose source is not analyzed, or the result of calling such a
// function. It also has fields for routing, because any such value may turn out to be an HTTP router.
type externalValue struct {
	pkg, name string
	isMember  bool // a field or method of recv, about which nothing else is known
	recv      abstractValue
	args      []abstractValue // the arguments of the call that returned this value, such as a wrapped handler

	wraps bool // one of args is a handler

	parent     *externalValue // for a group, its router
	prefix     string
	partial    bool // a route that has no handler yet
	methods    []string
	middleware []abstractValue    // middleware
	last       *routeRegistration // the registration call that returned this value
	routes     int                // number of registrations on this router and its groups
	mounts     []routerMount
}

// regexpValue is a compiled regular expression, represented by its source.
type regexpValue string

// scope holds the local variables of an interpreted function call, or of one loop iteration.
type scope struct {
	parent *scope
	cells  map[types.Object]*variableCell
}

// variableCell stores the current value of a variable.
type variableCell struct {
	value       abstractValue
	branchDepth int // the interpreter's branchDepth at the declaration
}

func (s *scope) findCell(o types.Object) *variableCell {
	for ; s != nil; s = s.parent {
		if c := s.cells[o]; c != nil {
			return c
		}
	}
	return nil
}

func (s *scope) child() *scope { return &scope{parent: s, cells: map[types.Object]*variableCell{}} }

func (o *structValue) setField(name string, v abstractValue) {
	if o.fields == nil {
		o.fields = map[string]abstractValue{}
	}
	o.names = appendUnique(o.names, name)
	o.fields[name] = v
}

func (f *externalValue) rootRouter() *externalValue {
	for f.parent != nil {
		f = f.parent
	}
	return f
}

// isA reports whether v has the dynamic type T.
func isA[T any](v any) bool {
	_, ok := v.(T)
	return ok
}

// scalarOf returns the value of v, and whether v is a scalar of type T.
func scalarOf[T any](v abstractValue) (T, bool) {
	s, _ := v.(scalarValue)
	t, ok := s.is.(T)
	return t, ok
}

func stringOf(v abstractValue) (string, bool) { return scalarOf[string](v) }

// valueAt returns values[i], or nil if i is out of range.
func valueAt(values []abstractValue, i int) abstractValue {
	if i < 0 || i >= len(values) {
		return nil
	}
	return values[i]
}

// firstResult returns the first element of v if it is the tuple that a call returned, and v itself otherwise.
func firstResult(v abstractValue) abstractValue {
	if t, ok := v.(tuple); ok {
		return valueAt(t, 0)
	}
	return v
}

// asUncertain marks a string as uncertain, which means that it may differ at run time. Other scalars become unknown,
// and values that are not scalars are returned unchanged.
func asUncertain(v abstractValue) abstractValue {
	s, ok := v.(scalarValue)
	if !ok {
		return v
	}
	if _, ok := s.is.(string); !ok {
		return nil
	}
	s.guess = true
	return s
}

// mergeValues combines two possible values of a variable or a function result, by returning the one about which more is
// known.
func mergeValues(old, next abstractValue) abstractValue {
	switch o := old.(type) {
	case scalarValue:
		if next == o || isA[*requestField](next) {
			return next
		}
		if s, _ := stringOf(o); strings.Trim(s, unknownText+"/") != "" || next == nil {
			return asUncertain(old)
		}
	case *requestField:
		return old
	case tuple:
		n, _ := next.(tuple)
		both := make(tuple, len(o))
		for i := range o {
			both[i] = mergeValues(o[i], valueAt(n, i))
		}
		return both
	case *structValue:
		if n, ok := next.(*structValue); ok && len(n.names)+len(n.inputs) == 0 {
			return old
		}
	}
	if f, ok := next.(*externalValue); next == nil || ok && old != nil && isOneOf(f.pkg, "errors", "fmt") {
		return old
	}
	return asUncertain(next)
}
