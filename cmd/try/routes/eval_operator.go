package routes

import (
	"cmp"
	"go/ast"
	"go/token"
	"strings"
)

func evalUnary(op token.Token, v abstractValue) abstractValue {
	switch op {
	case token.AND:
		return v
	case token.NOT:
		if s, ok := v.(scalarValue); ok {
			s.is = s.is == false
			return s
		}
		if t, ok := v.(fieldCondition); ok {
			return t.negated()
		}
	default:
	}
	return nil
}

func (w *interpreter) evalBinary(e *ast.BinaryExpr) abstractValue {
	x := w.eval(e.X)
	if e.Op == token.LAND || e.Op == token.LOR {
		if truth, known := scalarOf[bool](x); known && truth == (e.Op == token.LOR) {
			return x
		}
		return evalLogical(e.Op, x, w.eval(e.Y))
	}
	if _, isField := e.X.(*ast.SelectorExpr); isField && e.Op == token.EQL && w.info.Types[e.Y].IsNil() && !w.isInHandler() {
		if _, made := x.(*structValue); made { // a lazily initialized field is created only once
			return scalarValue{is: false}
		}
	}
	y := w.eval(e.Y)
	switch e.Op {
	case token.ADD:
		return evalAdd(x, y)
	case token.SUB:
		a, ok := scalarOf[int](x)
		if b, also := scalarOf[int](y); ok && also {
			return scalarValue{is: a - b, from: x.(scalarValue).from}
		}
	case token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ:
		return w.evalComparison(e.Op, x, y)
	default:
	}
	return nil
}

// evalLogical evaluates x && y or x || y, depending on op.
func evalLogical(op token.Token, x, y abstractValue) abstractValue {
	a, _ := x.(scalarValue)
	b, _ := y.(scalarValue)
	decisive := op == token.LOR
	switch {
	case a.is == decisive:
		return a
	case b.is == decisive, a.is != nil && b.is != nil:
		b.from |= a.from
		return b
	case a.is != nil:
		return y
	case b.is != nil:
		return x
	}
	return combineConditions(op, x, y)
}

func evalAdd(x, y abstractValue) abstractValue {
	a, _ := x.(scalarValue)
	b, _ := y.(scalarValue)
	if m, ok := a.is.(int); ok {
		if n, ok := b.is.(int); ok {
			return scalarValue{is: m + n, from: a.from | b.from}
		}
		return nil
	}
	_, left := a.is.(string)
	_, right := b.is.(string)
	if !left && !right {
		return nil
	}
	return scalarDerivedFrom(formatValue(x)+formatValue(y), x, y)
}

// scalarDerivedFrom returns the abstract value for result, which was computed from the operands in from. The result
// depends on the request's method or path if any operand does, and is uncertain if any operand is.
func scalarDerivedFrom(result any, from ...abstractValue) abstractValue {
	d := scalarValue{is: result}
	for _, v := range from {
		s, _ := v.(scalarValue)
		d.guess, d.from = d.guess || s.guess, d.from|s.from
	}
	s, isText := result.(string)
	if len(s) > 1000 {
		return nil
	}
	if d.guess = d.guess || strings.Contains(s, unknownText); d.guess && !isText {
		return nil
	}
	return d
}

var mirroredOperator = map[token.Token]token.Token{
	token.EQL: token.EQL, token.NEQ: token.NEQ, token.LSS: token.GTR, token.GTR: token.LSS, token.LEQ: token.GEQ, token.GEQ: token.LEQ,
}

func (w *interpreter) evalComparison(op token.Token, x, y abstractValue) abstractValue {
	a, left := x.(scalarValue)
	b, right := y.(scalarValue)
	if left && (!right || b.from != 0 && a.from == 0) {
		x, y, a, b, left, right, op = y, x, b, a, right, left, mirroredOperator[op]
	}
	if !left || !right {
		return fieldComparisonCondition(op, x, y)
	}
	if a.guess || b.guess {
		return nil
	}
	order := 1
	switch p := a.is.(type) {
	case string:
		q, _ := b.is.(string)
		w.request.recordMethodOrPathComparison(a, q)
		order = cmp.Compare(p, q)
	case int:
		q, _ := b.is.(int)
		if a.counts {
			w.request.addLongerCandidatePath(q - p)
			w.request.addLongerCandidatePath(q - p + 1)
		}
		order = cmp.Compare(p, q)
	default:
		if a.is == b.is {
			order = 0
		}
	}
	return scalarDerivedFrom(comparisonHolds(op, order), a, b)
}

// comparisonHolds reports whether the comparison op is true for two operands x and y, where order is the result of
// cmp.Compare(x, y).
func comparisonHolds(op token.Token, order int) bool {
	switch op {
	case token.EQL:
		return order == 0
	case token.NEQ:
		return order != 0
	case token.LSS:
		return order < 0
	case token.LEQ:
		return order <= 0
	case token.GTR:
		return order > 0
	default:
		return order >= 0
	}
}
