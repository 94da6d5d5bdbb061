package fallback

import (
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// An sqlDir is a directory of SQL files that may hold the schema.
type sqlDir struct {
	dir     string
	scripts []project.SQLScript
	tables  []string
	score   int
}

// findSQLDirs returns the directories whose files create tables in the SQL dialect of database k, most likely first.
func (f *startupFinder) findSQLDirs(k project.ServerKind) []sqlDir {
	var dirs []string
	files := map[string][]string{}
	for _, p := range f.tree.FilterByBaseName(func(base string) bool { return path.Ext(base) == ".sql" && !project.DownFile.MatchString(base) }) {
		dir := path.Dir(p)
		if project.VersionPrefix.MatchString(path.Base(dir)) && !project.VersionPrefix.MatchString(path.Base(p)) { // one directory per migration
			dir = path.Dir(dir)
		}
		if project.DownFile.MatchString(p) || project.Words(dir).HasAnyOf("TEST TESTS FIXTURES EXAMPLE EXAMPLES") || project.Words(project.BaseWithoutExt(p)).HasAnyOf("DROP RESET TEARDOWN CLEANUP TEST") && !project.VersionPrefix.MatchString(path.Base(p)) {
			continue
		}
		if files[dir] == nil {
			dirs = append(dirs, dir)
		}
		files[dir] = append(files[dir], p)
	}
	var all []sqlDir
	for _, dir := range dirs {
		project.SortByVersion(files[dir])
		scripts, _ := project.ReadSQLScripts(files[dir]) // skip unreadable files
		c := sqlDir{dir: dir}
		c.addScripts(scripts, k)
		c.score = min(len(c.tables), 20)
		for list, points := range map[string]int{"MIGRATIONS MIGRATION MIGRATE": 30, "SCHEMA": 15, k.Words(): 40, strings.ToUpper(path.Base(f.src.Main)): 5, "DOC DOCS BACKUP OLD": -40} {
			if project.Words(dir).HasAnyOf(list) {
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
func (c *sqlDir) addScripts(scripts []project.SQLScript, k project.ServerKind) {
	for _, s := range scripts {
		var tables []string
		for _, m := range project.CreateTable.FindAllStringSubmatch(s.SQL, -1) {
			tables = append(tables, strings.ToLower(m[1]))
		}
		if project.IsForOtherDatabase(s, k) || !project.VersionPrefix.MatchString(path.Base(s.Path)) && path.Dir(s.Path) == c.dir && hasCommonElement(c.tables, tables) {
			continue
		}
		c.scripts, c.tables = append(c.scripts, s), append(c.tables, tables...)
	}
}

func hasCommonElement(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// findSchema finds the SQL scripts that create the program's tables, and stores them in f.Schema. For each database it
// takes the scripts of the most likely directory, and of any other directory that creates only additional tables.
func (f *startupFinder) findSchema() {
	f.Schema = map[project.ServerKind][]project.SQLScript{}
	for _, k := range []project.ServerKind{project.Postgres, project.MySQL} {
		if f.ServerOfKind(k) == nil {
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
func (f *startupFinder) migrationsDir() string {
	for _, p := range f.tree.FilterByBaseName(func(base string) bool { return path.Ext(base) == ".sql" && project.VersionPrefix.MatchString(base) }) {
		return path.Dir(p)
	}
	return "migrations"
}
