package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestFlags checks that every command, flag and environment variable in a release's help text still exists:
// either the help lists it, or it lists the current name and the released one works as a hidden alias. The releases'
// lists are stored in testdata, because they never change and take minutes to build.
func TestFlags(t *testing.T) {
	bin := programs(t, "")
	now := understood(t, bin)
	for name, commit := range releases() {
		file := filepath.Join("testdata", name+".txt")
		if _, err := os.Stat(file); *write && err != nil {
			if err := os.WriteFile(file, []byte(strings.Join(understood(t, programs(t, commit)), "\n")+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		then, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(then)) {
			switch line = strings.TrimSpace(line); {
			case slices.Contains(now, line):
			case !slices.Contains(now, currentName(line)):
				t.Errorf("since %s: %s is gone", name, line)
			default:
				if err := checkAlias(t, bin, line); err != nil {
					t.Errorf("since %s: %s no longer works: %v", name, line, err)
				}
			}
		}
	}
}

// understood lists the commands, flags and variables of the programs in bin, in the form "kvnode status --json".
func understood(t *testing.T, bin string) (all []string) {
	t.Helper()
	files, err := os.ReadDir(bin)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range files {
		all = append(all, helped(bin, p.Name())...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

var (
	flagsOfLine = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--?[a-z][\w-]*)(?:.*\[([A-Z_]+)\]$)?`)
	commandList = regexp.MustCompile(`Available Commands:\n((?:  .*\n)+)`)
)

// helped lists the flags and variables in the help text of a command, and recursively of its subcommands.
func helped(bin string, words ...string) []string {
	text, _ := exec.Command(filepath.Join(bin, words[0]), slices.Concat(words[1:], []string{"--help"})...).CombinedOutput() // some exit with 2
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
				all = append(all, helped(bin, append(words, name)...)...)
			}
		}
	}
	return all
}
