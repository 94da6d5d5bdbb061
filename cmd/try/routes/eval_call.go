package routes

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// callFrame is an active call of one of the program's functions.
type callFrame struct {
	name    string
	body    *ast.BlockStmt
	caller  *callFrame
	depth   int
	named   []*ast.Ident // named results
	returns int
	result  abstractValue
}

// callStats records, for one function, how often the interpreter has called it, how many interpreter steps those calls
// took, and whether any of them registered a route.
type callStats struct {
	calls, steps int
	registers    bool
}

func (w *interpreter) evalCall(e *ast.CallExpr) abstractValue {
	if name, ok := ast.Unparen(e.Fun).(*ast.Ident); ok {
		if _, ok := w.info.Uses[name].(*types.Builtin); ok {
			return w.evalBuiltin(name.Name, e)
		}
	}
	if t := w.conversionType(e); t != nil {
		v := firstResult(w.eval(e.Args[0]))
		if c, ok := v.(*closure); ok && w.methodOf(t, "ServeHTTP", nil) != nil {
			return w.methodOf(t, "ServeHTTP", c)
		}
		return v
	}
	callee := w.eval(e.Fun)
	args := w.evalArguments(e)
	w.request.recordRejectionStatus(args)
	switch f := callee.(type) {
	case *closure:
		if w.isInHandler() {
			indirect := w.isIndirectCall(e.Fun)
			if indirect && len(args) <= 2 && w.isHandler(f) && !slices.ContainsFunc(args, isScalar) && w.request.checkAndMarkVisited(f) {
				return nil
			}
			w.recordAsHandlerIfDelegated(f, args, indirect)
			return w.invoke(f, args)
		}
		return w.invokeInStartupCode(f, args, e)
	case *externalValue:
		return w.evalLibraryCall(f, args, e)
	case scalarValue, requestPart, *requestField: // c.Request, for example, is a field in one framework and a method in another
		if p, ok := f.(requestPart); ok {
			return w.evalRequestPartCall(p, "", args)
		}
		return f
	}
	return w.evalLibraryCall(&externalValue{}, args, e)
}

// conversionType returns the type that a call converts to, or nil.
func (w *interpreter) conversionType(e *ast.CallExpr) types.Type {
	if s, ok := e.Fun.(*ast.SelectorExpr); len(e.Args) != 1 || ok && w.importedPackage(s.X) != nil && !w.own[w.importedPackage(s.X)] {
		return nil
	}
	if t := w.info.Types[e.Fun]; t.IsType() {
		return t.Type
	}
	return nil
}

// isIndirectCall reports whether fun is called through a variable, as middleware calls the next handler.
func (w *interpreter) isIndirectCall(fun ast.Expr) bool {
	name, _ := fun.(*ast.Ident)
	switch e := fun.(type) {
	case *ast.SelectorExpr:
		name = e.Sel
	case *ast.IndexExpr:
		return w.isIndirectCall(e.X)
	case *ast.IndexListExpr:
		return w.isIndirectCall(e.X)
	}
	_, declared := w.info.Uses[name].(*types.Func)
	return !declared || name.Name == "ServeHTTP"
}

func (w *interpreter) evalArguments(e *ast.CallExpr) (args []abstractValue) {
	for i, a := range e.Args {
		v := w.eval(a)
		if t, ok := v.(tuple); ok && len(e.Args) == 1 {
			return t
		}
		if l, ok := v.(*listValue); ok && e.Ellipsis.IsValid() && i == len(e.Args)-1 {
			return append(args, l.items...)
		}
		if v == nil && w.isInHandler() { // the call may decode the request into this argument, which needs a type
			if u, ok := a.(*ast.UnaryExpr); ok {
				v = w.zeroValue(w.info.TypeOf(u.X))
				w.assign(u.X, v)
			} else if t, ok := w.info.TypeOf(a).(*types.Pointer); ok && isStruct(t) {
				v = &structValue{typ: t, typeOnly: true}
			}
		}
		args = append(args, firstResult(v))
	}
	return args
}

