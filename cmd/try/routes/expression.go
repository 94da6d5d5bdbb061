package routes

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"strconv"
	"strings"
)

func (w *walker) eval(e ast.Expr) value {
	if e == nil || w.outOfSteps() {
		return nil
	}
	known := w.info.Types[e]
	if known.Value != nil {
		return constantOf(known.Value)
	}
	v := w.evalSyntax(e)
	if v == nil && w.serving() && known.Type != nil {
		return partOfType(known.Type)
	}
	return v
}

func constantOf(c constant.Value) value {
	switch c.Kind() {
	case constant.String:
		return scalar{is: constant.StringVal(c)}
	case constant.Bool:
		return scalar{is: constant.BoolVal(c)}
	default:
		if n, ok := constant.Int64Val(constant.ToInt(c)); ok && n == int64(int(n)) {
			return scalar{is: int(n)}
		}
		return nil
	}
}

func (w *walker) evalSyntax(e ast.Expr) value {
	switch e := e.(type) {
	case *ast.BasicLit:
		return constantOf(constant.MakeFromLiteral(e.Value, e.Kind, 0))
	case *ast.Ident:
		return w.identifier(e)
	case *ast.ParenExpr:
		return w.eval(e.X)
	case *ast.StarExpr:
		return w.eval(e.X)
	case *ast.TypeAssertExpr:
		return w.eval(e.X)
	case *ast.UnaryExpr:
		return unary(e.Op, w.eval(e.X))
	case *ast.BinaryExpr:
		return w.binary(e)
	case *ast.SelectorExpr:
		return w.selector(e)
	case *ast.CallExpr:
		return w.call(e)
	case *ast.CompositeLit:
		return w.literal(e, w.info.TypeOf(e))
	case *ast.FuncLit:
		sig, _ := w.info.TypeOf(e).(*types.Signature)
		return &closure{name: w.frame.name, syntax: e.Type, body: e.Body, sig: sig, scope: w.scope}
	case *ast.IndexListExpr:
		return w.instantiate(w.eval(e.X), e.Indices)
	case *ast.IndexExpr:
		x := w.eval(e.X)
		if _, ok := x.(*closure); ok {
			return w.instantiate(x, []ast.Expr{e.Index})
		}
		v, _ := w.lookUp(x, w.eval(e.Index))
		return v
	case *ast.SliceExpr:
		return w.slice(e)
	}
	return nil
}

func (w *walker) identifier(e *ast.Ident) value {
	switch o := w.info.ObjectOf(e).(type) {
	case *types.Func:
		c := w.function(o, nil)
		if instance, ok := w.info.Instances[e]; ok && c != nil {
			w.bindTypes(c, c.sig.TypeParams(), instance.TypeArgs.Len(), instance.TypeArgs.At)
		}
		if c != nil {
			return c
		}
	case *types.Const:
		if v := constantOf(o.Val()); v != nil {
			return v
		}
		return w.variable(o).value
	case *types.Var:
		return w.variable(o).value
	}
	return nil
}

// imported returns the package that e names, or nil.
func (w *walker) imported(e ast.Expr) *types.Package {
	if x, ok := e.(*ast.Ident); ok {
		if p, ok := w.info.Uses[x].(*types.PkgName); ok {
			return p.Imported()
		}
	}
	return nil
}

func (w *walker) selector(e *ast.SelectorExpr) value {
	if p := w.imported(e.X); p != nil {
		if w.own[p] {
			return w.identifier(e.Sel)
		}
		return w.libraryName(p.Name(), e.Sel.Name)
	}
	return w.member(first(w.eval(e.X)), w.info.TypeOf(e.X), e.Sel.Name)
}

// member returns the named field or method of a value whose static type is t.
func (w *walker) member(owner value, t types.Type, name string) value {
	switch o := owner.(type) {
	case part:
		if t == nil || opaque(t) || types.IsInterface(t) {
			return w.partField(o, name)
		}
	case *object:
		if v := o.member(name); v != nil {
			return v
		}
		t = o.typ
	case *input:
		if v := inputNamed(o.members, name); v != nil {
			return v
		}
	case *list:
		if o.typ != nil {
			t = o.typ
		}
	case *external:
		if t != nil && types.IsInterface(t) && o.name != "" && !o.isUnknownField() {
			t = nil
		}
	}
	if t == nil || opaque(t) {
		return &external{name: name, recv: bound{owner}}
	}
	t = w.resolveTypeParam(t)
	found, path, _ := types.LookupFieldOrMethod(baseType(t), true, packageOfType(t), name)
	if found == nil {
		return w.promoted(owner, t, name)
	}
	if s, ok := underlying(t).(*types.Struct); ok && len(path) > 1 {
		embedded := s.Field(path[0])
		return w.member(w.member(owner, t, embedded.Name()), embedded.Type(), name)
	}
	if field, ok := found.(*types.Var); ok {
		return w.unsetField(owner, t, field)
	}
	if c := w.method(found.(*types.Func), owner, t); c != nil {
		return c
	}
	return &external{name: name, recv: bound{owner}}
}

// bound holds the receiver of a method from an external package.
type bound struct{ to value }

// isUnknownField reports whether f is a field of an external value, so that nothing is known about it.
func (f *external) isUnknownField() bool { return f.recv != nil }

