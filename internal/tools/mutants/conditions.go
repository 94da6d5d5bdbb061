package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// negateCondition adds a mutant that negates the whole condition of an if, for or case.
func (m *mutator) negateCondition(n ast.Expr) {
	id := m.registerCondition(n, "not ", n, "!("+m.sourceText(n)+")")
	m.wrapNode(n, fmt.Sprintf("(mutants0.Is(%d) != (", id), "))")
}

// dropOperands adds a mutant for each operand of an && or || expression, which ignores that operand's value. The
// operand is still evaluated.
func (m *mutator) dropOperands(n *ast.BinaryExpr) {
	for _, pair := range [][2]ast.Expr{{n.X, n.Y}, {n.Y, n.X}} {
		operand := pair[0]
		other := pair[1]
		if b, ok := operand.(*ast.BinaryExpr); ok && b.Op == n.Op {
			continue // its own operands are dropped instead
		}
		id := m.registerCondition(operand, "without part ", n, m.sourceText(other))
		m.overrideValue(operand, n.Op == token.LAND, m.switchFor(id, m.decidingTerms(operand, n)))
	}
}

// shiftBound adds a mutant that changes the result of a comparison of equal values, such as < to <=.
func (m *mutator) shiftBound(n *ast.BinaryExpr) {
	if !m.canDuplicate(n.X) || !m.canDuplicate(n.Y) {
		return
	}
	x := m.sourceText(n.X)
	y := m.sourceText(n.Y)
	description := "or equal: "
	operator := n.Op.String() + "="
	isStrict := n.Op == token.LSS || n.Op == token.GTR
	if !isStrict {
		description = "not equal: "
		operator = n.Op.String()[:1]
	}
	id := m.registerCondition(n, description, n, x+" "+operator+" "+y)
	areEqual := "(" + x + ") == (" + y + ")"
	var terms []string
	if m.purity.isPureNode(n, m.info) {
		terms = append([]string{areEqual}, m.decidingTerms(n)...)
	}
	m.overrideValue(n, isStrict, m.switchFor(id, terms)+" && "+areEqual)
}

// overrideValue makes the boolean expression n have the given value whenever the expression when is true. That is
// evaluated only if n has the other value.
func (m *mutator) overrideValue(n ast.Expr, value bool, when string) {
	if value {
		m.wrapNode(n, "((", ") || "+when+")")
	} else {
		m.wrapNode(n, "((", ") && !("+when+"))")
	}
}

// switchFor returns an expression that reports whether a mutant is on. In the build for the baseline, it is false, and
// records that the mutant is triggered if all terms are true.
func (m *mutator) switchFor(id int, terms []string) string {
	if !m.isBaseline || len(terms) == 0 {
		return fmt.Sprintf("mutants0.Is(%d)", id)
	}
	return fmt.Sprintf("mutants0.Observe(%d, func() bool { return bool(%s) })", id, strings.Join(terms, " && "))
}

// decidingTerms returns expressions that must all be true for the value of n to decide the condition that contains it.
// For example, a decides "a && b || c" only if b and !c. The terms end before the first operand with side effects.
// parents are the nodes between n and the top of m.stack.
func (m *mutator) decidingTerms(n ast.Node, parents ...ast.Node) []string {
	var terms []string
	for _, parent := range slices.Backward(slices.Concat(m.stack, parents)) {
		if !isLogicalExpr(parent) {
			break
		}
		if b, ok := parent.(*ast.BinaryExpr); ok && b.X == n {
			if !m.purity.isPureNode(b.Y, m.info) {
				break
			}
			term := "(" + m.sourceText(b.Y) + ")"
			if b.Op == token.LOR {
				term = "!" + term
			}
			terms = append(terms, term)
		}
		n = parent
	}
	return terms
}

// isLogicalExpr reports whether n is an &&, || or ! expression, or a pair of parentheses.
func isLogicalExpr(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return n.Op == token.LAND || n.Op == token.LOR
	case *ast.UnaryExpr:
		return n.Op == token.NOT
	case *ast.ParenExpr:
		return true
	}
	return false
}

// registerCondition is like registerMutant. It also records the whole condition, before and after the current node has
// been replaced.
func (m *mutator) registerCondition(n ast.Node, description string, current ast.Node, replacement string) int {
	id := m.registerMutant(n, description)
	whole := current
	for _, parent := range slices.Backward(m.stack) {
		if !isLogicalExpr(parent) {
			break
		}
		whole = parent
	}
	before := m.text[m.offset(whole.Pos()):m.offset(current.Pos())]
	after := m.text[m.offset(current.End()):m.offset(whole.End())]
	added := &m.found[len(m.found)-1]
	added.original = collapseSpace(m.sourceText(whole))
	added.mutated = collapseSpace(before + replacement + after)
	return id
}

func collapseSpace(text string) string { return strings.Join(strings.Fields(text), " ") }
