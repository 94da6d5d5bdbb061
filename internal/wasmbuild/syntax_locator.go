//go:build !js && !wasip1

package wasmbuild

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

// A nodeLocator selects a syntax node of a Go file by names and structure, so comments and formatting do not matter.
// Its first step selects a declaration, and each further step selects nodes relative to those of the step before. Every
// step must match, and the last one must match exactly one node.
type nodeLocator []locatorStep

// A locatorStep is one step of a nodeLocator. It maps each syntax node selected so far to the nodes that are selected
// next.
type locatorStep struct {
	name string // for errors
	find func(file *ast.File, from ast.Node) []ast.Node
}

func (l nodeLocator) String() string {
	names := make([]string, len(l))
	for i, s := range l {
		names[i] = s.name
	}
	return strings.Join(names, ", ")
}

// find returns the one node that l selects.
func (l nodeLocator) find(file *ast.File) (ast.Node, error) {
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

func (l nodeLocator) addStep(name string, find func(*ast.File, ast.Node) []ast.Node) nodeLocator {
	return append(slices.Clip(l), locatorStep{name, find})
}

// selectDescendants extends the locator l with a search below the selected syntax node, including that node. It calls
// pick for each node of type N that it finds, and selects the results that are not nil.
func selectDescendants[N ast.Node](l nodeLocator, name string, pick func(N) ast.Node) nodeLocator {
	return l.addStep(name, func(_ *ast.File, from ast.Node) (found []ast.Node) {
		for n := range ast.Preorder(from) {
			if n, ok := n.(N); ok {
				found = append(found, pick(n))
			}
		}
		return found
	})
}

// selectChild extends the locator l so that it selects a child of the selected syntax node. pick returns that child,
// and is called only if the selected node has type N.
func selectChild[N ast.Node](l nodeLocator, name string, pick func(N) ast.Node) nodeLocator {
	return l.addStep(name, func(_ *ast.File, from ast.Node) []ast.Node {
		if n, ok := from.(N); ok {
			return []ast.Node{pick(n)}
		}
		return nil
	})
}

// nodeOrNil returns n if ok, and nil otherwise.
func nodeOrNil(ok bool, n ast.Node) ast.Node {
	if !ok {
		return nil
	}
	return n
}

// locateTopLevel selects the top-level functions and declarations (ast.Spec) of a file for which match returns true.
func locateTopLevel(name string, match func(ast.Node) bool) nodeLocator {
	return nodeLocator{}.addStep(name, func(file *ast.File, _ ast.Node) (found []ast.Node) {
		for _, d := range file.Decls {
			found = append(found, nodeOrNil(match(d), d))
			if group, ok := d.(*ast.GenDecl); ok {
				for _, spec := range group.Specs {
					found = append(found, nodeOrNil(match(spec), spec))
				}
			}
		}
		return found
	})
}

// locateFunc selects a function, or a method if name has the form "Type.Method".
func locateFunc(name string) nodeLocator {
	return locateTopLevel("func "+name, func(n ast.Node) bool {
		f, ok := n.(*ast.FuncDecl)
		if ok && f.Recv.NumFields() > 0 {
			return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")+"."+f.Name.Name == name
		}
		return ok && f.Name.Name == name
	})
}

// locateDecl selects the top-level declaration of a type, a constant or a variable. A constant or variable must not
// share its line with other names, as in "a, b = 1, 2".
func locateDecl(name string) nodeLocator {
	return locateTopLevel("declaration of "+name, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.TypeSpec:
			return n.Name.Name == name
		case *ast.ValueSpec:
			return len(n.Names) == 1 && n.Names[0].Name == name
		}
		return false
	})
}

// locateImport selects the import of a package.
func locateImport(path string) nodeLocator {
	return locateTopLevel("import of "+path, func(n ast.Node) bool {
		spec, ok := n.(*ast.ImportSpec)
		return ok && spec.Path.Value == strconv.Quote(path)
	})
}

// locateBuildConstraint selects the //go:build line.
func locateBuildConstraint() nodeLocator {
	return nodeLocator{}.addStep("build constraint", func(file *ast.File, _ ast.Node) (found []ast.Node) {
		for _, group := range file.Comments {
			for _, c := range group.List {
				found = append(found, nodeOrNil(c.Pos() < file.Package && constraint.IsGoBuild(c.Text), c))
			}
		}
		return found
	})
}

// withSignature narrows the selection to functions with the given parameter and result types, written as "(int, string)
// (error)".
func (l nodeLocator) withSignature(want string) nodeLocator {
	list := func(fields *ast.FieldList) string {
		var all []string
		if fields != nil {
			for _, f := range fields.List {
				all = append(all, slices.Repeat([]string{types.ExprString(f.Type)}, max(1, len(f.Names)))...)
			}
		}
		return "(" + strings.Join(all, ", ") + ")"
	}
	return selectChild(l, "with signature "+want, func(f *ast.FuncDecl) ast.Node {
		return nodeOrNil(list(f.Type.Params)+" "+list(f.Type.Results) == want, f)
	})
}

// containingReferenceTo narrows the selection to the syntax nodes that contain a reference to name.
func (l nodeLocator) containingReferenceTo(name string) nodeLocator {
	return selectChild(l, "using "+name, func(n ast.Node) ast.Node { return nodeOrNil(containsReference(n, name), n) })
}

// referenceTo selects the references to name.
func (l nodeLocator) referenceTo(name string) nodeLocator {
	return selectDescendants(l, "use of "+name, func(e ast.Expr) ast.Node { return nodeOrNil(refersTo(e, name), e) })
}

