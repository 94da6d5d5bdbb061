package needs

import (
	"cmp"
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// A variable is an environment variable that the source reads.
type variable struct {
	name string
	use
}

// variables is a set of variables, in source order.
type variables struct {
	all    []*variable
	byName map[string]*variable
}

var (
	anyName   = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	upperName = regexp.MustCompile(`^[A-Z][A-Z0-9_]+$`)

	// libraryReader matches the functions of dependencies that read a variable, such as env.GetString and viper.GetInt.
	libraryReader = regexp.MustCompile(`(?i)^(env\w*|viper|v|vp|k|cfg|conf|config)\.(must|get|string$|int$|bool$|duration$)|(get|must|lookup|require)env`)
	viperReader   = regexp.MustCompile(`^(viper|v|vp)\.Get(String|Int|Uint|Bool|Duration|Float)`)
)

func (vs *variables) add(name string, u use) {
	if !anyName.MatchString(name) {
		return
	}
	if vs.byName[name] == nil {
		vs.byName[name] = &variable{name: name}
		vs.all = append(vs.all, vs.byName[name])
	}
	vs.byName[name].add(u)
}

// get returns an empty variable if the source does not seem to read the name.
func (vs *variables) get(name string) variable {
	if v := vs.byName[name]; v != nil {
		return *v
	}
	return variable{name: name}
}

// A reader is a function that reads the environment variable named by one of its arguments.
type reader struct {
	key    int // the index of that argument
	prefix string
	use
}

// reads finds the environment variables that function calls read.
type reads struct {
	src      *source
	uses     *uses
	vars     *variables
	wrappers map[string]reader
	computed bool // some call reads a variable whose name is not known
}

func findVariables(src *source, u *uses) *variables {
	r := &reads{src: src, uses: u, vars: &variables{byName: map[string]*variable{}}, wrappers: map[string]reader{}}
	for known := -1; known < len(r.wrappers); {
		known = len(r.wrappers)
		src.calls(r.findWrapper)
	}
	src.calls(r.findRead)
	src.inspect(r.findFlagVariable)
	prefix, automatic := r.viper()
	readTags(src, u, r.vars, prefix, automatic)
	if r.computed {
		for _, text := range src.texts {
			if upperName.MatchString(text) && strings.Contains(text, "_") && r.vars.byName[text] == nil && roleOf(text) != other {
				r.vars.add(text, use{allowsEmpty: true})
			}
		}
	}
	return r.vars
}

// reader returns how call reads a variable; ok is false if it reads none. sure is false if this was guessed from the
// function's name alone.
func (r *reads) reader(call *ast.CallExpr) (found reader, sure, ok bool) {
	name := lastName(call.Fun)
	if w, is := r.wrappers[name]; is && w.key < len(call.Args) && !strings.HasPrefix(callee(call), "os.") {
		_, selected := call.Fun.(*ast.SelectorExpr)
		return w, !selected || strings.Contains(strings.ToLower(callee(call)), "env"), true
	}
	if lower := strings.ToLower(name); len(call.Args) == 1 && (lower == "getenv" || lower == "lookupenv") {
		return reader{}, true, true
	}
	return reader{use: useByName(name)}, false, libraryReader.MatchString(callee(call))
}

// useByName infers a use from the name of a type or of a function, such as mustGetInt.
func useByName(name string) use {
	var u use
	for _, word := range wordsOf(name) {
		switch strings.TrimRight(word, "0123456789") {
		case "MUST", "REQUIRE", "REQUIRED":
			u.required = true
		case "INT", "UINT", "FLOAT":
			u.shape = integer
		case "BOOL":
			u.shape = boolean
		case "DURATION":
			u.shape = duration
		}
	}
	return u
}

// findWrapper records the function that encloses call as a reader, if it passes one of its parameters on as the
// variable name.
func (r *reads) findWrapper(call *ast.CallExpr, stack []ast.Node) {
	inner, sure, ok := r.reader(call)
	if !ok || !sure && !viperReader.MatchString(callee(call)) {
		return
	}
	key, prefix := call.Args[inner.key], ""
	if sum, is := key.(*ast.BinaryExpr); is && sum.Op == token.ADD {
		prefix, _ = r.src.text(sum.X)
		key = sum.Y
	}
	name, signature := enclosing(stack)
	id, is := key.(*ast.Ident)
	if _, known := r.wrappers[name]; known || name == "" || !is || !slices.Contains(parameters(signature), id.Name) {
		return
	}
	w := reader{key: slices.Index(parameters(signature), id.Name), prefix: inner.prefix + prefix, use: useByName(name)}
	if signature.Results != nil && len(signature.Results.List) > 0 {
		w.shape = cmp.Or(useByName(lastName(signature.Results.List[0].Type)).shape, w.shape)
	}
	w.add(inner.use)
	w.add(r.uses.of(holder{in: call}))
	w.allowsEmpty = w.allowsEmpty && signature.Results == nil // a setter leaves the default in place
	r.wrappers[name] = w
}

// enclosing returns the innermost function. A function literal has the name of the variable that holds it.
func enclosing(stack []ast.Node) (string, *ast.FuncType) {
	for i, n := range slices.Backward(stack) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return n.Name.Name, n.Type
		case *ast.FuncLit:
			if a, ok := stack[i-1].(*ast.AssignStmt); ok {
				return lastName(a.Lhs[0]), n.Type
			}
			return "", n.Type
		}
	}
	return "", nil
}

