package main

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
)

// folders are those of programs, as one names them on a command line: ./cmd/server.
type folders []string

// programs are all below the current folder.
func programs(ctx context.Context) (all folders) {
	here, err := filepath.Abs(".")
	if err != nil {
		return nil
	}
	if resolved, err := filepath.EvalSymlinks(here); err == nil {
		here = resolved
	}
	for _, dir := range mains(ctx, "./...") {
		if path, err := filepath.Rel(here, dir); err == nil {
			if path != "." {
				path = "./" + filepath.ToSlash(path)
			}
			all = append(all, path)
		}
	}
	return all
}

// isProgram tells whether there is a package main at a path.
func isProgram(ctx context.Context, pkg string) bool { return len(mains(ctx, pkg)) > 0 }

// mains are the folders of those packages of a pattern that are programs.
func mains(ctx context.Context, pattern string) []string {
	out, _ := exec.CommandContext(ctx, "go", "list", "-e", "-f", `{{if eq .Name "main"}}{{.Dir}}{{end}}`, pattern).Output() // none without a module
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == '\n' || c == '\r' })
}

// String says what to type: "is one here: try ./cmd/server".
func (f folders) String() string {
	const most = 8
	if len(f) == 1 {
		return "is one here: try " + f[0]
	}
	text := "are these here:"
	for _, path := range f[:min(most, len(f))] {
		text += "\n  try " + path
	}
	if len(f) > most {
		text += "\n  …"
	}
	return text
}

// listFails is why the go command cannot list the packages here; "" if it can.
func listFails(ctx context.Context) string {
	list := exec.CommandContext(ctx, "go", "list", "-e", "./...")
	var said strings.Builder
	if list.Stderr = &said; list.Run() == nil {
		return ""
	}
	return strings.TrimSpace(said.String())
}
