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

// commandFlag is a command-line flag that takes a value.
type commandFlag struct {
	envVar        // hasDefault is set only if the default is not empty
	dashes string // "-" or "--"
	file   ast.Node
}

var flagCall = regexp.MustCompile(`^(String|Int|Uint)(Var)?(P)?$`)

// findFlags returns the flags that the program declares with flag, pflag or urfave/cli.
func findFlags(src *programSource, uses *usageGraph) []commandFlag {
	var all []commandFlag
	required := map[string]bool{}
	add := func(name, fallback ast.Expr, held valueLocation, fl commandFlag) {
		var known bool
		fl.name, _ = src.constantValue(name)
		fl.fallback, known = src.constantValue(fallback)
		fl.hasDefault = fl.fallback != "" && fl.fallback != "0" || !known && fallback != nil
		u := uses.usageOf(held)
		fl.shape, fl.length, fl.required, fl.allowsEmpty = u.shape, u.length, u.required, u.allowsEmpty
		if fl.name != "" && !slices.ContainsFunc(all, func(o commandFlag) bool { return o.name == fl.name }) {
			all = append(all, fl)
		}
	}
	src.inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if lastIdentifier(n.Type) == "StringFlag" && compositeLiteralField(n, "EnvVars", "EnvVar", "Sources") == nil {
				add(compositeLiteralField(n, "Name"), compositeLiteralField(n, "Value"), uses.locationOf(compositeLiteralField(n, "Destination"), stack), commandFlag{dashes: "--", file: stack[0]})
				name, _ := src.constantValue(compositeLiteralField(n, "Name"))
				required[name] = lastIdentifier(compositeLiteralField(n, "Required")) == "true"
			}
		case *ast.CallExpr:
			if name := lastIdentifier(n.Fun); len(n.Args) == 1 && strings.HasPrefix(name, "Mark") && strings.HasSuffix(name, "FlagRequired") {
				name, _ = src.constantValue(n.Args[0])
				required[name] = true
			}
			m := flagCall.FindStringSubmatch(lastIdentifier(n.Fun))
			if m == nil || len(n.Args) != 3+min(len(m[2]), 1)+len(m[3]) {
				return
			}
			held, args, dashes := valueLocation{in: n}, n.Args, "--"
			if m[2] != "" {
				held, args = uses.locationOf(args[0], stack), args[1:]
			}
			if strings.HasPrefix(calleeName(n), "flag.") && slices.Contains(src.imports, "flag") {
				dashes = "-"
			}
			add(args[0], args[len(args)-2], held, commandFlag{dashes: dashes, file: stack[0]})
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
func (f *requirementsFinder) findSubcommands() []string {
	found := map[string]bool{}
	note := func(e ast.Expr) {
		text, _ := f.src.constantValue(e)
		name, _, _ := strings.Cut(text, " ")
		found[name] = true
	}
	f.src.inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if compositeLiteralField(n, "Use") != nil && compositeLiteralField(n, "Run", "RunE") != nil && !isRootCommand(stack) || compositeLiteralField(n, "Action", "Exec") != nil {
				note(compositeLiteralField(n, "Use", "Name"))
			}
		case *ast.CallExpr:
			if name := lastIdentifier(n.Fun); len(n.Args) > 1 && (name == "NewFlagSet" || name == "Command") && calleeName(n) != "exec.Command" {
				note(n.Args[0])
			}
		case *ast.CaseClause:
			if file, ok := stack[0].(*ast.File); ok && file.Name.Name == "main" && mentionsIdentifier(stack[1], "Args", "Arg") {
				for _, e := range n.List {
					note(e)
				}
			}
		case *ast.Field:
			if _, kong := structTagOf(n).Lookup("cmd"); kong && len(n.Names) > 0 {
				found[strings.ToLower(n.Names[0].Name)] = true
			}
			found[structTagOf(n).Get("command")] = true
		}
	})
	return slices.DeleteFunc(slices.Clone(serveCommands), func(name string) bool { return !found[name] })
}

// isRootCommand reports whether a CLI command literal, whose enclosing syntax nodes are in stack, is the program's root
// command. It assumes so if the enclosing variable or function has "root" in its name.
func isRootCommand(stack []ast.Node) bool {
	for _, n := range slices.Backward(stack) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			return splitSettingName(n.Names[0].Name).hasAnyOf("ROOT")
		case *ast.AssignStmt:
			return splitSettingName(lastIdentifier(n.Lhs[0])).hasAnyOf("ROOT")
		case *ast.CallExpr:
			return false
		case *ast.FuncDecl:
			return splitSettingName(n.Name.Name).hasAnyOf("ROOT")
		}
	}
	return false
}

