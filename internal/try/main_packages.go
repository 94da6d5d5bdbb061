package try

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// mainPackages returns the directories of the main packages that match pattern.
func mainPackages(ctx context.Context, pattern string) ([]string, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-e", "-f", `{{if eq .Name "main"}}{{.Dir}}{{end}}`, pattern).Output()
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == '\n' || c == '\r' }), err
}

// suggestPackages returns advice that names the main packages in and below the current directory.
func suggestPackages(ctx context.Context) string {
	const limit = 8
	dirs, err := mainPackages(ctx, "./...")
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return "go list failed in the current directory:\n" + string(failed.Stderr)
	}
	if len(dirs) == 0 {
		return "pass a main package, for example: try ./cmd/server"
	}
	here, _ := os.Getwd() // go list has succeeded in it
	for i := range dirs {
		dirs[i] = filepath.ToSlash(strings.Replace(dirs[i], here, ".", 1))
	}
	return "did you mean: try " + strings.Join(dirs[:min(limit, len(dirs))], "\nor: try ")
}
