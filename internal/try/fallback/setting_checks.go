package fallback

import (
	"go/ast"
	"go/token"
	"regexp"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

func (u *usageGraph) recordSwitch(n *ast.SwitchStmt, stack []ast.Node) {
	var choices []string
	for _, stmt := range n.Body.List {
		clause, ok := stmt.(*ast.CaseClause)
		if !ok {
			continue
		}
		for _, e := range clause.List {
			if n.Tag == nil {
				u.recordCondition(e, &ast.BlockStmt{List: clause.Body}, nil, stack)
			} else if text, ok := u.src.constantValue(e); ok && text != "" {
				choices = append(choices, text)
			}
		}
	}
	u.addUsage(n.Tag, stack, settingUsage{choices: choices})
}

// recordCondition records how the program reacts when it finds that a value is empty or too short.
func (u *usageGraph) recordCondition(cond ast.Expr, then *ast.BlockStmt, otherwise ast.Stmt, stack []ast.Node) {
	switch e := ast.Unparen(cond).(type) {
	case *ast.Ident: // the second result of LookupEnv
		u.recordEmptyCheck(u.findLookupEnvCall(e, stack), otherwise, stack)
	case *ast.UnaryExpr:
		u.recordEmptyCheck(u.findLookupEnvCall(e.X, stack), then, stack)
	case *ast.BinaryExpr:
		if e.Op == token.LOR || e.Op == token.LAND {
			if e.Op == token.LAND && blockReportsError(then) { // it fails only in some mode
				then = nil
			}
			u.recordCondition(e.X, then, otherwise, stack)
			u.recordCondition(e.Y, then, otherwise, stack)
			return
		}
		text, known := u.src.constantValue(e.Y)
		value, size := e.X, -1
		if call, ok := e.X.(*ast.CallExpr); ok && qualifiedCallee(call) == "len" && len(call.Args) == 1 {
			value = call.Args[0]
			size, _ = strconv.Atoi(text)
			if strings.HasSuffix(baseIdentifier(e.Y), "KeySize") {
				size, known = 32, true
			}
		}
		switch {
		case !known:
		case size > 1 && size <= 256 && (e.Op == token.LSS || e.Op == token.NEQ):
			u.addUsage(value, stack, settingUsage{length: size, exact: e.Op == token.NEQ, required: blockReportsError(then)})
		case e.Op == token.EQL && (text == "" || size == 0):
			u.recordEmptyCheck(value, then, stack)
		case (e.Op == token.NEQ || e.Op == token.GTR) && (text == "" || size == 0):
			u.recordEmptyCheck(value, otherwise, stack)
		case text == "true" && (e.Op == token.EQL || e.Op == token.NEQ):
			u.addUsage(value, stack, settingUsage{shape: booleanText, allowsEmpty: true})
		}
	}
}

// findLookupEnvCall returns the call in the latest assignment of the form value, ok := os.LookupEnv(name) that sets the
// variable named by the argument ok, or nil if there is none.
func (u *usageGraph) findLookupEnvCall(ok ast.Expr, stack []ast.Node) (found ast.Expr) {
	if name := baseIdentifier(ok); name == "" || !strings.Contains("ok exists exist found present set isSet", name) {
		return nil
	}
	ast.Inspect(stack[1], func(n ast.Node) bool {
		if a, is := n.(*ast.AssignStmt); is && a.Pos() < ok.Pos() && len(a.Lhs) == 2 && baseIdentifier(a.Lhs[1]) == baseIdentifier(ok) {
			found = a.Rhs[0]
		}
		return true
	})
	return found
}

// recordEmptyCheck records that the program runs body if value is empty. body may be nil.
func (u *usageGraph) recordEmptyCheck(value ast.Expr, body ast.Stmt, stack []ast.Node) {
	block, _ := body.(*ast.BlockStmt)
	if blockReportsError(block) {
		u.addUsage(value, stack, settingUsage{required: !isInOptionalBranch(stack)})
		return
	}
	found := settingUsage{allowsEmpty: true}
	if block != nil {
		for _, stmt := range block.List {
			switch s := stmt.(type) {
			case *ast.AssignStmt:
				if baseIdentifier(s.Lhs[0]) == baseIdentifier(value) {
					found.hasDefault = true
					found.fallback, _ = u.src.constantValue(s.Rhs[0])
				}
			case *ast.ReturnStmt:
				if len(s.Results) > 0 {
					found.fallback, _ = u.src.constantValue(s.Results[0])
					found.hasDefault = found.fallback != ""
				}
			}
		}
	}
	u.addUsage(value, stack, found)
}

// isInOptionalBranch reports whether the innermost statement of stack runs only if a setting selects it, like the
// switch case for one database driver.
func isInOptionalBranch(stack []ast.Node) bool {
	for i, n := range stack[:len(stack)-1] {
		switch n := n.(type) {
		case *ast.SwitchStmt:
			if n.Tag != nil {
				return true
			}
		case *ast.IfStmt:
			if stack[i+1] == n.Body && project.Words(baseIdentifier(n.Cond)).HasAnyOf("ENABLED ENABLE USE") {
				return true
			}
		}
	}
	return false
}

var (
	failureCall = regexp.MustCompile(`(?i)(^|\.)(fatal\w*|panic\w*|exit|die)$|^(fmt|errors)\.(Errorf|New)$`)
	errorName   = regexp.MustCompile(`(?i)^err[A-Z]|missing|errs|errors|problems`)
)

// blockReportsError reports whether block exits the program, creates an error, or appends to a list of errors.
func blockReportsError(block *ast.BlockStmt) (found bool) {
	if block == nil {
		return false
	}
	for _, stmt := range block.List {
		ast.Inspect(stmt, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.IfStmt, *ast.FuncLit:
				return false
			case *ast.CallExpr:
				found = found || failureCall.MatchString(qualifiedCallee(n)) || qualifiedCallee(n) == "append" && len(n.Args) > 0 && errorName.MatchString(baseIdentifier(n.Args[0]))
			case *ast.ReturnStmt:
				found = found || len(n.Results) > 0 && errorName.MatchString(baseIdentifier(n.Results[len(n.Results)-1]))
			}
			return true
		})
	}
	return found
}
