package needs

import (
	"cmp"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A shape is the syntax that a value must have.
type shape int

const (
	anyText shape = iota
	integer
	boolean
	duration
	base64Text
	hexText
	urlText
	hostPort // host:port, or :port
	barePort // the program puts a colon before it
	dsnText  // a data source name that opens the database
)

// A use describes how the program uses a value.
type use struct {
	shape       shape
	length      int      // minimum length
	exact       bool     // the length must match exactly
	required    bool     // the program fails if the value is empty
	allowsEmpty bool     // the program continues if the value is empty
	hasDefault  bool     // there is a default
	fallback    string   // the default, if it is a constant
	choices     []string // the cases of a switch on the value
}

// add merges o into u. Where both have a shape, a default or choices, those of u are kept.
func (u *use) add(o use) {
	u.shape, u.length, u.fallback = cmp.Or(u.shape, o.shape), max(u.length, o.length), cmp.Or(u.fallback, o.fallback)
	u.required, u.allowsEmpty, u.hasDefault = u.required || o.required, u.allowsEmpty || o.allowsEmpty, u.hasDefault || o.hasDefault
	u.exact = u.exact || o.exact
	if u.choices == nil {
		u.choices = o.choices
	}
}

// A holder identifies where a value is held: a local variable of one function, all fields and package-level variables
// of one name, or the result of one call.
type holder struct {
	in   ast.Node
	name string
	at   token.Pos // where a variable is declared, if a statement such as "if" limits its scope
}

// uses records the uses of all holders, and the data flow between them.
type uses struct {
	src    *source
	direct map[holder]*use
	flows  map[holder][]holder
	funcs  map[string][]*ast.FuncDecl
	global map[string]bool
}

var parsers = map[string]shape{
	"strconv.Atoi": integer, "strconv.ParseInt": integer, "strconv.ParseUint": integer, "strconv.ParseFloat": integer,
	"strconv.ParseBool": boolean, "time.ParseDuration": duration, "hex.DecodeString": hexText,
	"StdEncoding.DecodeString": base64Text, "URLEncoding.DecodeString": base64Text,
	"url.Parse": urlText, "url.ParseRequestURI": urlText, "redis.ParseURL": urlText, "redis.DialURL": urlText, "asynq.ParseRedisURI": urlText,
	"http.ListenAndServe": hostPort, "net.Listen": hostPort, "net.SplitHostPort": hostPort, "redis.Dial": hostPort, "minio.New": hostPort,
	"sql.Open": dsnText, "sqlx.Open": dsnText, "sqlx.Connect": dsnText, "sqlx.MustConnect": dsnText, "postgres.Open": dsnText, "mysql.Open": dsnText,
	"pgx.Connect": dsnText, "pgxpool.New": dsnText, "pgxpool.Connect": dsnText, "pgxpool.ParseConfig": dsnText, "pgdriver.WithDSN": dsnText,
}

func findUses(src *source) *uses {
	u := &uses{src: src, direct: map[holder]*use{}, flows: map[holder][]holder{}, funcs: map[string][]*ast.FuncDecl{}, global: map[string]bool{}}
	src.inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			u.funcs[n.Name.Name] = append(u.funcs[n.Name.Name], n)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				u.global[name.Name] = u.global[name.Name] || len(stack) == 2
			}
		}
	})
	src.inspect(u.visit)
	return u
}

func (u *uses) visit(n ast.Node, stack []ast.Node) {
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs[:min(len(n.Rhs), len(n.Lhs))] {
			u.flow(u.holder(value, stack), u.holder(n.Lhs[i], stack))
		}
	case *ast.ValueSpec:
		for i, value := range n.Values[:min(len(n.Values), len(n.Names))] {
			u.flow(u.holder(value, stack), u.holder(n.Names[i], stack))
		}
	case *ast.KeyValueExpr:
		u.flow(u.holder(n.Value, stack), holder{name: lastName(n.Key)})
		if lastName(n.Key) == "Addr" {
			u.note(n.Value, stack, use{shape: hostPort})
		}
	case *ast.BinaryExpr:
		if text, _ := u.src.text(n.X); n.Op == token.ADD && strings.HasSuffix(text, ":") {
			u.note(n.Y, stack, use{shape: barePort})
		}
	case *ast.CallExpr:
		u.call(n, stack)
	case *ast.IfStmt:
		u.condition(n.Cond, n.Body, n.Else, append(stack, n))
	case *ast.SwitchStmt:
		u.cases(n, append(stack, n))
	}
}

