package needs

import (
	"cmp"
	"go/ast"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	imagePath = regexp.MustCompile(`^(?:file://)?/((?:app|root|etc|usr|opt|go|srv|src|home|build|code|workspace)/[\w./-]+)$`)
	plainPath = regexp.MustCompile(`^[\w./-]+$`)
)

// copyFilesToImagePaths copies files from the repository to the absolute paths at which the program expects to find
// them in its container image.
func (f *requirementsFinder) copyFilesToImagePaths() {
	const maxFiles = 500
	for _, text := range f.src.stringLiterals {
		m := imagePath.FindStringSubmatch(text)
		if m == nil || pathExists(m[1]) {
			continue
		}
		to := path.Clean(m[1])
		_, from, _ := strings.Cut(to, "/")
		for from != "" && !pathExists(from) {
			_, from, _ = strings.Cut(from, "/")
		}
		if from == "" || !splitSettingName(from).hasAnyOf("MIGRATIONS MIGRATION SQL SCHEMA TEMPLATES CONFIG CONFIGS CONF LOCALES") {
			continue
		}
		for _, p := range f.tree.paths {
			if p != from && !strings.HasPrefix(p, from+"/") || len(f.Files) >= maxFiles {
				continue
			}
			if text, err := readText(p); err == nil && f.Files[to+p[len(from):]] == "" {
				f.Files[to+p[len(from):]] = cmp.Or(f.Files[p], text)
			}
		}
	}
}

// addDataDirs adds missing directories for database and log files, as a Dockerfile would. It adds none if the program
// creates directories itself, because the test must then check that those directories survive a crash.
func (f *requirementsFinder) addDataDirs() {
	makes := false
	f.src.inspectCalls(func(call *ast.CallExpr, _ []ast.Node) {
		makes = makes || strings.HasPrefix(calleeName(call), "os.Mkdir")
	})
	if makes {
		return
	}
	for _, value := range f.literalsAndSettingValues() {
		name, _, _ := strings.Cut(strings.TrimPrefix(value, "file:"), "?")
		dir := strings.TrimPrefix(path.Dir(path.Join("/", name)), "/")
		written := f.database == sqlite && serverKindForAddress(name) == sqlite || path.Ext(name) == ".log"
		if written && plainPath.MatchString(name) && dir != "" && dir != "tmp" && !pathExists(dir) {
			f.Files[dir+"/.keep"] = ""
		}
	}
}

// literalsAndSettingValues returns the string literals of the source and the values in Env and in the configuration
// files.
func (f *requirementsFinder) literalsAndSettingValues() []string {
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
