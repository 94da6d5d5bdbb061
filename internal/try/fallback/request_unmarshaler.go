package fallback

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// UnmarshalerSyntax describes the text that a type accepts in a request, as far as its methods for unmarshaling and
// marshaling reveal it.
type UnmarshalerSyntax struct {
	Layout string // the layout that is passed to time.Parse
	Quoted bool   // the text is a JSON string

	literals []string // the literals that are compared with the text or a part of it
	split    bool
	format   string // the format that is passed to fmt.Sprintf
}

// Scan collects hints from the body of a method. text returns the value of a string expression, or "" if it is unknown.
func (s *UnmarshalerSyntax) Scan(info *types.Info, body *ast.BlockStmt, text func(ast.Expr) string) {
	for n := range ast.Preorder(body) {
		switch n := n.(type) {
		case *ast.CaseClause:
			s.addLiterals(info, n.List...)
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				s.addLiterals(info, n.X, n.Y)
			}
		case *ast.CallExpr:
			if len(n.Args) > 0 {
				s.addCall(types.ExprString(n.Fun), func() string { return text(n.Args[0]) })
			}
		}
	}
}

func (s *UnmarshalerSyntax) addLiterals(info *types.Info, all ...ast.Expr) {
	for _, e := range all {
		if c := info.Types[e].Value; c != nil && c.Kind() == constant.String {
			if text := strings.Trim(constant.StringVal(c), `"`); text != "" && text != "null" && !slices.Contains(s.literals, text) {
				s.literals, s.Quoted = append(s.literals, text), true
			}
		}
	}
}

func (s *UnmarshalerSyntax) addCall(function string, firstArgument func() string) {
	switch function {
	case "time.Parse", "time.ParseInLocation":
		if s.Layout == "" {
			s.Layout = strings.Trim(firstArgument(), `"`)
		}
	case "time.ParseDuration":
		s.literals, s.Quoted = slices.Insert(s.literals, 0, "1h"), true
	case "fmt.Sprintf":
		s.format = firstArgument()
	case "strconv.Unquote":
		s.Quoted = true
	case "strings.Split", "strings.Fields", "strings.Cut":
		s.split = true
	}
}

// Accepted returns texts that the scanned method compares its input with, or nil.
func (s *UnmarshalerSyntax) Accepted() []string {
	if s.split && len(s.literals) > 0 { // a number with a unit
		return []string{"100 " + s.literals[0]}
	}
	return s.literals
}

// Produced returns a text that the scanned method produces for a number, or nil.
func (s *UnmarshalerSyntax) Produced() []string {
	if strings.Count(s.format, "%") != 1 || !strings.Contains(s.format, "%d") {
		return nil
	}
	return []string{strings.Trim(strings.Replace(s.format, "%d", "100", 1), `"`)}
}
