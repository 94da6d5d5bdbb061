package fallback

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

var (
	migratingCall = regexp.MustCompile(`\.(AutoMigrate|Sync2|NewCreateTable|CreateTable|CreateTablesIfNotExists|RunSyncdb|CreateAndMigrate)$|^goose\.(Up|Run|NewProvider)|^migrate\.(New|Exec)|^Schema\.Create$|^gormigrate\.New$`)
	sqlFile       = regexp.MustCompile(`(?i)^[\w./*-]*(schema|init|migrat|\d_)[\w./*-]*\.sql$`)
)

// migratesAtStartup reports whether code that creates tables is reachable from main, other than through a migration
// subcommand. A function is assumed to reach every function and package-level variable whose name it mentions. If
// optionEnabled is true, code that runs only when a setting enables migrations also counts as reachable.
func migratesAtStartup(src *sourceIndex, optionEnabled bool) bool {
	bodies := map[string][]ast.Node{}
	for _, file := range src.Files {
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil {
				bodies[fn.Name.Name] = append(bodies[fn.Name.Name], fn.Body)
			}
		}
	}
	found, todo, seen := false, []string{"main", "init"}, map[string]bool{}
	visit := func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			if !seen[n.Name] {
				seen[n.Name], todo = true, append(todo, n.Name)
			}
		case *ast.CompositeLit:
			name, _ := src.constantValue(compositeLiteralField(n, "Use", "Name"))
			return !isMigrationCommand(name) || compositeLiteralField(n, "Run", "RunE", "Action") == nil
		case *ast.CaseClause:
			if len(n.List) > 0 {
				name, _ := src.constantValue(n.List[0])
				return !isMigrationCommand(name)
			}
		case *ast.IfStmt:
			_, negated := n.Cond.(*ast.UnaryExpr)
			return optionEnabled || negated || !project.Words(baseIdentifier(n.Cond)).HasAnyOf(migrationWords)
		case *ast.CallExpr:
			found = found || migratingCall.MatchString(qualifiedCallee(n))
			if name := baseIdentifier(n.Fun); len(n.Args) > 0 && (name == "ReadDir" || name == "Glob") {
				dir, _ := src.constantValue(n.Args[len(n.Args)-1])
				found = found || project.Words(dir).HasAnyOf(migrationWords)
			}
		case *ast.BasicLit:
			text := strings.Trim(n.Value, "\"`")
			found = found || project.CreateTable.MatchString(text) || sqlFile.MatchString(text) || text == ".up.sql" || text == ".sql"
		}
		return true
	}
	for len(todo) > 0 && !found {
		name := todo[0]
		todo = todo[1:]
		for _, body := range bodies[name] {
			ast.Inspect(body, visit)
		}
		if value := src.values[name]; value != nil {
			ast.Inspect(value, visit)
		}
	}
	return found
}

// isMigrationCommand reports whether name is a subcommand that migrates the database and exits.
func isMigrationCommand(name string) bool {
	return strings.HasPrefix(name, "migrat") || name == "up" || name == "seed"
}

const migrationWords = "MIGRATE MIGRATION MIGRATIONS AUTOMIGRATE"

// migrationsEnabled reports whether a setting or its default enables migrations.
func (f *startupFinder) migrationsEnabled() bool {
	on := func(name, value string) bool {
		return project.Words(name).HasAnyOf(migrationWords) && (strings.EqualFold(value, "true") || value == "1")
	}
	for _, c := range f.configs {
		if slices.ContainsFunc(c.entries, func(e configEntry) bool { return on(e.name, e.value) }) {
			return true
		}
	}
	return slices.ContainsFunc(f.Env, func(s project.Setting) bool { return on(s.Name, s.Value) }) ||
		slices.ContainsFunc(f.vars.all, func(v *envVar) bool { return !project.HasSetting(f.Env, v.name) && on(v.name, v.fallback) })
}
