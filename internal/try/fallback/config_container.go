package fallback

import (
	"cmp"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

var (
	imagePath     = regexp.MustCompile(`^(?:file://)?/((?:app|root|etc|usr|opt|go|srv|src|home|build|code|workspace)/[\w./-]+)$`)
	plainFilePath = regexp.MustCompile(`^[\w./-]+$`)
)

// copyFilesToImagePaths copies files from the repository to the absolute paths at which the program expects to find
// them in its container image.
func (f *startupFinder) copyFilesToImagePaths() {
	const maxFiles = 500
	for _, text := range f.src.stringLiterals {
		m := imagePath.FindStringSubmatch(text)
		if m == nil || project.Exists(m[1]) {
			continue
		}
		to := path.Clean(m[1])
		_, from, _ := strings.Cut(to, "/")
		for from != "" && !project.Exists(from) {
			_, from, _ = strings.Cut(from, "/")
		}
		if from == "" || !project.Words(from).HasAnyOf("MIGRATIONS MIGRATION SQL SCHEMA TEMPLATES CONFIG CONFIGS CONF LOCALES") {
			continue
		}
		for _, p := range f.tree {
			if p != from && !strings.HasPrefix(p, from+"/") || len(f.Files) >= maxFiles {
				continue
			}
			if text, err := project.ReadText(p); err == nil && f.Files[to+p[len(from):]] == "" {
				f.Files[to+p[len(from):]] = cmp.Or(f.Files[p], text)
			}
		}
	}
}

// addDataDirs adds missing directories for database and log files, as a Dockerfile would. It adds none if the program
// creates directories itself, because the test must then check that those directories survive a crash.
func (f *startupFinder) addDataDirs() {
	makes := false
	f.src.InspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		makes = makes || strings.HasPrefix(qualifiedCallee(call), "os.Mkdir")
	})
	if makes {
		return
	}
	for _, value := range f.literalsAndSettingValues() {
		name, _, _ := strings.Cut(strings.TrimPrefix(value, "file:"), "?")
		dir := strings.TrimPrefix(path.Dir(path.Join("/", name)), "/")
		written := f.Database == project.SQLite && project.ServerKindForAddress(name) == project.SQLite || path.Ext(name) == ".log"
		if written && plainFilePath.MatchString(name) && dir != "" && dir != "tmp" && !project.Exists(dir) {
			f.Files[path.Join(dir, DirMarker)] = ""
		}
	}
}

// literalsAndSettingValues returns the string literals of the source and the values in Env and in the configuration
// files.
func (f *startupFinder) literalsAndSettingValues() []string {
	all := slices.Clone(f.src.stringLiterals)
	for _, s := range f.Env {
		all = append(all, s.Value)
	}
	for _, c := range f.configs {
		for _, e := range c.entries {
			all = append(all, e.value)
		}
	}
	return all
}
