package needs

import (
	"cmp"
	"go/ast"
	"go/token"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// envVar is an environment variable or a flag that the program reads.
type envVar struct {
	name     string
	parsers  string // the names of its type and of the functions that read or parse it
	required bool
	optional bool   // the program has a default, or tests whether the variable is set
	fallback string // the default, if it is a constant
}

var (
	upperCaseName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*[A-Z0-9]$`)
	// envReader matches the names of functions that may read an environment variable.
	envReader = regexp.MustCompile(`(?i)env|^(viper|v|cfg|conf|config)\.|^(get|must|require)\w*$`)
)

// findEnvVars finds the variables that calls and struct tags name.
func (f *requirementsFinder) findEnvVars() {
	prefix := ""
	f.src.InspectCalls(func(call *ast.CallExpr, stack []ast.Node) {
		switch name, callee := f.src.constantValue(call.Args[0]), calleeName(call); {
		case name != "" && project.ContainsAny(callee, "envconfig.", "SetEnvPrefix"):
			prefix = strings.ToUpper(name) + "_"
		case upperCaseName.MatchString(name) && envReader.MatchString(callee), name != "" && callee == "os.Getenv":
			f.addEnvVar(f.describeRead(name, call, stack))
		}
	})
	nested := map[*ast.StructType]bool{}
	f.src.Inspect(func(n ast.Node, _ []ast.Node) {
		if field, ok := n.(*ast.Field); ok && field.Tag != nil {
			nested[f.src.structType(field.Type)] = true
		}
	})
	f.src.Inspect(func(n ast.Node, _ []ast.Node) {
		if s, ok := n.(*ast.StructType); ok && !nested[s] {
			f.addTaggedFields(s, prefix, 4)
		}
	})
	for _, text := range f.src.stringLiterals { // such as the names in a list of required variables
		if _, known := f.vars[text]; !known && upperCaseName.MatchString(text) && strings.Contains(text, "_") {
			f.addEnvVar(envVar{name: text, optional: true})
		}
	}
}

func (f *requirementsFinder) addEnvVar(v envVar) {
	old := f.vars[v.name]
	f.vars[v.name] = envVar{v.name, old.parsers + " " + v.parsers, old.required || v.required, old.optional || v.optional, cmp.Or(old.fallback, v.fallback)}
}

// describeRead describes the variable that call reads, from the uses of its value in the same function.
func (f *requirementsFinder) describeRead(name string, call *ast.CallExpr, stack []ast.Node) envVar {
	v := envVar{name: name, parsers: calleeName(call), required: project.Words(calleeName(call)).HasAnyOf("MUST REQUIRE REQUIRED")}
	setDefault := func(e ast.Expr) {
		v.fallback = f.src.constantValue(e)
		_, isLiteral := e.(*ast.BasicLit)
		v.optional = v.fallback != "" || !isLiteral
	}
	if len(call.Args) > 1 && !strings.HasSuffix(v.parsers, "BindEnv") {
		setDefault(call.Args[1])
	}
	holder, scope := "", stack[1]
	if assignment, ok := stack[len(stack)-1].(*ast.AssignStmt); ok {
		holder, scope = lastIdentifier(assignment.Lhs[0]), stack[len(stack)-2]
	}
	isValue := func(e ast.Expr) bool {
		return e == call || holder != "" && lastIdentifier(e) == holder && e.Pos() > call.Pos()
	}
	for n := range ast.Preorder(scope) {
		switch n := n.(type) {
		case *ast.CallExpr:
			if calleeName(n) == "cmp.Or" && slices.ContainsFunc(n.Args, isValue) {
				setDefault(n.Args[len(n.Args)-1])
			} else if slices.ContainsFunc(n.Args, isValue) {
				v.parsers += " " + calleeName(n)
			}
		case *ast.AssignStmt:
			if isValue(n.Lhs[0]) {
				setDefault(n.Rhs[0])
			}
		case *ast.BinaryExpr:
			v.optional = v.optional || n.Op == token.NEQ && isValue(n.X)
		}
	}
	return v
}

var defaultInTag = regexp.MustCompile(`(?i)default(?::"|=)([^"]+)`)

// addTaggedFields adds the variables that the tags of s declare for caarlos0/env, envconfig, cleanenv or viper.
func (f *requirementsFinder) addTaggedFields(s *ast.StructType, prefix string, depth int) {
	for _, field := range s.Fields.List {
		if field.Tag == nil || depth == 0 {
			continue
		}
		tag := reflect.StructTag(f.src.constantValue(field.Tag))
		name, _, _ := strings.Cut(cmp.Or(tag.Get("env"), strings.ToUpper(tag.Get("envconfig")), tag.Get("mapstructure")), ",")
		if name == "" && len(field.Names) > 0 && tag.Get("split_words")+tag.Get("required") != "" {
			name = project.Words(field.Names[0].Name).String()
		}
		v := envVar{name: prefix + name, parsers: lastIdentifier(field.Type), required: project.ContainsAny(string(tag), "required", "notEmpty")}
		if m := defaultInTag.FindStringSubmatch(string(tag)); m != nil {
			v.optional, v.fallback = true, m[1]
		}
		if inner := f.src.structType(field.Type); inner != nil {
			f.addTaggedFields(inner, prefix+tag.Get("envPrefix")+tag.Get("env-prefix"), depth-1)
		} else if upperCaseName.MatchString(name) {
			f.addEnvVar(v)
		}
	}
}