func isStruct(t types.Type) bool {
	_, ok := underlyingType(t).(*types.Struct)
	return ok
}

func (w *interpreter) evalBuiltin(name string, e *ast.CallExpr) abstractValue {
	if (name == "new" || name == "make") && len(e.Args) > 0 {
		if t := w.info.TypeOf(e.Args[0]); name == "new" && isTypeFromUnloadedPackage(t) {
			return &externalValue{name: nameOfType(t)}
		}
		return w.zeroValue(w.info.TypeOf(e.Args[0]))
	}
	args := w.evalArguments(e)
	switch x := valueAt(args, 0).(type) {
	case *listValue:
		if name == "append" && len(x.items) < 2000 {
			return &listValue{typ: x.typ, items: slices.Concat(x.items, args[1:]), open: x.open, from: x.from}
		}
		if name == "len" && x.from != 0 {
			return scalarValue{is: len(x.items), from: x.from, counts: true}
		}
	case scalarValue:
		if s, ok := x.is.(string); ok && name == "len" {
			return scalarDerivedFrom(len(s), x)
		}
	case *requestField:
		if name == "len" {
			return requestFieldLength{x}
		}
	case nil:
		if name == "append" && len(args) > 0 {
			return &listValue{items: args[1:], open: true}
		}
	}
	return nil
}

// closureForFunc returns the abstract value that represents the declared function or method f, or nil if f has no body.
func (w *interpreter) closureForFunc(f *types.Func, recv abstractValue) *closure {
	d := w.bodies[f.Origin()]
	if d == nil {
		return nil
	}
	c := &closure{name: f.Name(), syntax: d.Type, body: d.Body, sig: f.Origin().Signature(), recv: recv, scope: w.packages}
	if r := f.Signature().Recv(); r != nil && d.Recv != nil && len(d.Recv.List) > 0 {
		if n, ok := baseType(r.Type()).(*types.Named); ok {
			c.name = n.Obj().Name() + "." + c.name
			w.bindTypeArguments(c, c.sig.RecvTypeParams(), n.TypeArgs().Len(), n.TypeArgs().At)
		}
		if names := d.Recv.List[0].Names; len(names) > 0 {
			c.recvName = names[0]
		}
	}
	return c
}

func (w *interpreter) bindTypeArguments(c *closure, parameters *types.TypeParamList, n int, argument func(int) types.Type) {
	for i := range min(n, parameters.Len()) {
		c.scope = c.scope.child()
		c.scope.cells[parameters.At(i).Obj()] = &variableCell{value: w.resolveTypeParam(argument(i))}
	}
}

func (w *interpreter) instantiateGenericFunc(v abstractValue, arguments []ast.Expr) abstractValue {
	c, ok := v.(*closure)
	if ok && c.sig != nil {
		w.bindTypeArguments(c, c.sig.TypeParams(), len(arguments), func(i int) types.Type { return w.info.TypeOf(arguments[i]) })
	}
	return v
}

// methodOf returns the method of the concrete type t with the given name, bound to the receiver recv, or nil if there
// is none.
func (w *interpreter) methodOf(t types.Type, name string, recv abstractValue) *closure {
	if t == nil {
		return nil
	}
	found, _, _ := types.LookupFieldOrMethod(baseType(t), true, packageOfType(t), name)
	if f, ok := found.(*types.Func); ok {
		return w.closureForFunc(f, recv)
	}
	return nil
}

// resolveMethod resolves a method call. For an interface with an unknown dynamic type, it uses the first type that
// implements the interface.
func (w *interpreter) resolveMethod(f *types.Func, owner abstractValue, t types.Type) *closure {
	face, ok := underlyingType(t).(*types.Interface)
	if !ok {
		return w.closureForFunc(f, owner)
	}
	if all := w.typesImplementing(face); len(all) > 0 {
		return w.methodOf(all[0], f.Name(), nil)
	}
	return nil
}