// callOf selects the calls of a function.
func (l nodeLocator) callOf(name string) nodeLocator {
	return selectDescendants(l, "call of "+name, func(c *ast.CallExpr) ast.Node { return nodeOrNil(refersTo(c.Fun, name), c) })
}

// definitionOf selects the short variable declarations of name.
func (l nodeLocator) definitionOf(name string) nodeLocator {
	return l.assignmentWithOperator("definition of ", token.DEFINE, name)
}

// assignmentTo selects the plain assignments to name.
func (l nodeLocator) assignmentTo(name string) nodeLocator {
	return l.assignmentWithOperator("assignment to ", token.ASSIGN, name)
}

func (l nodeLocator) assignmentWithOperator(kind string, operator token.Token, name string) nodeLocator {
	return selectDescendants(l, kind+name, func(s *ast.AssignStmt) ast.Node {
		return nodeOrNil(s.Tok == operator && anyRefersTo(s.Lhs, name), s)
	})
}

// ifWithConditionOn selects the if statements whose condition refers to name.
func (l nodeLocator) ifWithConditionOn(name string) nodeLocator {
	return selectDescendants(l, "if on "+name, func(s *ast.IfStmt) ast.Node { return nodeOrNil(containsReference(s.Cond, name), s) })
}

// caseOf selects the switch cases that list name.
func (l nodeLocator) caseOf(name string) nodeLocator {
	return selectDescendants(l, "case of "+name, func(c *ast.CaseClause) ast.Node { return nodeOrNil(anyRefersTo(c.List, name), c) })
}

// labeledStatement selects the statement that follows a label.
func (l nodeLocator) labeledStatement(name string) nodeLocator {
	return selectDescendants(l, "label "+name, func(s *ast.LabeledStmt) ast.Node { return nodeOrNil(s.Label.Name == name, s.Stmt) })
}

// field selects the declaration of a struct field.
func (l nodeLocator) field(name string) nodeLocator {
	return selectDescendants(l, "field "+name, func(f *ast.Field) ast.Node { return nodeOrNil(anyRefersTo(f.Names, name), f) })
}

// literalElement selects the value that a composite literal has for a key: a field name, or a string with its quotes.
func (l nodeLocator) literalElement(key string) nodeLocator {
	return selectDescendants(l, "element "+key, func(e *ast.KeyValueExpr) ast.Node { return nodeOrNil(types.ExprString(e.Key) == key, e.Value) })
}

// returnValue selects the operand of each return statement that has exactly one.
func (l nodeLocator) returnValue() nodeLocator {
	return selectDescendants(l, "result", func(s *ast.ReturnStmt) ast.Node { return soleExpr(s.Results) })
}

// value selects the value of a constant or variable, or the right side of an assignment.
func (l nodeLocator) value() nodeLocator {
	return selectChild(l, "value", func(n ast.Node) ast.Node {
		switch n := n.(type) {
		case *ast.ValueSpec:
			return soleExpr(n.Values)
		case *ast.AssignStmt:
			return soleExpr(n.Rhs)
		}
		return nil
	})
}

// argument selects an argument of a call, counting from 0.
func (l nodeLocator) argument(i int) nodeLocator {
	return selectChild(l, fmt.Sprint("argument ", i), func(c *ast.CallExpr) ast.Node {
		if i >= len(c.Args) {
			return nil
		}
		return c.Args[i]
	})
}

// condition selects the condition of an if or for statement.
func (l nodeLocator) condition() nodeLocator {
	return selectChild(l, "condition", func(n ast.Node) ast.Node {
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
func (l nodeLocator) body() nodeLocator {
	return selectChild(l, "body", func(n ast.Node) ast.Node {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return nodeOrNil(n.Body != nil, n.Body)
		case *ast.IfStmt:
			return n.Body
		}
		return nil
	})
}

// funcName selects the name in a function declaration.
func (l nodeLocator) funcName() nodeLocator {
	return selectChild(l, "name", func(f *ast.FuncDecl) ast.Node { return f.Name })
}

// enclosingStatement selects the innermost statement that contains the selected node and is an element of a block or of
// a case clause.
func (l nodeLocator) enclosingStatement() nodeLocator {
	return l.addStep("statement", func(file *ast.File, n ast.Node) []ast.Node {
		for n != nil && !slices.Contains(siblingStatements(file, n), n) {
			n = parentNode(file, n)
		}
		return []ast.Node{n}
	})
}

// parentNode returns the node that directly contains n, or nil for the file.
func parentNode(file *ast.File, n ast.Node) (found ast.Node) {
	ast.PreorderStack(file, nil, func(visited ast.Node, stack []ast.Node) bool {
		if visited == n && len(stack) > 0 {
			found = stack[len(stack)-1]
		}
		return found == nil && visited.Pos() <= n.Pos() && n.End() <= visited.End()
	})
	return found
}

// siblingStatements returns the statement list of the parent of n, if it has one. A labeled statement counts as a list
// of one.
func siblingStatements(file *ast.File, n ast.Node) (nodes []ast.Node) {
	var list []ast.Stmt
	switch p := parentNode(file, n).(type) {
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

// containsReference reports whether root contains a reference to name.
func containsReference(root ast.Node, name string) bool {
	return anyRefersTo(slices.Collect(ast.Preorder(root)), name)
}

// soleExpr returns the only expression of a list, or nil.
func soleExpr(list []ast.Expr) ast.Node {
	if len(list) != 1 {
		return nil
	}
	return list[0]
}
