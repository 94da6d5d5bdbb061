//go:build !js && !wasip1

// Package found checks each finding as its maintainer would: natively, in a copy of the library, by the commands of
// its README.
package found

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/checkout"
	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/report"
)

var (
	tell    = flag.Bool("tell", false, "print each command, and what it has printed")
	own     = flag.Bool("own", false, "also run the library's own tests with the patch")
	systems = flag.String("systems", "", "also check the types of the changed packages for these `GOOS,GOOS`")
	wine    = flag.Bool("wine", false, "also run the library's own tests for Windows, with Wine 10")
)

// longestProgram is the most lines that a maintainer is asked to read.
const longestProgram = 60

func TestFindings(t *testing.T) {
	for _, name := range findings(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := report.Read(name)
			if err != nil {
				t.Fatal(err)
			}
			check(t, r)
		})
	}
}

// TestForm wants of each finding a report that can be printed, a short program, and a row in the README.
func TestForm(t *testing.T) {
	index, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range findings(t) {
		r, err := report.Read(name)
		if err == nil {
			_, err = r.Markdown()
		}
		if err != nil {
			t.Error(err)
		}
		program, _ := os.ReadFile(filepath.Join(name, report.Program)) // Markdown has read it
		if lines := strings.Count(string(program), "\n"); lines > longestProgram {
			t.Errorf("%s/%s has %d lines, want at most %d", name, report.Program, lines, longestProgram)
		}
		if patch, _ := os.ReadFile(filepath.Join(name, report.Patch)); strings.Contains(string(patch), "\r\ndiff --git") {
			t.Errorf("%s/%s has CRLF line ends, with which git apply refuses it", name, report.Patch)
		}
		if !strings.Contains(string(index), "\n| ["+name+"]("+name+"/README.md) |") {
			t.Errorf("README.md has no row for %s", name)
		}
	}
}

// findings names the folders with a patch.
func findings(t *testing.T) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join("*", report.Patch))
	if err != nil || len(names) == 0 {
		t.Fatalf("no findings: %v", err)
	}
	for i := range names {
		names[i] = filepath.Dir(names[i])
	}
	return names
}

func check(t *testing.T, r *report.Report) {
	say(t, "%s: %s\n", r.Module, r.Title)
	c := checkout.New(t, r.Module)
	for _, name := range r.Attachments {
		c.Add(t, filepath.Join(r.Dir, name))
	}
	changed := c.Changes(t, report.Patch)

	const onlyTests = " --include='*_test.go' --include='*testdata/*' " + report.Patch
	c.Must(t, "git apply"+onlyTests)
	newTest := withFlags(r.NewTest, "-v")
	red := c.Run(t, newTest)
	if red.Err == nil { // a test that looks for unsynced data passes if the kernel has just written it
		red = c.Run(t, newTest)
	}
	failed := verdicts(red.Stdout, "FAIL")
	var unchecked []string
	if len(failed) == 0 {
		// Many of the tests are for Linux only, and skip where its kernel cannot tell.
		skipped := len(verdicts(red.Stdout, "SKIP")) > 0 || runtime.GOOS != "linux"
		if !skipped || red.Err != nil || len(verdicts(red.Stdout, "PASS")) > 0 {
			t.Fatalf("without the change no test fails: %s\n%s", r.NewTest, red)
		}
		unchecked = append(unchecked, "the new test cannot tell on this machine:\n"+red.Stdout)
	}
	c.Must(t, "git apply --reverse"+onlyTests)

	for _, step := range r.Steps {
		if strings.Contains(step.Command, "sudo ") && noPowerCut() != "" {
			unchecked = append(unchecked, "not run, since a power cut needs Linux and root: "+step.Command+"\n"+noPowerCut())
			continue
		}
		follow(t, c, step)
	}

	green := c.Must(t, newTest)
	if left := except(failed, verdicts(green, "PASS")); len(left) > 0 {
		t.Fatalf("with the change %q do not pass:\n%s", left, green)
	}
	for _, name := range failed {
		say(t, "%s fails without the patch, and passes with it\n", name)
	}
	if *own {
		for _, command := range r.OwnTests {
			t.Logf("%d tests pass: %s", len(verdicts(c.Must(t, withFlags(command, "-v")), "PASS")), command)
		}
	}
	for system := range strings.FieldsFuncSeq(*systems, func(r rune) bool { return r == ',' }) {
		// One check of vet is enough to have the types checked, also those of the tests.
		c.Must(t, "go vet -atomic "+packages(changed), "GOOS="+system, "CGO_ENABLED=0")
	}
	if *wine {
		underWine(t, c, r, failed)
	}
	if len(unchecked) > 0 {
		t.Skip(strings.Join(slices.Compact(unchecked), "\n"))
	}
}

