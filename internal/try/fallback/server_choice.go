package fallback

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// databaseSelectedBy returns the database that a setting selects, or "". The result "sure" is true if the value is a
// driver name, and false if the database was inferred from an address.
func databaseSelectedBy(name, value string) (k project.ServerKind, sure bool) {
	words := project.Words(name)
	if words.HasAnyOf("TEST") {
		return "", false
	}
	if words.HasAnyOf("DRIVER DIALECT TYPE ENGINE BACKEND ADAPTER CONNECTION PROVIDER STORAGE STORE DB DATABASE") && !words.HasAnyOf("HOST USER USERNAME NAME PASSWORD PASS CACHE SESSION POSTGRES MYSQL") {
		switch value = strings.ToLower(value); value {
		case "postgres", "postgresql", "pgx", "pg":
			return project.Postgres, true
		case "mysql", "mariadb":
			return project.MySQL, true
		case "sqlite", "sqlite3", "bolt", "boltdb", "badger":
			return project.SQLite, true
		}
	}
	if k := project.ServerKindForAddress(value); k == project.SQLite || slices.Contains(project.Databases, k) {
		return k, false
	}
	return "", false
}

// chooseDatabase decides which database the program will use, and which servers are optional.
func (f *startupFinder) chooseDatabase(settings []project.Setting) {
	settings = slices.Clone(settings)
	for _, c := range f.configs {
		for _, e := range c.entries {
			settings = append(settings, project.Setting{Name: e.name, Value: e.value})
		}
	}
	for _, v := range f.vars.all {
		settings = append(settings, project.Setting{Name: v.name, Value: v.fallback})
	}
	var byDriver, byAddress, first project.ServerKind
	for _, s := range settings {
		switch k, sure := databaseSelectedBy(s.Name, s.Value); {
		case f.ServerOfKind(k) == nil && (k != project.SQLite || !f.embedded):
		case sure || s.From == project.Given:
			byDriver = cmp.Or(byDriver, k)
		default:
			byAddress = cmp.Or(byAddress, k)
		}
	}
	if f.embedded {
		first = project.SQLite
	}
	for _, k := range project.Databases {
		if f.ServerOfKind(k) != nil {
			first = cmp.Or(first, k)
		}
	}
	f.Database = cmp.Or(byDriver, byAddress, first)
	for i, s := range f.Servers {
		rival := slices.Contains(project.Databases, s.Kind) && (byDriver != "" || byAddress != "" && s.Kind != "mongodb" && byAddress != "mongodb")
		chosen := slices.ContainsFunc(settings, func(o project.Setting) bool {
			return strings.EqualFold(o.Value, string(s.Kind)) && project.Words(o.Name).HasAnyOf("DRIVER TYPE BACKEND ADAPTER PROVIDER STORAGE STORE BROKER")
		})
		f.Servers[i].Optional = s.Kind != f.Database && (rival || f.embedded && !chosen)
	}
}
