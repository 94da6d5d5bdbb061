package compat

import (
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notRun lists the documented commands and flags that no session runs, with the reasons.
var notRun = map[string]string{
	"simulate":            "it runs 1,000 fresh seeds, as make demo does",
	"simulate hunt":       "it runs fresh seeds; the tests of cmd/simulate cover it",
	"simulate hunt --for": "it runs fresh seeds; the tests of cmd/simulate cover it",
	"try test -again":     "it needs the output of an earlier run; the tests of internal/try/flaky cover it",
	"try test -from":      "it needs the log of a failure; the tests of internal/try/flaky cover it",
	"try test -since":     "it needs a git repository; the tests of internal/try/flaky cover it",
	"kvnode member":       "it only groups its subcommands",
	"kvnode shard":        "it only groups its subcommands",
	"try --check":         "it needs a database server; make test-with WHAT=servers covers it",
}

// TestDocumentedCommands checks that the sessions run every command and flag that the code in the README and the docs
// shows.
func TestDocumentedCommands(t *testing.T) {
	var known, covered []string
	for _, command := range []string{"kvnode", "simulate", "judge", "try", "try init", "try test"} { // try lists no subcommands
		known = append(known, listedInHelp(programs(t), strings.Fields(command)...)...)
	}
	for _, s := range sessions(t) {
		for _, l := range s.lines {
			covered = append(covered, usages(l.command, known)...)
		}
	}
	unused := maps.Clone(notRun)
	for _, usage := range usages(documentedCode(t, today), known) {
		if delete(unused, usage); !slices.Contains(covered, usage) && notRun[usage] == "" {
			t.Errorf("%s is documented, but no file in testdata/commands runs it", usage)
		}
	}
	for usage := range unused {
		t.Errorf("%s is listed as not run, but is not documented", usage)
	}
}

var (
	flagsOfLine = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--?[a-z][\w-]*)`)
	commandList = regexp.MustCompile(`Available Commands:\n((?:  .*\n)+)`)
)

// listedInHelp returns a command with its flags and, recursively, its subcommands, in the form "kvnode status --json".
func listedInHelp(bin string, words ...string) []string {
	help := exec.Command(filepath.Join(bin, words[0]), slices.Concat(words[1:], []string{"--help"})...)
	text, _ := help.CombinedOutput() // some exit with 2
	command := strings.Join(words, " ")
	all := []string{command}
	for _, match := range flagsOfLine.FindAllStringSubmatch(string(text), -1) {
		for _, name := range match[1:] {
			if name != "" && name != "-h" && name != "--help" {
				all = append(all, command+" "+name)
			}
		}
	}
	if list := commandList.FindSubmatch(text); list != nil {
		for line := range strings.Lines(string(list[1])) {
			if name := strings.Fields(line)[0]; name != "help" && name != "completion" {
				all = append(all, listedInHelp(bin, append(words, name)...)...)
			}
		}
	}
	return all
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

// usages returns the commands and flags in shell code, in the form "kvnode status --json". It skips any that are
// not known.
func usages(code string, known []string) (all []string) {
	for _, match := range invocation.FindAllStringSubmatch(code, -1) {
		command, words := match[1], strings.Fields(match[2])
		for len(words) > 0 && !strings.HasPrefix(words[0], "-") && slices.Contains(known, command+" "+words[0]) {
			command, words = command+" "+words[0], words[1:]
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
