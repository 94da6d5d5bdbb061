package routes

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// evalBindMethodCall interprets a call of a framework method that fills a struct from the request, such as
// ShouldBindJSON.
func (w *interpreter) evalBindMethodCall(name string, args []abstractValue) {
	target := valueAt(args, 0)
	if how, ok := valueAt(args, 1).(*externalValue); ok {
		name += how.name
	}
	switch {
	case containsAny(name, "Uri", "URI", "Param", "Cookie") && !strings.Contains(name, "Query"):
	case strings.Contains(name, "Header"):
		for _, in := range w.fieldsOfStruct(typeOfValue(target), "header", nil) {
			w.request.recordHeaderRead(in.Name)
		}
	case strings.Contains(name, "Query"), !isWriteMethod(w.request.method) && w.request.method != "OTHER" && isOneOf(name, "Bind", "ShouldBind"):
		w.recordQueryDecoding(target)
	case strings.Contains(name, "Form"), !strings.Contains(name, "JSON") && isFormStruct(typeOfValue(target)):
		w.recordBodyDecoding(target, Form)
	default:
		w.recordBodyDecoding(target, JSON)
	}
}

func typeOfValue(v abstractValue) types.Type {
	switch v := v.(type) {
	case *structValue:
		return v.typ
	case *listValue:
		return v.typ
	}
	return nil
}

func (w *interpreter) recordQueryDecoding(target abstractValue) {
	if o, ok := target.(*structValue); ok {
		o.inputs = w.fieldsOfStruct(o.typ, "query", nil)
		if slices.ContainsFunc(o.inputs, func(in *requestField) bool { return in.tagged }) {
			o.inputs = slices.DeleteFunc(o.inputs, func(in *requestField) bool { return !in.tagged })
		}
		for _, in := range o.inputs {
			if !slices.ContainsFunc(w.request.query, func(q *requestField) bool { return q.Name == in.Name }) {
				w.request.query = append(w.request.query, in)
			}
		}
	}
}

// recordBodyDecoding records that the handler decodes the request body into target. If it decodes the body several
// times, the first JSON target with named fields is kept.
func (w *interpreter) recordBodyDecoding(target abstractValue, encoding Encoding) {
	v := w.request
	whole := w.fieldForType(typeOfValue(target), encoding.String(), nil)
	switch t := target.(type) {
	case *structValue:
		t.inputs = whole.members
	case *listValue:
		t.element = whole
	}
	if v.body == JSON && len(v.fields) > 0 && v.fields[0].Name != "" {
		if o, ok := target.(*structValue); ok && encoding == JSON && slices.EqualFunc(o.inputs, v.fields, func(a, b *requestField) bool { return a.Name == b.Name }) {
			o.inputs = v.fields
		}
		return
	}
	if v.body != Multipart || encoding == JSON {
		v.body, v.fields = encoding, nil
	}
	if v.list = whole.Kind == List; v.list {
		whole = whole.members[0]
	}
	v.fields = append(v.fields, whole.members...)
	if encoding == Form && slices.ContainsFunc(v.fields, func(in *requestField) bool { return in.Kind == File }) {
		v.body = Multipart
	}
}

