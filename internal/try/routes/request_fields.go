package routes

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// requestField is a body field or a query parameter, with what has been inferred about it so far from the handler's
// code.
type requestField struct {
	Field
	goName     string
	members    []*requestField
	tagged     bool // the name comes from a struct tag
	optional   bool // the tags allow omitting it
	pointer    bool // may be absent, regardless of constraints on its value
	enforced   bool // the code rejects values outside OneOf
	exhaustive bool // OneOf lists every valid value
}

func toExportedFields(inputs []*requestField) (fields []Field) {
	for _, in := range inputs {
		f := in.Field
		if !in.exhaustive && !in.enforced && len(f.OneOf) < 2 && !isOneOf(strings.Join(f.OneOf, ""), "true", "1", "on") {
			f.OneOf, f.Hints = nil, slices.Clone(f.OneOf) // a comparison with one special value does not tell which values are valid
		}
		f.Fields = toExportedFields(in.members)
		fields = append(fields, f)
	}
	return fields
}

// findOrAddField returns the field in *inputs with the given name, adding it if necessary.
func findOrAddField(inputs *[]*requestField, name string) *requestField {
	i := slices.IndexFunc(*inputs, func(in *requestField) bool { return in.Name == name })
	if i < 0 {
		i, *inputs = len(*inputs), append(*inputs, &requestField{Field: Field{Name: name}})
	}
	return (*inputs)[i]
}

func fieldByGoName(inputs []*requestField, goName string) *requestField {
	if i := slices.IndexFunc(inputs, func(in *requestField) bool { return in.goName == goName }); i >= 0 {
		return inputs[i]
	}
	return nil
}

// requestListElement returns a value that stands for any element of v, if v is a list that was decoded from the
// request. Otherwise it returns nil.
func requestListElement(v abstractValue) abstractValue {
	in, _ := v.(*requestField)
	if l, ok := v.(*listValue); ok {
		in = l.element
	}
	if in != nil && in.Kind == List && len(in.members) > 0 {
		return in.members[0]
	}
	return nil
}

var kindsOfLibraries = map[string]Kind{
	"time.Time": Time, "time.Duration": Integer, "uuid.UUID": UUID, "types.UUID": UUID, "pgtype.UUID": UUID, "uuid.NullUUID": UUID,
	"decimal.Decimal": Float, "json.Number": Float, "multipart.FileHeader": File, "types.File": File,
	"types.Email": Text, "types.Date": Text, "pgtype.Text": Text, "null.String": Text, "null.Int": Integer, "null.Bool": Bool,
	"null.Time": Time, "null.Float": Float, "pgtype.Int4": Integer, "pgtype.Int8": Integer, "pgtype.Bool": Bool,
	"pgtype.Timestamp": Time, "pgtype.Timestamptz": Time, "pgtype.Numeric": Float,
}

// fieldForType returns the description of a request field that has the Go type t. tag selects which struct tags supply
// field names. outer holds the enclosing types, to limit recursion.
func (w *interpreter) fieldForType(t types.Type, tag string, outer []types.Type) *requestField {
	in := &requestField{Field: Field{Kind: Any}}
	t = baseType(w.resolveTypeParam(t))
	name := nameOfType(t)
	if kind, ok := kindsOfLibraries[name]; ok && isTypeFromUnloadedPackage(t) {
		in.Kind, in.Format = kind, map[string]string{"types.Email": "email", "types.Date": timeLayouts["DateOnly"]}[name]
		return in
	}
	if name == "pq.StringArray" {
		t = types.NewSlice(types.Typ[types.String])
	}
	if w.inferFieldFromUnmarshaler(in, t) {
		return in
	}
	switch u := underlyingType(t).(type) {
	case *types.Basic:
		in.Kind = fieldKindOfBasicType(u)
		w.setEnumValues(in, t)
	case *types.Struct:
		if in.Kind = Object; !slices.Contains(outer, t) && (len(outer) < 2 || len(outer) < 5 && !w.countStepAndCheckLimit()) {
			in.members = w.fieldsOfStruct(t, tag, outer)
		}
		if u.NumFields() == 1 && nameOfType(u.Field(0).Type()) == "time.Time" && u.Field(0).Embedded() {
			in.Kind = Time
		}
	case *types.Map:
		if in.Kind = Object; len(outer) < 5 {
			in.members = []*requestField{w.fieldForType(u.Elem(), tag, append(outer, t))}
		}
	case interface{ Elem() types.Type }:
		if types.Identical(u.Elem(), types.Typ[types.Byte]) {
			in.Kind = Text
		} else if len(outer) < 8 {
			in.Kind, in.members = List, []*requestField{w.fieldForType(u.Elem(), tag, append(outer, t))}
		}
		if in.Kind == List && in.members[0].Kind == File {
			return in.members[0]
		}
	}
	return in
}

