//go:build unix

package compat

import (
	"context"
	"flag"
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

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

var only = flag.String("release", "", "with -write, record only the results of this `release`")

// TestCommands runs the sessions in testdata/commands, and compares their results with each release's.
func TestCommands(t *testing.T) {
	for _, s := range sessions(t) {
		t.Run(strings.TrimSuffix(filepath.Base(s.path), ".txt"), func(t *testing.T) {
			port, _ := strconv.Atoi(ports.Of(ports.For(t, portsPerSession)[0])) // it consists of digits
			if *write {
				s.record(t, port)
				return
			}
			bin := programs(t, "")
			t.Parallel()
			for l, o := range s.run(t, release.Current, bin, today, port) {
				if differences := l.compare(o.result); differences != nil {
					t.Errorf("%s\n%s\n%s", l.command, strings.Join(differences, "\n"), o.output)
				}
			}
		})
	}
}

// record runs the session with the programs of each release, or only with those of -release, and saves the results.
func (s *session) record(t *testing.T, port int) {
	releases := release.Earlier()
	if *only != "" {
		releases = slices.DeleteFunc(releases, func(r release.Release) bool { return r.Number.String() != *only })
	}
	if len(releases) == 0 {
		t.Fatalf("-release %s names no earlier release", *only)
	}
	for _, r := range releases {
		for _, l := range s.lines {
			delete(l.results, r.Number)
		}
		for l, o := range s.run(t, r.Number, programs(t, r.Commit), tree(t, r.Commit), port) {
			l.results[r.Number] = o.result
			t.Logf("%v: %s\n%s", r.Number, l.command, o.output)
		}
	}
	s.save(t)
}

// compare describes how the result of this tree differs from the recorded results.
func (l *line) compare(got result) (differences []string) {
	var stale []string
	compared := result{}
	for _, r := range release.Earlier() {
		switch want, ok := l.results[r.Number]; {
		case r.Number < l.since:
		case !ok:
			return []string{fmt.Sprintf("the result of %v is missing; run go test -write", r.Number)}
		case slices.Contains(l.excepted, r.Number):
			if got.satisfies(want) {
				stale = append(stale, fmt.Sprintf("the exception for %v is unnecessary", r.Number))
			}
		default:
			if !got.satisfies(want) {
				differences = append(differences, fmt.Sprintf("got %v, but %v gave %v", got, r.Number, want))
			}
			for path, value := range want {
				compared[path] = value
			}
		}
	}
	for _, path := range append([]string{"exit"}, l.fields...) {
		if _, ok := compared[path]; !ok {
			differences = append(differences, fmt.Sprintf("%s is compared with no release", path))
		}
	}
	if differences == nil {
		return stale
	}
	return differences
}

// An outcome is the result of a command, and the end of its output.
type outcome struct {
	result result
	output string
}

// run runs the lines that apply to a release with the programs in bin, and yields the outcomes of the checked ones.
func (s *session) run(t *testing.T, number release.Number, bin, source string, port int) iter.Seq2[*line, outcome] {
	t.Helper()
	dir, outputs := t.TempDir(), t.TempDir()
	for _, f := range s.files {
		path := filepath.Join(dir, f.Name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, f.Data, 0o600))
	}
	lines := slices.DeleteFunc(slices.Clone(s.lines), func(l *line) bool { return l.command == "" || l.since > number })
	script := `. "$PRELUDE"` + "\n"
	for i, l := range lines {
		script += fmt.Sprintf("{ %s\n} >\"$OUT/%d.out\" 2>\"$OUT/%[2]d.err\"; code=$?; echo -n $code >\"$OUT/%[2]d.code\"\n", l.command, i)
		if !l.checked {
			script += "[ $code = 0 ] || exit\n"
		}
	}
	env := []string{
		"PATH=" + bin + string(filepath.ListSeparator) + os.Getenv("PATH"), "OUT=" + outputs,
		"SOURCE=" + absolute(t, source), "PRELUDE=" + absolute(t, "testdata/commands/prelude.sh"), "no_proxy=*",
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
				t.Fatalf("%v: the session ended at %s (%s)\n%s", number, l.command, ending, output)
			}
			if l.checked && !yield(l, outcome{l.resultOf(code, read(".out")), output}) {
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

// TestCompare checks that a changed result is reported, unless it is an added field or a listed exception.
func TestCompare(t *testing.T) {
	const output = `{"items":[{"n":1},{"n":2}],"new":true}`
	for _, test := range []struct {
		code          int
		results, want string
	}{
		{0, `0.4.0 0.5.0: {"exit":0,"items.*.n":[1,2]}`, ""},
		{0, `0.4.0: {"exit":0}|0.5.0: {"exit":0,"items.*.n":[1,2]}`, ""},
		{3, `0.4.0 0.5.0: {"exit":0,"items.*.n":[1,2]}`, "but 0.4.0 gave"},
		{0, `0.4.0 0.5.0: {"exit":0,"items.*.n":[2,1]}`, "but 0.4.0 gave"},
		{0, `0.4.0 0.5.0: {"exit":0,"items.*.n":[1,2],"gone":null}`, "but 0.4.0 gave"},
		{0, `0.4.0: {"exit":1}|0.5.0: {"exit":0,"items.*.n":[1,2]}|except 0.4.0: wrong`, ""},
		{0, `0.4.0 0.5.0: {"exit":0,"items.*.n":[1,2]}|except 0.4.0: wrong`, "unnecessary"},
		{0, `0.4.0 0.5.0: {"exit":0}`, "compared with no release"},
		{0, `0.4.0: {"exit":0,"items.*.n":[1,2]}`, "0.5.0 is missing"},
	} {
		l := &line{checked: true, fields: []string{"items.*.n"}, since: release.V040, results: map[release.Number]result{}}
		for text := range strings.SplitSeq(test.results, "|") {
			if !l.addResult("\t" + text) {
				t.Fatalf("%q is rejected", text)
			}
		}
		for _, r := range release.Earlier() {
			if r.Number > release.V050 {
				l.results[r.Number] = l.results[release.V050]
			}
		}
		got := strings.Join(l.compare(l.resultOf(test.code, output)), "\n")
		if !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("exit code %d against %s: got %q, want %q", test.code, test.results, got, test.want)
		}
	}
}
