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

// envVar is an environment variable that the analyzed program reads.
type envVar struct {
	name string
	settingUsage
}

// envVarSet is a set of environment variables, in the order in which the source reads them.
type envVarSet struct {
	all    []*envVar
	byName map[string]*envVar
}

var (
	envVarName    = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	upperCaseName = regexp.MustCompile(`^[A-Z][A-Z0-9_]+$`)

	// libraryReader matches the names of library functions that read an environment variable, such as env.GetString and
	// viper.GetInt.
	libraryReader = regexp.MustCompile(`(?i)^(env\w*|viper|v|vp|k|cfg|conf|config)\.(must|get|string$|int$|bool$|duration$)|(get|must|lookup|require)env`)
	viperReader   = regexp.MustCompile(`^(viper|v|vp)\.Get(String|Int|Uint|Bool|Duration|Float)`)
)

func (vs *envVarSet) add(name string, u settingUsage) {
	if !envVarName.MatchString(name) {
		return
	}
	if vs.byName[name] == nil {
		vs.byName[name] = &envVar{name: name}
		vs.all = append(vs.all, vs.byName[name])
	}
	vs.byName[name].merge(u)
}

// get returns the environment variable with the given name. If the program does not seem to read that variable, the
// result has only its name set.
func (vs *envVarSet) get(name string) envVar {
	if v := vs.byName[name]; v != nil {
		return *v
	}
	return envVar{name: name}
}

// envReaderFunc describes a function that reads the environment variable named by one of its arguments.
type envReaderFunc struct {
	key    int // index of the argument that names the variable
	prefix string
	settingUsage
}

// envReadFinder finds the environment variables that function calls read.
type envReadFinder struct {
	src      *sourceIndex
	uses     *usageGraph
	vars     *envVarSet
	wrappers map[string]envReaderFunc
	computed bool // some call reads a variable whose name is not known
}

func findEnvVars(src *sourceIndex, u *usageGraph) *envVarSet {
	r := &envReadFinder{src: src, uses: u, vars: &envVarSet{byName: map[string]*envVar{}}, wrappers: map[string]envReaderFunc{}}
	for known := -1; known < len(r.wrappers); {
		known = len(r.wrappers)
		src.InspectCalls(r.recordEnvReaderWrapper)
	}
	src.InspectCalls(r.recordEnvVarRead)
	src.Inspect(r.recordFlagEnvVar)
	prefix, automatic := r.findViperEnvVars()
	addEnvVarsFromTags(src, u, r.vars, prefix, automatic)
	if r.computed {
		for _, text := range src.stringLiterals {
			if upperCaseName.MatchString(text) && strings.Contains(text, "_") && r.vars.byName[text] == nil && valueKindFromSettingName(text) != roleOther {
				r.vars.add(text, settingUsage{allowsEmpty: true})
			}
		}
	}
	return r.vars
}

// classifyEnvRead returns how call reads an environment variable; ok is false if it reads none. The result "sure" is
// false if the classification was guessed from the function's name alone.
func (r *envReadFinder) classifyEnvRead(call *ast.CallExpr) (found envReaderFunc, sure, ok bool) {
	name := baseIdentifier(call.Fun)
	if w, is := r.wrappers[name]; is && w.key < len(call.Args) && !strings.HasPrefix(qualifiedCallee(call), "os.") {
		_, selected := call.Fun.(*ast.SelectorExpr)
		return w, !selected || strings.Contains(strings.ToLower(qualifiedCallee(call)), "env"), true
	}
	if lower := strings.ToLower(name); len(call.Args) == 1 && (lower == "getenv" || lower == "lookupenv") {
		return envReaderFunc{}, true, true
	}
	return envReaderFunc{settingUsage: inferUsageFromName(name)}, false, libraryReader.MatchString(qualifiedCallee(call))
}

// inferUsageFromName infers how a value is used from the name of its type or of the function that reads it. For
// example, mustGetInt implies a required integer.
func inferUsageFromName(name string) settingUsage {
	var u settingUsage
	for _, word := range project.Words(name) {
		switch strings.TrimRight(word, "0123456789") {
		case "MUST", "REQUIRE", "REQUIRED":
			u.required = true
		case "INT", "UINT", "FLOAT":
			u.shape = integerText
		case "BOOL":
			u.shape = booleanText
		case "DURATION":
			u.shape = durationText
		}
	}
	return u
}

