package routes

import (
	"cmp"
	"go/ast"
	"go/token"
	"strings"
)

func evalUnary(op token.Token, v abstractValue) abstractValue {
	if s, ok := v.(scalarValue); ok && op == token.NOT {
		s.is = s.is == false
		return s
	}
	if c, ok := v.(fieldCondition); ok && op == token.NOT {
		return c.negated()
	}
	if op == token.AND {
		return v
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
	if isA[*ast.SelectorExpr](e.X) && isA[*structValue](x) && e.Op == token.EQL && w.info.Types[e.Y].IsNil() && !w.isInHandler() {
		return scalarValue{is: false} // a lazily initialized field is created only once
	}
	y := w.eval(e.Y)
	switch e.Op {
	case token.ADD:
		return evalAdd(x, y)
	case token.SUB:
		a, left := scalarOf[int](x)
		if b, right := scalarOf[int](y); left && right {
			return scalarDerivedFrom(a-b, x, y)
		}
		return nil
	case token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ:
		return w.evalComparison(e.Op, x, y)
	default:
		return nil
	}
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
	if a, ok := scalarOf[int](x); ok {
		if b, ok := scalarOf[int](y); ok {
			return scalarDerivedFrom(a+b, x, y)
		}
	}
	_, left := stringOf(x)
	_, right := stringOf(y)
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
	if d.guess = d.guess || strings.Contains(s, unknownText); d.guess && !isText || len(s) > 1000 {
		return nil
	}
	return d
}

var mirroredOperator = map[token.Token]token.Token{
	token.EQL: token.EQL, token.NEQ: token.NEQ, token.LSS: token.GTR, token.GTR: token.LSS, token.LEQ: token.GEQ, token.GEQ: token.LEQ,
}

// evalComparison evaluates "x op y".
func (w *interpreter) evalComparison(op token.Token, x, y abstractValue) abstractValue {
	if a, ok := x.(scalarValue); ok && a.from == 0 { // put the literal on the right
		x, y, op = y, x, mirroredOperator[op]
	}
	a, left := x.(scalarValue)
	b, right := y.(scalarValue)
	if !left || !right {
		return fieldComparisonCondition(op, x, y)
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
			w.request.paths.Counted(p, q)
		}
		order = cmp.Compare(p, q)
	case bool:
		if p == b.is {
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
