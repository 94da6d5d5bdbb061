// Package tutorial runs the tutorials of the documentation in temporary modules. Its own tests follow those that do not
// need the store, so that CI can skip them after a change of the store.
package tutorial

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/transcript"
)

var (
	fence = regexp.MustCompile("(?ms)(^Save this as `([a-z_./]+)`:\n\n)?^```([a-z]*)\n(.*?)^```\n")
	timed = regexp.MustCompile(`\(\d+\.\d+s\)|\t\d+\.\d+s`)
	tried = regexp.MustCompile(`in \d+ s, compiled in \d+ s(, go test took \d+ s)?`)
	today = regexp.MustCompile(`(-again '?\d+),\d{4}-\d\d-\d\d`)
	cache = regexp.MustCompile(`-overlay .*/try-delays/\w+`)
)

// Follow follows a page in an empty module, and compares the output with the page. It must have the given number of go
// commands, of which the first ones fail. With WRITE=1, Follow writes the actual output into the page.
func Follow(t *testing.T, page string, runs, failed int) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	dir := newModule(t)
	output, shown, ran := "", 0, 0
	written := fence.ReplaceAllStringFunc(string(text), func(block string) string {
		part := fence.FindStringSubmatch(block)
		file, language, body := part[2], part[3], part[4]
		switch {
		case file != "":
			write(t, filepath.Join(dir, file), body)
		case language == "console": // it runs at the end
		case language == "diff":
			applyDiff(t, dir, body)
		case strings.HasPrefix(body, "$ go mod init"): // go.mod already exists
		case strings.HasPrefix(body, "$ go "):
			if rest, tidies := strings.CutPrefix(body, "$ go mod tidy\n"); tidies {
				tidy := exec.CommandContext(t.Context(), "go", "mod", "tidy")
				tidy.Dir = dir
				if out, err := tidy.CombinedOutput(); err != nil {
					t.Fatalf("go mod tidy: %v\n%s", err, out)
				}
				body = rest
			}
			flags := "GOFLAGS=" + os.Getenv("GOFLAGS")
			if strings.Contains(body, "@latest") { // use this tree instead of the latest release
				body, flags = strings.Replace(body, "@latest", "", 1), flags+" -mod=mod"
			}
			command := exec.CommandContext(t.Context(), "go", strings.Fields(body)[2:]...)
			command.Dir, command.Env = dir, append(os.Environ(), flags, "NETSIM_SEED=", "NETSIM_SEEDS=", "NETSIM_FOR=")
			out, err := command.CombinedOutput()
			if ran++; (ran <= failed) != (err != nil) {
				t.Fatalf("command %d: %v\n%s", ran, err, out)
			}
			if output = string(out); err == nil {
				output = "" // pages omit the output of passing commands
			}
		case output != "" && language == "" && shown < ran:
			shown = ran
			if is, says := normalizeOutput(output), normalizeOutput(body); is != says {
				if os.Getenv("WRITE") == "" {
					t.Errorf("command %d prints\n%s\nbut the page shows\n%s\nset WRITE=1 to update the page", ran, is, says)
				}
				return "```\n" + is + "```\n"
			}
		}
		return block
	})
	if ran != runs || shown != failed {
		t.Errorf("the page has %d commands and shows the output of %d", ran, shown)
	}
	if os.Getenv("WRITE") != "" {
		write(t, page, written)
	}
	if strings.Contains(written, "```console\n") {
		transcript.Run(t, transcript.Read(t, page), dir)
	}
}

// newModule returns the directory of an empty module that depends on this tree.
func newModule(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile(filepath.Join(root, "go.sum"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write(t, filepath.Join(dir, "go.sum"), string(sums))
	write(t, filepath.Join(dir, "go.mod"), "module register\n\ngo 1.27\n\nrequire github.com/sequitur-kv/sequitur v0.0.0\n\nreplace github.com/sequitur-kv/sequitur => "+root+"\n")
	return dir
}

// normalizeOutput replaces timings, dates and paths, which vary between runs, and drops the go command's own lines.
func normalizeOutput(output string) string {
	var b strings.Builder
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "FAIL") || strings.HasPrefix(line, "exit status") || strings.HasPrefix(line, "go: ") {
			continue
		}
		if strings.HasPrefix(line, "  … ") {
			continue // a progress line
		}
		if strings.HasPrefix(line, "    it is not gone, ") {
			continue // try remembers that another tree has run the page
		}
		line = cache.ReplaceAllString(today.ReplaceAllString(line, "$1,2026-12-28"), "-overlay ~/.cache/try-delays/5f0c")
		b.WriteString(tried.ReplaceAllString(timed.ReplaceAllString(line, "(0.4s)"), "in 1 s, compiled in 9 s"))
	}
	return b.String()
}

// applyDiff applies a diff whose removed lines are contiguous in one file of dir.
func applyDiff(t *testing.T, dir, diff string) {
	t.Helper()
	var from, to strings.Builder
	for line := range strings.Lines(diff) {
		if line[0] == '-' {
			from.WriteString(line[1:])
		} else {
			to.WriteString(line[1:])
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil && strings.Count(string(text), from.String()) == 1 {
			write(t, file, strings.Replace(string(text), from.String(), to.String(), 1))
			return
		}
	}
	t.Fatalf("no file contains exactly one occurrence of %s", from.String())
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}
