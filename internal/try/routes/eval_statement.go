package routes

import (
	"go/ast"
	"go/token"
)

// controlFlow describes how control leaves a statement.
type controlFlow int

const (
	fallsThrough controlFlow = iota
	continued
	broke
	returned
)

func (w *interpreter) walkBlock(statements []ast.Stmt) controlFlow {
	for _, s := range statements {
		if f := w.walkStatement(s); f != fallsThrough {
			return f
		}
	}
	return fallsThrough
}

func (w *interpreter) walkStatement(s ast.Stmt) controlFlow {
	if w.countStepAndCheckLimit() {
		return returned
	}
	switch s := s.(type) {
	case *ast.BlockStmt:
		return w.walkBlock(s.List)
	case *ast.LabeledStmt:
		return w.walkStatement(s.Stmt)
	case *ast.ExprStmt:
		w.eval(s.X)
	case *ast.GoStmt:
		w.eval(s.Call)
	case *ast.DeferStmt:
		w.walkUncertainBranch(func() controlFlow { w.eval(s.Call); return fallsThrough })
	case *ast.SendStmt:
		w.eval(s.Value)
	case *ast.IncDecStmt:
		w.assign(s.X, nil)
	case *ast.AssignStmt:
		w.walkAssignment(s)
	case *ast.DeclStmt:
		w.walkDeclaration(s)
	case *ast.ReturnStmt:
		w.walkReturn(s)
		return returned
	case *ast.BranchStmt:
		if s.Tok == token.BREAK {
			return broke
		}
		if s.Tok == token.CONTINUE {
			return continued
		}
	case *ast.IfStmt:
		return w.walkIf(s)
	case *ast.SwitchStmt:
		return w.walkSwitch(s)
	case *ast.TypeSwitchStmt:
		w.walkTypeSwitch(s)
	case *ast.SelectStmt:
		for _, c := range s.Body.List {
			c := c.(*ast.CommClause)
			w.walkUncertainBranch(func() controlFlow { w.walkStatement(c.Comm); return w.walkBlock(c.Body) })
		}
	case *ast.ForStmt:
		w.walkStatement(s.Init)
		w.walkUncertainBranch(func() controlFlow { w.walkStatement(s.Post); w.eval(s.Cond); return w.walkBlock(s.Body.List) })
	case *ast.RangeStmt:
		return w.walkRange(s)
	}
	return fallsThrough
}

// walkUncertainBranch calls walk to interpret a branch that may or may not run. Assignments in the branch are merged
// with the variables' earlier values instead of replacing them.
func (w *interpreter) walkUncertainBranch(walk func() controlFlow) controlFlow {
	w.branchDepth++
	w.request.routed = false
	f := walk()
	w.request.routed = false
	w.branchDepth--
	return f
}

// conditionValueIfKnown returns the value of a condition, and whether it is known.
func (w *interpreter) conditionValueIfKnown(v abstractValue, where token.Pos) (truth, known bool) {
	s, _ := v.(scalarValue)
	truth, known = s.is.(bool)
	if known && s.from != 0 {
		w.request.recordRoutingBranch(where, truth, s.from)
	}
	return truth, known
}

func (w *interpreter) walkIf(s *ast.IfStmt) controlFlow {
	w.walkStatement(s.Init)
	condition := w.eval(s.Cond)
	if truth, known := w.conditionValueIfKnown(condition, s.Pos()); known {
		if truth {
			return w.walkBlock(s.Body.List)
		}
		return w.walkStatement(s.Else)
	}
	inferConstraints(condition, s.Body.List)
	then := w.walkUncertainBranch(func() controlFlow { return w.walkBlock(s.Body.List) })
	if then != fallsThrough { // the else branch is equivalent to code after the if
		return min(then, w.walkStatement(s.Else))
	}
	w.walkUncertainBranch(func() controlFlow { return w.walkStatement(s.Else) })
	return fallsThrough
}

