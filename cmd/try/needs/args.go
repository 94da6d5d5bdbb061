package needs

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"
)

const maxArgs = 4

// serveCommands lists the usual names of a subcommand that starts the server, most likely first.
var serveCommands = []string{"serve", "server", "start", "api", "http", "rest", "web", "run", "listen", "daemon", "serve-api", "api-server", "http-server", "runserver"}

// A flag is a command-line flag that takes a value.
type flag struct {
	variable        // hasDefault means that the default is not empty
	dashes   string // "-" or "--"
	file     ast.Node
}

var flagCall = regexp.MustCompile(`^(String|Int|Uint)(Var)?(P)?$`)

// findFlags returns the flags that the program declares with flag, pflag or urfave/cli.
func findFlags(src *source, uses *uses) []flag {
	var all []flag
	required := map[string]bool{}
	add := func(name, fallback ast.Expr, held holder, fl flag) {
		var known bool
		fl.name, _ = src.text(name)
		fl.fallback, known = src.text(fallback)
		fl.hasDefault = fl.fallback != "" && fl.fallback != "0" || !known && fallback != nil
		u := uses.of(held)
		fl.shape, fl.length, fl.required, fl.allowsEmpty = u.shape, u.length, u.required, u.allowsEmpty
		if fl.name != "" && !slices.ContainsFunc(all, func(o flag) bool { return o.name == fl.name }) {
			all = append(all, fl)
		}
	}
	src.inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if lastName(n.Type) == "StringFlag" && field(n, "EnvVars", "EnvVar", "Sources") == nil {
				add(field(n, "Name"), field(n, "Value"), uses.holder(field(n, "Destination"), stack), flag{dashes: "--", file: stack[0]})
				name, _ := src.text(field(n, "Name"))
				required[name] = lastName(field(n, "Required")) == "true"
			}
		case *ast.CallExpr:
			if name := lastName(n.Fun); len(n.Args) == 1 && strings.HasPrefix(name, "Mark") && strings.HasSuffix(name, "FlagRequired") {
				name, _ = src.text(n.Args[0])
				required[name] = true
			}
			m := flagCall.FindStringSubmatch(lastName(n.Fun))
			if m == nil || len(n.Args) != 3+min(len(m[2]), 1)+len(m[3]) {
				return
			}
			held, args, dashes := holder{in: n}, n.Args, "--"
			if m[2] != "" {
				held, args = uses.holder(args[0], stack), args[1:]
			}
			if strings.HasPrefix(callee(n), "flag.") && slices.Contains(src.imports, "flag") {
				dashes = "-"
			}
			add(args[0], args[len(args)-2], held, flag{dashes: dashes, file: stack[0]})
		}
	})
	for i, fl := range all {
		if required[fl.name] {
			all[i].required, all[i].allowsEmpty, all[i].hasDefault = true, false, false
		}
	}
	return all
}

// findSubcommands returns the program's subcommands that appear to start a server.
func (f *finder) findSubcommands() []string {
	found := map[string]bool{}
	note := func(e ast.Expr) {
		text, _ := f.src.text(e)
		name, _, _ := strings.Cut(text, " ")
		found[name] = true
	}
	f.src.inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if field(n, "Use") != nil && field(n, "Run", "RunE") != nil && !isRoot(stack) || field(n, "Action", "Exec") != nil {
				note(field(n, "Use", "Name"))
			}
		case *ast.CallExpr:
			if name := lastName(n.Fun); len(n.Args) > 1 && (name == "NewFlagSet" || name == "Command") && callee(n) != "exec.Command" {
				note(n.Args[0])
			}
		case *ast.CaseClause:
			if file, ok := stack[0].(*ast.File); ok && file.Name.Name == "main" && mentions(stack[1], "Args", "Arg") {
				for _, e := range n.List {
					note(e)
				}
			}
		case *ast.Field:
			if _, kong := tagOf(n).Lookup("cmd"); kong && len(n.Names) > 0 {
				found[strings.ToLower(n.Names[0].Name)] = true
			}
			found[tagOf(n).Get("command")] = true
		}
	})
	return slices.DeleteFunc(slices.Clone(serveCommands), func(name string) bool { return !found[name] })
}

// isRoot reports whether the command literal enclosed by stack belongs to a variable or function with "root" in its
// name.
func isRoot(stack []ast.Node) bool {
	for _, n := range slices.Backward(stack) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			return wordsOf(n.Names[0].Name).has("ROOT")
		case *ast.AssignStmt:
			return wordsOf(lastName(n.Lhs[0])).has("ROOT")
		case *ast.CallExpr:
			return false
		case *ast.FuncDecl:
			return wordsOf(n.Name.Name).has("ROOT")
		}
	}
	return false
}

func mentions(n ast.Node, names ...string) (found bool) {
	ast.Inspect(n, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		found = found || ok && slices.Contains(names, id.Name)
		return !found
	})
	return found
}

