package routes

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"strings"
)

func (w *interpreter) eval(e ast.Expr) abstractValue {
	if e == nil || w.countStepAndCheckLimit() {
		return nil
	}
	known := w.info.Types[e]
	if known.Value != nil {
		return scalarFromConstant(known.Value)
	}
	v := w.evalByNodeType(e)
	if v == nil && w.isInHandler() && known.Type != nil {
		return requestPartForType(known.Type)
	}
	return v
}

func scalarFromConstant(c constant.Value) abstractValue {
	if c.Kind() == constant.String || c.Kind() == constant.Bool {
		return scalarValue{is: constant.Val(c)}
	}
	if n, ok := constant.Int64Val(constant.ToInt(c)); ok && n == int64(int(n)) {
		return scalarValue{is: int(n)}
	}
	return nil
}

func (w *interpreter) evalByNodeType(e ast.Expr) abstractValue {
	switch e := ast.Unparen(e).(type) {
	case *ast.BasicLit:
		return scalarFromConstant(constant.MakeFromLiteral(e.Value, e.Kind, 0))
	case *ast.Ident:
		return w.evalIdentifier(e)
	case *ast.StarExpr:
		return w.eval(e.X)
	case *ast.TypeAssertExpr:
		return w.eval(e.X)
	case *ast.UnaryExpr:
		return evalUnary(e.Op, w.eval(e.X))
	case *ast.BinaryExpr:
		return w.evalBinary(e)
	case *ast.SelectorExpr:
		return w.evalSelector(e)
	case *ast.CallExpr:
		return w.evalCall(e)
	case *ast.CompositeLit:
		return w.evalCompositeLiteral(e)
	case *ast.FuncLit:
		sig, _ := w.info.TypeOf(e).(*types.Signature)
		return &closure{name: w.frame.name, syntax: e.Type, body: e.Body, sig: cmp.Or(sig, anyFunction), scope: w.scope}
	case *ast.IndexListExpr:
		return w.instantiateGenericFunc(w.eval(e.X), e.Indices...)
	case *ast.IndexExpr:
		x := w.eval(e.X)
		if isA[*closure](x) {
			return w.instantiateGenericFunc(x, e.Index)
		}
		v, _ := w.evalIndex(x, w.eval(e.Index))
		return v
	case *ast.SliceExpr:
		return w.evalSliceExpr(e)
	}
	return nil
}

func (w *interpreter) evalIdentifier(e *ast.Ident) abstractValue {
	switch o := w.info.ObjectOf(e).(type) {
	case *types.Func:
		if c := w.closureForFunc(o, nil); c != nil {
			w.bindTypeArguments(c, c.sig.TypeParams(), w.info.Instances[e].TypeArgs)
			return c
		}
	case *types.Const:
		if v := scalarFromConstant(o.Val()); v != nil {
			return v
		}
		return w.variableCell(o).value
	case *types.Var:
		return w.variableCell(o).value
	}
	return nil
}

// importedPackage returns the package that e names, or nil.
func (w *interpreter) importedPackage(e ast.Expr) *types.Package {
	if x, ok := e.(*ast.Ident); ok {
		if p, ok := w.info.Uses[x].(*types.PkgName); ok {
			return p.Imported()
		}
	}
	return nil
}

func (w *interpreter) evalSelector(e *ast.SelectorExpr) abstractValue {
	if p := w.importedPackage(e.X); p != nil {
		if w.own[p] {
			return w.evalIdentifier(e.Sel)
		}
		return w.evalLibraryIdentifier(p.Name(), e.Sel.Name)
	}
	return w.evalMember(firstResult(w.eval(e.X)), w.info.TypeOf(e.X), e.Sel.Name)
}

// evalMember returns the named field or method of a value whose static type is t.
func (w *interpreter) evalMember(owner abstractValue, t types.Type, name string) abstractValue {
	switch o := owner.(type) {
	case requestPart:
		if t == nil || isTypeFromUnloadedPackage(t) || types.IsInterface(t) {
			return w.evalRequestPartField(o, name)
		}
	case *structValue:
		if in := fieldByGoName(o.inputs, name); in != nil {
			return in
		}
		if v := o.fields[name]; v != nil {
			return v
		}
		t = o.typ
	case *requestField:
		if v := fieldByGoName(o.members, name); v != nil {
			return v
		}
	case *listValue:
		t = cmp.Or(o.typ, t)
	case *externalValue:
		if t != nil && types.IsInterface(t) && o.name != "" && !o.isMember {
			t = nil
		}
	}
	if t == nil || isTypeFromUnloadedPackage(t) {
		return &externalValue{name: name, isMember: true, recv: owner}
	}
	t = w.resolveTypeParam(t)
	found, path, _ := types.LookupFieldOrMethod(baseType(t), true, packageOfType(t), name)
	if found == nil {
		return w.promotedMember(owner, t, name)
	}
	if s, ok := underlyingType(t).(*types.Struct); ok && len(path) > 1 {
		embedded := s.Field(path[0])
		return w.evalMember(w.evalMember(owner, t, embedded.Name()), embedded.Type(), name)
	}
	if field, ok := found.(*types.Var); ok {
		return w.valueOfUnassignedField(owner, t, field)
	}
	if c := w.resolveMethod(found.(*types.Func), owner, t); c != nil {
		return c
	}
	return &externalValue{name: name, isMember: true, recv: owner}
}

