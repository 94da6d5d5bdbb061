package project

import (
	"cmp"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Patterns for a migration that rolls back, for the name in CREATE TABLE, and for a name that starts with a version.
var (
	DownFile      = regexp.MustCompile(`(?i)(^|[._-])(down|undo|rollback)\.sql$|^U\d[\d._]*__|(^|/)(down|revert|verify|rollback)/`)
	CreateTable   = regexp.MustCompile("(?i)\\bcreate\\s+(?:unlogged\\s+)?table\\s+(?:if\\s+not\\s+exists\\s+)?(?:[\\w\"`]+\\.)?[\"`]?(\\w+)[\"`]?\\s*(?:\\(|as\\b|like\\b|partition\\b)")
	VersionPrefix = regexp.MustCompile(`^[Vv]?\d`)
)

var (
	digits = regexp.MustCompile(`\d+`)

	// dialects maps each kind of database to a pattern for SQL syntax that only that database accepts.
	dialects = map[ServerKind]*regexp.Regexp{
		Postgres: regexp.MustCompile(`(?i)\b(bigserial|jsonb|timestamptz|bytea|plpgsql|create extension|with time zone|gen_random_uuid|as identity)\b`),
		MySQL:    regexp.MustCompile(`(?i)\bauto_increment\b|\bengine\s*=\s*(innodb|myisam)|\bon update current_timestamp`),
		SQLite:   regexp.MustCompile(`(?i)\bautoincrement\b|\bpragma |\bwithout rowid\b|\bstrftime\(|\bdatetime\('now`),
		"other":  regexp.MustCompile(`(?i)\bengine\s*=\s*\w*MergeTree|\bcreate keyspace\b|\bidentity\(1`),
	}
)

// SortByVersion sorts file names by the numbers in them, so that 2 comes before 10, and V1__a before V1_1__b.
// Flyway's repeatable migrations come last, and 1_a_data follows 1_a_up.
func SortByVersion(names []string) {
	key := func(name string) string {
		name = strings.NewReplacer("/R__", "/~", "__", " ", "_data.sql", "~", "_seed.sql", "~").Replace(name)
		return digits.ReplaceAllStringFunc(name, func(n string) string { return strings.Repeat("0", max(20-len(n), 0)) + n })
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(key(a), key(b)) })
}

// ReadSQLScripts reads SQL files and keeps the statements of their up migrations. On error it still returns the scripts
// that it could read. A script that has no version number in its file name and creates no table is placed last, because
// it fills or alters the tables of the other scripts.
func ReadSQLScripts(files []string) ([]SQLScript, error) {
	var first, last []SQLScript
	var failures error
	for _, name := range files {
		text, err := ReadText(name)
		failures = errors.Join(failures, err)
		if sqlcQuery.MatchString(text) && !CreateTable.MatchString(text) {
			continue
		}
		s := SQLScript{name, stripCommentsAndAdminStatements(stripDownMigration(text))}
		switch {
		case s.SQL == "":
		case IsVersioned(name) || CreateTable.MatchString(s.SQL) || Words(BaseWithoutExt(name)).HasAnyOf("EXTENSION EXTENSIONS TYPES ENUMS INIT"):
			first = append(first, s)
		default:
			last = append(last, s)
		}
	}
	return append(first, last...), failures
}

// IsForOtherDatabase reports whether the path or the syntax of s shows that it is not meant for database k.
func IsForOtherDatabase(s SQLScript, k ServerKind) bool {
	w := Words(s.Path)
	foreign := w.HasAnyOf("POSTGRES POSTGRESQL MYSQL MARIADB SQLITE SQLITE3 MSSQL SQLSERVER CLICKHOUSE CASSANDRA ORACLE")
	for _, pattern := range dialects {
		foreign = foreign || pattern.MatchString(s.SQL) && !dialects[k].MatchString(s.SQL)
	}
	return foreign && !w.HasAnyOf(k.serverInfo().words)
}

// IsVersioned reports whether the name of a file or its directory starts with the version of a migration.
func IsVersioned(p string) bool {
	return VersionPrefix.MatchString(path.Base(p)) || VersionPrefix.MatchString(path.Base(path.Dir(p)))
}
