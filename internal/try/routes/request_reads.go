package routes

import (
	"cmp"
	"go/types"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// requestPart is the abstract value of the HTTP request, of a part of it such as its header, or of the response writer.
// A framework's context counts as the request.
type requestPart string

const (
	partRequest  requestPart = "request"
	partResponse requestPart = "response"
	partURL      requestPart = "URL"
	partQuery    requestPart = "query"
	partHeader   requestPart = "header"
	partForm     requestPart = "form"
	partFiles    requestPart = "files"
	partBody     requestPart = "body" // the body, its bytes, or a reader of it
	partDecoder  requestPart = "decoder"
	partBinder   requestPart = "binder"
)

// matches reports whether the value v represents the same part of the HTTP request as p. A struct that wraps the
// request body matches the body.
func (p requestPart) matches(v abstractValue) bool {
	if o, ok := v.(*structValue); ok && p == partBody {
		return slices.ContainsFunc(o.names, func(name string) bool { return o.fields[name] == p })
	}
	return v == p
}

func requestPartForType(t types.Type) abstractValue {
	name := nameOfType(t)
	switch role := fallback.RoleInFramework(name); {
	case role == fallback.RequestType, isOneOf(name, "http.Request", "gin.Context", "echo.Context", "fiber.Ctx", "fasthttp.RequestCtx",
		"iris.Context", "app.RequestContext", "buffalo.Context", "bunrouter.Request", "rest.Request"):
		return partRequest
	case role == fallback.ResponseType, isOneOf(name, "http.ResponseWriter", "rest.ResponseWriter"):
		return partResponse
	}
	return nil
}

var partsByFieldName = map[string]requestPart{
	"Request": partRequest, "Req": partRequest, "URL": partURL, "URI": partURL, "Header": partHeader, "Body": partBody, "PostBody": partBody,
	"Form": partForm, "PostForm": partForm, "MultipartForm": partForm, "Writer": partResponse, "Response": partResponse,
	"QueryParams": partQuery, "QueryArgs": partQuery, "Queries": partQuery, "FormParams": partForm, "PostArgs": partForm, "GetRawData": partBody, "BodyRaw": partBody,
}

// evalRequestPartField returns the named field of the request part p, or a method value if name is not a known field.
func (w *interpreter) evalRequestPartField(p requestPart, name string) abstractValue {
	v := w.request
	switch {
	case p == partRequest && name == "Method":
		return scalarValue{is: v.method, from: fromMethod}
	case (p == partRequest || p == partURL) && isOneOf(name, "Path", "RequestURI", "EscapedPath", "RawPath"):
		if v.pathUses++; v.opaque {
			return nil
		}
		return scalarValue{is: v.path, from: fromPath}
	case p == partForm && name == "File":
		return partFiles
	case p == partForm && name == "Value":
		return partForm
	case p == partRequest && partsByFieldName[name] != "":
		return partsByFieldName[name]
	}
	return &externalValue{name: name, isMember: true, recv: p}
}

// evalRequestPartCall interprets a method call on the request part p. name is "" if the part itself is called, as in
// c.Request().
func (w *interpreter) evalRequestPartCall(p requestPart, name string, args []abstractValue) abstractValue {
	v := w.request
	key, named := stringOf(valueAt(args, 0))
	named = named && key != "" && !strings.Contains(key, unknownText)
	switch {
	case p == partResponse:
		v.responded = v.responded || name != "Header"
	case len(args) == 0 && (name == "" || p == partBinder):
		return p
	case p == partURL && name == "Query":
		return partQuery
	case p == partDecoder && name == "Decode":
		w.recordBodyDecoding(valueAt(args, 0), JSON)
	case p == partBinder:
		w.evalBindMethodCall(name, args)
	case p == partBody && !isOneOf(name, "Close", "Len"):
		v.body = cmp.Or(v.body, Raw)
		return partBody
	case p == partRequest:
		return w.evalMethodCallOnRequest(name, key, named, args)
	case !named || !isOneOf(name, "", "Get", "Has", "Values", "Peek"):
	case p == partHeader && len(args) == 1: // with two arguments it sets a response header
		v.recordHeaderRead(key)
	case p == partQuery:
		return findOrAddField(&v.query, key)
	case p == partForm:
		return v.recordFormValue(key, true)
	case p == partFiles:
		v.recordFileRead(key)
	}
	return nil
}

// evalMethodCallOnRequest interprets a method call on the request or on a framework's context. If hasKey is true, key
// is the call's first argument.
func (w *interpreter) evalMethodCallOnRequest(name, key string, hasKey bool, args []abstractValue) abstractValue {
	v := w.request
	switch role := fallback.RoleInFramework(name); {
	case isOneOf(name, "WithContext", "Clone", "Status"):
		v.responded = v.responded || name == "Status"
		return partRequest
	case name == "Bind" && len(args) == 0:
		return partBinder
	case name == "BasicAuth":
		v.recordHeaderRead("Authorization")
	case isOneOf(name, "ParseMultipartForm", "MultipartReader") && v.body != JSON:
		v.body = Multipart
	case role == fallback.BodyDecoder, containsAny(name, "Bind", "Parser", "ReadJSON", "DecodeJson"), isOneOf(name, "Read", "Decode", "ReadBody", "ReadForm", "ReadQuery"):
		w.evalBindMethodCall(name, args)
	case containsAny(name, "JSON", "String", "Send", "Redirect", "HTML", "Render", "NoContent", "Data", "Write"):
		v.responded = true
	case !hasKey:
	case role == fallback.HeaderGetter, name == "GetHeader", name == "Get" && looksLikeHeaderName(key):
		v.recordHeaderRead(key)
	case name == "FormFile":
		v.recordFileRead(key)
	case containsAny(name, "PostForm", "FormValue"):
		return v.recordFormValue(key, name != "FormValue")
	case containsAny(name, "Query", "URLParam"):
		in := findOrAddField(&v.query, key)
		in.inferKindFromParseFunc(name)
		return in
	}
	return nil
}

// looksLikeHeaderName reports whether key looks like a header name rather than a context key. The Get method of a
// framework's context can read either.
func looksLikeHeaderName(key string) bool {
	return strings.EqualFold(key, "Authorization") || strings.Contains(key, "-") && (key[0] < 'a' || strings.HasPrefix(key, "x-"))
}

func (v *handlerAnalysis) recordHeaderRead(name string) {
	if !slices.ContainsFunc(v.headers, func(h string) bool { return strings.EqualFold(h, name) }) {
		v.headers = appendUnique(v.headers, name)
	}
}

// recordFormValue records that the handler reads the named form field, and returns the field. bodyOnly is false for
// FormValue, which also reads the query. In a GET request the field is always a query parameter.
func (v *handlerAnalysis) recordFormValue(name string, bodyOnly bool) *requestField {
	if v.body == JSON || !isWriteMethod(v.method) && (v.method != "OTHER" || !bodyOnly) {
		return findOrAddField(&v.query, name)
	}
	if v.body != Multipart {
		v.body = Form
	}
	return findOrAddField(&v.fields, name)
}

func (v *handlerAnalysis) recordFileRead(name string) {
	if v.body != JSON {
		v.body = Multipart
		findOrAddField(&v.fields, name).Kind = File
	}
}

// recordBodyMapLookup records that the handler looks up the key name in a request body that it has decoded into a map,
// and returns the corresponding request field.
func (v *handlerAnalysis) recordBodyMapLookup(name string) *requestField {
	kind := Any
	if len(v.fields) > 0 {
		kind = v.fields[0].Kind
	}
	v.fields = slices.DeleteFunc(v.fields, func(in *requestField) bool { return in.Name == "" })
	in := findOrAddField(&v.fields, name)
	if kind != Any {
		in.Kind = kind
	}
	return in
}