func packageOfType(t types.Type) *types.Package {
	if n, ok := baseType(t).(*types.Named); ok {
		return n.Obj().Pkg()
	}
	if s, ok := underlyingType(t).(*types.Struct); ok && s.NumFields() > 0 {
		return s.Field(0).Pkg()
	}
	return nil
}

// promotedMember returns a member that a struct inherits from an embedded external type, such as *gin.Engine.
func (w *interpreter) promotedMember(owner abstractValue, t types.Type, name string) abstractValue {
	if s, ok := underlyingType(t).(*types.Struct); ok {
		for field := range s.Fields() {
			if field.Embedded() && isTypeFromUnloadedPackage(field.Type()) && !strings.HasPrefix(nameOfType(field.Type()), "sync.") {
				inner := w.evalMember(owner, t, field.Name())
				if inner == nil && w.isInHandler() {
					inner = requestPartForType(field.Type())
				}
				return w.evalMember(inner, nil, name)
			}
		}
	}
	return &externalValue{name: name, isMember: true, recv: owner}
}

func (w *interpreter) evalCompositeLiteral(e *ast.CompositeLit) abstractValue {
	t := w.resolveTypeParam(cmp.Or(w.info.TypeOf(e), w.info.TypeOf(e.Type)))
	s, isStruct := underlyingType(t).(*types.Struct)
	if !isStruct && (t == nil || isTypeFromUnloadedPackage(t)) && len(e.Elts) > 0 {
		if pair, ok := e.Elts[0].(*ast.KeyValueExpr); ok {
			_, isStruct = pair.Key.(*ast.Ident)
		}
	}
	if !isStruct {
		return w.evalListLiteral(e, t)
	}
	o := &structValue{typ: t}
	for i, element := range e.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.Ident); ok {
				o.setField(key.Name, firstResult(w.eval(pair.Value)))
				w.saveFallbackFieldValue(w.info.Uses[key], o.fields[key.Name])
			}
		} else if s != nil && i < s.NumFields() {
			o.setField(s.Field(i).Name(), firstResult(w.eval(element)))
			w.saveFallbackFieldValue(s.Field(i), o.fields[s.Field(i).Name()])
		}
	}
	if !w.isInHandler() {
		w.findRoutesInStruct(o, e.Pos())
	}
	return o
}

func (w *interpreter) evalListLiteral(e *ast.CompositeLit, t types.Type) abstractValue {
	if len(e.Elts) == 0 {
		if v := w.zeroValue(t); v != nil || !isTypeFromUnloadedPackage(t) {
			return v
		}
		return &externalValue{name: nameOfType(t)}
	}
	l := &listValue{typ: t}
	for _, element := range e.Elts[:min(len(e.Elts), 2000)] {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			l.keys, element = append(l.keys, w.eval(pair.Key)), pair.Value
		}
		l.items = append(l.items, firstResult(w.eval(element)))
	}
	if !w.isInHandler() {
		w.findRoutesInMap(l, e.Pos())
	}
	return l
}

// evalIndex evaluates the index expression x[key]. For a map, found is the value of ok in v, ok := x[key].
func (w *interpreter) evalIndex(x, key abstractValue) (item, found abstractValue) {
	w.request.recordPathSegmentAsKey(key)
	switch x := x.(type) {
	case requestPart:
		return w.evalRequestPartCall(x, "Get", []abstractValue{key}), nil
	case *requestField:
		if x.Kind == List {
			return requestListElement(x), nil
		}
		return x, nil
	case *listValue:
		if in, ok := key.(*requestField); ok {
			in.addAllowedValues(x.keys...)
		}
		k, ok := key.(scalarValue)
		if name, isText := k.is.(string); isText && x.element != nil {
			return w.request.recordBodyMapLookup(name), nil
		}
		if !ok || k.guess || w.isInHandler() && !x.affectsRouting() {
			return requestListElement(x), nil
		}
		if i, ok := k.is.(int); ok && x.keys == nil {
			return valueAt(x.items, i), nil
		}
		for i, candidate := range x.keys {
			if equal, _ := scalarOf[bool](w.evalComparison(token.EQL, key, candidate)); equal {
				item, found = valueAt(x.items, i), scalarValue{is: true, from: k.from}
			}
		}
		if found == nil && k.from != 0 {
			found = scalarValue{is: false, from: k.from}
		}
	}
	return item, found
}

func (w *interpreter) evalSliceExpr(e *ast.SliceExpr) abstractValue {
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
	case scalarValue:
		s, _ := x.is.(string)
		w.request.slicedPath = w.request.slicedPath || x.from&fromPath != 0
		if low, high, ok := limits(len(s)); ok {
			x.is = s[low:high]
			return x
		}
		return nil
	case *listValue:
		if low, high, ok := limits(len(x.items)); ok && x.keys == nil && x.element == nil {
			return &listValue{typ: x.typ, items: x.items[low:high], open: x.open, from: x.from}
		}
	}
	return x // the whole list approximates a part of it
}

// formatValue formats a scalar as fmt does, and returns unknownText for any other value.
func formatValue(v abstractValue) string {
	if s, ok := v.(scalarValue); ok {
		return fmt.Sprint(s.is)
	}
	return unknownText
}
