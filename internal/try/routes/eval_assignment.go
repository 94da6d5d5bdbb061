package routes

import (
	"go/ast"
	"go/token"
	"go/types"
	"reflect"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

func (w *interpreter) walkAssignment(s *ast.AssignStmt) {
	if s.Tok != token.ASSIGN && s.Tok != token.DEFINE {
		var v abstractValue
		if more := w.eval(s.Rhs[0]); s.Tok == token.ADD_ASSIGN {
			v = evalAdd(w.eval(s.Lhs[0]), more)
		}
		w.assign(s.Lhs[0], v)
		return
	}
	for i, v := range w.evalRHS(s.Rhs, len(s.Lhs)) {
		w.assign(s.Lhs[i], v)
	}
}

// evalRHS evaluates the right-hand side of an assignment to n variables.
func (w *interpreter) evalRHS(right []ast.Expr, n int) []abstractValue {
	values := make([]abstractValue, n)
	for i, e := range right[:min(n, len(right))] {
		if index, ok := e.(*ast.IndexExpr); ok && n == 2 && len(right) == 1 {
			values[0], values[1] = w.evalIndex(w.eval(index.X), w.eval(index.Index))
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

func (w *interpreter) walkDeclaration(s *ast.DeclStmt) {
	for _, spec := range s.Decl.(*ast.GenDecl).Specs {
		if spec, ok := spec.(*ast.ValueSpec); ok {
			for i, v := range w.evalRHS(spec.Values, len(spec.Names)) {
				o := w.info.Defs[spec.Names[i]]
				if o != nil && len(spec.Values) == 0 {
					v = w.zeroValue(o.Type())
				}
				w.declareVariable(o, v)
			}
		}
	}
}

func (w *interpreter) declareVariable(o types.Object, v abstractValue) {
	if o != nil {
		w.scope.cells[o] = &variableCell{value: v, branchDepth: w.branchDepth}
	}
}

// resolveTypeParam returns the type argument bound to t if t is a type parameter, and t otherwise.
func (w *interpreter) resolveTypeParam(t types.Type) types.Type {
	if p, ok := baseType(t).(*types.TypeParam); ok {
		if c := w.scope.findCell(p.Obj()); c != nil {
			t, _ = c.value.(types.Type)
		}
	}
	return t
}

// zeroValue returns the value of a newly declared variable of type t.
func (w *interpreter) zeroValue(t types.Type) abstractValue {
	t = w.resolveTypeParam(t)
	switch underlyingType(t).(type) {
	case *types.Struct:
		return &structValue{typ: t}
	case *types.Slice, *types.Map:
		return &listValue{typ: t, open: true}
	}
	if isOneOf(nameOfType(t), "gin.H", "echo.Map", "fiber.Map", "bson.M") {
		return &listValue{typ: types.NewMap(types.Typ[types.String], types.NewInterfaceType(nil, nil)), open: true}
	}
	return nil
}

// variableCell returns the cell that stores the value of the variable o. A package-level variable is initialized on
// first use.
func (w *interpreter) variableCell(o types.Object) *variableCell {
	if c := w.scope.findCell(o); c != nil {
		return c
	}
	c := &variableCell{}
	if o == nil || o.Pkg() == nil || o.Parent() != o.Pkg().Scope() {
		return c
	}
	w.packages.cells[o] = c
	outer, visit := w.scope, w.request
	w.scope, w.request = w.packages.child(), &handlerAnalysis{}
	w.frame = &callFrame{name: o.Name(), caller: w.frame, depth: w.frame.depth}
	if e := w.globals[o]; e != nil {
		c.value = firstResult(w.eval(e))
	} else if _, pointer := o.Type().(*types.Pointer); !pointer {
		c.value = w.zeroValue(o.Type())
	}
	if s, _ := stringOf(c.value); isA[*types.Var](o) && !isPath(s) {
		c.value = asUncertain(c.value)
	}
	w.scope, w.request, w.frame = outer, visit, w.frame.caller
	return c
}

func (w *interpreter) assign(target ast.Expr, v abstractValue) {
	switch e := ast.Unparen(target).(type) {
	case *ast.Ident:
		if o := w.info.Defs[e]; o != nil {
			w.declareVariable(o, v)
			return
		}
		c := w.variableCell(w.info.Uses[e])
		if w.branchDepth > c.branchDepth || v == nil && !isA[scalarValue](c.value) {
			v = mergeValues(c.value, v)
		}
		c.value = v
	case *ast.UnaryExpr:
		w.assign(e.X, v)
	case *ast.StarExpr:
		w.assign(e.X, v)
	case *ast.SelectorExpr:
		if w.importedPackage(e.X) != nil {
			w.assign(e.Sel, v)
			return
		}
		owner, t := w.eval(e.X), w.info.TypeOf(e.X)
		if isA[*requestField](v) && owner == nil && isA[*types.Struct](underlyingType(t)) { // the handler is updating a record
			owner = &structValue{typ: t, typeOnly: true}
			w.assign(e.X, owner)
		}
		w.setField(owner, e.Sel, v)
	case *ast.IndexExpr:
		key := w.eval(e.Index)
		w.request.recordPathSegmentAsKey(key)
		if l, ok := w.eval(e.X).(*listValue); ok && !w.isInHandler() && v != nil && len(l.keys) == len(l.items) {
			l.open = true
			l.keys, l.items = append(l.keys, key), append(l.items, v) // evalIndex returns the last match
		}
	}
}

func (w *interpreter) setField(owner abstractValue, name *ast.Ident, v abstractValue) {
	switch o := owner.(type) {
	case requestPart:
		if s, ok := stringOf(v); ok && name.Name == "Path" {
			w.request.path = s
		}
		return
	case *externalValue:
		w.assignExternalField(name.Name, v)
		return
	case *structValue:
		if _, isInput := v.(*requestField); !w.isInHandler() || isInput || o.fields[name.Name] == nil {
			o.setField(name.Name, mergeValues(o.fields[name.Name], v))
		}
	}
	w.saveFallbackFieldValue(w.info.Uses[name], v)
}

// saveFallbackFieldValue saves the value assigned to a struct field. The interpreter uses it as the value of that field
// in other structs of the same type whose construction it did not see.
func (w *interpreter) saveFallbackFieldValue(field types.Object, v abstractValue) {
	if field != nil && v != nil && !w.isInHandler() {
		w.fields[field] = mergeValues(w.fields[field], v)
	}
}

// valueOfUnassignedField returns the value of a field that the interpreter has not seen assigned in this object.
func (w *interpreter) valueOfUnassignedField(owner abstractValue, t types.Type, field *types.Var) abstractValue {
	o, known := owner.(*structValue)
	known = known && !o.typeOnly
	if v := w.fields[field]; v != nil && !known {
		return v
	}
	if s, ok := underlyingType(t).(*types.Struct); ok {
		for i := range s.NumFields() {
			if s.Field(i) != field {
				continue
			}
			if text, ok := fallback.PrefixInTags(reflect.StructTag(s.Tag(i))); ok {
				return scalarValue{is: text, guess: true}
			}
		}
	}
	if _, pointer := field.Type().(*types.Pointer); pointer || !known {
		return nil
	}
	v := w.zeroValue(field.Type())
	if v != nil {
		o.setField(field.Name(), v)
	}
	return v
}
