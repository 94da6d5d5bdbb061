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

// valueSyntax is the syntax that the value of a setting must have, such as an integer or a URL.
type valueSyntax int

const (
	anyText valueSyntax = iota
	integer
	boolean
	duration
	base64Text
	hexText
	urlText
	hostPort // host:port, or :port
	barePort // a port number, to which the program prepends a colon
	dsnText  // a data source name that opens the database
)

// valueUsage describes how the program uses the value of a setting: how it parses it, and what it does if it is empty.
type valueUsage struct {
	shape       valueSyntax
	length      int      // minimum length
	exact       bool     // the length must match exactly
	required    bool     // the program fails if the value is empty
	allowsEmpty bool     // the program continues if the value is empty
	hasDefault  bool     // there is a default
	fallback    string   // the default, if it is a constant
	choices     []string // the cases of a switch on the value
}

// merge adds the usage information in o to u. If both specify a syntax, a default or a list of choices, u keeps its
// own.
func (u *valueUsage) merge(o valueUsage) {
	u.shape, u.length, u.fallback = cmp.Or(u.shape, o.shape), max(u.length, o.length), cmp.Or(u.fallback, o.fallback)
	u.required, u.allowsEmpty, u.hasDefault = u.required || o.required, u.allowsEmpty || o.allowsEmpty, u.hasDefault || o.hasDefault
	u.exact = u.exact || o.exact
	if u.choices == nil {
		u.choices = o.choices
	}
}

// valueLocation identifies where a value is held: a local variable of one function, all fields and package-level
// variables of one name, or the result of one call.
type valueLocation struct {
	in   ast.Node
	name string
	at   token.Pos // where a variable is declared, if a statement such as "if" limits its scope
}

// usageGraph records how the program uses the value in each location, and how values flow from one location to another.
type usageGraph struct {
	src    *programSource
	direct map[valueLocation]*valueUsage
	flows  map[valueLocation][]valueLocation
	funcs  map[string][]*ast.FuncDecl
	global map[string]bool
}

var syntaxByParser = map[string]valueSyntax{
	"strconv.Atoi": integer, "strconv.ParseInt": integer, "strconv.ParseUint": integer, "strconv.ParseFloat": integer,
	"strconv.ParseBool": boolean, "time.ParseDuration": duration, "hex.DecodeString": hexText,
	"StdEncoding.DecodeString": base64Text, "URLEncoding.DecodeString": base64Text,
	"url.Parse": urlText, "url.ParseRequestURI": urlText, "redis.ParseURL": urlText, "redis.DialURL": urlText, "asynq.ParseRedisURI": urlText,
	"http.ListenAndServe": hostPort, "net.Listen": hostPort, "net.SplitHostPort": hostPort, "redis.Dial": hostPort, "minio.New": hostPort,
	"sql.Open": dsnText, "sqlx.Open": dsnText, "sqlx.Connect": dsnText, "sqlx.MustConnect": dsnText, "postgres.Open": dsnText, "mysql.Open": dsnText,
	"pgx.Connect": dsnText, "pgxpool.New": dsnText, "pgxpool.Connect": dsnText, "pgxpool.ParseConfig": dsnText, "pgdriver.WithDSN": dsnText,
}

func buildUsageGraph(src *programSource) *usageGraph {
	u := &usageGraph{src: src, direct: map[valueLocation]*valueUsage{}, flows: map[valueLocation][]valueLocation{}, funcs: map[string][]*ast.FuncDecl{}, global: map[string]bool{}}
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

func (u *usageGraph) visit(n ast.Node, stack []ast.Node) {
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs[:min(len(n.Rhs), len(n.Lhs))] {
			u.recordValueFlow(u.locationOf(value, stack), u.locationOf(n.Lhs[i], stack))
		}
	case *ast.ValueSpec:
		for i, value := range n.Values[:min(len(n.Values), len(n.Names))] {
			u.recordValueFlow(u.locationOf(value, stack), u.locationOf(n.Names[i], stack))
		}
	case *ast.KeyValueExpr:
		u.recordValueFlow(u.locationOf(n.Value, stack), valueLocation{name: lastIdentifier(n.Key)})
		if lastIdentifier(n.Key) == "Addr" {
			u.addUsage(n.Value, stack, valueUsage{shape: hostPort})
		}
	case *ast.BinaryExpr:
		if text, _ := u.src.constantValue(n.X); n.Op == token.ADD && strings.HasSuffix(text, ":") {
			u.addUsage(n.Y, stack, valueUsage{shape: barePort})
		}
	case *ast.CallExpr:
		u.recordCall(n, stack)
	case *ast.IfStmt:
		u.recordCondition(n.Cond, n.Body, n.Else, append(stack, n))
	case *ast.SwitchStmt:
		u.recordSwitch(n, append(stack, n))
	}
}

