package fallback

import (
	"go/ast"
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

const maxArgs = 4

// commandFlag is a command-line flag that takes a value.
type commandFlag struct {
	envVar        // hasDefault is set only if the default is not empty
	dashes string // "-" or "--"
	file   ast.Node
}

// findFlags returns the flags that the program declares with flag, pflag or urfave/cli.
func findFlags(src *sourceIndex, uses *usageGraph) []commandFlag {
	var all []commandFlag
	required := map[string]bool{}
	add := func(name, fallback ast.Expr, held settingLocation, fl commandFlag) {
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
	src.Inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if baseIdentifier(n.Type) == "StringFlag" && compositeLiteralField(n, "EnvVars", "EnvVar", "Sources") == nil {
				add(compositeLiteralField(n, "Name"), compositeLiteralField(n, "Value"), uses.locationOf(compositeLiteralField(n, "Destination"), stack), commandFlag{dashes: "--", file: stack[0]})
				name, _ := src.constantValue(compositeLiteralField(n, "Name"))
				required[name] = baseIdentifier(compositeLiteralField(n, "Required")) == "true"
			}
		case *ast.CallExpr:
			if name := baseIdentifier(n.Fun); len(n.Args) == 1 && strings.HasPrefix(name, "Mark") && strings.HasSuffix(name, "FlagRequired") {
				name, _ = src.constantValue(n.Args[0])
				required[name] = true
			}
			m := project.FlagCall.FindStringSubmatch(baseIdentifier(n.Fun))
			if m == nil || len(n.Args) != 3+min(len(m[2]), 1)+len(m[3]) {
				return
			}
			held, args, dashes := settingLocation{in: n}, n.Args, "--"
			if m[2] != "" {
				held, args = uses.locationOf(args[0], stack), args[1:]
			}
			if strings.HasPrefix(qualifiedCallee(n), "flag.") && slices.Contains(src.Imports, "flag") {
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
func (f *startupFinder) findSubcommands() []string {
	found := map[string]bool{}
	note := func(e ast.Expr) {
		text, _ := f.src.constantValue(e)
		name, _, _ := strings.Cut(text, " ")
		found[name] = true
	}
	f.src.Inspect(func(n ast.Node, stack []ast.Node) {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if compositeLiteralField(n, "Use") != nil && compositeLiteralField(n, "Run", "RunE") != nil && !isRootCommand(stack) || compositeLiteralField(n, "Action", "Exec") != nil {
				note(compositeLiteralField(n, "Use", "Name"))
			}
		case *ast.CallExpr:
			if name := baseIdentifier(n.Fun); len(n.Args) > 1 && (name == "NewFlagSet" || name == "Command") && qualifiedCallee(n) != "exec.Command" {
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
	return slices.DeleteFunc(slices.Clone(project.ServeCommands), func(name string) bool { return !found[name] })
}

// isRootCommand reports whether a CLI command literal, whose enclosing syntax nodes are in stack, is the program's root
// command. It assumes so if the enclosing variable or function has "root" in its name.
func isRootCommand(stack []ast.Node) bool {
	for _, n := range slices.Backward(stack) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			return project.Words(n.Names[0].Name).HasAnyOf("ROOT")
		case *ast.AssignStmt:
			return project.Words(baseIdentifier(n.Lhs[0])).HasAnyOf("ROOT")
		case *ast.CallExpr:
			return false
		case *ast.FuncDecl:
			return project.Words(n.Name.Name).HasAnyOf("ROOT")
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
func (f *startupFinder) declaresNonServerCommand(file ast.Node) (found bool) {
	ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
		var use ast.Expr
		switch n := n.(type) {
		case *ast.CompositeLit:
			if baseIdentifier(n.Type) == "Command" && !isRootCommand(stack) {
				use = compositeLiteralField(n, "Use", "Name")
			}
		case *ast.CallExpr:
			if baseIdentifier(n.Fun) == "NewFlagSet" && len(n.Args) > 0 && len(f.subcommands) > 0 {
				name, _ := f.src.constantValue(n.Args[0])
				found = found || !slices.Contains(project.ServeCommands, name)
			}
		}
		text, _ := f.src.constantValue(use)
		name, _, _ := strings.Cut(text, " ")
		found = found || name != "" && !slices.Contains(project.ServeCommands, name)
		return !found
	})
	return found
}

// argsForRequiredFlags returns arguments for the flags that the program appears to need and that have no usable
// default.
func (f *startupFinder) argsForRequiredFlags() []string {
	var args []string
	for _, fl := range findFlags(f.src, f.uses) {
		value := f.adaptSettingToSimulation(fl.name, fl.fallback)
		config := project.Words(fl.name).HasAnyOf("CONFIG CONF CFG C F") && len(f.configs) > 0
		switch {
		case value != fl.fallback:
		case config && (!fl.hasDefault || fl.fallback != "" && !project.Exists(fl.fallback) && f.Files[path.Clean(fl.fallback)] == ""):
			value = f.configs[0].path
		case fl.hasDefault || config || !f.isEssentialEnvVar(fl.envVar):
			continue
		case f.ServerKindForSetting(fl.name) != "" || (fl.dashes == "-" || fl.required) && !f.declaresNonServerCommand(fl.file):
			value = f.generateEnvValue(fl.envVar)
		default:
			continue
		}
		args = append(args, fl.dashes+fl.name+"="+value)
	}
	return args
}

// findCandidateArgs fills in f.Args from the subcommands, the required flags and the deployment files.
func (f *startupFinder) findCandidateArgs() {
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
