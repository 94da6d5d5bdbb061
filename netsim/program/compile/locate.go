//go:build !js && !wasip1

package compile

import (
	"fmt"
	"go/ast"
	"go/build/constraint"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
)

// A locator selects a syntax node of a Go file by names and structure, so comments and formatting do not matter. Its first step
// selects a declaration, and each further step selects nodes relative to those of the step before. Every step must match, and
// the last one must match exactly one node.
type locator []step

// A step maps a selected node to the nodes that are selected next.
type step struct {
	name string // for errors
	find func(file *ast.File, from ast.Node) []ast.Node
}

func (l locator) String() string {
	names := make([]string, len(l))
	for i, s := range l {
		names[i] = s.name
	}
	return strings.Join(names, ", ")
}

// find returns the one node that l selects.
func (l locator) find(file *ast.File) (ast.Node, error) {
	nodes := []ast.Node{file}
	for i, s := range l {
		var next []ast.Node
		for _, from := range nodes {
			for _, n := range s.find(file, from) {
				if n != nil && !slices.Contains(next, n) {
					next = append(next, n)
				}
			}
		}
		if nodes = next; len(nodes) == 0 {
			return nil, fmt.Errorf("%s: no match", l[:i+1])
		}
	}
	if len(nodes) > 1 {
		return nil, fmt.Errorf("%s: %d matches, want 1", l, len(nodes))
	}
	return nodes[0], nil
}

func (l locator) then(name string, find func(*ast.File, ast.Node) []ast.Node) locator {
	return append(slices.Clip(l), step{name, find})
}

// descend adds a step that visits each node of type N at or below the selected one, and selects what pick returns, unless nil.
func descend[N ast.Node](l locator, name string, pick func(N) ast.Node) locator {
	return l.then(name, func(_ *ast.File, from ast.Node) (found []ast.Node) {
		for n := range ast.Preorder(from) {
			if n, ok := n.(N); ok {
				found = append(found, pick(n))
			}
		}
		return found
	})
}

// part adds a step that selects a part of the selected node, if that has type N.
func part[N ast.Node](l locator, name string, pick func(N) ast.Node) locator {
	return l.then(name, func(_ *ast.File, from ast.Node) []ast.Node {
		if n, ok := from.(N); ok {
			return []ast.Node{pick(n)}
		}
		return nil
	})
}

// when returns n if ok, and nil otherwise.
func when(ok bool, n ast.Node) ast.Node {
	if !ok {
		return nil
	}
	return n
}

// topLevel selects the functions and specifications of a file for which match reports true.
func topLevel(name string, match func(ast.Node) bool) locator {
	return locator{}.then(name, func(file *ast.File, _ ast.Node) (found []ast.Node) {
		for _, d := range file.Decls {
			found = append(found, when(match(d), d))
			if group, ok := d.(*ast.GenDecl); ok {
				for _, spec := range group.Specs {
					found = append(found, when(match(spec), spec))
				}
			}
		}
		return found
	})
}

// function selects a function, or a method if name has the form "Type.Method".
func function(name string) locator {
	return topLevel("func "+name, func(n ast.Node) bool {
		f, ok := n.(*ast.FuncDecl)
		if ok && f.Recv.NumFields() > 0 {
			return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")+"."+f.Name.Name == name
		}
		return ok && f.Name.Name == name
	})
}

// declaration selects a type, or a constant or variable that has a specification of its own.
func declaration(name string) locator {
	return topLevel("declaration of "+name, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.TypeSpec:
			return n.Name.Name == name
		case *ast.ValueSpec:
			return len(n.Names) == 1 && n.Names[0].Name == name
		}
		return false
	})
}

// importOf selects the import of a package.
func importOf(path string) locator {
	return topLevel("import of "+path, func(n ast.Node) bool {
		spec, ok := n.(*ast.ImportSpec)
		return ok && spec.Path.Value == strconv.Quote(path)
	})
}

// buildConstraint selects the //go:build line.
func buildConstraint() locator {
	return locator{}.then("build constraint", func(file *ast.File, _ ast.Node) (found []ast.Node) {
		for _, group := range file.Comments {
			for _, c := range group.List {
				found = append(found, when(c.Pos() < file.Package && constraint.IsGoBuild(c.Text), c))
			}
		}
		return found
	})
}

// signature keeps a function only if it has these parameter and result types, written as "(int, string) (error)".
func (l locator) signature(want string) locator {
	list := func(fields *ast.FieldList) string {
		var all []string
		if fields != nil {
			for _, f := range fields.List {
				all = append(all, slices.Repeat([]string{types.ExprString(f.Type)}, max(1, len(f.Names)))...)
			}
		}
		return "(" + strings.Join(all, ", ") + ")"
	}
	return part(l, "with signature "+want, func(f *ast.FuncDecl) ast.Node {
		return when(list(f.Type.Params)+" "+list(f.Type.Results) == want, f)
	})
}

// using keeps the nodes that refer to name.
func (l locator) using(name string) locator {
	return part(l, "using "+name, func(n ast.Node) ast.Node { return when(uses(n, name), n) })
}

// use selects the references to name.
func (l locator) use(name string) locator {
	return descend(l, "use of "+name, func(e ast.Expr) ast.Node { return when(refersTo(e, name), e) })
}

// call selects the calls of a function.
func (l locator) call(name string) locator {
	return descend(l, "call of "+name, func(c *ast.CallExpr) ast.Node { return when(refersTo(c.Fun, name), c) })
}

// definition selects the short variable declarations of name.
func (l locator) definition(name string) locator {
	return l.assigning("definition of ", token.DEFINE, name)
}

// assignment selects the plain assignments to name.
func (l locator) assignment(name string) locator {
	return l.assigning("assignment to ", token.ASSIGN, name)
}

