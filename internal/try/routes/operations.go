package routes

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// role returns the meaning of the library function f, if it belongs to a framework with conventions of its own.
func (f *externalValue) role() fallback.FrameworkRole {
	return fallback.RoleInFramework(f.pkg + "." + f.name)
}

// operationHandler is a handler of the huma framework. Its second parameter is a struct that describes the request.
type operationHandler struct{ handler abstractValue }

// registerOperation interprets huma.Register, huma.Post and similar calls. It reports whether they register a route.
func (w *interpreter) registerOperation(name string, args []abstractValue, where token.Pos) bool {
	if o, ok := valueAt(args, 1).(*structValue); ok && len(args) == 3 {
		args = []abstractValue{args[0], o.fields["Method"], o.fields["Path"], args[2]}
	}
	r := w.parseRegistration(name, args, where)
	if r == nil {
		return false
	}
	if api, ok := args[0].(*externalValue); ok {
		r.router = api
	}
	r.handlers, r.guessed = []abstractValue{operationHandler{r.handlers[0]}}, true
	w.addRegistration(r)
	return true
}

func (w *interpreter) walkOperationHandler(h operationHandler) {
	if c, ok := h.handler.(*closure); ok && c.sig.Params().Len() == 2 {
		input := w.recordOperationInput(c.sig.Params().At(1).Type())
		w.request.handler, w.request.where, w.request.responded = c.name, c.syntax.Pos(), true
		w.invoke(c, []abstractValue{nil, input})
	}
}

// recordOperationInput records the body, headers and query parameters that the input struct of an operation declares.
func (w *interpreter) recordOperationInput(t types.Type) abstractValue {
	o := &structValue{typ: t}
	s, ok := underlyingType(t).(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		switch f := s.Field(i); fallback.RoleInFramework(f.Name()) {
		case fallback.DecodedBodyField:
			o.setField(f.Name(), w.zeroValue(f.Type()))
			w.recordBodyDecoding(o.fields[f.Name()], JSON)
			markRequiredByDefault(w.request.fields)
		case fallback.RawBodyField:
			w.request.body = cmp.Or(w.request.body, Raw)
		default:
		}
	}
	for _, in := range w.fieldsOfStruct(t, "header", nil) {
		w.request.recordHeaderRead(in.Name)
	}
	for _, in := range w.fieldsOfStruct(t, "query", nil) {
		if in.tagged {
			w.request.query = append(w.request.query, in)
		}
	}
	return o
}

// markRequiredByDefault marks request fields as required unless their struct tags make them optional, which is the rule
// of the huma framework.
func markRequiredByDefault(inputs []*requestField) {
	for _, in := range inputs {
		in.Required = in.Required || !in.optional && in.goName != ""
		markRequiredByDefault(in.members)
	}
}

// recordQueryParameterBinding interprets the call with which code from oapi-codegen reads a query parameter.
func (w *interpreter) recordQueryParameterBinding(args []abstractValue, e *ast.CallExpr) {
	if name, ok := stringOf(valueAt(args, 3)); ok && len(e.Args) > 5 {
		in := findOrAddField(&w.request.query, name)
		*in = *w.fieldForType(w.info.TypeOf(e.Args[5]), "query", nil)
		in.Name = name
		in.Required, _ = scalarOf[bool](args[2])
	}
}
