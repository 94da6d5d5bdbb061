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
		info, err := os.Stat(p)
		if err != nil {
			return nil, fmt.Errorf("needs: %w", err)
		}
		files := []string{filepath.ToSlash(p)}
		if info.IsDir() {
			if files, err = findSQLFiles(p); err != nil {
				return nil, fmt.Errorf("needs: %w", err)
			}
		}
		scripts, err := readSQLScripts(files)
		if err != nil {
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
// Flyway's repeatable migrations come last.
func sortByMigrationVersion(names []string) {
	key := func(name string) string {
		name = strings.NewReplacer("/R__", "/~", "__", " ").Replace(name)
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
		versioned := versionPrefix.MatchString(path.Base(name)) || versionPrefix.MatchString(path.Base(path.Dir(name)))
		switch {
		case s.SQL == "":
		case versioned || createTable.MatchString(s.SQL) || splitSettingName(baseWithoutExt(name)).hasAnyOf("EXTENSION EXTENSIONS TYPES ENUMS INIT"):
			first = append(first, s)
		default:
			last = append(last, s)
		}
	}
	return append(first, last...), failures
}

// An sqlDir is a directory of SQL files that may hold the schema.
type sqlDir struct {
	dir     string
	scripts []SQLScript
	tables  []string
	score   int
}

// findSQLDirs returns the directories whose files create tables in the SQL dialect of database k, most likely first.
func (f *requirementsFinder) findSQLDirs(k ServerKind) []sqlDir {
	var dirs []string
	files := map[string][]string{}
	for _, p := range f.tree.filterByBaseName(func(base string) bool { return path.Ext(base) == ".sql" && !downFile.MatchString(base) }) {
		dir := path.Dir(p)
		if versionPrefix.MatchString(path.Base(dir)) && !versionPrefix.MatchString(path.Base(p)) { // one directory per migration
			dir = path.Dir(dir)
		}
		if downFile.MatchString(p) || splitSettingName(dir).hasAnyOf("TEST TESTS FIXTURES EXAMPLE EXAMPLES") || splitSettingName(baseWithoutExt(p)).hasAnyOf("DROP RESET TEARDOWN CLEANUP TEST") && !versionPrefix.MatchString(path.Base(p)) {
			continue
		}
		if files[dir] == nil {
			dirs = append(dirs, dir)
		}
		files[dir] = append(files[dir], p)
	}
	var all []sqlDir
	for _, dir := range dirs {
		sortByMigrationVersion(files[dir])
		scripts, _ := readSQLScripts(files[dir]) // skip unreadable files
		c := sqlDir{dir: dir}
		c.addScripts(scripts, k)
		c.score = min(len(c.tables), 20)
		for list, points := range map[string]int{"MIGRATIONS MIGRATION MIGRATE": 30, "SCHEMA": 15, k.serverInfo().words: 40, strings.ToUpper(path.Base(f.src.main)): 5, "DOC DOCS BACKUP OLD": -40} {
			if splitSettingName(dir).hasAnyOf(list) {
				c.score += points
			}
		}
		if len(c.tables) > 0 {
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b sqlDir) int { return b.score - a.score })
	return all
}

// addScripts adds the scripts that are written in the SQL dialect of database k. It skips an unversioned script if an
// earlier script creates one of its tables.
func (c *sqlDir) addScripts(scripts []SQLScript, k ServerKind) {
	for _, s := range scripts {
		var tables []string
		for _, m := range createTable.FindAllStringSubmatch(s.SQL, -1) {
			tables = append(tables, strings.ToLower(m[1]))
		}
		if isForOtherDatabase(s, k) || !versionPrefix.MatchString(path.Base(s.Path)) && path.Dir(s.Path) == c.dir && hasCommonElement(c.tables, tables) {
			continue
		}
		c.scripts, c.tables = append(c.scripts, s), append(c.tables, tables...)
	}
}

func hasCommonElement(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

func isForOtherDatabase(s SQLScript, k ServerKind) bool {
	w := splitSettingName(s.Path)
	if w.hasAnyOf(k.serverInfo().words) {
		return false
	}
	if w.hasAnyOf("POSTGRES POSTGRESQL MYSQL MARIADB SQLITE SQLITE3 MSSQL SQLSERVER CLICKHOUSE CASSANDRA ORACLE") {
		return true
	}
	for other, pattern := range dialects {
		if other != k && pattern.MatchString(s.SQL) {
			return !dialects[k].MatchString(s.SQL)
		}
	}
	return false
}

// findSchema finds the SQL scripts that create the program's tables, and stores them in f.Schema. For each database it
// takes the scripts of the most likely directory, and of any other directory that creates only additional tables.
func (f *requirementsFinder) findSchema() {
	f.Schema = map[ServerKind][]SQLScript{}
	for _, k := range []ServerKind{Postgres, MySQL} {
		if f.serverOfKind(k) == nil {
			continue
		}
		var tables []string
		for _, c := range f.findSQLDirs(k) {
			if len(tables) == 0 || c.score > 0 && !hasCommonElement(tables, c.tables) {
				f.Schema[k], tables = append(f.Schema[k], c.scripts...), append(tables, c.tables...)
			}
		}
	}
}

// migrationsDir returns the value for a setting that names the migrations directory.
func (f *requirementsFinder) migrationsDir() string {
	for _, p := range f.tree.filterByBaseName(func(base string) bool { return path.Ext(base) == ".sql" && versionPrefix.MatchString(base) }) {
		return path.Dir(p)
	}
	return "migrations"
}
