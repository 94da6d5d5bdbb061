package needs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	downFile      = regexp.MustCompile(`(?i)(^|[._-])(down|undo|rollback)\.sql$|^U\d[\d._]*__|(^|/)(down|revert|verify|rollback)/`)
	createTable   = regexp.MustCompile("(?i)\\bcreate\\s+(?:unlogged\\s+)?table\\s+(?:if\\s+not\\s+exists\\s+)?(?:[\\w\"`]+\\.)?[\"`]?(\\w+)[\"`]?\\s*(?:\\(|as\\b|like\\b|partition\\b)")
	digits        = regexp.MustCompile(`\d+`)
	versionPrefix = regexp.MustCompile(`^[Vv]?\d`)

	// dialects maps each kind of database to a pattern for SQL syntax that only that database accepts.
	dialects = map[ServerKind]*regexp.Regexp{
		Postgres: regexp.MustCompile(`(?i)\b(bigserial|jsonb|timestamptz|bytea|plpgsql|create extension|with time zone|gen_random_uuid|as identity)\b`),
		MySQL:    regexp.MustCompile(`(?i)\bauto_increment\b|\bengine\s*=\s*(innodb|myisam)|\bon update current_timestamp`),
		sqlite:   regexp.MustCompile(`(?i)\bautoincrement\b|\bpragma |\bwithout rowid\b|\bstrftime\(|\bdatetime\('now`),
		"other":  regexp.MustCompile(`(?i)\bengine\s*=\s*\w*MergeTree|\bcreate keyspace\b|\bidentity\(1`),
	}
)

// ReadSchema reads the SQL files at paths. For a directory, it reads all SQL files in and below it, in the order of
// their version numbers. It keeps only the statements of up migrations, and drops those that cannot run within a single
// database, such as CREATE DATABASE.
func ReadSchema(paths ...string) ([]SQLScript, error) {
	var all []SQLScript
	for _, p := range paths {
		files, err := findSQLFiles(p)
		scripts, unreadable := readSQLScripts(files)
		if err := cmp.Or(err, unreadable); err != nil {
			return nil, fmt.Errorf("needs: %w", err)
		}
		if len(scripts) == 0 {
			return nil, fmt.Errorf("needs: %s contains no SQL statements to run, apart from any that roll back a migration", p)
		}
		all = append(all, scripts...)
	}
	return all, nil
}

func findSQLFiles(dir string) ([]string, error) {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return []string{filepath.ToSlash(dir)}, err
	}
	var files []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.EqualFold(path.Ext(name), ".sql") && !downFile.MatchString(name) && !downFile.MatchString(d.Name()) {
			files = append(files, path.Join(filepath.ToSlash(dir), name))
		}
		return err
	})
	sortByMigrationVersion(files)
	return files, err
}

// sortByMigrationVersion sorts file names by the numbers in them, so that 2 comes before 10, and V1__a before V1_1__b.
// Flyway's repeatable migrations come last, and 1_a_data follows 1_a_up.
func sortByMigrationVersion(names []string) {
	key := func(name string) string {
		name = strings.NewReplacer("/R__", "/~", "__", " ", "_data.sql", "~", "_seed.sql", "~").Replace(name)
		return digits.ReplaceAllStringFunc(name, func(n string) string { return strings.Repeat("0", max(20-len(n), 0)) + n })
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(key(a), key(b)) })
}

// readSQLScripts reads SQL files and keeps the statements of their up migrations. On error it still returns the scripts
// that it could read. A script that has no version number in its file name and creates no table is placed last, because
// it fills or alters the tables of the other scripts.
func readSQLScripts(files []string) ([]SQLScript, error) {
	var first, last []SQLScript
	var failures error
	for _, name := range files {
		text, err := readText(name)
		failures = errors.Join(failures, err)
		if sqlcQuery.MatchString(text) && !createTable.MatchString(text) {
			continue
		}
		s := SQLScript{name, stripCommentsAndAdminStatements(stripDownMigration(text))}
		switch {
		case s.SQL == "":
		case isVersioned(name) || createTable.MatchString(s.SQL) || splitSettingName(baseWithoutExt(name)).hasAnyOf("EXTENSION EXTENSIONS TYPES ENUMS INIT"):
			first = append(first, s)
		default:
			last = append(last, s)
		}
	}
	return append(first, last...), failures
}

func isForOtherDatabase(s SQLScript, k ServerKind) bool {
	w := splitSettingName(s.Path)
	foreign := w.hasAnyOf("POSTGRES POSTGRESQL MYSQL MARIADB SQLITE SQLITE3 MSSQL SQLSERVER CLICKHOUSE CASSANDRA ORACLE")
	for _, pattern := range dialects {
		foreign = foreign || pattern.MatchString(s.SQL) && !dialects[k].MatchString(s.SQL)
	}
	return foreign && !w.hasAnyOf(k.serverInfo().words)
}

// findSchema returns the scripts that create the program's tables in database k. It prefers migrations, and skips the
// other directories and unversioned files that create one of the same tables.
func (f *requirementsFinder) findSchema(k ServerKind) (schema []SQLScript) {
	files := slices.DeleteFunc(f.tree.filterByBaseName(func(base string) bool { return path.Ext(base) == ".sql" && !downFile.MatchString(base) }), func(p string) bool {
		return downFile.MatchString(p) || splitSettingName(path.Dir(p)).hasAnyOf("TEST TESTS FIXTURES EXAMPLE EXAMPLES BACKUP OLD") ||
			!isVersioned(p) && splitSettingName(baseWithoutExt(p)).hasAnyOf("DROP RESET TEARDOWN CLEANUP TEST")
	})
	sortByMigrationVersion(files)
	rank := func(p string) int {
		return 1000*strings.Count(path.Dir(p), "../") - strings.Count(path.Dir(p), "migrat")
	}
	slices.SortStableFunc(files, func(a, b string) int { return rank(a) - rank(b) })
	scripts, _ := readSQLScripts(files) // skip unreadable files
	creators, used := map[string]string{}, map[string]bool{}
	for _, s := range scripts {
		dir, tables := schemaDir(s.Path), createTable.FindAllStringSubmatch(strings.ToLower(s.SQL), -1)
		repeats := slices.ContainsFunc(tables, func(m []string) bool { return creators[m[1]] != "" && (creators[m[1]] != dir || !isVersioned(s.Path)) })
		if repeats || isForOtherDatabase(s, k) {
			continue
		}
		for _, m := range tables {
			creators[m[1]], used[dir] = dir, true
		}
		schema = append(schema, s)
	}
	return slices.DeleteFunc(schema, func(s SQLScript) bool { return !used[schemaDir(s.Path)] })
}

// isVersioned reports whether the name of a file or its directory starts with the version of a migration.
func isVersioned(p string) bool {
	return versionPrefix.MatchString(path.Base(p)) || versionPrefix.MatchString(path.Base(path.Dir(p)))
}

// schemaDir returns the directory of an SQL file, or its parent if each migration has a directory.
func schemaDir(p string) string {
	if isVersioned(p) && !versionPrefix.MatchString(path.Base(p)) {
		p = path.Dir(p)
	}
	return path.Dir(p)
}

// mayMigrate reports whether the program has code that creates tables.
func (s *programSource) mayMigrate() bool {
	return s.calls("Migrat", "migrat", "goose.", "CreateTable", "Schema.Create", ".Sync2") || slices.ContainsFunc(s.stringLiterals, func(text string) bool {
		return createTable.MatchString(text) || path.Ext(text) == ".sql" || path.Base(text) == "migrations"
	})
}
