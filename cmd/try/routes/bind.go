package routes

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// bindByMethod interprets a call of a framework method that fills a struct from the request, such as ShouldBindJSON.
func (w *walker) bindByMethod(name string, args []value) {
	target := at(args, 0)
	if how, ok := at(args, 1).(*external); ok {
		name += how.name
	}
	switch {
	case containsAny(name, "Uri", "URI", "Param", "Cookie") && !strings.Contains(name, "Query"):
	case strings.Contains(name, "Header"):
		for _, in := range w.inputsOf(typeOfValue(target), "header", nil) {
			w.visit.header(in.Name)
		}
	case strings.Contains(name, "Query"), !writes(w.visit.method) && w.visit.method != "OTHER" && isOneOf(name, "Bind", "ShouldBind"):
		w.bindQuery(target)
	case strings.Contains(name, "Form"), !strings.Contains(name, "JSON") && isForm(typeOfValue(target)):
		w.bind(target, Form)
	default:
		w.bind(target, JSON)
	}
}

func typeOfValue(v value) types.Type {
	switch v := v.(type) {
	case *object:
		return v.typ
	case *list:
		return v.typ
	}
	return nil
}

func (w *walker) bindQuery(target value) {
	if o, ok := target.(*object); ok {
		o.inputs = w.inputsOf(o.typ, "query", nil)
		if slices.ContainsFunc(o.inputs, func(in *input) bool { return in.tagged }) {
			o.inputs = slices.DeleteFunc(o.inputs, func(in *input) bool { return !in.tagged })
		}
		for _, in := range o.inputs {
			if !slices.ContainsFunc(w.visit.query, func(q *input) bool { return q.Name == in.Name }) {
				w.visit.query = append(w.visit.query, in)
			}
		}
	}
}

// bind records that the body is decoded into target. The first JSON body with named fields wins.
func (w *walker) bind(target value, as Encoding) {
	v := w.visit
	tag := "json"
	if as == Form {
		tag = "form"
	}
	whole := w.inputOf(typeOfValue(target), tag, nil)
	switch t := target.(type) {
	case *object:
		t.inputs = whole.members
	case *list:
		t.element = whole
	}
	if v.body == JSON && len(v.fields) > 0 && v.fields[0].Name != "" {
		if o, ok := target.(*object); ok && as == JSON && slices.EqualFunc(o.inputs, v.fields, func(a, b *input) bool { return a.Name == b.Name }) {
			o.inputs = v.fields
		}
		return
	}
	if v.body != Multipart || as == JSON {
		v.body, v.fields = as, nil
	}
	if v.list = whole.Kind == List; v.list {
		whole = whole.members[0]
	}
	v.fields = append(v.fields, whole.members...)
	if as == Form && slices.ContainsFunc(v.fields, func(in *input) bool { return in.Kind == File }) {
		v.body = Multipart
	}
}

// bindHumaInput records the body, headers and query parameters that the input struct of a huma operation declares.
func (w *walker) bindHumaInput(t types.Type) value {
	o := &object{typ: t}
	s, ok := underlying(t).(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		switch f := s.Field(i); {
		case f.Name() == "Body":
			o.set("Body", w.zero(f.Type()))
			w.bind(o.fields["Body"], JSON)
			requireAll(w.visit.fields)
		case f.Name() == "RawBody":
			w.visit.raw()
		}
	}
	for _, in := range w.inputsOf(t, "header", nil) {
		w.visit.header(in.Name)
	}
	for _, in := range w.inputsOf(t, "query", nil) {
		if in.tagged {
			w.visit.query = append(w.visit.query, in)
		}
	}
	return o
}

