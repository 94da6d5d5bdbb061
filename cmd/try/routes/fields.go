package routes

import (
	"go/constant"
	"go/types"
	"reflect"
	"slices"
	"strings"
)

// input is a request field during the walk of a handler.
type input struct {
	Field
	goName     string
	members    []*input
	tagged     bool // the name comes from a struct tag
	optional   bool // the tag has omitempty
	pointer    bool // may be absent, regardless of constraints on its value
	enforced   bool // the code rejects values outside OneOf
	exhaustive bool // OneOf lists every valid value
}

func fieldsOf(inputs []*input) (fields []Field) {
	for _, in := range inputs {
		f := in.Field
		if !in.exhaustive && !in.enforced && len(f.OneOf) < 2 && !isOneOf(strings.Join(f.OneOf, ""), "true", "1", "on") {
			f.OneOf = nil // a single special value is no guide to the ordinary ones
		}
		f.Fields = fieldsOf(in.members)
		fields = append(fields, f)
	}
	return fields
}

// field returns the input with the given name, adding it if necessary.
func field(inputs *[]*input, name string) *input {
	i := slices.IndexFunc(*inputs, func(in *input) bool { return in.Name == name })
	if i < 0 {
		i, *inputs = len(*inputs), append(*inputs, &input{Field: Field{Name: name}})
	}
	return (*inputs)[i]
}

func inputNamed(inputs []*input, goName string) *input {
	if i := slices.IndexFunc(inputs, func(in *input) bool { return in.goName == goName }); i >= 0 {
		return inputs[i]
	}
	return nil
}

// elementOf returns a representative element of a list from the request, or nil.
func elementOf(v value) value {
	in, _ := v.(*input)
	if l, ok := v.(*list); ok {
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

// inputOf describes type t as a request field. tag selects the struct tags that name fields. outer holds the
// enclosing types, to bound recursion.
func (w *walker) inputOf(t types.Type, tag string, outer []types.Type) *input {
	in := &input{Field: Field{Kind: Any}}
	if t == nil {
		return in
	}
	t = baseType(w.resolveTypeParam(t))
	name := nameOfType(t)
	if kind, ok := kindsOfLibraries[name]; ok && opaque(t) {
		in.Kind, in.Format = kind, map[string]string{"types.Email": "email", "types.Date": layouts["DateOnly"]}[name]
		return in
	}
	if name == "pq.StringArray" {
		t = types.NewSlice(types.Typ[types.String])
	}
	if w.describeUnmarshaler(in, t) {
		return in
	}
	switch u := underlying(t).(type) {
	case *types.Basic:
		in.Kind = kindOfBasic(u)
		w.enumerate(in, t)
	case *types.Struct:
		if in.Kind = Object; !slices.Contains(outer, t) && (len(outer) < 2 || len(outer) < 5 && !w.outOfSteps()) {
			in.members = w.inputsOf(t, tag, outer)
		}
		if u.NumFields() == 1 && nameOfType(u.Field(0).Type()) == "time.Time" && u.Field(0).Embedded() {
			in.Kind = Time
		}
	case *types.Map:
		if in.Kind = Object; len(outer) < 5 {
			in.members = []*input{w.inputOf(u.Elem(), tag, append(outer, t))}
		}
	case interface{ Elem() types.Type }:
		if types.Identical(u.Elem(), types.Typ[types.Byte]) {
			in.Kind = Text
		} else if len(outer) < 8 {
			in.Kind, in.members = List, []*input{w.inputOf(u.Elem(), tag, append(outer, t))}
		}
		if in.Kind == List && in.members[0].Kind == File {
			return in.members[0]
		}
	}
	return in
}

func kindOfBasic(b *types.Basic) Kind {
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

// enumerate sets in.OneOf to the constants of the named type t.
func (w *walker) enumerate(in *input, t types.Type) {
	if nameOfType(t) == "" {
		return
	}
	for _, c := range w.enums[t] {
		if s := c.Val().ExactString(); c.Val().Kind() == constant.Int {
			in.OneOf = appendUnique(in.OneOf, s)
		} else if s, _ := textOf(constantOf(c.Val())); s != "" {
			in.OneOf = appendUnique(in.OneOf, s)
		}
	}
	in.exhaustive = len(in.OneOf) > 0
}

// nameTags lists, for each part of a request, the struct tags that can name a field.
var nameTags = map[string][]string{
	"json": {"json"}, "form": {"form", "schema", "formam"}, "query": {"query", "form", "schema", "url"}, "header": {"header", "reqHeader"},
}

// inputsOf lists the fields of a struct, with those of the structs that it embeds.
func (w *walker) inputsOf(t types.Type, tag string, outer []types.Type) (all []*input) {
	s, ok := underlying(t).(*types.Struct)
	if !ok || slices.Contains(outer, baseType(t)) {
		return nil
	}
	outer = append(slices.Clip(outer), baseType(t))
	var promoted []*input
	for i := range s.NumFields() {
		f, tags := s.Field(i), reflect.StructTag(s.Tag(i))
		name, options := nameInTags(tags, nameTags[tag])
		if f.Embedded() && name == "" {
			promoted = append(promoted, w.inputsOf(f.Type(), tag, outer)...)
			continue
		}
		elsewhere, _ := nameInTags(tags, []string{"uri", "param", "path", "params", "query", "header"})
		if name == "-" || !f.Exported() || name == "" && (tag == "header" || elsewhere != "") {
			continue
		}
		in := w.inputOf(f.Type(), tag, outer)
		in.Name, in.goName, in.tagged, in.optional = name, f.Name(), name != "", strings.Contains(options, "omit")
		_, in.pointer = f.Type().(*types.Pointer)
		if name == "" {
			in.Name = f.Name()
		}
		if slices.Contains(strings.Split(options, ","), "string") && in.Kind != Text {
			in.Kind, in.Format = Text, "numeric"
		}
		in.readTags(tags)
		all = append(all, in)
	}
	for _, in := range promoted {
		if !slices.ContainsFunc(all, func(other *input) bool { return other.Name == in.Name }) {
			all = append(all, in)
		}
	}
	for _, in := range all {
		if other := inputNamed(all, in.Same); other != nil {
			in.Same = other.Name
		}
	}
	return all
}

func nameInTags(tags reflect.StructTag, keys []string) (name, options string) {
	for _, key := range keys {
		if s, ok := tags.Lookup(key); ok {
			name, options, _ = strings.Cut(s, ",")
			return name, options
		}
	}
	return "", ""
}
