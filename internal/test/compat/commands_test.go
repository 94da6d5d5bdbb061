//go:build unix

package compat

import (
	"context"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// TestCommands runs the sessions in testdata/commands, and compares their results with the recorded ones.
func TestCommands(t *testing.T) {
	for _, s := range sessions(t) {
		t.Run(strings.TrimSuffix(filepath.Base(s.path), ".txt"), func(t *testing.T) {
			bin := programs(t)
			t.Parallel()
			port, _ := strconv.Atoi(ports.Of(ports.For(t, portsPerSession)[0])) // it consists of digits
			for l, o := range s.run(t, bin, port) {
				if *write {
					l.want = o.result
				}
				if o.result != l.want {
					t.Errorf("%s\ngot  %s\nwant %s\n%s", l.command, o.result, l.want, o.output)
				}
			}
			if *write {
				s.save(t)
			}
		})
	}
}

// An outcome is the result of a command, and the end of its output.
type outcome struct {
	result string
	output string
}

// run runs the session with the programs in bin, and yields the outcomes of the checked ones.
func (s *session) run(t *testing.T, bin string, port int) iter.Seq2[*line, outcome] {
	t.Helper()
	dir, outputs := t.TempDir(), t.TempDir()
	for _, f := range s.files {
		path := filepath.Join(dir, f.Name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, f.Data, 0o600))
	}
	lines := slices.DeleteFunc(slices.Clone(s.lines), func(l *line) bool { return l.command == "" })
	script := `. "$PRELUDE"` + "\n"
	for i, l := range lines {
		script += fmt.Sprintf("{ %s\n} >\"$OUT/%d.out\" 2>\"$OUT/%[2]d.err\"; code=$?; echo -n $code >\"$OUT/%[2]d.code\"\n", l.command, i)
		if !l.checked {
			script += "[ $code = 0 ] || exit\n"
		}
	}
	env := []string{
		"PATH=" + bin + string(filepath.ListSeparator) + os.Getenv("PATH"), "OUT=" + outputs,
		"PRELUDE=" + absolute(t, "testdata/commands/prelude.sh"), "no_proxy=*",
	}
	for i := range portsPerSession {
		env = append(env, fmt.Sprintf("P%d=%d", i+1, port+i), fmt.Sprintf("A%d=127.0.0.1:%d", i+1, port+i))
	}
	ending := runShell(t, dir, script, env)

	return func(yield func(*line, outcome) bool) {
		for i, l := range lines {
			read := func(extension string) string {
				text, _ := os.ReadFile(filepath.Join(outputs, fmt.Sprint(i, extension))) // absent if the line did not run
				return string(text)
			}
			output := lastBytes(read(".out")) + lastBytes(read(".err"))
			code, err := strconv.Atoi(read(".code"))
			if err != nil || code != 0 && !l.checked {
				t.Fatalf("the session ended at %s (%s)\n%s", l.command, ending, output)
			}
			if l.checked && !yield(l, outcome{l.resultOf(code, read(".out")).String(), output}) {
				return
			}
		}
	}
}

// runShell runs a script, kills the programs that it leaves, and describes how it ended.
func runShell(t *testing.T, dir, script string, env []string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute) // try may have to compile the standard library
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", script)
	shell.Dir, shell.Env, shell.SysProcAttr = dir, append(os.Environ(), env...), &syscall.SysProcAttr{Setpgid: true}
	shell.WaitDelay = time.Second
	text, err := shell.CombinedOutput()
	if shell.Process == nil {
		t.Fatal(err)
	}
	_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // the group may be empty
	return strings.TrimSpace(fmt.Sprintf("%v %s", shell.ProcessState, text))
}

func lastBytes(text string) string { return text[max(0, len(text)-1500):] }

const portsPerSession = 9
