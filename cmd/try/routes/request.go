package routes

import (
	"go/types"
	"slices"
	"strings"
)

// part is the request or a part of it. A framework's context counts as the request.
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
	binder   part = "binder"
)

// is reports whether v is the part p. A struct that wraps the body counts as a reader of the body.
func (p part) is(v value) bool {
	if o, ok := v.(*object); ok && p == stream {
		return slices.ContainsFunc(o.names, func(name string) bool { q, _ := o.fields[name].(part); return q == p })
	}
	q, _ := v.(part)
	return q == p
}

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

// partField returns a field of p, or a method value.
func (w *walker) partField(p part, name string) value {
	v := w.visit
	switch {
	case p == response:
	case p == request && name == "Method":
		return scalar{is: v.method, from: fromMethod}
	case (p == request || p == address) && isOneOf(name, "Path", "RequestURI", "EscapedPath", "RawPath"):
		return scalar{is: v.path, from: fromPath}
	case p == form && name == "File":
		return files
	case p == form && name == "Value":
		return form
	case p == request && parts[name] != "":
		return parts[name]
	}
	return &external{name: name, recv: bound{p}}
}

func (w *walker) partItem(p part, key value) value {
	return w.partCall(p, "Get", []value{key})
}

// partCall interprets a method call on p. name is "" if the part itself is called, as in c.Request().
func (w *walker) partCall(p part, name string, args []value) value {
	v := w.visit
	key, named := textOf(at(args, 0))
	named = named && key != "" && !strings.Contains(key, gap)
	switch {
	case p == response:
		v.responded = v.responded || name != "Header"
	case name == "" && len(args) == 0:
		return p
	case p == address && name == "Query":
		return query
	case p == decoder && name == "Decode":
		w.bind(at(args, 0), JSON)
	case p == binder && len(args) == 0:
		return binder
	case p == binder:
		w.bindByMethod(name, args)
	case p == stream && !isOneOf(name, "Close", "Len"):
		v.raw()
		return stream
	case p == request:
		return w.requestCall(name, key, named, args)
	case !named || !isOneOf(name, "", "Get", "Has", "Values", "Peek"):
	case p == header && len(args) == 1: // with two arguments it sets a response header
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
	case isOneOf(name, "WithContext", "Clone", "Status"):
		v.responded = v.responded || name == "Status"
		return request
	case name == "Bind" && len(args) == 0:
		return binder
	case name == "BasicAuth":
		v.header("Authorization")
	case isOneOf(name, "ParseMultipartForm", "MultipartReader") && v.body != JSON:
		v.body = Multipart
	case containsAny(name, "Bind", "Parser", "ReadJSON", "ReadEntity", "DecodeJson"), isOneOf(name, "Read", "Decode", "ReadBody", "ReadForm", "ReadQuery"):
		w.bindByMethod(name, args)
	case containsAny(name, "JSON", "String", "Send", "Redirect", "HTML", "Render", "NoContent", "Data", "Write"):
		v.responded = true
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

// isHeader reports whether key looks like a header name rather than a context key. Get can read either.
func isHeader(key string) bool {
	return strings.EqualFold(key, "Authorization") || strings.Contains(key, "-") && (key[0] < 'a' || strings.HasPrefix(key, "x-"))
}

func (v *requestWalk) header(name string) {
	if !slices.ContainsFunc(v.headers, func(h string) bool { return strings.EqualFold(h, name) }) {
		v.headers = appendUnique(v.headers, name)
	}
}

func (v *requestWalk) raw() {
	if v.body == None {
		v.body = Raw
	}
}

// formValue records and returns a form field. FormValue also reads the query, which is the only source in a GET
// request.
func (v *requestWalk) formValue(name string, posted bool) *input {
	if v.body == JSON || !writes(v.method) && (v.method != "OTHER" || !posted) {
		return field(&v.query, name)
	}
	if v.body != Multipart {
		v.body = Form
	}
	return field(&v.fields, name)
}

func (v *requestWalk) file(name string) {
	if v.body != JSON {
		v.body = Multipart
		field(&v.fields, name).Kind = File
	}
}

// bodyKey records and returns a key that the handler looks up in a body that it decoded into a map.
func (v *requestWalk) bodyKey(name string) *input {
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