// recordEnvReaderWrapper detects helper functions such as getEnv(name) that wrap a read of an environment variable. It
// records the function that encloses call as such a helper if call takes the variable's name from one of that
// function's parameters.
func (r *envReadFinder) recordEnvReaderWrapper(call *ast.CallExpr, stack []ast.Node) {
	inner, sure, ok := r.classifyEnvRead(call)
	if !ok || !sure && !viperReader.MatchString(qualifiedCallee(call)) {
		return
	}
	key, prefix := call.Args[inner.key], ""
	if sum, is := key.(*ast.BinaryExpr); is && sum.Op == token.ADD {
		prefix, _ = r.src.constantValue(sum.X)
		key = sum.Y
	}
	name, signature := enclosingFunc(stack)
	id, is := key.(*ast.Ident)
	if _, known := r.wrappers[name]; known || name == "" || !is || !slices.Contains(parameterNames(signature), id.Name) {
		return
	}
	w := envReaderFunc{key: slices.Index(parameterNames(signature), id.Name), prefix: inner.prefix + prefix, settingUsage: inferUsageFromName(name)}
	if signature.Results != nil && len(signature.Results.List) > 0 {
		w.shape = cmp.Or(inferUsageFromName(baseIdentifier(signature.Results.List[0].Type)).shape, w.shape)
	}
	w.merge(inner.settingUsage)
	w.merge(r.uses.usageOf(settingLocation{in: call}))
	w.allowsEmpty = w.allowsEmpty && signature.Results == nil // a wrapper without results only overrides a default
	r.wrappers[name] = w
}

// enclosingFunc returns the name and the type of the innermost function in stack. A function literal has the name of
// the variable that it is assigned to.
func enclosingFunc(stack []ast.Node) (string, *ast.FuncType) {
	for i, n := range slices.Backward(stack) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return n.Name.Name, n.Type
		case *ast.FuncLit:
			if a, ok := stack[i-1].(*ast.AssignStmt); ok {
				return baseIdentifier(a.Lhs[0]), n.Type
			}
			return "", n.Type
		}
	}
	return "", nil
}

// recordEnvVarRead records the environment variables that call reads, if any, with their defaults.
func (r *envReadFinder) recordEnvVarRead(call *ast.CallExpr, stack []ast.Node) {
	how, sure, ok := r.classifyEnvRead(call)
	if !ok {
		return
	}
	u := how.settingUsage
	if len(call.Args) > how.key+1 {
		text, known := r.src.constantValue(call.Args[how.key+1])
		switch {
		case u.required && (known || len(call.Args) == 2 && strings.HasPrefix(strings.ToLower(baseIdentifier(call.Fun)), "must")):
			u.required = text == "" || text == "true" || inferUsageFromName(baseIdentifier(call.Fun)).required
			if !u.required && text != "false" {
				u.hasDefault, u.fallback = true, text
			}
		case !u.required && (!known || text != ""):
			u.hasDefault, u.fallback = true, text
		}
	}
	u.merge(r.uses.usageOf(settingLocation{in: call}))
	names := r.possibleEnvVarNames(call.Args[how.key], stack)
	if name, _ := enclosingFunc(stack); names == nil && sure {
		_, wrapper := r.wrappers[name]
		r.computed = r.computed || !wrapper
	}
	for _, name := range names {
		if sure || upperCaseName.MatchString(name) {
			r.vars.add(how.prefix+name, u)
		}
	}
}

// recordFlagEnvVar records the environment variable from which a flag of the urfave/cli library takes its value.
func (r *envReadFinder) recordFlagEnvVar(n ast.Node, _ []ast.Node) {
	lit, ok := n.(*ast.CompositeLit)
	if !ok || !strings.HasSuffix(baseIdentifier(lit.Type), "Flag") {
		return
	}
	first := compositeLiteralField(lit, "EnvVars", "EnvVar", "Sources")
	switch list := first.(type) {
	case *ast.CompositeLit:
		first = append(list.Elts, nil)[0]
	case *ast.CallExpr:
		first = append(list.Args, nil)[0]
	}
	name, _ := r.src.constantValue(first)
	u := inferUsageFromName(baseIdentifier(lit.Type))
	required, _ := r.src.constantValue(compositeLiteralField(lit, "Required"))
	u.fallback, _ = r.src.constantValue(compositeLiteralField(lit, "Value"))
	u.required, u.hasDefault = required == "true", compositeLiteralField(lit, "Value") != nil
	u.allowsEmpty = u.shape != anyText
	r.vars.add(name, u)
}

