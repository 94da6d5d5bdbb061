package routes

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// requestFieldLength is the result of calling len on a request field.
type requestFieldLength struct{ of *requestField }

// fieldCondition represents a condition in a handler that tests request fields. Its comparisons are joined by ||, or by
// && if the field "all" is true.
type fieldCondition struct {
	comparisons []fieldComparison
	all         bool
}

type fieldComparison struct {
	in     *requestField
	length bool
	op     token.Token
	with   abstractValue
}

var negatedOperator = map[token.Token]token.Token{
	token.EQL: token.NEQ, token.NEQ: token.EQL, token.LSS: token.GEQ, token.GEQ: token.LSS, token.GTR: token.LEQ, token.LEQ: token.GTR,
}

func (t fieldCondition) negated() fieldCondition {
	n := fieldCondition{comparisons: slices.Clone(t.comparisons), all: !t.all && len(t.comparisons) > 1}
	for i := range n.comparisons {
		n.comparisons[i].op = negatedOperator[n.comparisons[i].op]
	}
	return n
}

// fieldComparisonCondition returns a fieldCondition for the comparison "x op y" if x is a request field or the length
// of one. Otherwise it returns nil.
func fieldComparisonCondition(op token.Token, x, y abstractValue) abstractValue {
	switch x := x.(type) {
	case requestFieldLength:
		return fieldCondition{comparisons: []fieldComparison{{x.of, true, op, y}}}
	case *requestField:
		if op == token.EQL || op == token.NEQ {
			x.addAllowedValues(y)
		}
		return fieldCondition{comparisons: []fieldComparison{{x, false, op, y}}}
	}
	return nil
}

// combineConditions joins two conditions on request fields with && or ||. It keeps only the comparisons that are enough
// to make the combined condition true, and drops the parts that a fieldCondition cannot represent.
func combineConditions(op token.Token, x, y abstractValue) abstractValue {
	a, left := x.(fieldCondition)
	b, right := y.(fieldCondition)
	if op == token.LAND {
		if !left || !right {
			return nil
		}
		return fieldCondition{comparisons: slices.Concat(a.comparisons, b.comparisons), all: true}
	}
	var t fieldCondition
	for _, side := range []fieldCondition{a, b} {
		if !side.all {
			t.comparisons = append(t.comparisons, side.comparisons...)
		}
	}
	return t
}

// inferConstraints derives constraints on request fields from a condition, if the statements that it guards reject
// the request.
func (w *interpreter) inferConstraints(condition abstractValue, statements []ast.Stmt) {
	t, ok := condition.(fieldCondition)
	if !ok || !rejectsRequest(statements) {
		return
	}
	for _, c := range t.comparisons {
		if s, _ := stringOf(c.with); s != "" && c.op == token.NEQ && len(c.in.OneOf) == 1 && c.in.OneOf[0] == s && !t.all {
			c.in.enforced, c.in.Required = true, !c.in.pointer
		} else if s != "" && c.op == token.EQL && !t.all { // the code rejects this one value, so it is not a valid choice
			c.in.OneOf = slices.DeleteFunc(c.in.OneOf, func(o string) bool { return o == s })
		}
	}
	if t.all {
		return
	}
	for _, c := range t.comparisons {
		in := c.in
		n, isNumber := scalarOf[int](c.with)
		s, isText := stringOf(c.with)
		other, isInput := c.with.(*requestField)
		switch {
		case c.op == token.EQL && (isText && s == "" || isNumber && n == 0):
			in.Required = in.Required || !in.pointer
		case c.op == token.NEQ && isInput && other != in:
			if containsAny(strings.ToLower(other.Name), "confirm", "repeat", "again", "retype", "verif", "2") {
				in, other = other, in
			}
			in.Same = other.Name
		case !isNumber || in.Kind == Text && !c.length:
		case c.op == token.NEQ && c.length:
			in.Min, in.Max = n, n
		case c.op == token.LSS && n > 0:
			in.Min, in.Required = n, in.Required || !in.pointer
		case c.op == token.LEQ && n >= 0:
			in.Min, in.Required = n+1, in.Required || !in.pointer
		case c.op == token.GTR:
			in.Max = n
		case c.op == token.GEQ:
			in.Max = n - 1
		}
	}
}

