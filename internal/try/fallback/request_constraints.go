package fallback

import (
	"go/ast"
	"go/token"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// FieldRule is a constraint on a field of a request, in the terms of the struct tag "validate": for example
// {"required", ""}, {"min", "8"} or {"email", ""}.
type FieldRule struct{ Name, Argument string }

func boundRule(name string, n int) FieldRule { return FieldRule{name, strconv.Itoa(n)} }

var requestRejectionWord = regexp.MustCompile(`(?i)err|badrequest|400|422|unprocessable|invalid|required|must|fail|missing`)

// RejectsRequest reports whether the statements appear to reject the request, judging by their identifiers and
// literals.
func RejectsRequest(statements []ast.Stmt) (found bool) {
	ast.Inspect(&ast.BlockStmt{List: statements}, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			return false
		case *ast.Ident:
			found = found || n.Name != "err" && requestRejectionWord.MatchString(n.Name) // err comes from another operation
		case *ast.BasicLit:
			found = found || requestRejectionWord.MatchString(n.Value)
		}
		return !found
	})
	return found
}

// RulesOfRejectedRange returns the rules for a field x if a handler rejects requests with "x op n". If ofLength is
// true, the handler tests the length of x. An optional field, such as a pointer, never becomes required.
func RulesOfRejectedRange(op token.Token, n int, ofLength, optional bool) (rules []FieldRule) {
	switch {
	case op == token.NEQ && ofLength:
		return []FieldRule{boundRule("len", n)}
	case op == token.GTR:
		return []FieldRule{boundRule("max", n)}
	case op == token.GEQ:
		return []FieldRule{boundRule("lt", n)}
	case op == token.LSS && n > 0:
		rules = []FieldRule{boundRule("min", n)}
	case op == token.LEQ && n >= 0:
		rules = []FieldRule{boundRule("gt", n)}
	case op != token.EQL || n != 0:
		return nil
	}
	if !optional {
		rules = append(rules, FieldRule{Name: "required"})
	}
	return rules
}

var confirmationFieldName = regexp.MustCompile(`(?i)confirm|repeat|again|retype|verif|2`)

// IsConfirmationField reports whether the named field, which must equal another one, is the copy rather than the
// original.
func IsConfirmationField(name string) bool { return confirmationFieldName.MatchString(name) }

// RulesOfRegexp returns the rules for a field that a handler matches with the regular expression re.
func RulesOfRegexp(re string) []FieldRule {
	if strings.Contains(re, "@") {
		return []FieldRule{{Name: "email"}}
	}
	return nil
}

// RulesOfOzzo translates a rule of the library ozzo-validation, such as validation.Length(5, 99) or is.URL. args are
// the rule's arguments as text.
func RulesOfOzzo(name string, args []string) []FieldRule {
	switch {
	case (name == "Length" || name == "RuneLength") && len(args) == 2:
		return []FieldRule{{"min", args[0]}, {"max", args[1]}}
	case name == "In" && len(args) > 0:
		return []FieldRule{{"oneof", "'" + strings.Join(args, "' '") + "'"}}
	case name == "Alphanumeric":
		return []FieldRule{{Name: "alphanum"}}
	}
	return []FieldRule{{strings.TrimSuffix(strings.ToLower(name), "format"), strings.Join(args, " ")}}
}

// RulesOfSchemaTags translates the struct tags that are named after keywords of JSON Schema, as huma and swag use them.
func RulesOfSchemaTags(tags reflect.StructTag) (rules []FieldRule) {
	for _, pair := range [][2]string{{"minLength", "min"}, {"maxLength", "max"}, {"minimum", "min"}, {"maximum", "max"}} {
		if bound, ok := tags.Lookup(pair[0]); ok {
			rules = append(rules, FieldRule{pair[1], bound})
		}
	}
	if values := tags.Get("enum"); values != "" {
		rules = append(rules, FieldRule{"oneof", strings.ReplaceAll(values, ",", " ")})
	}
	if format := tags.Get("format"); format != "" {
		rules = append(rules, FieldRule{Name: format})
	}
	if tags.Get("required") == "true" {
		rules = append(rules, FieldRule{Name: "required"})
	}
	return rules
}