func (u *uses) call(call *ast.CallExpr, stack []ast.Node) {
	name := callee(call)
	if len(call.Args) == 0 {
		return
	}
	last := call.Args[len(call.Args)-1]
	switch s, ok := parsers[name]; {
	case ok && s == integer:
		u.note(call.Args[0], stack, use{shape: s})
	case ok:
		u.note(last, stack, use{shape: s})
	case name == "aes.NewCipher" || strings.HasPrefix(name, "chacha20poly1305.New"):
		u.note(last, stack, use{length: 32, exact: true})
	case name == "cmp.Or":
		text, _ := u.src.text(last)
		u.note(call.Args[0], stack, use{hasDefault: true, fallback: text})
	case flagCall.MatchString(lastName(call.Fun)) && strings.HasSuffix(name, "Var") && len(call.Args) == 4:
		u.flow(u.holder(call.Args[2], stack), u.holder(call.Args[0], stack))
		if text, _ := u.src.text(call.Args[2]); text != "" {
			u.note(call.Args[0], stack, use{hasDefault: true, fallback: text})
		}
	case len(call.Args) == 1 && slices.Contains([]string{"Run", "Start", "Listen"}, lastName(call.Fun)):
		u.note(last, stack, use{shape: hostPort})
	}
	if decls := u.funcs[lastName(call.Fun)]; len(decls) == 1 {
		for i, param := range parameters(decls[0].Type) {
			if i < len(call.Args) {
				u.flow(u.holder(call.Args[i], stack), holder{in: decls[0], name: param})
			}
		}
	}
}

