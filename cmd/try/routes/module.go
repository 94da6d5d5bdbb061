package routes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// packageDirectory returns the directory of a package. It runs the go command only to resolve an import path.
func packageDirectory(ctx context.Context, pkg, tags string) (string, error) {
	if info, err := os.Stat(pkg); err == nil {
		if !info.IsDir() {
			pkg = filepath.Dir(pkg)
		}
		return filepath.Abs(pkg)
	}
	if dir := findLocalModules(".").packageDir(pkg); dir != "" {
		return dir, nil
	}
	if !strings.HasPrefix(pkg, ".") && !filepath.IsAbs(pkg) {
		arguments := []string{"list", "-e", "-find", "-tags=" + tags, "-f", "{{.Dir}}"}
		if strings.Contains(os.Getenv("GOFLAGS"), "-mod=mod") {
			arguments = append(arguments, "-mod=readonly") // do not modify go.mod
		}
		out, err := exec.CommandContext(ctx, "go", append(arguments, "--", pkg)...).Output()
		if dir := strings.TrimSpace(string(out)); err == nil && dir != "" {
			return dir, nil
		}
	}
	return "", fmt.Errorf("package %s not found", pkg)
}

// moduleDirs maps the paths of the program's own modules to their directories.
type moduleDirs map[string]string

var (
	moduleLine = regexp.MustCompile(`(?m)^\W*module[\s("]+([^\s"]+)`)
	localLine  = regexp.MustCompile(`([^\s"]+)"?(?:[ \t]+v\S+)?[ \t]*=>[ \t]*"?([./][^\s"]*)`)
	useLine    = regexp.MustCompile(`(?m)^\s*(?:use[ \t]+)?"?(\.[^\s"]*)`)
)

// findLocalModules returns the module that contains dir, its local replacements, and the other modules of its
// workspace.
func findLocalModules(dir string) moduleDirs {
	m := moduleDirs{}
	if root, text := findFileInAncestors(dir, "go.mod"); root != "" {
		m.addModule(root)
		for _, r := range localLine.FindAllStringSubmatch(text, -1) {
			if m[r[1]] = r[2]; !filepath.IsAbs(r[2]) {
				m[r[1]] = filepath.Join(root, r[2])
			}
		}
	}
	if root, text := findFileInAncestors(dir, "go.work"); root != "" && os.Getenv("GOWORK") != "off" {
		for _, u := range useLine.FindAllStringSubmatch(text, -1) {
			m.addModule(filepath.Join(root, u[1]))
		}
	}
	return m
}

func (m moduleDirs) addModule(root string) {
	text, _ := os.ReadFile(filepath.Join(root, "go.mod")) // the build reports any error
	if name := moduleLine.FindSubmatch(text); name != nil {
		m[string(name[1])] = root
	}
}

// packageDir returns the directory for an import path, or "" if the package is not the program's own.
func (m moduleDirs) packageDir(path string) string {
	for prefix := path; ; {
		if root, ok := m[prefix]; ok {
			dir := filepath.Join(root, strings.TrimPrefix(path, prefix))
			if _, err := os.Stat(dir); err == nil {
				return dir
			}
		}
		i := strings.LastIndex(prefix, "/")
		if i < 0 {
			return ""
		}
		prefix = prefix[:i]
	}
}

// findFileInAncestors returns the directory and the contents of the nearest file with the given name in dir or its
// ancestors.
func findFileInAncestors(dir, name string) (root, text string) {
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