// possibleEnvVarNames returns the environment variable names that the expression key may evaluate to. key is a
// constant, or the variable of a loop over constants.
func (r *envReadFinder) possibleEnvVarNames(key ast.Expr, stack []ast.Node) []string {
	for _, n := range stack {
		loop, ok := n.(*ast.RangeStmt)
		if !ok || baseIdentifier(key) == "" || baseIdentifier(loop.Value) != baseIdentifier(key) && baseIdentifier(loop.Key) != baseIdentifier(key) {
			continue
		}
		over := cmp.Or(r.src.values[baseIdentifier(loop.X)], loop.X)
		ast.Inspect(stack[1], func(n ast.Node) bool {
			if a, ok := n.(*ast.AssignStmt); ok && a.Tok == token.DEFINE && baseIdentifier(a.Lhs[0]) == baseIdentifier(loop.X) {
				over = a.Rhs[0]
			}
			return true
		})
		var names []string
		ast.Inspect(over, func(n ast.Node) bool {
			if e, ok := n.(ast.Expr); ok {
				if text, _ := r.src.constantValue(e); upperCaseName.MatchString(text) {
					names = append(names, text)
				}
			}
			return true
		})
		return names
	}
	if text, ok := r.src.constantValue(key); ok {
		return []string{text}
	}
	return nil
}

// findViperEnvVars finds the environment variables from which the configuration libraries viper and koanf read their
// keys. It returns the common prefix of the variables, and whether every key is bound to a variable automatically.
func (r *envReadFinder) findViperEnvVars() (prefix string, automatic bool) {
	if r.src.FindImport("spf13/viper", "knadh/koanf") == "" {
		return "", false
	}
	r.src.Inspect(func(n ast.Node, _ []ast.Node) {
		call, ok := n.(*ast.CallExpr)
		switch {
		case !ok:
		case baseIdentifier(call.Fun) == "AutomaticEnv":
			automatic = true
		case len(call.Args) == 0:
		case baseIdentifier(call.Fun) == "SetEnvPrefix", qualifiedCallee(call) == "env.Provider":
			automatic = automatic || qualifiedCallee(call) == "env.Provider"
			if text, _ := r.src.constantValue(call.Args[0]); envVarName.MatchString(text) {
				prefix = strings.ToUpper(strings.TrimSuffix(text, "_")) + "_"
			}
		}
	})
	flags := map[string]bool{}
	for _, fl := range findFlags(r.src, r.uses) {
		flags[fl.name] = fl.hasDefault || fl.allowsEmpty || !project.Words(fl.name).HasAnyOf("DSN DB DATABASE")
	}
	r.src.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		key, known := r.src.constantValue(call.Args[0])
		last, _ := r.src.constantValue(call.Args[len(call.Args)-1])
		name := prefix + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(key))
		switch method := baseIdentifier(call.Fun); {
		case method == "BindEnv" && (!known || len(call.Args) > 1 && last == ""):
			r.computed = true
		case !known || flags[key]: // a flag provides the default
		case method == "BindEnv" && len(call.Args) > 1:
			r.vars.add(last, settingUsage{})
		case method == "BindEnv":
			r.vars.add(name, settingUsage{})
		case method == "SetDefault":
			_, constant := r.src.constantValue(call.Args[len(call.Args)-1])
			r.vars.add(name, settingUsage{hasDefault: last != "" || !constant, fallback: last})
		case automatic && viperReader.MatchString(qualifiedCallee(call)):
			u := inferUsageFromName(method)
			u.allowsEmpty = u.shape != anyText && !isListenSetting(name) // viper returns the zero value
			u.merge(r.uses.usageOf(settingLocation{in: call}))
			r.vars.add(name, u)
		}
	})
	return prefix, automatic
}