func mentionsIdentifier(n ast.Node, names ...string) (found bool) {
	ast.Inspect(n, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		found = found || ok && slices.Contains(names, id.Name)
		return !found
	})
	return found
}

// declaresNonServerCommand reports whether file declares a subcommand that does not start a server. The flags in file
// may then belong to that subcommand.
func (f *requirementsFinder) declaresNonServerCommand(file ast.Node) (found bool) {
	ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
		var use ast.Expr
		switch n := n.(type) {
		case *ast.CompositeLit:
			if lastIdentifier(n.Type) == "Command" && !isRootCommand(stack) {
				use = compositeLiteralField(n, "Use", "Name")
			}
		case *ast.CallExpr:
			if lastIdentifier(n.Fun) == "NewFlagSet" && len(n.Args) > 0 && len(f.subcommands) > 0 {
				name, _ := f.src.constantValue(n.Args[0])
				found = found || !slices.Contains(serveCommands, name)
			}
		}
		text, _ := f.src.constantValue(use)
		name, _, _ := strings.Cut(text, " ")
		found = found || name != "" && !slices.Contains(serveCommands, name)
		return !found
	})
	return found
}

// argsForRequiredFlags returns arguments for the flags that the program appears to need and that have no usable
// default.
func (f *requirementsFinder) argsForRequiredFlags() []string {
	var args []string
	for _, fl := range findFlags(f.src, f.uses) {
		value := f.adaptSettingToSimulation(fl.name, fl.fallback)
		config := splitSettingName(fl.name).hasAnyOf("CONFIG CONF CFG C F") && len(f.configs) > 0
		switch {
		case value != fl.fallback:
		case config && (!fl.hasDefault || fl.fallback != "" && !pathExists(fl.fallback) && f.Files[path.Clean(fl.fallback)] == ""):
			value = f.configs[0].path
		case fl.hasDefault || config || !f.isEssentialEnvVar(fl.envVar):
			continue
		case f.serverKindForSetting(fl.name) != "" || (fl.dashes == "-" || fl.required) && !f.declaresNonServerCommand(fl.file):
			value = f.generateEnvValue(fl.envVar)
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

// argsFromDeploymentFiles returns the arguments with which the compose file, a Dockerfile or a Makefile starts the
// program.
func (f *requirementsFinder) argsFromDeploymentFiles() [][]string {
	lines := [][]string{f.findComposeService().command}
	for _, name := range f.tree.filterByBaseName(func(base string) bool { return base == "dockerfile" || base == "makefile" || base == "justfile" }) {
		text, err := readText(name)
		if err != nil || distanceFromWorkingDir(name) > 1 {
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

// expandArgs expands the variable references in a command line that was found in a deployment file, such as a
// Dockerfile. It returns nil unless the arguments appear to be meant for the analyzed program and to start its server.
func (f *requirementsFinder) expandArgs(line []string) []string {
	var args []string
	for i, word := range line {
		if strings.ContainsAny(word[:min(len(word), 1)], "&|;>#") {
			break
		}
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if name == "" || (i == 0 || strings.HasPrefix(word, "-")) && !slices.Contains(f.src.stringLiterals, name) && !slices.Contains(f.subcommands, name) ||
			strings.HasPrefix(word, "-") && splitSettingName(name).hasAnyOf("HELP VERSION H") {
			return nil
		}
		word = expandVariables(strings.NewReplacer(`"`, "", "'", "", "$$", "$").Replace(word), func(name, fallback string, _ bool) string {
			if i := slices.IndexFunc(f.Env, func(s Setting) bool { return s.Name == name }); i >= 0 && !isFromPrivateFile(f.Env[i]) {
				return f.Env[i].Value // never a private value: arguments are printed
			}
			return cmp.Or(fallback, f.generateEnvValue(f.vars.get(name)))
		})
		if key, value, ok := strings.Cut(word, "="); ok && strings.HasPrefix(key, "-") {
			word = key + "=" + f.adaptSettingToSimulation(key, value)
		} else if i > 0 {
			word = f.adaptSettingToSimulation(line[i-1], word)
		}
		args = append(args, word)
	}
	return args
}

func (f *requirementsFinder) findCandidateArgs() {
	f.subcommands = f.findSubcommands()
	flags := f.argsForRequiredFlags()
	var all [][]string
	for i, name := range f.subcommands {
		if i < 2 {
			all = append(all, append([]string{name}, flags...), []string{name})
		}
	}
	if len(all) == 0 {
		all = append(all, flags)
	}
	for _, args := range slices.Insert(all, min(len(all), 2), f.argsFromDeploymentFiles()...) {
		if len(args) > 0 && len(f.Args) < maxArgs && !slices.ContainsFunc(f.Args, func(o []string) bool { return slices.Equal(o, args) }) {
			f.Args = append(f.Args, args)
		}
	}
}