// libraryInHandler interprets a call into an external package from within a handler.
func (w *walker) libraryInHandler(f *external, recv value, args []value, e *ast.CallExpr) value {
	v := w.visit
	has := func(p part) bool { return slices.ContainsFunc(args, p.is) }
	w.followBody(f, recv, args, e)
	if f.pkg == "os" || isOneOf(f.name, "Get", "Put", "Set", "Load", "Store", "Delete") {
		v.usedAsKey(at(args, 0))
	}
	if p, ok := recv.(part); ok {
		return w.partCall(p, f.name, args)
	}
	if isOneOf(f.name, "ServeHTTP", "HandleContext", "") && has(request) {
		if recv == nil {
			v.escaped = true
		}
		w.handle(recv, 1)
		return nil
	}
	v.responded = v.responded || has(response)
	switch {
	case f.name == "NotFound" && has(response):
		v.rejected = v.rejected || v.routed
	case has(stream):
		return w.readBody(f, args)
	case has(query) && strings.HasPrefix(f.name, "BindQueryParameter"): // oapi-codegen
		if name, ok := textOf(at(args, 3)); ok && len(e.Args) > 5 {
			in := field(&v.query, name)
			*in = *w.inputOf(w.info.TypeOf(e.Args[5]), "query", nil)
			in.Name = name
			in.Required, _ = scalarOf[bool](args[2])
		}
	case (has(form) || has(query)) && containsAny(f.name, "Decode", "Bind", "Unmarshal"):
		if target := firstOf[*object](args); target != nil && has(query) {
			w.bindQuery(target)
		} else if target != nil {
			w.bind(target, Form)
		}
	case has(request) && containsAny(f.name, "Decode", "Bind", "Parse", "Read", "Unmarshal") && typeOfValue(at(args, len(args)-1)) != nil:
		w.bindByMethod(strings.TrimPrefix(f.name, "Parse"), args[len(args)-1:])
	case has(request) && containsAny(strings.ToLower(f.pkg+f.name), "jwt", "fromrequest", "tokenfromheader"):
		v.header("Authorization")
	case isOneOf(f.name, "CanonicalHeaderKey", "HandlerFunc"):
		return at(args, 0)
	default:
		return w.otherCall(f, recv, args)
	}
	return nil
}

func (w *walker) otherCall(f *external, recv value, args []value) value {
	if v, ok := inferFromCall(f, recv, args); ok {
		return v
	}
	if slices.ContainsFunc(args, w.isHandler) || isOneOf(f.name, "StripPrefix", "FileServer", "FileServerFS") || isOneOf(f.pkg, "validation", "is") {
		return w.wrap(f.pkg, f.name, args)
	}
	for _, a := range args {
		if c, ok := a.(*closure); ok { // for example, a transaction body
			w.maybe(func() flow { w.invoke(c, nil); return fallsThrough })
		}
	}
	return nil
}

// readBody interprets a call that receives the request body, its bytes or a reader of it.
func (w *walker) readBody(f *external, args []value) value {
	switch {
	case f.name == "NewDecoder" && !isOneOf(f.pkg, "xml", "gob", "yaml", "base64"):
		return decoder
	case containsAny(f.name, "Unmarshal", "Decode") && !isOneOf(f.pkg, "xml", "yaml", "proto", "image") && len(args) >= 2:
		w.bind(args[len(args)-1], JSON)
		return nil
	case f.name == "ParseQuery":
		return form
	case containsAny(f.name, "MaxBytes", "Limit", "NopCloser", "NewReader", "NewBuffer", "Tee"):
	case f.pkg == "io" && len(args) == 2 && isDiscard(args[0]):
		return nil
	default:
		w.visit.raw()
	}
	return stream
}

func isDiscard(v value) bool {
	f, ok := v.(*external)
	return ok && f.name == "Discard"
}

// followBody tracks the buffer into which a call copies the request body.
func (w *walker) followBody(f *external, recv value, args []value, e *ast.CallExpr) {
	method, ok := e.Fun.(*ast.SelectorExpr)
	switch {
	case len(e.Args) != len(args):
	case f.name == "ReadFrom" && ok && stream.is(at(args, 0)):
		w.assign(method.X, stream)
	case f.name == "Read" && stream.is(recv) && len(args) == 1, f.name == "Copy" && stream.is(at(args, 1)) && args[0] == nil:
		w.assign(e.Args[0], stream)
	case f.name == "ReadFull" && stream.is(at(args, 0)) && len(args) == 2:
		w.assign(e.Args[1], stream)
	}
}