func (w *interpreter) walkSwitch(s *ast.SwitchStmt) controlFlow {
	w.walkStatement(s.Init)
	tag := w.eval(s.Tag)
	chosen := -1
	var doubtful []int
	for i, c := range s.Body.List {
		c := c.(*ast.CaseClause)
		if c.List == nil {
			chosen = i
			continue
		}
		var condition abstractValue = scalarValue{is: false}
		for _, e := range c.List {
			v := w.eval(e)
			if s.Tag != nil {
				v = w.evalComparison(token.EQL, tag, v)
			}
			condition = evalLogical(token.LOR, condition, v)
		}
		truth, known := w.conditionValueIfKnown(condition, c.Pos())
		if truth {
			chosen = i
			break
		}
		if !known {
			inferConstraints(condition, c.Body)
			doubtful = append(doubtful, i)
		}
	}
	routed := w.request.routed && len(doubtful) == 0
	for _, i := range doubtful {
		w.walkUncertainBranch(func() controlFlow { return w.walkCaseClause(s.Body.List[i:]) })
	}
	if chosen < 0 {
		return fallsThrough
	}
	if len(doubtful) > 0 {
		w.walkUncertainBranch(func() controlFlow { return w.walkCaseClause(s.Body.List[chosen:]) })
		return fallsThrough
	}
	w.request.routed = routed
	return w.walkCaseClause(s.Body.List[chosen:])
}

// walkCaseClause interprets the first of the given switch clauses, and any clauses that it falls through to.
func (w *interpreter) walkCaseClause(clauses []ast.Stmt) controlFlow {
	body := clauses[0].(*ast.CaseClause).Body
	f := w.walkBlock(body)
	if f == broke {
		return fallsThrough
	}
	if f == fallsThrough && len(body) > 0 && len(clauses) > 1 {
		if b, ok := body[len(body)-1].(*ast.BranchStmt); ok && b.Tok == token.FALLTHROUGH {
			return w.walkCaseClause(clauses[1:])
		}
	}
	return f
}

func (w *interpreter) walkTypeSwitch(s *ast.TypeSwitchStmt) {
	w.walkStatement(s.Init)
	var v abstractValue
	if a, ok := s.Assign.(*ast.AssignStmt); ok {
		v = w.eval(a.Rhs[0])
	}
	for _, c := range s.Body.List {
		w.declareVariable(w.info.Implicits[c], v)
		w.walkUncertainBranch(func() controlFlow { return w.walkBlock(c.(*ast.CaseClause).Body) })
	}
}

// walkRange interprets a range loop. It interprets the body once per element if the elements are known, and otherwise
// just once.
func (w *interpreter) walkRange(s *ast.RangeStmt) controlFlow {
	over := w.eval(s.X)
	outer := w.scope
	defer func() { w.scope = outer }()
	turn := func(key, item abstractValue) controlFlow {
		w.scope = outer.child()
		w.assign(s.Key, key)
		w.assign(s.Value, item)
		return w.walkBlock(s.Body.List)
	}
	l, ok := over.(*listValue)
	if !ok || len(l.items) == 0 || w.isInHandler() && !l.affectsRouting() {
		w.walkUncertainBranch(func() controlFlow { return turn(nil, requestListElement(over)) })
		return fallsThrough
	}
	for i, item := range l.items {
		var key abstractValue = scalarValue{is: i}
		if l.keys != nil {
			key = valueAt(l.keys, i)
		}
		f := turn(key, item)
		if f == returned {
			return f
		}
		if f == broke {
			break
		}
	}
	return fallsThrough
}

// affectsRouting reports whether the list may determine how a request is routed, as a list of handlers or HTTP methods
// does. It returns false for a list of ordinary application data.
func (l *listValue) affectsRouting() bool {
	if l.from != 0 || len(l.items) == 0 {
		return l.from != 0
	}
	switch item := l.items[0].(type) {
	case *closure, *externalValue, *requestField:
		return true
	case *listValue:
		return len(item.items) > 0 && !isA[scalarValue](item.items[0])
	case scalarValue:
		key, _ := stringOf(valueAt(l.keys, 0))
		return l.keys == nil && len(l.items) < 20 || isHTTPMethod(key)
	case *structValue:
		for _, name := range item.names {
			if _, ok := item.fields[name].(*closure); ok {
				return true
			}
		}
	}
	return false
}

func (w *interpreter) walkReturn(s *ast.ReturnStmt) {
	var all tuple
	for _, e := range s.Results {
		all = append(all, w.eval(e))
	}
	if len(s.Results) == 0 {
		for r := range w.frame.results.Variables() {
			all = append(all, w.variableCell(r).value)
		}
	}
	var v abstractValue = all
	if len(all) <= 1 {
		v = valueAt(all, 0)
	}
	if w.frame.returns++; w.frame.returns > 1 {
		v = mergeValues(w.frame.result, v)
	}
	w.frame.result = v
}