func (o *object) member(name string) value {
	if in := inputNamed(o.inputs, name); in != nil {
		return in
	}
	return o.fields[name]
}

func packageOfType(t types.Type) *types.Package {
	if n, ok := baseType(t).(*types.Named); ok {
		return n.Obj().Pkg()
	}
	if s, ok := underlying(t).(*types.Struct); ok && s.NumFields() > 0 {
		return s.Field(0).Pkg()
	}
	return nil
}

// promoted returns a member that a struct inherits from an embedded external type, such as *gin.Engine.
func (w *walker) promoted(owner value, t types.Type, name string) value {
	if s, ok := underlying(t).(*types.Struct); ok {
		for field := range s.Fields() {
			if !field.Embedded() || !opaque(field.Type()) || strings.HasPrefix(nameOfType(field.Type()), "sync.") {
				continue
			}
			inner := w.member(owner, t, field.Name())
			if inner == nil && w.serving() {
				inner = partOfType(field.Type())
			}
			return w.member(inner, nil, name)
		}
	}
	return &external{name: name, recv: bound{owner}}
}

func (w *walker) literal(e *ast.CompositeLit, t types.Type) value {
	if t == nil {
		t = w.info.TypeOf(e.Type)
	}
	t = w.resolveTypeParam(t)
	s, isStruct := underlying(t).(*types.Struct)
	if !isStruct && (t == nil || opaque(t)) && len(e.Elts) > 0 {
		if pair, ok := e.Elts[0].(*ast.KeyValueExpr); ok {
			_, isStruct = pair.Key.(*ast.Ident)
		}
	}
	if !isStruct {
		return w.listLiteral(e, t)
	}
	o := &object{typ: t}
	for i, element := range e.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.Ident); ok {
				o.set(key.Name, first(w.eval(pair.Value)))
				w.rememberField(w.info.Uses[key], o.fields[key.Name])
			}
		} else if s != nil && i < s.NumFields() {
			o.set(s.Field(i).Name(), first(w.eval(element)))
			w.rememberField(s.Field(i), o.fields[s.Field(i).Name()])
		}
	}
	if !w.serving() {
		w.inspectStruct(o, e.Pos())
	}
	return o
}

func (w *walker) listLiteral(e *ast.CompositeLit, t types.Type) value {
	if len(e.Elts) == 0 {
		if v := w.zero(t); v != nil || !opaque(t) {
			return v
		}
		return &external{name: nameOfType(t)}
	}
	l := &list{typ: t}
	for _, element := range e.Elts[:min(len(e.Elts), 2000)] {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			l.keys, element = append(l.keys, w.eval(pair.Key)), pair.Value
		}
		l.items = append(l.items, first(w.eval(element)))
	}
	if !w.serving() {
		w.inspectMap(l, e.Pos())
	}
	return l
}

// lookUp evaluates an index expression. For a map, found is the second result.
func (w *walker) lookUp(x, key value) (item, found value) {
	w.visit.usedAsKey(key)
	switch x := x.(type) {
	case part:
		return w.partItem(x, key), nil
	case *input:
		if x.Kind == List {
			return elementOf(x), nil
		}
		return x, nil
	case *list:
		if in, ok := key.(*input); ok {
			in.oneOf(x.keys...)
		}
		k, ok := key.(scalar)
		if name, isText := k.is.(string); isText && x.element != nil {
			return w.visit.bodyKey(name), nil
		}
		if !ok || k.guess || w.serving() && !x.affectsRouting() {
			return elementOf(x), nil
		}
		if i, ok := k.is.(int); ok && x.keys == nil {
			return at(x.items, i), nil
		}
		for i, candidate := range x.keys {
			if equal, _ := scalarOf[bool](w.compare(token.EQL, key, candidate)); equal {
				item, found = at(x.items, i), scalar{is: true, from: k.from}
			}
		}
		if found == nil && k.from != 0 {
			found = scalar{is: false, from: k.from}
		}
	}
	return item, found
}

func (w *walker) slice(e *ast.SliceExpr) value {
	x := w.eval(e.X)
	limits := func(n int) (low, high int, ok bool) {
		low, high, ok = 0, n, true
		if e.Low != nil {
			low, ok = scalarOf[int](w.eval(e.Low))
		}
		if e.High != nil && ok {
			high, ok = scalarOf[int](w.eval(e.High))
		}
		return low, high, ok && 0 <= low && low <= high && high <= n
	}
	switch x := x.(type) {
	case scalar:
		s, _ := x.is.(string)
		w.visit.slicedPath = w.visit.slicedPath || x.from&fromPath != 0
		if low, high, ok := limits(len(s)); ok {
			x.is = s[low:high]
			return x
		}
		return nil
	case *list:
		if low, high, ok := limits(len(x.items)); ok && x.keys == nil && x.element == nil {
			return &list{typ: x.typ, items: x.items[low:high], open: x.open, from: x.from}
		}
	}
	return x
}

// formatValue formats an int or a string as fmt does, and returns gap for any other value.
func formatValue(v value) string {
	if n, ok := scalarOf[int](v); ok {
		return strconv.Itoa(n)
	}
	if s, ok := textOf(v); ok {
		return s
	}
	return gap
}