func (w *interpreter) typesImplementing(face *types.Interface) []*types.Named {
	all, ok := w.implementing[face]
	if ok {
		return all
	}
	for _, n := range w.named {
		name := strings.ToLower(nameOfType(n))
		fits := n.NumMethods() > 0
		for _, word := range []string{"mock", "fake", "stub", "unimplemented", "noop"} {
			fits = fits && !strings.Contains(name, word)
		}
		for i := 0; fits && i < face.NumMethods(); i++ {
			wanted := face.Method(i)
			found, _, _ := types.LookupFieldOrMethod(n, true, wanted.Pkg(), wanted.Name())
			f, ok := found.(*types.Func)
			fits = ok && types.Identical(f.Type(), wanted.Type())
		}
		if fits {
			all = append(all, n)
		}
	}
	w.implementing[face] = all
	return all
}

// shouldInterpretCall reports whether the interpreter should interpret the body of the function c. To limit the work,
// it skips recursive calls, and repeated calls of expensive functions that have registered no route.
func (w *interpreter) shouldInterpretCall(c *closure, args []abstractValue) bool {
	again := 0
	for f := w.frame; f != nil; f = f.caller {
		if f.body == c.body {
			again++
		}
	}
	carries := slices.ContainsFunc(args, containsRequestData) || containsRequestData(c.recv)
	if w.frame.depth > 60 || again > 0 && !carries && !slices.ContainsFunc(args, isFunction) || again > 3 {
		return false
	}
	e := w.stats[c.body]
	if w.isInHandler() {
		return carries || c.scope.parent != nil && c.recvName == nil || len(c.body.List) <= 3 && w.frame.depth < 8
	}
	return e == nil || e.registers || e.calls < 3 || e.steps/e.calls < 150
}

func isScalar(v abstractValue) bool {
	_, ok := v.(scalarValue)
	return ok
}

func isFunction(v abstractValue) bool {
	_, ok := v.(*closure)
	return ok
}

func (w *interpreter) invoke(c *closure, args []abstractValue) abstractValue {
	if !w.shouldInterpretCall(c, args) {
		return nil
	}
	outer, steps, registered := w.scope, w.steps, len(w.registrations)
	w.scope = c.scope.child()
	w.frame = &callFrame{name: c.name, body: c.body, caller: w.frame, depth: w.frame.depth + 1}
	if c.recvName != nil {
		w.declareVariable(w.info.Defs[c.recvName], c.recv)
	}
	i := 0
	for _, p := range c.syntax.Params.List {
		for _, name := range p.Names {
			v := valueAt(args, i)
			if _, ok := p.Type.(*ast.Ellipsis); ok {
				v = &listValue{items: args[min(i, len(args)):]}
			}
			w.declareVariable(w.info.Defs[name], v)
			i++
		}
		if len(p.Names) == 0 {
			i++
		}
	}
	if c.syntax.Results != nil {
		for _, r := range c.syntax.Results.List {
			for _, name := range r.Names {
				w.frame.named = append(w.frame.named, name)
				w.declareVariable(w.info.Defs[name], w.zeroValue(w.info.TypeOf(r.Type)))
			}
		}
	}
	if w.stats[c.body] == nil {
		w.stats[c.body] = &callStats{}
	}
	w.walkBlock(c.body.List)
	e := w.stats[c.body]
	e.calls, e.steps, e.registers = e.calls+1, e.steps+w.steps-steps, e.registers || len(w.registrations) > registered
	result := w.frame.result
	w.scope, w.frame = outer, w.frame.caller
	return result
}

// parameterTypes returns the parameter types of c.
func (c *closure) parameterTypes() (all []types.Type) {
	if c.sig != nil {
		for p := range c.sig.Params().Variables() {
			all = append(all, p.Type())
		}
	}
	return all
}