func (u *usageGraph) recordCall(call *ast.CallExpr, stack []ast.Node) {
	name := calleeName(call)
	if len(call.Args) == 0 {
		return
	}
	last := call.Args[len(call.Args)-1]
	switch s, ok := syntaxByParser[name]; {
	case ok && s == integer:
		u.addUsage(call.Args[0], stack, valueUsage{shape: s})
	case ok:
		u.addUsage(last, stack, valueUsage{shape: s})
	case name == "aes.NewCipher" || strings.HasPrefix(name, "chacha20poly1305.New"):
		u.addUsage(last, stack, valueUsage{length: 32, exact: true})
	case name == "cmp.Or":
		text, _ := u.src.constantValue(last)
		u.addUsage(call.Args[0], stack, valueUsage{hasDefault: true, fallback: text})
	case flagCall.MatchString(lastIdentifier(call.Fun)) && strings.HasSuffix(name, "Var") && len(call.Args) == 4:
		u.recordValueFlow(u.locationOf(call.Args[2], stack), u.locationOf(call.Args[0], stack))
		if text, _ := u.src.constantValue(call.Args[2]); text != "" {
			u.addUsage(call.Args[0], stack, valueUsage{hasDefault: true, fallback: text})
		}
	case len(call.Args) == 1 && slices.Contains([]string{"Run", "Start", "Listen"}, lastIdentifier(call.Fun)):
		u.addUsage(last, stack, valueUsage{shape: hostPort})
	}
	if decls := u.funcs[lastIdentifier(call.Fun)]; len(decls) == 1 {
		for i, param := range parameterNames(decls[0].Type) {
			if i < len(call.Args) {
				u.recordValueFlow(u.locationOf(call.Args[i], stack), valueLocation{in: decls[0], name: param})
			}
		}
	}
}

func parameterNames(t *ast.FuncType) []string {
	var names []string
	for _, p := range t.Params.List {
		for _, name := range p.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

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
	u.addUsage(n.Tag, stack, valueUsage{choices: choices})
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
		if call, ok := e.X.(*ast.CallExpr); ok && calleeName(call) == "len" && len(call.Args) == 1 {
			value = call.Args[0]
			size, _ = strconv.Atoi(text)
			if strings.HasSuffix(lastIdentifier(e.Y), "KeySize") {
				size, known = 32, true
			}
		}
		switch {
		case !known:
		case size > 1 && size <= 256 && (e.Op == token.LSS || e.Op == token.NEQ):
			u.addUsage(value, stack, valueUsage{length: size, exact: e.Op == token.NEQ, required: blockReportsError(then)})
		case e.Op == token.EQL && (text == "" || size == 0):
			u.recordEmptyCheck(value, then, stack)
		case (e.Op == token.NEQ || e.Op == token.GTR) && (text == "" || size == 0):
			u.recordEmptyCheck(value, otherwise, stack)
		case text == "true" && (e.Op == token.EQL || e.Op == token.NEQ):
			u.addUsage(value, stack, valueUsage{shape: boolean, allowsEmpty: true})
		}
	}
}

