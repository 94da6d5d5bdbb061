package routes

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// marshaledTextFormat describes the text encoding of a type, as inferred from its marshaling and unmarshaling methods.
type marshaledTextFormat struct {
	layout   string   // layout passed to time.Parse
	literals []string // literals compared with the text or a part of it
	format   string   // format passed to Sprintf
	quoted   bool     // the text is a JSON string
	split    bool
}

// inferFieldFromUnmarshaler infers the kind, format and allowed values of the given request field from the
// UnmarshalJSON or UnmarshalText method of its type t. It reports whether it succeeded.
func (w *interpreter) inferFieldFromUnmarshaler(in *requestField, t types.Type) bool {
	var s marshaledTextFormat
	decode := w.methodOf(t, "UnmarshalJSON", nil)
	if decode == nil {
		decode, s.quoted = w.methodOf(t, "UnmarshalText", nil), true
	}
	if decode == nil {
		return false
	}
	ast.Inspect(decode.body, func(n ast.Node) bool { w.scanTextFormat(&s, n); return true })
	basic, _ := underlyingType(t).(*types.Basic)
	if fields, ok := underlyingType(t).(*types.Struct); ok && fields.NumFields() > 2 {
		return false
	}
	switch {
	case s.layout == timeLayouts["RFC3339"]:
		in.Kind = Time
	case s.layout != "":
		in.Kind, in.Format = Text, s.layout
	case basic == nil || !s.quoted || basic.Info()&types.IsInteger == 0 && !isTypeFromUnloadedPackage(t):
		return false
	case s.split && len(s.literals) > 0: // a number with a unit
		in.Kind, in.OneOf, in.exhaustive = Text, []string{"100 " + s.literals[0]}, true
	case len(s.literals) > 0:
		in.Kind, in.OneOf, in.exhaustive = Text, s.literals, true
	default:
		in.Kind = Text
		if encode := w.methodOf(t, "MarshalJSON", nil); encode != nil {
			ast.Inspect(encode.body, func(n ast.Node) bool { w.scanTextFormat(&s, n); return true })
		}
		if strings.Count(s.format, "%") == 1 && strings.Contains(s.format, "%d") {
			in.OneOf, in.exhaustive = []string{strings.Trim(strings.Replace(s.format, "%d", "100", 1), `"`)}, true
		}
	}
	return true
}

func (w *interpreter) scanTextFormat(s *marshaledTextFormat, n ast.Node) {
	literals := func(all ...ast.Expr) {
		for _, e := range all {
			if c := w.info.Types[e].Value; c != nil {
				if text, _ := stringOf(scalarFromConstant(c)); !isOneOf(strings.Trim(text, `"`), "", "null") {
					s.literals, s.quoted = appendUnique(s.literals, strings.Trim(text, `"`)), true
				}
			}
		}
	}
	switch n := n.(type) {
	case *ast.CaseClause:
		literals(n.List...)
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			literals(n.X, n.Y)
		}
	case *ast.CallExpr:
		f, ok := n.Fun.(*ast.SelectorExpr)
		if !ok || len(n.Args) == 0 || w.importedPackage(f.X) == nil {
			return
		}
		switch name := w.importedPackage(f.X).Name() + "." + f.Sel.Name; name {
		case "time.Parse", "time.ParseInLocation":
			if layout, ok := stringOf(w.eval(n.Args[0])); ok && s.layout == "" {
				s.layout = strings.Trim(layout, `"`)
			}
		case "time.ParseDuration":
			s.literals, s.quoted = slices.Insert(s.literals, 0, "1h"), true
		case "fmt.Sprintf":
			s.format, _ = stringOf(w.eval(n.Args[0]))
		case "strconv.Unquote":
			s.quoted = true
		case "strings.Split", "strings.Fields", "strings.Cut":
			s.split = true
		}
	}
}