func parameters(t *ast.FuncType) []string {
	var names []string
	for _, p := range t.Params.List {
		for _, name := range p.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

func (u *uses) cases(n *ast.SwitchStmt, stack []ast.Node) {
	var choices []string
	for _, stmt := range n.Body.List {
		clause, ok := stmt.(*ast.CaseClause)
		if !ok {
			continue
		}
		for _, e := range clause.List {
			if n.Tag == nil {
				u.condition(e, &ast.BlockStmt{List: clause.Body}, nil, stack)
			} else if text, ok := u.src.text(e); ok && text != "" {
				choices = append(choices, text)
			}
		}
	}
	u.note(n.Tag, stack, use{choices: choices})
}

// condition records how the program reacts when it finds that a value is empty or too short.
func (u *uses) condition(cond ast.Expr, then *ast.BlockStmt, otherwise ast.Stmt, stack []ast.Node) {
	switch e := ast.Unparen(cond).(type) {
	case *ast.Ident: // the second result of LookupEnv
		u.empty(u.lookedUp(e, stack), otherwise, stack)
	case *ast.UnaryExpr:
		u.empty(u.lookedUp(e.X, stack), then, stack)
	case *ast.BinaryExpr:
		if e.Op == token.LOR || e.Op == token.LAND {
			if e.Op == token.LAND && fails(then) { // it fails only in some mode
				then = nil
			}
			u.condition(e.X, then, otherwise, stack)
			u.condition(e.Y, then, otherwise, stack)
			return
		}
		text, known := u.src.text(e.Y)
		value, size := e.X, -1
		if call, ok := e.X.(*ast.CallExpr); ok && callee(call) == "len" && len(call.Args) == 1 {
			value = call.Args[0]
			size, _ = strconv.Atoi(text)
			if strings.HasSuffix(lastName(e.Y), "KeySize") {
				size, known = 32, true
			}
		}
		switch {
		case !known:
		case size > 1 && size <= 256 && (e.Op == token.LSS || e.Op == token.NEQ):
			u.note(value, stack, use{length: size, exact: e.Op == token.NEQ, required: fails(then)})
		case e.Op == token.EQL && (text == "" || size == 0):
			u.empty(value, then, stack)
		case (e.Op == token.NEQ || e.Op == token.GTR) && (text == "" || size == 0):
			u.empty(value, otherwise, stack)
		case text == "true" && (e.Op == token.EQL || e.Op == token.NEQ):
			u.note(value, stack, use{shape: boolean, allowsEmpty: true})
		}
	}
}

// lookedUp returns the call of LookupEnv that last set the variable ok, or nil.
func (u *uses) lookedUp(ok ast.Expr, stack []ast.Node) (found ast.Expr) {
	if name := lastName(ok); name == "" || !strings.Contains("ok exists exist found present set isSet", name) {
		return nil
	}
	ast.Inspect(stack[1], func(n ast.Node) bool {
		if a, is := n.(*ast.AssignStmt); is && a.Pos() < ok.Pos() && len(a.Lhs) == 2 && lastName(a.Lhs[1]) == lastName(ok) {
			found = a.Rhs[0]
		}
		return true
	})
	return found
}

// empty records that the program runs body if value is empty. body may be nil.
func (u *uses) empty(value ast.Expr, body ast.Stmt, stack []ast.Node) {
	block, _ := body.(*ast.BlockStmt)
	if fails(block) {
		u.note(value, stack, use{required: !conditional(stack)})
		return
	}
	found := use{allowsEmpty: true}
	if block != nil {
		for _, stmt := range block.List {
			switch s := stmt.(type) {
			case *ast.AssignStmt:
				if lastName(s.Lhs[0]) == lastName(value) {
					found.hasDefault = true
					found.fallback, _ = u.src.text(s.Rhs[0])
				}
			case *ast.ReturnStmt:
				if len(s.Results) > 0 {
					found.fallback, _ = u.src.text(s.Results[0])
					found.hasDefault = found.fallback != ""
				}
			}
		}
	}
	u.note(value, stack, found)
}

// conditional reports whether the statement on top of the stack is in a branch that a setting chooses, such as that of one
// driver.
func conditional(stack []ast.Node) bool {
	for i, n := range stack[:len(stack)-1] {
		switch n := n.(type) {
		case *ast.SwitchStmt:
			if n.Tag != nil {
				return true
			}
		case *ast.IfStmt:
			if stack[i+1] == n.Body && wordsOf(lastName(n.Cond)).has("ENABLED ENABLE USE") {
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

// fails reports whether block exits the program, creates an error, or appends to a list of errors.
func fails(block *ast.BlockStmt) (found bool) {
	if block == nil {
		return false
	}
	for _, stmt := range block.List {
		ast.Inspect(stmt, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.IfStmt, *ast.FuncLit:
				return false
			case *ast.CallExpr:
				found = found || failureCall.MatchString(callee(n)) || callee(n) == "append" && len(n.Args) > 0 && errorName.MatchString(lastName(n.Args[0]))
			case *ast.ReturnStmt:
				found = found || len(n.Results) > 0 && errorName.MatchString(lastName(n.Results[len(n.Results)-1]))
			}
			return true
		})
	}
	return found
}

// holder returns the holder of e's value. It looks through conversions, trimming and case changes.
func (u *uses) holder(e ast.Expr, stack []ast.Node) holder {
	switch e := e.(type) {
	case *ast.Ident:
		if u.global[e.Name] || len(stack) < 2 {
			return holder{name: e.Name}
		}
		h := holder{in: stack[1], name: e.Name}
		for _, n := range stack {
			if s, ok := n.(*ast.IfStmt); ok {
				if a, ok := s.Init.(*ast.AssignStmt); ok && a.Tok == token.DEFINE && lastName(a.Lhs[0]) == e.Name {
					h.at = a.Pos()
				}
			}
		}
		return h
	case *ast.SelectorExpr:
		return holder{name: e.Sel.Name}
	case *ast.StarExpr:
		return u.holder(e.X, stack)
	case *ast.UnaryExpr:
		return u.holder(e.X, stack)
	case *ast.CallExpr:
		_, conversion := e.Fun.(*ast.ArrayType)
		if name := callee(e); len(e.Args) > 0 && (conversion || strings.HasPrefix(name, "strings.Trim") || strings.HasPrefix(name, "strings.To")) {
			return u.holder(e.Args[0], stack)
		}
		return holder{in: e}
	}
	return holder{}
}

func (u *uses) flow(from, to holder) {
	if from != (holder{}) && to.name != "" && to.name != "_" {
		u.flows[from] = append(u.flows[from], to)
	}
}

func (u *uses) note(e ast.Expr, stack []ast.Node, found use) {
	h := u.holder(e, stack)
	if h == (holder{}) {
		return
	}
	if u.direct[h] == nil {
		u.direct[h] = &use{}
	}
	u.direct[h].add(found)
}

// commonFieldName matches field names that unrelated structs share. A check of such a field is no evidence about a
// setting.
var commonFieldName = regexp.MustCompile(`(?i)^(name|id|password|user|username|email|token|key|type|url|path|value|host|port|addr|address|status|title|mode)$`)

// of merges the uses of a value, nearest first. It follows the value through at most five holders and one field.
func (u *uses) of(start holder) use {
	type step struct {
		holder
		fields int
	}
	var sum use
	level, seen := []step{{start, 0}}, map[holder]bool{start: true}
	for range 5 {
		var next []step
		for _, s := range level {
			shared := s.in == nil && commonFieldName.MatchString(s.name)
			if d := u.direct[s.holder]; d != nil && !shared {
				further := *d
				further.required = d.required && !sum.allowsEmpty // an earlier check handles the empty value
				sum.add(further)
			} else if d != nil && d.shape >= hostPort {
				sum.add(use{shape: d.shape})
			}
			if s.in == nil {
				s.fields++
			}
			for _, to := range u.flows[s.holder] {
				if !seen[to] && !shared && (to.in != nil || s.fields == 0 || to.name == "Addr") {
					seen[to], next = true, append(next, step{to, s.fields})
				}
			}
		}
		level = next
	}
	return sum
}