// noPowerCut says why this process cannot cut the power, and nothing if it can.
var noPowerCut = sync.OnceValue(func() string {
	said, err := exec.CommandContext(context.Background(), "sh", "powercut.sh", "0", "/bin/true").CombinedOutput()
	if err != nil {
		return fmt.Sprintf("%s(%v)", said, err)
	}
	return ""
})

// underWine wants the patch to break no test on Windows. Some fail without it, since Wine is not Windows.
func underWine(t *testing.T, c checkout.Checkout, r *report.Report, added []string) {
	t.Helper()
	run := func() (said string) {
		for _, command := range r.OwnTests {
			said += c.Run(t, withFlags(command, "-v -exec wine -timeout 3m"), "GOOS=windows", "CGO_ENABLED=0").String()
		}
		return said
	}
	with := run()
	t.Logf("under Wine %d tests pass, and %d fail", len(verdicts(with, "PASS")), len(verdicts(with, "FAIL")))
	if len(verdicts(with, "PASS")) > 0 && !strings.Contains(with, "\nFAIL") {
		return
	}
	c.Must(t, "git apply --reverse "+report.Patch)
	without := run()
	c.Must(t, "git apply "+report.Patch)
	if len(verdicts(without, "PASS")) == 0 {
		t.Skipf("no test runs under Wine, also without the change:\n%s", without)
	}
	// What passed without the patch has to pass with it, and the added tests must not fail. Each gets three tries.
	wanted := except(verdicts(without, "PASS"), verdicts(with, "PASS"))
	for _, name := range verdicts(with, "FAIL") {
		if slices.Contains(added, name) {
			wanted = append(wanted, name)
		}
	}
	for try := 1; try < 3 && len(wanted) > 0; try++ {
		wanted = except(wanted, verdicts(run(), "PASS"))
	}
	if len(wanted) > 0 {
		t.Errorf("under Wine the change breaks %q:\n%s", wanted, with)
	}
}

// withFlags adds flags to the go test in a command.
func withFlags(command, flags string) string {
	return strings.Replace(command, "go test", "go test "+flags, 1)
}

// except returns the names that are not among others.
func except(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// follow runs a step of the README, which has to print what the README says.
func follow(t *testing.T, c checkout.Checkout, step report.Step) {
	t.Helper()
	command := strings.ReplaceAll(step.Command, "sudo ", "")
	say(t, "$ %s\n", step.Command)
	if step.Output == "" {
		c.Must(t, command)
	} else if got := c.Run(t, command); got.Stdout != step.Output {
		t.Fatalf("$ %s\n%s\nbut the README says\n%s\nstandard error:\n%s", command, got.Stdout, step.Output, got.Stderr)
	}
	say(t, "%s", step.Output)
}

// say prints, if -tell asks for it.
func say(t *testing.T, format string, args ...any) {
	t.Helper()
	if *tell {
		fmt.Fprintf(t.Output(), format, args...)
	}
}

// verdicts names the tests that have ended with a verdict, by the output of go test -v.
func verdicts(output, verdict string) (names []string) {
	for _, line := range regexp.MustCompile(`(?m)^--- `+verdict+`: (\S+)`).FindAllStringSubmatch(output, -1) {
		names = append(names, line[1])
	}
	return names
}

// packages lists the packages of the Go files among files, for a command line.
func packages(files []string) string {
	var dirs []string
	for _, file := range files {
		if path.Ext(file) == ".go" {
			dirs = append(dirs, "./"+path.Dir(file))
		}
	}
	slices.Sort(dirs)
	return strings.Join(slices.Compact(dirs), " ")
}