// inferFieldFromUnmarshaler infers the kind, format and allowed values of the given request field from the
// UnmarshalJSON or UnmarshalText method of its type t. It reports whether it succeeded.
func (w *interpreter) inferFieldFromUnmarshaler(in *requestField, t types.Type) bool {
	var syntax fallback.UnmarshalerSyntax
	decode := w.methodOf(t, "UnmarshalJSON", nil)
	if decode == nil {
		decode, syntax.Quoted = w.methodOf(t, "UnmarshalText", nil), true
	}
	if fields, ok := underlyingType(t).(*types.Struct); decode == nil || ok && fields.NumFields() > 2 {
		return false
	}
	text := func(e ast.Expr) string { s, _ := stringOf(w.eval(e)); return s }
	syntax.Scan(w.info, decode.body, text)
	switch basic, _ := underlyingType(t).(*types.Basic); {
	case syntax.Layout == timeLayouts["RFC3339"]:
		in.Kind = Time
	case syntax.Layout != "":
		in.Kind, in.Format = Text, syntax.Layout
	case basic == nil || !syntax.Quoted || basic.Info()&types.IsInteger == 0 && !isTypeFromUnloadedPackage(t):
		return false
	default:
		in.Kind, in.OneOf = Text, syntax.Accepted()
		if encode := w.methodOf(t, "MarshalJSON", nil); encode != nil && in.OneOf == nil {
			syntax.Scan(w.info, encode.body, text)
			in.OneOf = syntax.Produced()
		}
		in.exhaustive = in.OneOf != nil
	}
	return true
}

func fieldKindOfBasicType(b *types.Basic) Kind {
	switch info := b.Info(); {
	case info&types.IsString != 0:
		return Text
	case info&types.IsInteger != 0:
		return Integer
	case info&types.IsFloat != 0:
		return Float
	case info&types.IsBoolean != 0:
		return Bool
	}
	return Any
}

// setEnumValues treats the named type t as an enumeration: the constants of that type become the allowed values of the
// given request field.
func (w *interpreter) setEnumValues(in *requestField, t types.Type) {
	if nameOfType(t) == "" {
		return
	}
	for _, c := range w.enums[t] {
		if s := formatValue(scalarFromConstant(c.Val())); s != "" && s != unknownText {
			in.OneOf = appendUnique(in.OneOf, s)
		}
	}
	in.exhaustive = len(in.OneOf) > 0
}

// nameTags lists, for each part of a request, the keys of the struct tags that can specify the name of a field, such as
// json or form.
var nameTags = map[string][]string{
	"json": {"json"}, "form": {"form", "schema", "formam"}, "query": {"query", "form", "schema", "url"}, "header": {"header", "reqHeader"},
}

// fieldsOfStruct lists the fields of a struct, with those of the structs that it embeds.
func (w *interpreter) fieldsOfStruct(t types.Type, tag string, outer []types.Type) (all []*requestField) {
	s, ok := underlyingType(t).(*types.Struct)
	if !ok || slices.Contains(outer, baseType(t)) {
		return nil
	}
	outer = append(slices.Clip(outer), baseType(t))
	var promoted []*requestField
	for i := range s.NumFields() {
		f, tags := s.Field(i), reflect.StructTag(s.Tag(i))
		name, options := fieldNameFromTags(tags, nameTags[tag])
		if f.Embedded() && name == "" {
			promoted = append(promoted, w.fieldsOfStruct(f.Type(), tag, outer)...)
			continue
		}
		elsewhere, _ := fieldNameFromTags(tags, []string{"uri", "param", "path", "params", "query", "header"})
		if name == "-" || !f.Exported() || name == "" && (tag == "header" || elsewhere != "") {
			continue
		}
		in := w.fieldForType(f.Type(), tag, outer)
		in.Name, in.goName, in.tagged = cmp.Or(name, f.Name()), f.Name(), name != ""
		in.optional, in.pointer = strings.Contains(options, "omit") || tags.Get("required") == "false", isA[*types.Pointer](f.Type())
		if slices.Contains(strings.Split(options, ","), "string") && in.Kind != Text {
			in.Kind, in.Format = Text, "numeric"
		}
		in.applyValidationTags(tags)
		all = append(all, in)
	}
	for _, in := range promoted {
		if !slices.ContainsFunc(all, func(other *requestField) bool { return other.Name == in.Name }) {
			all = append(all, in)
		}
	}
	for _, in := range all {
		if other := fieldByGoName(all, in.Same); other != nil {
			in.Same = other.Name
		}
	}
	return all
}

func fieldNameFromTags(tags reflect.StructTag, keys []string) (name, options string) {
	for _, key := range keys {
		if s, ok := tags.Lookup(key); ok {
			name, options, _ = strings.Cut(s, ",")
			return name, options
		}
	}
	return "", ""
}
