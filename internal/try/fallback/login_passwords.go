package fallback

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	passwordIdentifier = regexp.MustCompile(`(?i)pass(word|wd)?"?$`)
	// passwordLiteral excludes messages, and the characters that a request template would interpret.
	passwordLiteral  = regexp.MustCompile(`^[^\s$\\]{4,64}$`)
	characterClasses = []*regexp.Regexp{regexp.MustCompile(`[a-z]`), regexp.MustCompile(`[A-Z]`), regexp.MustCompile(`\d`), regexp.MustCompile(`[^\w./-]`)}
)

// Passwords returns the string literals that main packages and their local imports use as passwords, most likely first.
// It returns only a few, because a service may lock an account after several failed logins.
func Passwords(packages []string, tags string) (all []string) {
	const most = 3
	for _, file := range parseWithImports(packages, tags) {
		for n := range ast.Preorder(file) {
			name, value := namedValue(n)
			if conversion, ok := value.(*ast.CallExpr); ok && len(conversion.Args) == 1 {
				if _, toBytes := conversion.Fun.(*ast.ArrayType); toBytes {
					value = conversion.Args[0]
				}
			}
			if literal, ok := value.(*ast.BasicLit); ok && passwordIdentifier.MatchString(name) {
				if text, _ := strconv.Unquote(literal.Value); passwordLiteral.MatchString(text) && !slices.Contains(all, text) {
					all = append(all, text)
				}
			}
		}
	}
	all = slices.DeleteFunc(all, func(text string) bool { return passwordLikeness(text) == 0 })
	slices.SortStableFunc(all, func(a, b string) int { return passwordLikeness(b) - passwordLikeness(a) })
	return all[:min(most, len(all))]
}

// namedValue returns the value in a declaration, assignment, struct literal or call, and the name that describes it. For
// a call such as getenv("NAME", "default"), that is its first argument.
func namedValue(n ast.Node) (name string, value ast.Expr) {
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		return baseIdentifier(n.Key), n.Value
	case *ast.AssignStmt:
		return baseIdentifier(n.Lhs[0]), n.Rhs[0]
	case *ast.ValueSpec:
		if len(n.Values) > 0 {
			return n.Names[0].Name, n.Values[0]
		}
	case *ast.CallExpr:
		if len(n.Args) == 0 {
			break
		}
		if key, ok := n.Args[0].(*ast.BasicLit); ok && len(n.Args) > 1 {
			return key.Value, n.Args[1]
		}
		return baseIdentifier(n.Fun), n.Args[0]
	}
	return "", nil
}

// passwordLikeness ranks a text higher for each class of characters. It returns 0 for the name of a setting or error.
func passwordLikeness(text string) (score int) {
	if strings.Contains(text, "_") && strings.Contains(strings.ToLower(text), "pass") {
		return 0
	}
	for _, class := range characterClasses {
		if class.MatchString(text) {
			score++
		}
	}
	return score
}

// parseWithImports parses packages and the local packages that they import.
func parseWithImports(packages []string, tags string) (all []*ast.File) {
	modules := FindLocalModules(".", tags)
	var dirs []string
	add := func(dir string) {
		if dir != "" && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	for _, pkg := range packages {
		add(LocalPackageDir(pkg))
	}
	for i := 0; i < len(dirs); i++ {
		files, _ := modules.ParseDir(token.NewFileSet(), dirs[i]) // the build reports any error
		for _, file := range files {
			for _, spec := range file.Imports {
				add(modules.Dir(strings.Trim(spec.Path.Value, `"`)))
			}
		}
		all = append(all, files...)
	}
	return all
}
