package routes

import (
	"go/types"
	"slices"
	"strings"
)

// part is the request, or a part of it. The context of a framework counts as the request.
type part string

const (
	request  part = "request"
	response part = "response"
	address  part = "URL"
	query    part = "query"
	header   part = "header"
	form     part = "form"
	files    part = "files"
	stream   part = "body" // also its bytes, and a reader of it
	decoder  part = "decoder"
)

func partOfType(t types.Type) value {
	switch nameOfType(t) {
	case "http.Request", "gin.Context", "echo.Context", "fiber.Ctx", "fasthttp.RequestCtx", "iris.Context", "restful.Request",
		"app.RequestContext", "buffalo.Context", "huma.Context", "bunrouter.Request", "rest.Request":
		return request
	case "http.ResponseWriter", "restful.Response", "rest.ResponseWriter":
		return response
	}
	return nil
}

var parts = map[string]part{
	"Request": request, "Req": request, "URL": address, "URI": address, "Header": header, "Body": stream, "PostBody": stream,
	"Form": form, "PostForm": form, "MultipartForm": form, "Writer": response, "Response": response,
	"QueryParams": query, "QueryArgs": query, "Queries": query, "FormParams": form, "PostArgs": form, "GetRawData": stream, "BodyRaw": stream,
}

// partField is a field of a part, or a method that is not called yet.
func (w *walker) partField(p part, name string) value {
	v := w.visit
	switch {
	case p == response:
	case p == request && name == "Method":
		return scalar{is: v.method, from: fromMethod}
	case (p == request || p == address) && among(name, "Path", "RequestURI", "EscapedPath", "RawPath"):
		return scalar{is: v.path, from: fromPath}
	case p == form && name == "File":
		return files
	case p == form && name == "Value":
		return form
	case p == request && parts[name] != "":
		return parts[name]
	}
	return &foreign{name: name, recv: bound{p}}
}

func (w *walker) partItem(p part, key value) value {
	return w.partCall(p, "Get", []value{key})
}

// partCall is a call of a method of a part. The name is "" if the part itself is called, as in c.Request().
func (w *walker) partCall(p part, name string, args []value) value {
	v := w.visit
	key, named := textOf(at(args, 0))
	named = named && key != "" && !strings.Contains(key, gap)
	switch {
	case p == response:
		v.answers = v.answers || name != "Header"
	case name == "" && len(args) == 0:
		return p
	case p == address && name == "Query":
		return query
	case p == decoder && name == "Decode":
		w.bind(at(args, 0), JSON)
	case p == stream && !among(name, "Close", "Len"):
		v.raw()
		return stream
	case p == request:
		return w.requestCall(name, key, named, args)
	case !named || !among(name, "", "Get", "Has", "Values", "Peek"):
	case p == header:
		v.header(key)
	case p == query:
		return field(&v.query, key)
	case p == form:
		return v.formValue(key, true)
	case p == files:
		v.file(key)
	}
	return nil
}

func (w *walker) requestCall(name, key string, named bool, args []value) value {
	v := w.visit
	switch {
	case among(name, "WithContext", "Clone", "Status"):
		v.answers = v.answers || name == "Status"
		return request
	case among(name, "Bind") && len(args) == 0:
		return request
	case name == "BasicAuth":
		v.header("Authorization")
	case among(name, "ParseMultipartForm", "MultipartReader") && v.body != JSON:
		v.body = Multipart
	case containsAny(name, "Bind", "Parser", "ReadJSON", "ReadEntity", "DecodeJson") || name == "JSON" && unfilled(at(args, 0)):
		w.bindBy(name, args)
	case containsAny(name, "JSON", "String", "Send", "Redirect", "HTML", "Render", "NoContent", "Data", "Write"):
		v.answers = true
	case !named:
	case name == "GetHeader", name == "HeaderParameter", name == "Get" && isHeader(key):
		v.header(key)
	case name == "FormFile":
		v.file(key)
	case containsAny(name, "PostForm", "FormValue"):
		return v.formValue(key, name != "FormValue")
	case containsAny(name, "Query", "URLParam"):
		in := field(&v.query, key)
		in.convert(name)
		return in
	}
	return nil
}

func unfilled(v value) bool {
	o, ok := v.(*object)
	return ok && len(o.names) == 0 && o.inputs == nil && !o.vague && strings.Contains(strings.ToLower(nameOfType(o.typ)), "req")
}

// isHeader tells a header from a key of a context, since Get reads either.
func isHeader(key string) bool {
	return strings.EqualFold(key, "Authorization") || strings.Contains(key, "-") && (key[0] < 'a' || strings.HasPrefix(key, "x-"))
}

func (v *visitation) header(name string) {
	if !slices.ContainsFunc(v.headers, func(h string) bool { return strings.EqualFold(h, name) }) {
		v.headers = with(v.headers, name)
	}
}

func (v *visitation) raw() {
	if v.body == None {
		v.body = Raw
	}
}

// formValue is a field of a form. FormValue also reads the query, which is all that a GET has.
func (v *visitation) formValue(name string, posted bool) *input {
	if v.body == JSON || !writes(v.method) && (v.method != "OTHER" || !posted) {
		return field(&v.query, name)
	}
	if v.body != Multipart {
		v.body = Form
	}
	return field(&v.fields, name)
}