func (r *reads) findRead(call *ast.CallExpr, stack []ast.Node) {
	how, sure, ok := r.reader(call)
	if !ok {
		return
	}
	u := how.use
	if len(call.Args) > how.key+1 {
		text, known := r.src.text(call.Args[how.key+1])
		switch {
		case u.required && (known || len(call.Args) == 2 && strings.HasPrefix(strings.ToLower(lastName(call.Fun)), "must")):
			u.required = text == "" || text == "true" || useByName(lastName(call.Fun)).required
			if !u.required && text != "false" {
				u.hasDefault, u.fallback = true, text
			}
		case !u.required && (!known || text != ""):
			u.hasDefault, u.fallback = true, text
		}
	}
	u.add(r.uses.of(holder{in: call}))
	names := r.names(call.Args[how.key], stack)
	if name, _ := enclosing(stack); names == nil && sure {
		_, wrapper := r.wrappers[name]
		r.computed = r.computed || !wrapper
	}
	for _, name := range names {
		if sure || upperName.MatchString(name) {
			r.vars.add(how.prefix+name, u)
		}
	}
}

// findFlagVariable records the environment variable that backs a urfave/cli flag.
func (r *reads) findFlagVariable(n ast.Node, _ []ast.Node) {
	lit, ok := n.(*ast.CompositeLit)
	if !ok || !strings.HasSuffix(lastName(lit.Type), "Flag") {
		return
	}
	first := field(lit, "EnvVars", "EnvVar", "Sources")
	switch list := first.(type) {
	case *ast.CompositeLit:
		first = append(list.Elts, nil)[0]
	case *ast.CallExpr:
		first = append(list.Args, nil)[0]
	}
	name, _ := r.src.text(first)
	u := useByName(lastName(lit.Type))
	required, _ := r.src.text(field(lit, "Required"))
	u.fallback, _ = r.src.text(field(lit, "Value"))
	u.required, u.hasDefault = required == "true", field(lit, "Value") != nil
	u.allowsEmpty = u.shape != anyText
	r.vars.add(name, u)
}

// names returns the possible values of key, which is a constant or the variable of a loop over constants.
func (r *reads) names(key ast.Expr, stack []ast.Node) []string {
	for _, n := range stack {
		loop, ok := n.(*ast.RangeStmt)
		if !ok || lastName(key) == "" || lastName(loop.Value) != lastName(key) && lastName(loop.Key) != lastName(key) {
			continue
		}
		over := cmp.Or(r.src.values[lastName(loop.X)], loop.X)
		ast.Inspect(stack[1], func(n ast.Node) bool {
			if a, ok := n.(*ast.AssignStmt); ok && a.Tok == token.DEFINE && lastName(a.Lhs[0]) == lastName(loop.X) {
				over = a.Rhs[0]
			}
			return true
		})
		var names []string
		ast.Inspect(over, func(n ast.Node) bool {
			if e, ok := n.(ast.Expr); ok {
				if text, _ := r.src.text(e); upperName.MatchString(text) {
					names = append(names, text)
				}
			}
			return true
		})
		return names
	}
	if text, ok := r.src.text(key); ok {
		return []string{text}
	}
	return nil
}

// viper finds the environment variables that back viper and koanf keys. It returns their prefix, and whether every
// key is bound to a variable automatically.
func (r *reads) viper() (prefix string, automatic bool) {
	if r.src.imported("spf13/viper", "knadh/koanf") == "" {
		return "", false
	}
	r.src.inspect(func(n ast.Node, _ []ast.Node) {
		call, ok := n.(*ast.CallExpr)
		switch {
		case !ok:
		case lastName(call.Fun) == "AutomaticEnv":
			automatic = true
		case len(call.Args) == 0:
		case lastName(call.Fun) == "SetEnvPrefix", callee(call) == "env.Provider":
			automatic = automatic || callee(call) == "env.Provider"
			if text, _ := r.src.text(call.Args[0]); anyName.MatchString(text) {
				prefix = strings.ToUpper(strings.TrimSuffix(text, "_")) + "_"
			}
		}
	})
	flags := map[string]bool{}
	for _, fl := range findFlags(r.src, r.uses) {
		flags[fl.name] = fl.hasDefault || fl.allowsEmpty || !wordsOf(fl.name).has("DSN DB DATABASE")
	}
	r.src.calls(func(call *ast.CallExpr, _ []ast.Node) {
		key, known := r.src.text(call.Args[0])
		last, _ := r.src.text(call.Args[len(call.Args)-1])
		name := prefix + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(key))
		switch method := lastName(call.Fun); {
		case method == "BindEnv" && (!known || len(call.Args) > 1 && last == ""):
			r.computed = true
		case !known || flags[key]: // a flag provides the default
		case method == "BindEnv" && len(call.Args) > 1:
			r.vars.add(last, use{})
		case method == "BindEnv":
			r.vars.add(name, use{})
		case method == "SetDefault":
			_, constant := r.src.text(call.Args[len(call.Args)-1])
			r.vars.add(name, use{hasDefault: last != "" || !constant, fallback: last})
		case automatic && viperReader.MatchString(callee(call)):
			u := useByName(method)
			u.allowsEmpty = u.shape != anyText && !isListenSetting(name) // viper returns the zero value
			u.add(r.uses.of(holder{in: call}))
			r.vars.add(name, u)
		}
	})
	return prefix, automatic
}