// rejectsRequest reports whether the statements appear to reject the request, judging by their identifiers and
// literals.
func rejectsRequest(statements []ast.Stmt) (found bool) {
	for _, s := range statements {
		ast.Inspect(s, func(n ast.Node) bool {
			word := ""
			switch n := n.(type) {
			case *ast.IfStmt:
				return false
			case *ast.Ident:
				if n.Name != "err" { // err comes from another operation
					word = n.Name
				}
			case *ast.BasicLit:
				word = n.Value
			}
			found = found || containsAny(strings.ToLower(word), "err", "badrequest", "400", "422", "unprocessable", "invalid", "required", "must", "fail", "missing")
			return !found
		})
	}
	return found
}

// addAllowedValues records the literals that the handler compares the request field with, as likely valid values of the
// field.
func (in *requestField) addAllowedValues(literals ...abstractValue) {
	for _, v := range literals {
		if s, _ := v.(scalarValue); !in.exhaustive && !s.guess && s.from == 0 {
			if text, _ := s.is.(string); strings.Trim(text, "./-*") != "" {
				in.OneOf = appendUnique(in.OneOf, text)
			}
		}
	}
}

// inferKindFromParseFunc infers the kind of a string field from the name of the function that parses it.
func (in *requestField) inferKindFromParseFunc(function string) {
	switch {
	case in.Kind != Text:
	case in.goName != "" && containsAny(function, "Int", "Atoi", "Uint", "Float"):
		in.Format = "numeric"
	case containsAny(function, "Int", "Atoi", "Uint"):
		in.Kind = Integer
	case strings.Contains(function, "Float"):
		in.Kind = Float
	case strings.Contains(function, "Bool") && in.goName == "":
		in.Kind = Bool
	}
}

// inferFieldFromLibraryCall infers the format or the constraints of a request field from a call into an external
// package. It reports whether the call received a request field.
func inferFieldFromLibraryCall(f *externalValue, recv abstractValue, args []abstractValue) (abstractValue, bool) {
	in := firstOfType[*requestField](args)
	if in == nil {
		in, _ = recv.(*requestField)
		return nil, in != nil
	}
	other, _ := stringOf(valueAt(args, 1))
	switch name := f.pkg + "." + f.name; {
	case isOneOf(name, "strings.TrimSpace", "strings.ToLower", "strings.ToUpper", "strings.Trim", "html.EscapeString"):
		return in, true
	case name == "validation.Field", name == "validation.Validate":
		for _, rule := range args[1:] {
			in.applyOzzoValidationRule(rule)
		}
	case name == "utf8.RuneCountInString":
		return requestFieldLength{in}, true
	case f.pkg == "strconv" && !strings.HasPrefix(f.name, "Format") && f.name != "Itoa":
		in.inferKindFromParseFunc(f.name)
		return in, true
	case in.Kind != Text || in.Format != "":
	case isOneOf(name, "time.Parse", "time.ParseInLocation"):
		in.Format, _ = stringOf(args[0])
	case name == "mail.ParseAddress", name == "strings.Contains" && other == "@", f.name == "IsEmail":
		in.Format = "email"
	case isOneOf(name, "url.Parse", "url.ParseRequestURI"), f.name == "IsURL", name == "strings.HasPrefix" && strings.HasPrefix(other, "http"):
		in.Format = "url"
	case f.pkg == "uuid":
		in.Format = "uuid"
	}
	return nil, true
}

// applyOzzoValidationRule adds the constraint that a rule of the ozzo-validation library expresses to the request
// field.
func (in *requestField) applyOzzoValidationRule(v abstractValue) {
	rule, ok := v.(*externalValue)
	if !ok {
		return
	}
	switch n, _ := scalarOf[int](valueAt(rule.args, 0)); rule.name {
	case "Length", "RuneLength":
		in.Min = n
		in.Max, _ = scalarOf[int](valueAt(rule.args, 1))
	case "Min":
		in.Min = n
	case "Max":
		in.Max = n
	case "In":
		in.addAllowedValues(rule.args...)
		in.exhaustive = true
	case "Alphanumeric":
		in.Format = "alphanum"
	default:
		in.applyValidationRule(strings.TrimSuffix(strings.ToLower(rule.name), "format"), "")
	}
}
