package routes

import (
	"cmp"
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
	results *types.Tuple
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
	if name, ok := ast.Unparen(e.Fun).(*ast.Ident); ok && isA[*types.Builtin](w.info.Uses[name]) {
		return w.evalBuiltin(name.Name, e)
	}
	if t := w.info.Types[e.Fun].Type; w.isConversion(e) {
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
			if indirect && len(args) <= 2 && w.isHandler(f) && !slices.ContainsFunc(args, isA[scalarValue]) && w.request.checkAndMarkVisited(f) {
				return nil
			}
			w.recordAsHandlerIfDelegated(f, args, indirect)
			return w.invoke(f, args)
		}
		return w.invokeInStartupCode(f, args, e)
	case *externalValue:
		return w.evalLibraryCall(f, args, e)
	case requestPart: // c.Request, for example, is a field in one framework and a method in another
		return w.evalRequestPartCall(f, "", args)
	case scalarValue, *requestField:
		return f
	}
	return w.evalLibraryCall(&externalValue{}, args, e)
}

// isConversion reports whether a call is a type conversion.
func (w *interpreter) isConversion(e *ast.CallExpr) bool {
	if s, ok := e.Fun.(*ast.SelectorExpr); ok && w.importedPackage(s.X) != nil && !w.own[w.importedPackage(s.X)] {
		return false // every stub is a type
	}
	return len(e.Args) == 1 && w.info.Types[e.Fun].IsType()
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
	return !isA[*types.Func](w.info.Uses[name]) || name.Name == "ServeHTTP"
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
			} else if t, ok := w.info.TypeOf(a).(*types.Pointer); ok && isA[*types.Struct](underlyingType(t)) {
				v = &structValue{typ: t, typeOnly: true}
			}
		}
		args = append(args, firstResult(v))
	}
	return args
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
	if r := f.Signature().Recv(); r != nil {
		if n, ok := baseType(r.Type()).(*types.Named); ok {
			c.name = n.Obj().Name() + "." + c.name
			w.bindTypeArguments(c, c.sig.RecvTypeParams(), n.TypeArgs())
		}
	}
	return c
}

func (w *interpreter) bindTypeArguments(c *closure, parameters *types.TypeParamList, arguments *types.TypeList) {
	for i := range min(arguments.Len(), parameters.Len()) {
		w.bindTypeArgument(c, parameters.At(i), arguments.At(i))
	}
}

func (w *interpreter) bindTypeArgument(c *closure, parameter *types.TypeParam, argument types.Type) {
	c.scope = c.scope.child()
	c.scope.cells[parameter.Obj()] = &variableCell{value: w.resolveTypeParam(argument)}
}

// instantiateGenericFunc binds the explicit type arguments of a generic function. The type checker does not record them
// if they involve a stub.
func (w *interpreter) instantiateGenericFunc(v abstractValue, arguments ...ast.Expr) abstractValue {
	if c, ok := v.(*closure); ok {
		for i, e := range arguments[:min(len(arguments), c.sig.TypeParams().Len())] {
			w.bindTypeArgument(c, c.sig.TypeParams().At(i), w.info.TypeOf(e))
		}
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
	if _, ok := w.implementing[face]; !ok {
		w.implementing[face] = slices.IndexFunc(w.named, func(n *types.Named) bool { return isImplementation(n, face) })
	}
	if i := w.implementing[face]; i >= 0 {
		return w.methodOf(w.named[i], f.Name(), nil)
	}
	return nil
}

// isImplementation reports whether n has the methods of face and is not a test double. Unlike types.Implements, it
// does not assume that an embedded stub has every method.
func isImplementation(n *types.Named, face *types.Interface) bool {
	for wanted := range face.Methods() {
		found, _, _ := types.LookupFieldOrMethod(n, true, wanted.Pkg(), wanted.Name())
		if f, ok := found.(*types.Func); !ok || !types.Identical(f.Type(), wanted.Type()) {
			return false
		}
	}
	return n.NumMethods() > 0 && !containsAny(strings.ToLower(nameOfType(n)), "mock", "fake", "stub", "unimplemented", "noop")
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
	if w.frame.depth > 60 || again > 0 && !carries && !slices.ContainsFunc(args, isA[*closure]) || again > 3 {
		return false
	}
	e := w.stats[c.body]
	if w.isInHandler() {
		return carries || c.scope.parent != nil && c.sig.Recv() == nil || len(c.body.List) <= 3 && w.frame.depth < 8
	}
	return e == nil || e.registers || e.calls < 3 || e.steps/e.calls < 150
}

func (w *interpreter) invoke(c *closure, args []abstractValue) abstractValue {
	if !w.shouldInterpretCall(c, args) {
		return nil
	}
	outer, steps, registered := w.scope, w.steps, len(w.registrations)
	w.scope = c.scope.child()
	w.frame = &callFrame{name: c.name, body: c.body, results: c.sig.Results(), caller: w.frame, depth: w.frame.depth + 1}
	w.declareVariable(c.sig.Recv(), c.recv)
	for i := range c.sig.Params().Len() {
		v := valueAt(args, i)
		if c.sig.Variadic() && i == c.sig.Params().Len()-1 {
			v = &listValue{items: args[min(i, len(args)):]}
		}
		w.declareVariable(c.sig.Params().At(i), v)
	}
	for r := range c.sig.Results().Variables() {
		w.declareVariable(r, w.zeroValue(r.Type()))
	}
	e := cmp.Or(w.stats[c.body], &callStats{})
	w.stats[c.body] = e
	w.walkBlock(c.body.List)
	e.calls, e.steps, e.registers = e.calls+1, e.steps+w.steps-steps, e.registers || len(w.registrations) > registered
	result := w.frame.result
	w.scope, w.frame = outer, w.frame.caller
	return result
}