func (v *visitation) file(name string) {
	if v.body != JSON {
		v.body = Multipart
		field(&v.fields, name).Kind = File
	}
}

// bodyKey is a member that the handler takes out of a body that it decoded into a map.
func (v *visitation) bodyKey(name string) *input {
	kind := Any
	if len(v.fields) > 0 {
		kind = v.fields[0].Kind
	}
	v.fields = slices.DeleteFunc(v.fields, func(in *input) bool { return in.Name == "" })
	in := field(&v.fields, name)
	if kind != Any {
		in.Kind = kind
	}
	return in
}

// bindBy is a method of a framework that fills a struct from the request.
func (w *walker) bindBy(name string, args []value) {
	target := at(args, 0)
	if how, ok := at(args, 1).(*foreign); ok {
		name += how.name
	}
	switch {
	case containsAny(name, "Uri", "URI", "Param", "Cookie") && !strings.Contains(name, "Query"):
	case strings.Contains(name, "Header"):
		for _, in := range w.inputsOf(typeOfValue(target), "header", nil) {
			w.visit.header(in.Name)
		}
	case strings.Contains(name, "Query"), !writes(w.visit.method) && w.visit.method != "OTHER" && among(name, "Bind", "ShouldBind"):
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
		for _, in := range o.inputs {
			if !slices.ContainsFunc(w.visit.query, func(q *input) bool { return q.Name == in.Name }) {
				w.visit.query = append(w.visit.query, in)
			}
		}
	}
}

// bind fills a variable from the body. The first body that has fields counts.
func (w *walker) bind(target value, as Encoding) {
	v := w.visit
	if v.body == JSON && len(v.fields) > 0 && v.fields[0].Name != "" && target == nil {
		return
	}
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

// described reads the input struct of a huma operation.
func (w *walker) described(t types.Type) value {
	o := &object{typ: t}
	s, ok := under(t).(*types.Struct)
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

// libraryInHandler is a call into another package while a request is served.
func (w *walker) libraryInHandler(f *foreign, recv value, args []value) value {
	v := w.visit
	has := func(p part) bool {
		return slices.ContainsFunc(args, func(a value) bool { q, _ := a.(part); return q == p })
	}
	if p, ok := recv.(part); ok {
		return w.partCall(p, f.name, args)
	}
	if among(f.name, "ServeHTTP", "HandleContext", "") && has(request) {
		if recv == nil {
			v.escaped = true
		}
		w.handle(recv, 1)
		return nil
	}
	v.answers = v.answers || has(response)
	switch {
	case f.name == "NotFound" && has(response):
		v.refused = v.refused || v.routed
	case among(f.name, "ServeFile", "ServeFileFS") && !v.cut && w.doubt == 0:
		v.static = true
	case has(stream):
		return w.readBody(f, args)
	case (has(form) || has(query)) && containsAny(f.name, "Decode", "Bind", "Unmarshal"):
		if target := firstOf[*object](args); target != nil && has(query) {
			w.bindQuery(target)
		} else if target != nil {
			w.bind(target, Form)
		}
	case has(request) && strings.HasPrefix(f.name, "BindQuery"):
	case has(request) && containsAny(f.name, "Decode", "Bind", "Parse", "Read", "Unmarshal") && typeOfValue(at(args, len(args)-1)) != nil:
		w.bindBy(strings.TrimPrefix(f.name, "Parse"), args[len(args)-1:])
	case has(query) && f.name == "BindQueryParameter", has(query) && f.name == "BindQueryParameterWithOptions":
		if name, ok := textOf(at(args, 3)); ok {
			field(&v.query, name).Required, _ = scalarOf[bool](args[2])
		}
	case has(request) && containsAny(strings.ToLower(f.pkg+f.name), "jwt", "fromrequest", "tokenfromheader"):
		v.header("Authorization")
	case f.name == "CanonicalHeaderKey":
		return at(args, 0)
	case f.name == "HandlerFunc":
		return at(args, 0)
	default:
		return w.otherCall(f, recv, args)
	}
	return nil
}

func (w *walker) otherCall(f *foreign, recv value, args []value) value {
	if v, ok := inspect(f, recv, args); ok {
		return v
	}
	if slices.ContainsFunc(args, w.isHandler) || f.name == "StripPrefix" {
		return &foreign{pkg: f.pkg, name: f.name, args: args}
	}
	if f.name == "FileServer" || f.name == "FileServerFS" {
		return &foreign{pkg: f.pkg, name: f.name, args: []value{}}
	}
	for _, a := range args {
		if c, ok := a.(*closure); ok { // a transaction, for instance
			w.perhaps(func() flow { w.invoke(c, nil); return onward })
		}
	}
	return nil
}

// readBody is a call that gets the body, its bytes or a reader of it.
func (w *walker) readBody(f *foreign, args []value) value {
	switch {
	case f.name == "NewDecoder" && !among(f.pkg, "xml", "gob", "yaml", "base64"):
		return decoder
	case containsAny(f.name, "Unmarshal", "Decode") && !among(f.pkg, "xml", "yaml", "proto", "image") && len(args) >= 2:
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
	f, ok := v.(*foreign)
	return ok && f.name == "Discard"
}