func (l locator) assigning(kind string, operator token.Token, name string) locator {
	return descend(l, kind+name, func(s *ast.AssignStmt) ast.Node {
		return when(s.Tok == operator && anyRefersTo(s.Lhs, name), s)
	})
}

// ifOn selects the if statements whose condition refers to name.
func (l locator) ifOn(name string) locator {
	return descend(l, "if on "+name, func(s *ast.IfStmt) ast.Node { return when(uses(s.Cond, name), s) })
}

// loopOn selects the for statements whose condition refers to name.
func (l locator) loopOn(name string) locator {
	return descend(l, "loop on "+name, func(s *ast.ForStmt) ast.Node { return when(s.Cond != nil && uses(s.Cond, name), s) })
}

// caseOf selects the switch cases that list name.
func (l locator) caseOf(name string) locator {
	return descend(l, "case of "+name, func(c *ast.CaseClause) ast.Node { return when(anyRefersTo(c.List, name), c) })
}

// label selects the statement that follows a label.
func (l locator) label(name string) locator {
	return descend(l, "label "+name, func(s *ast.LabeledStmt) ast.Node { return when(s.Label.Name == name, s.Stmt) })
}

// field selects the declaration of a struct field.
func (l locator) field(name string) locator {
	return descend(l, "field "+name, func(f *ast.Field) ast.Node { return when(anyRefersTo(f.Names, name), f) })
}

// element selects the value that a composite literal has for a key: a field name, or a string with its quotes.
func (l locator) element(key string) locator {
	return descend(l, "element "+key, func(e *ast.KeyValueExpr) ast.Node { return when(types.ExprString(e.Key) == key, e.Value) })
}

// result selects the operand of each return statement that has exactly one.
func (l locator) result() locator {
	return descend(l, "result", func(s *ast.ReturnStmt) ast.Node { return sole(s.Results) })
}

// value selects the value of a constant or variable, or the right side of an assignment.
func (l locator) value() locator {
	return part(l, "value", func(n ast.Node) ast.Node {
		switch n := n.(type) {
		case *ast.ValueSpec:
			return sole(n.Values)
		case *ast.AssignStmt:
			return sole(n.Rhs)
		}
		return nil
	})
}

// argument selects an argument of a call, counting from 0.
func (l locator) argument(i int) locator {
	return part(l, fmt.Sprint("argument ", i), func(c *ast.CallExpr) ast.Node {
		if i >= len(c.Args) {
			return nil
		}
		return c.Args[i]
	})
}

// condition selects the condition of an if or for statement.
func (l locator) condition() locator {
	return part(l, "condition", func(n ast.Node) ast.Node {
		switch n := n.(type) {
		case *ast.IfStmt:
			return n.Cond
		case *ast.ForStmt:
			return n.Cond
		}
		return nil
	})
}

// body selects the block of a function or of an if statement, with its braces.
func (l locator) body() locator {
	return part(l, "body", func(n ast.Node) ast.Node {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return when(n.Body != nil, n.Body)
		case *ast.IfStmt:
			return n.Body
		}
		return nil
	})
}

// name selects the name in a function declaration.
func (l locator) name() locator {
	return part(l, "name", func(f *ast.FuncDecl) ast.Node { return f.Name })
}

// statement selects the innermost statement of a statement list that contains the selected node.
func (l locator) statement() locator {
	return l.then("statement", func(file *ast.File, n ast.Node) []ast.Node {
		for n != nil && !slices.Contains(siblings(file, n), n) {
			n = parent(file, n)
		}
		return []ast.Node{n}
	})
}

// next selects the statement after the selected one.
func (l locator) next() locator {
	return l.then("next statement", func(file *ast.File, n ast.Node) []ast.Node {
		list := siblings(file, n)
		if i := slices.Index(list, n); i >= 0 && i+1 < len(list) {
			return list[i+1 : i+2]
		}
		return nil
	})
}

// parent returns the node that directly contains n, or nil for the file.
func parent(file *ast.File, n ast.Node) (found ast.Node) {
	ast.PreorderStack(file, nil, func(visited ast.Node, stack []ast.Node) bool {
		if visited == n && len(stack) > 0 {
			found = stack[len(stack)-1]
		}
		return found == nil && visited.Pos() <= n.Pos() && n.End() <= visited.End()
	})
	return found
}

// siblings returns the statement list of the parent of n, if it has one. A labeled statement counts as a list of one.
func siblings(file *ast.File, n ast.Node) (nodes []ast.Node) {
	var list []ast.Stmt
	switch p := parent(file, n).(type) {
	case *ast.BlockStmt:
		list = p.List
	case *ast.CaseClause:
		list = p.Body
	case *ast.CommClause:
		list = p.Body
	case *ast.LabeledStmt:
		list = []ast.Stmt{p.Stmt}
	}
	for _, s := range list {
		nodes = append(nodes, s)
	}
	return nodes
}

// refersTo reports whether n is the identifier or the selector expression name, such as "err" or "os.Exit".
func refersTo(n ast.Node, name string) bool {
	switch n := n.(type) {
	case *ast.Ident:
		return n.Name == name
	case *ast.SelectorExpr:
		return types.ExprString(n) == name
	}
	return false
}

func anyRefersTo[N ast.Node](list []N, name string) bool {
	return slices.ContainsFunc(list, func(n N) bool { return refersTo(n, name) })
}

// uses reports whether root contains a reference to name.
func uses(root ast.Node, name string) bool {
	return anyRefersTo(slices.Collect(ast.Preorder(root)), name)
}

// sole returns the only expression of a list, or nil.
func sole(list []ast.Expr) ast.Node {
	if len(list) != 1 {
		return nil
	}
	return list[0]
}
