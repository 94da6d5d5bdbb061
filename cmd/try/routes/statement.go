package routes

import (
	"go/ast"
	"go/token"
)

// flow describes how control leaves a statement.
type flow int

const (
	fallsThrough flow = iota
	continued
	broke
	returned
)

func (w *walker) block(statements []ast.Stmt) flow {
	for _, s := range statements {
		if f := w.statement(s); f != fallsThrough {
			return f
		}
	}
	return fallsThrough
}

func (w *walker) statement(s ast.Stmt) flow {
	if w.outOfSteps() {
		return returned
	}
	switch s := s.(type) {
	case *ast.BlockStmt:
		return w.block(s.List)
	case *ast.LabeledStmt:
		return w.statement(s.Stmt)
	case *ast.ExprStmt:
		w.eval(s.X)
	case *ast.GoStmt:
		w.eval(s.Call)
	case *ast.DeferStmt:
		w.maybe(func() flow { w.eval(s.Call); return fallsThrough })
	case *ast.SendStmt:
		w.eval(s.Value)
	case *ast.IncDecStmt:
		w.assign(s.X, nil)
	case *ast.AssignStmt:
		w.assignment(s)
	case *ast.DeclStmt:
		w.declaration(s)
	case *ast.ReturnStmt:
		w.result(s)
		return returned
	case *ast.BranchStmt:
		if s.Tok == token.BREAK {
			return broke
		}
		if s.Tok == token.CONTINUE {
			return continued
		}
	case *ast.IfStmt:
		return w.branch(s)
	case *ast.SwitchStmt:
		return w.cases(s)
	case *ast.TypeSwitchStmt:
		w.typeCases(s)
	case *ast.SelectStmt:
		for _, c := range s.Body.List {
			if c, ok := c.(*ast.CommClause); ok {
				w.maybe(func() flow { w.statement(c.Comm); return w.block(c.Body) })
			}
		}
	case *ast.ForStmt:
		w.statement(s.Init)
		w.maybe(func() flow { w.statement(s.Post); w.eval(s.Cond); return w.block(s.Body.List) })
	case *ast.RangeStmt:
		return w.loop(s)
	}
	return fallsThrough
}

// maybe walks code that may or may not run.
func (w *walker) maybe(walk func() flow) flow {
	w.branchDepth++
	w.visit.routed = false
	f := walk()
	w.visit.routed = false
	w.branchDepth--
	return f
}

// decide returns the value of a condition, and whether it is known.
func (w *walker) decide(v value, where token.Pos) (truth, known bool) {
	s, _ := v.(scalar)
	truth, known = s.is.(bool)
	if known && s.from != 0 {
		w.visit.recordBranch(where, truth, s.from)
	}
	return truth, known
}

func (w *walker) branch(s *ast.IfStmt) flow {
	w.statement(s.Init)
	condition := w.eval(s.Cond)
	if truth, known := w.decide(condition, s.Pos()); known {
		if truth {
			return w.block(s.Body.List)
		}
		return w.statement(s.Else)
	}
	w.inferConstraints(condition, s.Body.List)
	then := w.maybe(func() flow { return w.block(s.Body.List) })
	if s.Else == nil {
		return fallsThrough
	}
	if then != fallsThrough { // the else branch is equivalent to code after the if
		return min(then, w.statement(s.Else))
	}
	w.maybe(func() flow { return w.statement(s.Else) })
	return fallsThrough
}

func (w *walker) cases(s *ast.SwitchStmt) flow {
	w.statement(s.Init)
	tag := w.eval(s.Tag)
	chosen := -1
	var doubtful []int
	for i, c := range s.Body.List {
		c := c.(*ast.CaseClause)
		if c.List == nil {
			chosen = i
			continue
		}
		var condition value = scalar{is: false}
		for _, e := range c.List {
			v := w.eval(e)
			if s.Tag != nil {
				v = w.compare(token.EQL, tag, v)
			}
			condition = logic(token.LOR, condition, v)
		}
		truth, known := w.decide(condition, c.Pos())
		if truth {
			chosen = i
			break
		}
		if !known {
			w.inferConstraints(condition, c.Body)
			doubtful = append(doubtful, i)
		}
	}
	routed := w.visit.routed && len(doubtful) == 0
	for _, i := range doubtful {
		w.maybe(func() flow { return w.clause(s.Body.List[i:]) })
	}
	if chosen < 0 {
		return fallsThrough
	}
	if len(doubtful) > 0 {
		w.maybe(func() flow { return w.clause(s.Body.List[chosen:]) })
		return fallsThrough
	}
	w.visit.routed = routed
	return w.clause(s.Body.List[chosen:])
}

// clause walks the first of the clauses, and those that it falls through to.
func (w *walker) clause(clauses []ast.Stmt) flow {
	body := clauses[0].(*ast.CaseClause).Body
	f := w.block(body)
	if f == broke {
		return fallsThrough
	}
	if f == fallsThrough && len(body) > 0 && len(clauses) > 1 {
		if b, ok := body[len(body)-1].(*ast.BranchStmt); ok && b.Tok == token.FALLTHROUGH {
			return w.clause(clauses[1:])
		}
	}
	return f
}

func (w *walker) typeCases(s *ast.TypeSwitchStmt) {
	w.statement(s.Init)
	var v value
	if a, ok := s.Assign.(*ast.AssignStmt); ok {
		v = w.eval(a.Rhs[0])
	}
	for _, c := range s.Body.List {
		w.declare(w.info.Implicits[c], v)
		w.maybe(func() flow { return w.block(c.(*ast.CaseClause).Body) })
	}
}

// loop walks the body of a range statement once per item of a known list, and once in total for any other operand.
func (w *walker) loop(s *ast.RangeStmt) flow {
	over := w.eval(s.X)
	outer := w.scope
	defer func() { w.scope = outer }()
	turn := func(key, item value) flow {
		w.scope = outer.child()
		w.assign(s.Key, key)
		w.assign(s.Value, item)
		return w.block(s.Body.List)
	}
	l, ok := over.(*list)
	if !ok || len(l.items) == 0 || w.serving() && !l.affectsRouting() {
		w.maybe(func() flow { return turn(nil, elementOf(over)) })
		return fallsThrough
	}
	for i, item := range l.items {
		var key value = scalar{is: i}
		if l.keys != nil {
			key = at(l.keys, i)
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

// affectsRouting reports whether l may decide how a request is handled. A list of the service's data does not.
func (l *list) affectsRouting() bool {
	if l.from != 0 || len(l.items) == 0 {
		return l.from != 0
	}
	switch item := l.items[0].(type) {
	case *closure, *external, *input:
		return true
	case *list:
		return len(item.items) > 0 && !isScalar(item.items[0])
	case scalar:
		key, _ := textOf(at(l.keys, 0))
		return l.keys == nil && len(l.items) < 20 || isMethod(key)
	case *object:
		for _, name := range item.names {
			if _, ok := item.fields[name].(*closure); ok {
				return true
			}
		}
	}
	return false
}

func (w *walker) result(s *ast.ReturnStmt) {
	var all tuple
	for _, e := range s.Results {
		all = append(all, w.eval(e))
	}
	if len(s.Results) == 0 {
		for _, name := range w.frame.named {
			all = append(all, w.eval(name))
		}
	}
	var v value = all
	if len(all) <= 1 {
		v = at(all, 0)
	}
	if w.frame.returns++; w.frame.returns > 1 {
		v = merge(w.frame.result, v)
	}
	w.frame.result = v
}
