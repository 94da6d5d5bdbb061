package routes

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// withUnresolvedWrites adds the write routes that the source appears to register in a way that the interpreter did not
// follow: calls and literals with a method, a constant path and a function. Their paths may lack a prefix, but omitting
// them would overstate the share of routes that were checked.
func (w *interpreter) withUnresolvedWrites(found []Route) []Route {
	stem := func(path string) string { return strings.TrimSuffix(strings.TrimSuffix(path, "{rest}"), "/") }
	for _, file := range w.files {
		for n := range ast.Preorder(file) {
			var r Route
			switch n := n.(type) {
			case *ast.CallExpr:
				r = w.describeRegistration(append([]ast.Expr{n.Fun}, n.Args...))
			case *ast.CompositeLit:
				r = w.describeRegistration(append([]ast.Expr{n.Type}, n.Elts...))
			}
			if r.Path != "" && !slices.ContainsFunc(found, func(known Route) bool {
				return known.Method == r.Method && strings.HasSuffix(stem(known.Path), stem(r.Path))
			}) {
				r.Place = w.formatPosition(n.Pos())
				found = append(found, r)
			}
		}
	}
	return found
}

var (
	writeMethodName = regexp.MustCompile(`(?i)(?:^"|\.|\.Method)(POST|PUT|PATCH|DELETE)(?:"?$| /)`)
	// handlerFollows matches the forms of huma and go-restful, whose handler is an argument of another call.
	handlerFollows = regexp.MustCompile(`^huma\.|\.(POST|PUT|PATCH|DELETE)$`)
)

// describeRegistration returns the write route that the parts of a call or literal describe, or the zero Route.
func (w *interpreter) describeRegistration(parts []ast.Expr) Route {
	r, hasHandler := Route{Body: Unknown}, false
	for i, e := range parts {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			e = pair.Value
		}
		if e == nil {
			continue
		}
		text := types.ExprString(e)
		if m := writeMethodName.FindStringSubmatch(text); m != nil && r.Method == "" {
			r.Method = strings.ToUpper(m[1])
		}
		if s, _ := strconv.Unquote(text); isPath(s) {
			r.Path = canonicalPattern(s[strings.Index(s, "/"):])
		}
		_, isFunc := underlyingType(w.info.TypeOf(e)).(*types.Signature)
		hasHandler = hasHandler || i > 0 && isFunc || handlerFollows.MatchString(text)
	}
	if !hasHandler || r.Method == "" {
		return Route{}
	}
	return r
}
