package try

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
)

// programDirs lists directories of main packages, as they are written on a command line: ./cmd/server.
type programDirs []string

// programs returns the main packages in and below the current directory.
func programs(ctx context.Context) (all programDirs) {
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

// isProgram reports whether pkg is a main package.
func isProgram(ctx context.Context, pkg string) bool { return len(mainPackageDirs(ctx, pkg)) > 0 }

// mainPackageDirs returns the directories of the main packages that match pattern.
func mainPackageDirs(ctx context.Context, pattern string) []string {
	out, _ := exec.CommandContext(ctx, "go", "list", "-e", "-f", `{{if eq .Name "main"}}{{.Dir}}{{end}}`, pattern).Output() // no output outside a module
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == '\n' || c == '\r' })
}

// String suggests a command for each package: "did you mean: try ./cmd/server".
func (f programDirs) String() string {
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
