package compat

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
)

// notRun lists the documented commands and flags that no session runs, with the reasons.
var notRun = map[string]string{
	"simulate":            "it runs 1,000 fresh seeds, as make demo does",
	"simulate hunt":       "it runs fresh seeds; the tests of cmd/simulate cover it",
	"simulate hunt --for": "it runs fresh seeds; the tests of cmd/simulate cover it",
	"try --real":          "it needs a database server; make test-with WHAT=servers covers it",
	"try --check":         "it needs a database server; make test-with WHAT=servers covers it",
}

// TestDocumentedCommands checks that the sessions run, for each release, every command and flag that the code in its
// README and docs shows.
func TestDocumentedCommands(t *testing.T) {
	all, unused := sessions(t), maps.Clone(notRun)
	for _, r := range release.Earlier() {
		text, err := os.ReadFile(filepath.Join("testdata", r.Number.String()+".txt"))
		must(t, err)
		known := strings.Split(string(text), "\n")
		var covered []string
		for _, s := range all {
			for _, l := range s.lines {
				if l.since <= r.Number {
					covered = append(covered, usages(l.command, known)...)
				}
			}
		}
		for _, usage := range usages(documentedCode(t, tree(t, r.Commit)), known) {
			if delete(unused, usage); !slices.Contains(covered, usage) && notRun[usage] == "" {
				t.Errorf("%v documents %s, but no file in testdata/commands runs it with that release", r.Number, usage)
			}
		}
	}
	for usage := range unused {
		t.Errorf("%s is listed as not run, but no release documents it", usage)
	}
}

var (
	code       = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`")
	invocation = regexp.MustCompile("(?m)(?:^|[ `/(])(kvnode|simulate|judge|try)(?:@latest)? ([^\n`|;]*)")
)

// documentedCode returns the code blocks and spans in the README and the docs of a tree.
func documentedCode(t *testing.T, dir string) (all string) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || path != "README.md" && !(strings.HasPrefix(path, "docs/") && strings.HasSuffix(path, ".md")) {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, path))
		all += strings.Join(code.FindAllString(string(text), -1), "\n") + "\n"
		return err
	}))
	return all
}

// usages returns the commands and flags in shell code, in the form "kvnode status --json". It skips any that known, the
// list of a release, lacks.
func usages(code string, known []string) (all []string) {
	for _, match := range invocation.FindAllStringSubmatch(code, -1) {
		command, words := match[1], strings.Fields(match[2])
		if len(words) > 0 && !strings.HasPrefix(words[0], "-") && slices.Contains(known, command+" "+words[0]) {
			command += " " + words[0]
		}
		all = append(all, command)
		for _, word := range words {
			if name, _, _ := strings.Cut(word, "="); strings.HasPrefix(name, "-") {
				all = append(all, command+" "+name)
			}
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(usage string) bool { return !slices.Contains(known, usage) })
}
