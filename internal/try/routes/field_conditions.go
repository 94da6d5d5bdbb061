package routes

import (
	"go/ast"
	"go/token"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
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
func inferConstraints(condition abstractValue, statements []ast.Stmt) {
	if t, ok := condition.(fieldCondition); ok && !t.all && fallback.RejectsRequest(statements) {
		for _, c := range t.comparisons {
			c.exclude()
		}
	}
}

// exclude constrains the field so that the comparison is false.
func (c fieldComparison) exclude() {
	in := c.in
	n, isNumber := scalarOf[int](c.with)
	s, isText := stringOf(c.with)
	switch other, isField := c.with.(*requestField); {
	case isNumber && (c.length || in.Kind != Text || c.op == token.EQL):
		in.applyRules(fallback.RulesOfRejectedRange(c.op, n, c.length, in.pointer))
	case isText && c.op == token.EQL && s == "":
		in.Required = in.Required || !in.pointer
	case isText && c.op == token.EQL:
		in.OneOf = slices.DeleteFunc(in.OneOf, func(value string) bool { return value == s })
	case isText && c.op == token.NEQ && slices.Equal(in.OneOf, []string{s}):
		in.enforced, in.Required = true, in.Required || !in.pointer
	case isField && c.op == token.NEQ && other != in:
		if fallback.IsConfirmationField(other.Name) {
			in, other = other, in
		}
		in.Same = other.Name
	}
}