// evalLibraryCallInHandler interprets a call into an external package from within a handler.
func (w *interpreter) evalLibraryCallInHandler(f *externalValue, recv abstractValue, args []abstractValue, e *ast.CallExpr) abstractValue {
	v := w.request
	has := func(p requestPart) bool { return slices.ContainsFunc(args, p.matches) }
	w.trackBodyCopy(f, recv, args, e)
	if fallback.TakesKey(f.pkg, f.name) {
		v.recordPathSegmentAsKey(valueAt(args, 0))
	}
	for i, a := range e.Args {
		if isA[*ast.SelectorExpr](a) && hasUnknownSegment(valueAt(args, i)) && fallback.IsLoggingFunc(f.pkg, f.name) {
			v.pathUses--
		}
	}
	if p, ok := recv.(requestPart); ok {
		return w.evalRequestPartCall(p, f.name, args)
	}
	if isOneOf(f.name, "ServeHTTP", "HandleContext", "") && has(partRequest) {
		v.escaped = v.escaped || recv == nil
		w.walkHandler(recv, 1)
		return nil
	}
	v.responded = v.responded || has(partResponse)
	switch {
	case f.name == "NotFound" && has(partResponse):
		v.rejected = v.rejected || v.routed
	case has(partBody):
		return w.evalBodyRead(f, args)
	case has(partQuery) && f.role() == fallback.QueryParameterBinder:
		w.recordQueryParameterBinding(args, e)
	case (has(partForm) || has(partQuery)) && containsAny(f.name, "Decode", "Bind", "Unmarshal"):
		if target := firstOfType[*structValue](args); target != nil && has(partQuery) {
			w.recordQueryDecoding(target)
		} else if target != nil {
			w.recordBodyDecoding(target, Form)
		}
	case has(partRequest) && containsAny(f.name, "Decode", "Bind", "Parse", "Read", "Unmarshal") && typeOfValue(valueAt(args, len(args)-1)) != nil:
		w.evalBindMethodCall(strings.TrimPrefix(f.name, "Parse"), args[len(args)-1:])
	case has(partRequest) && containsAny(strings.ToLower(f.pkg+f.name), "jwt", "fromrequest", "tokenfromheader"):
		v.recordHeaderRead("Authorization")
	case isOneOf(f.name, "CanonicalHeaderKey", "HandlerFunc"):
		return valueAt(args, 0)
	default:
		return w.evalUnrecognizedCall(f, recv, args)
	}
	return nil
}

func (w *interpreter) evalUnrecognizedCall(f *externalValue, recv abstractValue, args []abstractValue) abstractValue {
	if v, ok := inferFieldFromLibraryCall(f, recv, args); ok {
		return v
	}
	if slices.ContainsFunc(args, w.isHandler) || isOneOf(f.name, "StripPrefix", "FileServer", "FileServerFS") || isOneOf(f.pkg, "validation", "is") {
		return w.unknownLibraryCallResult(f.pkg, f.name, args)
	}
	for _, a := range args {
		if c, ok := a.(*closure); ok { // for example, a transaction body
			w.walkUncertainBranch(func() controlFlow { w.invoke(c, nil); return fallsThrough })
		}
	}
	return nil
}

// evalBodyRead interprets a call that receives the request body, its bytes or a reader of it.
func (w *interpreter) evalBodyRead(f *externalValue, args []abstractValue) abstractValue {
	switch {
	case f.name == "NewDecoder" && !isOneOf(f.pkg, "xml", "gob", "yaml", "base64"):
		return partDecoder
	case containsAny(f.name, "Unmarshal", "Decode") && !isOneOf(f.pkg, "xml", "yaml", "proto", "image") && len(args) >= 2:
		w.recordBodyDecoding(args[len(args)-1], JSON)
		return nil
	case f.name == "ParseQuery":
		return partForm
	case containsAny(f.name, "MaxBytes", "Limit", "NopCloser", "NewReader", "NewBuffer", "Tee"):
	case f.name == "Copy" && cmp.Or(firstOfType[*externalValue](args), f).name == "Discard":
	default:
		w.request.body = cmp.Or(w.request.body, Raw)
	}
	return partBody
}

// trackBodyCopy tracks the buffer into which a call copies the request body.
func (w *interpreter) trackBodyCopy(f *externalValue, recv abstractValue, args []abstractValue, e *ast.CallExpr) {
	method, ok := e.Fun.(*ast.SelectorExpr)
	switch {
	case len(e.Args) != len(args):
	case f.name == "ReadFrom" && ok && partBody.matches(valueAt(args, 0)):
		w.assign(method.X, partBody)
	case f.name == "Read" && partBody.matches(recv) && len(args) == 1, f.name == "Copy" && partBody.matches(valueAt(args, 1)) && args[0] == nil:
		w.assign(e.Args[0], partBody)
	case f.name == "ReadFull" && partBody.matches(valueAt(args, 0)) && len(args) == 2:
		w.assign(e.Args[1], partBody)
	}
}
