package judgecmd

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// TestScripts runs the scripts in testdata, each in its own directory. With -rewrite it updates their expected
// output. The commands are:
//
//	file NAME   writes the text below it into a file; with "unended" without its last line end
//	run         runs the lines below it: "judge ARGUMENTS", also with "< FILE", "cat FILE", and "ls"
func TestScripts(t *testing.T) {
	dir, err := filepath.Abs("testdata")
	if err != nil {
		t.Fatal(err)
	}
	datadriven.Walk(t, dir, func(t *testing.T, path string) {
		t.Chdir(t.TempDir())
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "file" {
				write(t, d.CmdArgs[0].Key, d.Input+map[bool]string{false: "\n"}[d.HasArg("unended")])
				return ""
			}
			var b strings.Builder
			for line := range strings.SplitSeq(d.Input, "\n") {
				if strings.Contains(d.Input, "\n") {
					b.WriteString("$ " + line + "\n")
				}
				b.WriteString(perform(t, line))
			}
			return b.String()
		})
	})
}

func perform(t *testing.T, line string) string {
	t.Helper()
	line, redirected, _ := strings.Cut(line, " < ")
	args := strings.Fields(line)
	switch args[0] {
	case "cat":
		return read(t, args[1])
	case "ls":
		return strings.Join(files(t), " ") + "\n"
	}
	stdout, stderr, code := run(t.Context(), t, redirected, args[1:]...)
	for complaint := range strings.Lines(stderr) {
		if !strings.HasPrefix(complaint, "Run 'judge") {
			stdout += "! " + complaint
		}
	}
	return fmt.Sprintf("%sexit code %d\n", stdout, code)
}

// run runs the program, with a file as its standard input unless that is "".
func run(ctx context.Context, t *testing.T, input string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	if input == "" {
		input = os.DevNull
	}
	stdin, err := os.Open(input)
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	var out, complaints strings.Builder
	code = Run(ctx, "judge 1.2.3\n", args, stdin, &out, &complaints)
	return out.String(), complaints.String(), code
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// files lists everything below the working directory, including hidden files.
func files(t *testing.T) (all []string) {
	t.Helper()
	if err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		all = append(all, filepath.ToSlash(path))
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return all[1:]
}