// findLookupEnvCall returns the call in the latest assignment of the form value, ok := os.LookupEnv(name) that sets the
// variable named by the argument ok, or nil if there is none.
func (u *usageGraph) findLookupEnvCall(ok ast.Expr, stack []ast.Node) (found ast.Expr) {
	if name := lastIdentifier(ok); name == "" || !strings.Contains("ok exists exist found present set isSet", name) {
		return nil
	}
	ast.Inspect(stack[1], func(n ast.Node) bool {
		if a, is := n.(*ast.AssignStmt); is && a.Pos() < ok.Pos() && len(a.Lhs) == 2 && lastIdentifier(a.Lhs[1]) == lastIdentifier(ok) {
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
		u.addUsage(value, stack, valueUsage{required: !isInOptionalBranch(stack)})
		return
	}
	found := valueUsage{allowsEmpty: true}
	if block != nil {
		for _, stmt := range block.List {
			switch s := stmt.(type) {
			case *ast.AssignStmt:
				if lastIdentifier(s.Lhs[0]) == lastIdentifier(value) {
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
			if stack[i+1] == n.Body && splitSettingName(lastIdentifier(n.Cond)).hasAnyOf("ENABLED ENABLE USE") {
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
				found = found || failureCall.MatchString(calleeName(n)) || calleeName(n) == "append" && len(n.Args) > 0 && errorName.MatchString(lastIdentifier(n.Args[0]))
			case *ast.ReturnStmt:
				found = found || len(n.Results) > 0 && errorName.MatchString(lastIdentifier(n.Results[len(n.Results)-1]))
			}
			return true
		})
	}
	return found
}

// locationOf returns the location that holds the value of e. It looks through conversions, trimming and case changes.
func (u *usageGraph) locationOf(e ast.Expr, stack []ast.Node) valueLocation {
	switch e := e.(type) {
	case *ast.Ident:
		if u.global[e.Name] || len(stack) < 2 {
			return valueLocation{name: e.Name}
		}
		h := valueLocation{in: stack[1], name: e.Name}
		for _, n := range stack {
			if s, ok := n.(*ast.IfStmt); ok {
				if a, ok := s.Init.(*ast.AssignStmt); ok && a.Tok == token.DEFINE && lastIdentifier(a.Lhs[0]) == e.Name {
					h.at = a.Pos()
				}
			}
		}
		return h
	case *ast.SelectorExpr:
		return valueLocation{name: e.Sel.Name}
	case *ast.StarExpr:
		return u.locationOf(e.X, stack)
	case *ast.UnaryExpr:
		return u.locationOf(e.X, stack)
	case *ast.CallExpr:
		_, conversion := e.Fun.(*ast.ArrayType)
		if name := calleeName(e); len(e.Args) > 0 && (conversion || strings.HasPrefix(name, "strings.Trim") || strings.HasPrefix(name, "strings.To")) {
			return u.locationOf(e.Args[0], stack)
		}
		return valueLocation{in: e}
	}
	return valueLocation{}
}

func (u *usageGraph) recordValueFlow(from, to valueLocation) {
	if from != (valueLocation{}) && to.name != "" && to.name != "_" {
		u.flows[from] = append(u.flows[from], to)
	}
}

func (u *usageGraph) addUsage(e ast.Expr, stack []ast.Node, found valueUsage) {
	h := u.locationOf(e, stack)
	if h == (valueLocation{}) {
		return
	}
	if u.direct[h] == nil {
		u.direct[h] = &valueUsage{}
	}
	u.direct[h].merge(found)
}

// commonFieldName matches generic field names, such as name or id, that many unrelated structs have. A check of such a
// field in the source is not attributed to a setting.
var commonFieldName = regexp.MustCompile(`(?i)^(name|id|password|user|username|email|token|key|type|url|path|value|host|port|addr|address|status|title|mode)$`)

// usageOf returns how the program uses the value that is held in the location start, combined with its uses in the
// variables and fields that the value is copied to. Nearer uses take precedence. It follows the value through at most
// five locations and one struct field.
func (u *usageGraph) usageOf(start valueLocation) valueUsage {
	type step struct {
		valueLocation
		fields int
	}
	var sum valueUsage
	level, seen := []step{{start, 0}}, map[valueLocation]bool{start: true}
	for range 5 {
		var next []step
		for _, s := range level {
			shared := s.in == nil && commonFieldName.MatchString(s.name)
			if d := u.direct[s.valueLocation]; d != nil && !shared {
				further := *d
				further.required = d.required && !sum.allowsEmpty // an earlier check handles the empty value
				sum.merge(further)
			} else if d != nil && d.shape >= hostPort {
				sum.merge(valueUsage{shape: d.shape})
			}
			if s.in == nil {
				s.fields++
			}
			for _, to := range u.flows[s.valueLocation] {
				if !seen[to] && !shared && (to.in != nil || s.fields == 0 || to.name == "Addr") {
					seen[to], next = true, append(next, step{to, s.fields})
				}
			}
		}
		level = next
	}
	return sum
}
