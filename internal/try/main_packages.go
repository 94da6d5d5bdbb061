package try

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
)

// mainPackageList lists directories of main packages, as they are written on a command line: ./cmd/server.
type mainPackageList []string

// findMainPackages returns the main packages in and below the current directory.
func findMainPackages(ctx context.Context) (all mainPackageList) {
	here, err := filepath.Abs(".")
	if err != nil {
		return nil
	}
	if resolved, err := filepath.EvalSymlinks(here); err == nil {
		here = resolved
	}
	for _, dir := range mainPackageDirs(ctx, "./...") {
		if path, err := filepath.Rel(here, dir); err == nil {
			if path != "." {
				path = "./" + filepath.ToSlash(path)
			}
			all = append(all, path)
		}
	}
	return all
}

// isMainPackage reports whether pkg is a main package.
func isMainPackage(ctx context.Context, pkg string) bool { return len(mainPackageDirs(ctx, pkg)) > 0 }

// mainPackageDirs returns the directories of the main packages that match pattern.
func mainPackageDirs(ctx context.Context, pattern string) []string {
	out, _ := exec.CommandContext(ctx, "go", "list", "-e", "-f", `{{if eq .Name "main"}}{{.Dir}}{{end}}`, pattern).Output() // no output outside a module
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == '\n' || c == '\r' })
}

// String suggests a command for each package: "did you mean: try ./cmd/server".
func (f mainPackageList) String() string {
	const limit = 8
	if len(f) == 1 {
		return "did you mean: try " + f[0]
	}
	text := "did you mean one of these?"
	for _, path := range f[:min(limit, len(f))] {
		text += "\n  try " + path
	}
	if len(f) > limit {
		text += "\n  …"
	}
	return text
}

// goListError returns the error output of go list for the current directory, or "" if it succeeds.
func goListError(ctx context.Context) string {
	list := exec.CommandContext(ctx, "go", "list", "-e", "./...")
	var text strings.Builder
	if list.Stderr = &text; list.Run() == nil {
		return ""
	}
	return strings.TrimSpace(text.String())
}
