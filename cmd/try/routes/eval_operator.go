package routes

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

func evalUnary(op token.Token, v abstractValue) abstractValue {
	if s, ok := v.(scalarValue); ok && op == token.NOT {
		s.is = s.is == false
		return s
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
	case token.EQL, token.NEQ:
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
		b.fromMethod = b.fromMethod || a.fromMethod
		return b
	}
	return nil
}

func evalAdd(x, y abstractValue) abstractValue {
	_, left := stringOf(x)
	_, right := stringOf(y)
	if !left && !right {
		return nil
	}
	return scalarDerivedFrom(formatValue(x)+formatValue(y), x, y)
}

// scalarDerivedFrom returns the abstract value for result, which was computed from the operands in from. The result
// depends on the request's method if any operand does, and is uncertain if any operand is.
func scalarDerivedFrom(result any, from ...abstractValue) abstractValue {
	d := scalarValue{is: result}
	for _, v := range from {
		s, _ := v.(scalarValue)
		d.guess, d.fromMethod = d.guess || s.guess, d.fromMethod || s.fromMethod
	}
	s, isText := result.(string)
	if d.guess = d.guess || strings.Contains(s, unknownText); d.guess && !isText || len(s) > 1000 {
		return nil
	}
	return d
}

// evalComparison evaluates x == y or x != y, depending on op.
func (w *interpreter) evalComparison(op token.Token, x, y abstractValue) abstractValue {
	if a, ok := x.(scalarValue); ok && !a.fromMethod { // put the literal on the right
		x, y = y, x
	}
	a, left := x.(scalarValue)
	b, right := y.(scalarValue)
	if in, ok := x.(*requestField); ok {
		in.addAllowedValues(y)
	}
	if !left || !right {
		return nil
	}
	if method := strings.ToUpper(formatValue(b)); a.fromMethod && slices.Contains(reportedMethods, method) {
		w.request.mentioned = appendUnique(w.request.mentioned, method)
	}
	return scalarDerivedFrom((a.is == b.is) == (op == token.EQL), a, b)
}
