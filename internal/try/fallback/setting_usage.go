package fallback

import (
	"cmp"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// settingSyntax is the syntax that the value of a setting must have, such as an integer or a URL.
type settingSyntax int

const (
	anyText settingSyntax = iota
	integerText
	booleanText
	durationText
	base64Text
	hexText
	urlText
	hostPort // host:port, or :port
	barePort // a port number, to which the program prepends a colon
	dsnText  // a data source name that opens the database
)

// settingUsage describes how the program parses the value of a setting, and how it handles an empty one.
type settingUsage struct {
	shape       settingSyntax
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
func (u *settingUsage) merge(o settingUsage) {
	u.shape, u.length, u.fallback = cmp.Or(u.shape, o.shape), max(u.length, o.length), cmp.Or(u.fallback, o.fallback)
	u.required, u.allowsEmpty, u.hasDefault = u.required || o.required, u.allowsEmpty || o.allowsEmpty, u.hasDefault || o.hasDefault
	u.exact = u.exact || o.exact
	if u.choices == nil {
		u.choices = o.choices
	}
}

// settingLocation identifies where a value is held: a local variable of one function, all fields and package-level
// variables of one name, or the result of one call.
type settingLocation struct {
	in   ast.Node
	name string
	at   token.Pos // where a variable is declared, if a statement such as "if" limits its scope
}

// usageGraph records how the program uses the value in each location, and how values flow from one location to another.
type usageGraph struct {
	src    *sourceIndex
	direct map[settingLocation]*settingUsage
	flows  map[settingLocation][]settingLocation
	funcs  map[string][]*ast.FuncDecl
	global map[string]bool
}

var syntaxByParser = map[string]settingSyntax{
	"strconv.Atoi": integerText, "strconv.ParseInt": integerText, "strconv.ParseUint": integerText, "strconv.ParseFloat": integerText,
	"strconv.ParseBool": booleanText, "time.ParseDuration": durationText, "hex.DecodeString": hexText,
	"StdEncoding.DecodeString": base64Text, "URLEncoding.DecodeString": base64Text,
	"url.Parse": urlText, "url.ParseRequestURI": urlText, "redis.ParseURL": urlText, "redis.DialURL": urlText, "asynq.ParseRedisURI": urlText,
	"http.ListenAndServe": hostPort, "net.Listen": hostPort, "net.SplitHostPort": hostPort, "redis.Dial": hostPort, "minio.New": hostPort,
	"sql.Open": dsnText, "sqlx.Open": dsnText, "sqlx.Connect": dsnText, "sqlx.MustConnect": dsnText, "postgres.Open": dsnText, "mysql.Open": dsnText,
	"pgx.Connect": dsnText, "pgxpool.New": dsnText, "pgxpool.Connect": dsnText, "pgxpool.ParseConfig": dsnText, "pgdriver.WithDSN": dsnText,
}

func buildUsageGraph(src *sourceIndex) *usageGraph {
	u := &usageGraph{src: src, direct: map[settingLocation]*settingUsage{}, flows: map[settingLocation][]settingLocation{}, funcs: map[string][]*ast.FuncDecl{}, global: map[string]bool{}}
	src.Inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			u.funcs[n.Name.Name] = append(u.funcs[n.Name.Name], n)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				u.global[name.Name] = u.global[name.Name] || len(stack) == 2
			}
		}
	})
	src.Inspect(u.visit)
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
		u.recordValueFlow(u.locationOf(n.Value, stack), settingLocation{name: baseIdentifier(n.Key)})
		if baseIdentifier(n.Key) == "Addr" {
			u.addUsage(n.Value, stack, settingUsage{shape: hostPort})
		}
	case *ast.BinaryExpr:
		if text, _ := u.src.constantValue(n.X); n.Op == token.ADD && strings.HasSuffix(text, ":") {
			u.addUsage(n.Y, stack, settingUsage{shape: barePort})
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
	name := qualifiedCallee(call)
	if len(call.Args) == 0 {
		return
	}
	last := call.Args[len(call.Args)-1]
	switch s, ok := syntaxByParser[name]; {
	case ok && s == integerText:
		u.addUsage(call.Args[0], stack, settingUsage{shape: s})
	case ok:
		u.addUsage(last, stack, settingUsage{shape: s})
	case name == "aes.NewCipher" || strings.HasPrefix(name, "chacha20poly1305.New"):
		u.addUsage(last, stack, settingUsage{length: 32, exact: true})
	case name == "cmp.Or":
		text, _ := u.src.constantValue(last)
		u.addUsage(call.Args[0], stack, settingUsage{hasDefault: true, fallback: text})
	case project.FlagCall.MatchString(baseIdentifier(call.Fun)) && strings.HasSuffix(name, "Var") && len(call.Args) == 4:
		u.recordValueFlow(u.locationOf(call.Args[2], stack), u.locationOf(call.Args[0], stack))
		if text, _ := u.src.constantValue(call.Args[2]); text != "" {
			u.addUsage(call.Args[0], stack, settingUsage{hasDefault: true, fallback: text})
		}
	case len(call.Args) == 1 && slices.Contains([]string{"Run", "Start", "Listen"}, baseIdentifier(call.Fun)):
		u.addUsage(last, stack, settingUsage{shape: hostPort})
	}
	if decls := u.funcs[baseIdentifier(call.Fun)]; len(decls) == 1 {
		for i, param := range parameterNames(decls[0].Type) {
			if i < len(call.Args) {
				u.recordValueFlow(u.locationOf(call.Args[i], stack), settingLocation{in: decls[0], name: param})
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

// locationOf returns the location that holds the value of e. It looks through conversions, trimming and case changes.
func (u *usageGraph) locationOf(e ast.Expr, stack []ast.Node) settingLocation {
	switch e := e.(type) {
	case *ast.Ident:
		if u.global[e.Name] || len(stack) < 2 {
			return settingLocation{name: e.Name}
		}
		h := settingLocation{in: stack[1], name: e.Name}
		for _, n := range stack {
			if s, ok := n.(*ast.IfStmt); ok {
				if a, ok := s.Init.(*ast.AssignStmt); ok && a.Tok == token.DEFINE && baseIdentifier(a.Lhs[0]) == e.Name {
					h.at = a.Pos()
				}
			}
		}
		return h
	case *ast.SelectorExpr:
		return settingLocation{name: e.Sel.Name}
	case *ast.StarExpr:
		return u.locationOf(e.X, stack)
	case *ast.UnaryExpr:
		return u.locationOf(e.X, stack)
	case *ast.CallExpr:
		_, conversion := e.Fun.(*ast.ArrayType)
		if name := qualifiedCallee(e); len(e.Args) > 0 && (conversion || strings.HasPrefix(name, "strings.Trim") || strings.HasPrefix(name, "strings.To")) {
			return u.locationOf(e.Args[0], stack)
		}
		return settingLocation{in: e}
	}
	return settingLocation{}
}

func (u *usageGraph) recordValueFlow(from, to settingLocation) {
	if from != (settingLocation{}) && to.name != "" && to.name != "_" {
		u.flows[from] = append(u.flows[from], to)
	}
}

func (u *usageGraph) addUsage(e ast.Expr, stack []ast.Node, found settingUsage) {
	h := u.locationOf(e, stack)
	if h == (settingLocation{}) {
		return
	}
	if u.direct[h] == nil {
		u.direct[h] = &settingUsage{}
	}
	u.direct[h].merge(found)
}

// commonFieldName matches generic field names, such as name or id, that many unrelated structs have. A check of such a
// field in the source is not attributed to a setting.
var commonFieldName = regexp.MustCompile(`(?i)^(name|id|password|user|username|email|token|key|type|url|path|value|host|port|addr|address|status|title|mode)$`)

// usageOf returns how the program uses the value that is held in the location start, combined with its uses in the
// variables and fields that the value is copied to. Nearer uses take precedence. It follows the value through at most
// five locations and one struct field.
func (u *usageGraph) usageOf(start settingLocation) settingUsage {
	type step struct {
		settingLocation
		fields int
	}
	var sum settingUsage
	level, seen := []step{{start, 0}}, map[settingLocation]bool{start: true}
	for range 5 {
		var next []step
		for _, s := range level {
			shared := s.in == nil && commonFieldName.MatchString(s.name)
			if d := u.direct[s.settingLocation]; d != nil && !shared {
				further := *d
				further.required = d.required && !sum.allowsEmpty // an earlier check handles the empty value
				sum.merge(further)
			} else if d != nil && d.shape >= hostPort {
				sum.merge(settingUsage{shape: d.shape})
			}
			if s.in == nil {
				s.fields++
			}
			for _, to := range u.flows[s.settingLocation] {
				if !seen[to] && !shared && (to.in != nil || s.fields == 0 || to.name == "Addr") {
					seen[to], next = true, append(next, step{to, s.fields})
				}
			}
		}
		level = next
	}
	return sum
}
