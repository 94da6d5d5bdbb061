package routes

import (
	"go/ast"
	"go/token"
	"go/types"
	"reflect"
	"slices"
)

func (w *walker) assignment(s *ast.AssignStmt) {
	if s.Tok != token.ASSIGN && s.Tok != token.DEFINE {
		var v value
		if more := w.eval(s.Rhs[0]); s.Tok == token.ADD_ASSIGN {
			v = add(w.eval(s.Lhs[0]), more)
		}
		w.assign(s.Lhs[0], v)
		return
	}
	for i, v := range w.evalRHS(s.Rhs, len(s.Lhs)) {
		w.assign(s.Lhs[i], v)
	}
}

// evalRHS evaluates the right-hand side of an assignment to n variables.
func (w *walker) evalRHS(right []ast.Expr, n int) []value {
	values := make([]value, n)
	for i, e := range right[:min(n, len(right))] {
		if index, ok := e.(*ast.IndexExpr); ok && n == 2 && len(right) == 1 {
			values[0], values[1] = w.lookUp(w.eval(index.X), w.eval(index.Index))
			break
		}
		v := w.eval(e)
		if t, ok := v.(tuple); ok {
			copy(values[i:], t)
		} else {
			values[i] = v
		}
	}
	return values
}

func (w *walker) declaration(s *ast.DeclStmt) {
	d, ok := s.Decl.(*ast.GenDecl)
	if !ok {
		return
	}
	for _, spec := range d.Specs {
		if spec, ok := spec.(*ast.ValueSpec); ok {
			for i, v := range w.evalRHS(spec.Values, len(spec.Names)) {
				o := w.info.Defs[spec.Names[i]]
				if o != nil && len(spec.Values) == 0 {
					v = w.zero(o.Type())
				}
				w.declare(o, v)
			}
		}
	}
}

func (w *walker) declare(o types.Object, v value) {
	if o != nil {
		w.scope.cells[o] = &cell{value: v, branchDepth: w.branchDepth}
	}
}

// resolveTypeParam returns the type argument bound to t if t is a type parameter, and t otherwise.
func (w *walker) resolveTypeParam(t types.Type) types.Type {
	if p, ok := baseType(t).(*types.TypeParam); ok {
		if c := w.scope.find(p.Obj()); c != nil {
			t, _ = c.value.(types.Type)
		}
	}
	return t
}

// zero returns the value of a newly declared variable of type t.
func (w *walker) zero(t types.Type) value {
	t = w.resolveTypeParam(t)
	switch underlying(t).(type) {
	case *types.Struct:
		return &object{typ: t}
	case *types.Slice, *types.Map:
		return &list{typ: t, open: true}
	}
	if isOneOf(nameOfType(t), "gin.H", "echo.Map", "fiber.Map", "bson.M") {
		return &list{typ: types.NewMap(types.Typ[types.String], types.NewInterfaceType(nil, nil)), open: true}
	}
	return nil
}

// variable returns the cell of o. A package-level variable is initialized on first use.
func (w *walker) variable(o types.Object) *cell {
	if c := w.scope.find(o); c != nil {
		return c
	}
	c := &cell{}
	if o == nil || o.Pkg() == nil || o.Parent() != o.Pkg().Scope() {
		return c
	}
	w.packages.cells[o] = c
	outer, visit := w.scope, w.visit
	w.scope, w.visit = w.packages.child(), &requestWalk{}
	w.frame = &frame{name: o.Name(), caller: w.frame, depth: w.frame.depth}
	if e := w.globals[o]; e != nil {
		c.value = first(w.eval(e))
	} else if _, pointer := o.Type().(*types.Pointer); !pointer {
		c.value = w.zero(o.Type())
	}
	if _, ok := o.(*types.Var); ok {
		if s, _ := textOf(c.value); !isPath(s) {
			c.value = asGuess(c.value)
		}
	}
	w.scope, w.visit, w.frame = outer, visit, w.frame.caller
	return c
}

func (w *walker) assign(target ast.Expr, v value) {
	switch e := ast.Unparen(target).(type) {
	case *ast.Ident:
		if o := w.info.Defs[e]; o != nil {
			w.declare(o, v)
			return
		}
		c := w.variable(w.info.Uses[e])
		if w.branchDepth > c.branchDepth || v == nil && !isScalar(c.value) {
			v = merge(c.value, v)
		}
		c.value = v
	case *ast.StarExpr:
		w.assign(e.X, v)
	case *ast.UnaryExpr:
		w.assign(e.X, v)
	case *ast.SelectorExpr:
		if w.imported(e.X) != nil {
			w.assign(e.Sel, v)
			return
		}
		owner := w.eval(e.X)
		if _, isInput := v.(*input); isInput && owner == nil && isStruct(w.info.TypeOf(e.X)) { // the handler is updating a record
			owner = &object{typ: w.info.TypeOf(e.X), typeOnly: true}
			w.assign(e.X, owner)
		}
		w.setField(owner, e.Sel, v)
	case *ast.IndexExpr:
		key := w.eval(e.Index)
		w.visit.usedAsKey(key)
		if l, ok := w.eval(e.X).(*list); ok && !w.serving() && v != nil && len(l.keys) == len(l.items) {
			l.open = true
			if i := slices.IndexFunc(l.keys, func(k value) bool { return sameScalar(k, key) }); i >= 0 {
				l.items[i] = v
			} else {
				l.keys, l.items = append(l.keys, key), append(l.items, v)
			}
		}
	}
}

func sameScalar(a, b value) bool {
	x, ok := a.(scalar)
	y, _ := b.(scalar)
	return ok && x.is == y.is
}

func (w *walker) setField(owner value, name *ast.Ident, v value) {
	switch o := owner.(type) {
	case part:
		if s, ok := textOf(v); ok && name.Name == "Path" {
			w.visit.path = s
		}
		return
	case *external:
		w.configure(name.Name, v)
		return
	case *object:
		if _, isInput := v.(*input); !w.serving() || isInput || o.fields[name.Name] == nil {
			o.set(name.Name, merge(o.fields[name.Name], v))
		}
	}
	w.rememberField(w.info.Uses[name], v)
}

// rememberField saves the value of a field, as a fallback for objects of the same type whose construction the walker
// did not see.
func (w *walker) rememberField(field types.Object, v value) {
	if field != nil && v != nil && !w.serving() {
		w.fields[field] = merge(w.fields[field], v)
	}
}

// unsetField returns the value of a field that the walker has not seen assigned in this object.
func (w *walker) unsetField(owner value, t types.Type, field *types.Var) value {
	o, known := owner.(*object)
	known = known && !o.typeOnly
	if v := w.fields[field]; v != nil && !known {
		return v
	}
	if s, ok := underlying(t).(*types.Struct); ok {
		for i := range s.NumFields() {
			if s.Field(i) != field {
				continue
			}
			for _, key := range []string{"default", "envDefault", "env-default"} {
				if d, ok := reflect.StructTag(s.Tag(i)).Lookup(key); ok {
					return scalar{is: d, guess: true}
				}
			}
		}
	}
	if _, pointer := field.Type().(*types.Pointer); pointer || !known {
		return nil
	}
	v := w.zero(field.Type())
	if v != nil {
		o.set(field.Name(), v)
	}
	return v
}
