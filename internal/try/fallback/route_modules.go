package fallback

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// LocalModules locates and parses a program's own packages without the go command. It needs no dependencies, network
// or toolchain, and accepts a go.mod file that the go command would reject.
type LocalModules struct {
	// Partial reports that a workspace or the flag -modfile may add modules that only the go command can find.
	Partial bool

	roots map[string]string // directories, by module path
	build build.Context
}

var (
	goModModuleLine   = regexp.MustCompile(`(?m)^\W*module[\s("]+([^\s"]+)`)
	goModLocalReplace = regexp.MustCompile(`(?m)^\s*(?:replace\s+)?"?([^\s"]+)"?(?:[ \t]+v\S+)?[ \t]*=>[ \t]*"?((?:[./]|\w:)[^\s"]*)`)
	goWorkUseLine     = regexp.MustCompile(`(?m)^\s*(?:use[ \t]+)?"?(\.[^\s"]*)`)
	goFlagsTags       = regexp.MustCompile(`-tags=([^\s'"]+)`)
)

// FindLocalModules returns the module that contains dir, its local replacements, and the other modules of its
// workspace. tags are build tags, separated by commas or spaces. They default to those in GOFLAGS.
func FindLocalModules(dir, tags string) *LocalModules {
	flags := cmp.Or(os.Getenv("GOFLAGS"), savedGoFlags())
	if match := goFlagsTags.FindStringSubmatch(flags); match != nil {
		tags = cmp.Or(tags, match[1])
	}
	m := &LocalModules{roots: map[string]string{}, build: build.Default}
	m.build.GOOS, m.build.CgoEnabled, m.build.BuildTags = "linux", true, strings.Fields(strings.ReplaceAll(tags, ",", " "))
	if root, text := nearestModuleFile(dir, "go.mod"); root != "" {
		m.addModule(root)
		for _, r := range goModLocalReplace.FindAllStringSubmatch(text, -1) {
			if m.roots[r[1]] = r[2]; !filepath.IsAbs(r[2]) {
				m.roots[r[1]] = filepath.Join(root, r[2])
			}
		}
	}
	m.Partial = strings.Contains(flags, "-modfile")
	if work := os.Getenv("GOWORK"); work != "off" {
		root, text := nearestModuleFile(dir, "go.work")
		for _, use := range goWorkUseLine.FindAllStringSubmatch(text, -1) {
			m.addModule(filepath.Join(root, use[1]))
		}
		m.Partial = m.Partial || root != "" || work != ""
	}
	return m
}

// savedGoFlags returns the value of GOFLAGS that "go env -w" has saved.
func savedGoFlags() string {
	dir, _ := os.UserConfigDir()
	text, _ := os.ReadFile(cmp.Or(os.Getenv("GOENV"), filepath.Join(dir, "go", "env"))) // the file is optional
	_, flags, _ := strings.Cut(string(text), "GOFLAGS=")
	flags, _, _ = strings.Cut(flags, "\n")
	return flags
}

func (m *LocalModules) addModule(root string) {
	text, _ := os.ReadFile(filepath.Join(root, "go.mod")) // the build reports any error
	if name := goModModuleLine.FindSubmatch(text); name != nil {
		m.roots[string(name[1])] = root
	}
}

// nearestModuleFile returns the directory and the contents of the nearest file with the given name in dir or its
// ancestors.
func nearestModuleFile(dir, name string) (root, text string) {
	dir, err := filepath.Abs(dir)
	for ; err == nil; dir = filepath.Dir(dir) {
		if data, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			return dir, string(data)
		}
		if dir == filepath.Dir(dir) {
			break
		}
	}
	return "", ""
}

// LocalPackageDir returns the directory of pkg, which is a directory, a Go file, or the import path of a package in the
// modules around the working directory. It returns "" for anything else.
func LocalPackageDir(pkg string) string {
	info, err := os.Stat(pkg)
	if err != nil {
		return FindLocalModules(".", "").Dir(pkg)
	}
	if !info.IsDir() {
		pkg = filepath.Dir(pkg)
	}
	dir, _ := filepath.Abs(pkg)
	return dir
}

// Dir returns the directory for an import path, or "" if the package is not the program's own.
func (m *LocalModules) Dir(importPath string) string {
	for prefix := importPath; prefix != ""; prefix = prefix[:max(0, strings.LastIndex(prefix, "/"))] {
		if root, ok := m.roots[prefix]; ok {
			dir := filepath.Join(root, strings.TrimPrefix(importPath, prefix))
			if _, err := os.Stat(dir); err == nil {
				return dir
			}
		}
	}
	return ""
}

// ParseDir parses the files in dir that belong to a build for Linux. A file with a syntax error is used as far as it
// parses. It returns an error only if no file is usable.
func (m *LocalModules) ParseDir(fset *token.FileSet, dir string) (files []*ast.File, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		if ok, why := m.build.MatchFile(dir, e.Name()); !ok {
			err = cmp.Or(err, why)
		} else if f, why := parser.ParseFile(fset, filepath.Join(dir, e.Name()), nil, parser.SkipObjectResolution); f == nil || f.Name.Name == "" {
			err = cmp.Or(err, why)
		} else {
			files = append(files, f)
		}
	}
	if len(files) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("no Go files in %s", dir))
	}
	return files, nil
}
