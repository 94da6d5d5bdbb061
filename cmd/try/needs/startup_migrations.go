package needs

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
)

var (
	migratingCall = regexp.MustCompile(`\.(AutoMigrate|Sync2|NewCreateTable|CreateTable|CreateTablesIfNotExists|RunSyncdb|CreateAndMigrate)$|^goose\.(Up|Run|NewProvider)|^migrate\.(New|Exec)|^Schema\.Create$|^gormigrate\.New$`)
	createTable   = regexp.MustCompile("(?i)\\bcreate\\s+(?:unlogged\\s+)?table\\s+(?:if\\s+not\\s+exists\\s+)?(?:[\\w\"`]+\\.)?[\"`]?(\\w+)[\"`]?\\s*(?:\\(|as\\b|like\\b|partition\\b)")
	sqlFile       = regexp.MustCompile(`(?i)^[\w./*-]*(schema|init|migrat|\d_)[\w./*-]*\.sql$`)
)

// migratesAtStartup reports whether code that creates tables is reachable from main, other than through a migration
// subcommand. A function is assumed to reach every function and package-level variable whose name it mentions. If
// optionEnabled is true, code that runs only when a setting enables migrations also counts as reachable.
func migratesAtStartup(src *programSource, optionEnabled bool) bool {
	bodies := map[string][]ast.Node{}
	for _, file := range src.files {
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
			return optionEnabled || negated || !splitSettingName(lastIdentifier(n.Cond)).hasAnyOf(migrationWords)
		case *ast.CallExpr:
			found = found || migratingCall.MatchString(calleeName(n))
			if name := lastIdentifier(n.Fun); len(n.Args) > 0 && (name == "ReadDir" || name == "Glob") {
				dir, _ := src.constantValue(n.Args[len(n.Args)-1])
				found = found || splitSettingName(dir).hasAnyOf(migrationWords)
			}
		case *ast.BasicLit:
			text := strings.Trim(n.Value, "\"`")
			found = found || createTable.MatchString(text) || sqlFile.MatchString(text) || text == ".up.sql" || text == ".sql"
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
func (f *requirementsFinder) migrationsEnabled() bool {
	on := func(name, value string) bool {
		return splitSettingName(name).hasAnyOf(migrationWords) && (strings.EqualFold(value, "true") || value == "1")
	}
	for _, c := range f.configs {
		if slices.ContainsFunc(c.entries, func(e configEntry) bool { return on(e.name, e.value) }) {
			return true
		}
	}
	return slices.ContainsFunc(f.Env, func(s Setting) bool { return on(s.Name, s.Value) }) ||
		slices.ContainsFunc(f.vars.all, func(v *envVar) bool {
			_, set := f.lookupEnv(v.name)
			return !set && on(v.name, v.fallback)
		})
}
