package needs

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// ReadSchema reads the SQL files at paths. For a directory, it reads all SQL files in and below it, in the order of
// their version numbers. It keeps only the statements of up migrations, and drops those that cannot run within a single
// database, such as CREATE DATABASE.
func ReadSchema(paths ...string) ([]SQLScript, error) {
	var all []SQLScript
	for _, p := range paths {
		files, err := findSQLFiles(p)
		scripts, unreadable := project.ReadSQLScripts(files)
		if err := cmp.Or(err, unreadable); err != nil {
			return nil, fmt.Errorf("needs: %w", err)
		}
		if len(scripts) == 0 {
			return nil, fmt.Errorf("needs: %s contains no SQL statements to run, apart from any that roll back a migration", p)
		}
		all = append(all, exportScripts(scripts)...)
	}
	return all, nil
}

func findSQLFiles(dir string) ([]string, error) {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return []string{filepath.ToSlash(dir)}, err
	}
	var files []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.EqualFold(path.Ext(name), ".sql") && !project.DownFile.MatchString(name) && !project.DownFile.MatchString(d.Name()) {
			files = append(files, path.Join(filepath.ToSlash(dir), name))
		}
		return err
	})
	project.SortByVersion(files)
	return files, err
}

// findSchema returns the scripts that create the program's tables in database k. It prefers migrations, and skips the
// other directories and unversioned files that create one of the same tables.
func (f *requirementsFinder) findSchema(k project.ServerKind) (schema []project.SQLScript) {
	files := slices.DeleteFunc(f.tree.FilterByBaseName(func(base string) bool { return path.Ext(base) == ".sql" && !project.DownFile.MatchString(base) }), func(p string) bool {
		return project.DownFile.MatchString(p) || project.Words(path.Dir(p)).HasAnyOf("TEST TESTS FIXTURES EXAMPLE EXAMPLES BACKUP OLD") ||
			!project.IsVersioned(p) && project.Words(project.BaseWithoutExt(p)).HasAnyOf("DROP RESET TEARDOWN CLEANUP TEST")
	})
	project.SortByVersion(files)
	rank := func(p string) int {
		return 1000*strings.Count(path.Dir(p), "../") - strings.Count(path.Dir(p), "migrat")
	}
	slices.SortStableFunc(files, func(a, b string) int { return rank(a) - rank(b) })
	scripts, _ := project.ReadSQLScripts(files) // skip unreadable files
	creators, used := map[string]string{}, map[string]bool{}
	for _, s := range scripts {
		dir, tables := schemaDir(s.Path), project.CreateTable.FindAllStringSubmatch(strings.ToLower(s.SQL), -1)
		repeats := slices.ContainsFunc(tables, func(m []string) bool {
			return creators[m[1]] != "" && (creators[m[1]] != dir || !project.IsVersioned(s.Path))
		})
		if repeats || project.IsForOtherDatabase(s, k) {
			continue
		}
		for _, m := range tables {
			creators[m[1]], used[dir] = dir, true
		}
		schema = append(schema, s)
	}
	return slices.DeleteFunc(schema, func(s project.SQLScript) bool { return !used[schemaDir(s.Path)] })
}

// schemaDir returns the directory of an SQL file, or its parent if each migration has a directory.
func schemaDir(p string) string {
	if project.IsVersioned(p) && !project.VersionPrefix.MatchString(path.Base(p)) {
		p = path.Dir(p)
	}
	return path.Dir(p)
}

// mayMigrate reports whether the program has code that creates tables.
func (s *programSource) mayMigrate() bool {
	return s.calls("Migrat", "migrat", "goose.", "CreateTable", "Schema.Create", ".Sync2") || slices.ContainsFunc(s.stringLiterals, func(text string) bool {
		return project.CreateTable.MatchString(text) || path.Ext(text) == ".sql" || path.Base(text) == "migrations"
	})
}
