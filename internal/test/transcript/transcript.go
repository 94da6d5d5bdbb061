// Package transcript runs the commands in the console blocks of a Markdown page, and compares their output with the
// page. A command follows "$ ", and must exit with 0 unless it ends in a comment such as "# exit code 1". The lines
// after it are its output, in which "…" stands for any text. If a block shows no output, any is accepted.
package transcript

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// Command is a line for the shell, with its documented result.
type Command struct {
	Section  string // the last heading before it, without "#"
	Line     string
	Output   string
	ExitCode int
}

var exitComment = regexp.MustCompile(`# exit code (\d+)$`)

// Read returns the commands of a page.
func Read(t *testing.T, page string) (commands []Command) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	section, fence := "", "" // fence is the line that opened the current block
	for line := range strings.Lines(string(text)) {
		switch trimmed := strings.TrimSpace(line); {
		case fence == "" && strings.HasPrefix(line, "```"):
			fence = trimmed
		case trimmed == "```":
			fence = ""
		case fence == "" && strings.HasPrefix(line, "#"):
			section = strings.TrimLeft(trimmed, "# ")
		case fence != "```console":
		case strings.HasPrefix(line, "$ "):
			c := Command{Section: section, Line: trimmed[len("$ "):]}
			if match := exitComment.FindStringSubmatch(trimmed); match != nil {
				c.ExitCode, _ = strconv.Atoi(match[1]) // it has only digits
			}
			commands = append(commands, c)
		case len(commands) == 0:
			t.Fatalf("%s: a console block begins without a command", page)
		default:
			commands[len(commands)-1].Output += line
		}
	}
	return commands
}

// Run runs commands in one shell, so that they share its variables. It adds env to the environment.
func Run(t *testing.T, commands []Command, dir string, env ...string) {
	t.Helper()
	if len(commands) == 0 {
		t.Fatal("no commands")
	}
	var script strings.Builder
	for _, c := range commands { // two zero bytes enclose each exit code
		fmt.Fprintf(&script, "%s\nprintf '\\0%%d\\0' $?\n", c.Line)
	}
	shell := exec.CommandContext(t.Context(), "bash", "-c", script.String())
	shell.Dir, shell.Env = dir, append(os.Environ(), env...)
	text, err := shell.CombinedOutput()
	results := strings.Split(string(text), "\x00")
	if err != nil || len(results) != 2*len(commands)+1 {
		t.Fatalf("the shell failed: %v\n%s", err, text)
	}
	for i, c := range commands {
		if output, code := results[2*i], results[2*i+1]; code != strconv.Itoa(c.ExitCode) || !c.matches(output) {
			t.Errorf("$ %s\nexits with %s and prints\n%s\nbut the page shows the exit code %d and\n%s", c.Line, code, output, c.ExitCode, c.Output)
		}
	}
}

func (c *Command) matches(output string) bool {
	pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSpace(c.Output)), "…", ".*")
	return pattern == "" || regexp.MustCompile(`(?s)^`+pattern+`$`).MatchString(strings.TrimSpace(output))
}