// hasOtherCommands reports whether file declares a subcommand that does not start a server. The flags in file may
// then belong to that subcommand.
func (f *finder) hasOtherCommands(file ast.Node) (found bool) {
	ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
		var use ast.Expr
		switch n := n.(type) {
		case *ast.CompositeLit:
			if lastName(n.Type) == "Command" && !isRoot(stack) {
				use = field(n, "Use", "Name")
			}
		case *ast.CallExpr:
			if lastName(n.Fun) == "NewFlagSet" && len(n.Args) > 0 && len(f.subcommands) > 0 {
				name, _ := f.src.text(n.Args[0])
				found = found || !slices.Contains(serveCommands, name)
			}
		}
		text, _ := f.src.text(use)
		name, _, _ := strings.Cut(text, " ")
		found = found || name != "" && !slices.Contains(serveCommands, name)
		return !found
	})
	return found
}

// missingFlags returns arguments for the flags that the program appears to need and that have no usable default.
func (f *finder) missingFlags() []string {
	var args []string
	for _, fl := range findFlags(f.src, f.uses) {
		value := f.adapt(fl.name, fl.fallback)
		config := wordsOf(fl.name).has("CONFIG CONF CFG C F") && len(f.configs) > 0
		switch {
		case value != fl.fallback:
		case config && (!fl.hasDefault || fl.fallback != "" && !exists(fl.fallback) && f.Files[path.Clean(fl.fallback)] == ""):
			value = f.configs[0].path
		case fl.hasDefault || config || !f.essential(fl.variable):
			continue
		case f.kindByName(fl.name) != "" || (fl.dashes == "-" || fl.required) && !f.hasOtherCommands(fl.file):
			value = f.generateValue(fl.variable)
		default:
			continue
		}
		args = append(args, fl.dashes+fl.name+"="+value)
	}
	return args
}

var (
	dockerCommand = regexp.MustCompile(`(?im)^\s*(CMD|ENTRYPOINT)\s+(.*)`)
	goRun         = regexp.MustCompile(`\bgo run (?:-\S+ )*(\S+)(.*)`)
)

// argsFromFiles returns the arguments with which the compose file, a Dockerfile or a Makefile starts the program.
func (f *finder) argsFromFiles() [][]string {
	lines := [][]string{f.findComposeService().command}
	for _, name := range f.tree.named(func(base string) bool { return base == "dockerfile" || base == "makefile" || base == "justfile" }) {
		text, err := readText(name)
		if err != nil || distance(name) > 1 {
			continue
		}
		text = strings.ReplaceAll(text, "\\\n", " ")
		last := map[string][]string{}
		for _, m := range dockerCommand.FindAllStringSubmatch(text, -1) {
			var line []string
			if json.Unmarshal([]byte(m[2]), &line) != nil {
				line = strings.Fields(m[2])
			}
			last[strings.ToUpper(m[1])] = line
		}
		lines = append(lines, slices.Concat(last["ENTRYPOINT"], last["CMD"]))
		for _, m := range goRun.FindAllStringSubmatch(text, -1) {
			if target := path.Clean(m[1]); target == f.src.main || path.Ext(target) == ".go" && path.Dir(target) == f.src.main {
				lines = append(lines, strings.Fields(m[1]+m[2]))
			}
		}
	}
	var all [][]string
	for _, line := range lines {
		start := slices.IndexFunc(line, func(word string) bool { return strings.HasPrefix(word, "-") || slices.Contains(serveCommands, word) })
		if start < 0 || start > 1 || start == 1 && slices.Contains([]string{"sh", "bash", "air", "go", "npm", "nginx"}, path.Base(line[0])) {
			continue
		}
		if args := f.expandArgs(line[start:]); len(args) > 0 {
			all = append(all, args)
		}
	}
	return all
}

// expandArgs expands the variable references in a command line from a file. It returns nil unless the arguments
// appear to belong to this program and to start its server.
func (f *finder) expandArgs(line []string) []string {
	var args []string
	for i, word := range line {
		if strings.ContainsAny(word[:min(len(word), 1)], "&|;>#") {
			break
		}
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if name == "" || (i == 0 || strings.HasPrefix(word, "-")) && !slices.Contains(f.src.texts, name) && !slices.Contains(f.subcommands, name) ||
			strings.HasPrefix(word, "-") && wordsOf(name).has("HELP VERSION H") {
			return nil
		}
		word = expand(strings.NewReplacer(`"`, "", "'", "", "$$", "$").Replace(word), func(name, fallback string, _ bool) string {
			if i := slices.IndexFunc(f.Env, func(s Setting) bool { return s.Name == name }); i >= 0 && !isPrivate(f.Env[i]) {
				return f.Env[i].Value // never a private value: arguments are printed
			}
			return cmp.Or(fallback, f.generateValue(f.vars.get(name)))
		})
		if key, value, ok := strings.Cut(word, "="); ok && strings.HasPrefix(key, "-") {
			word = key + "=" + f.adapt(key, value)
		} else if i > 0 {
			word = f.adapt(line[i-1], word)
		}
		args = append(args, word)
	}
	return args
}

func (f *finder) findArgs() {
	f.subcommands = f.findSubcommands()
	flags := f.missingFlags()
	var all [][]string
	for i, name := range f.subcommands {
		if i < 2 {
			all = append(all, append([]string{name}, flags...), []string{name})
		}
	}
	if len(all) == 0 {
		all = append(all, flags)
	}
	for _, args := range slices.Insert(all, min(len(all), 2), f.argsFromFiles()...) {
		if len(args) > 0 && len(f.Args) < maxArgs && !slices.ContainsFunc(f.Args, func(o []string) bool { return slices.Equal(o, args) }) {
			f.Args = append(f.Args, args)
		}
	}
}
