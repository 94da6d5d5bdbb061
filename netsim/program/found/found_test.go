//go:build !js && !wasip1

// Package found checks that the program of each finding shows its bug without the simulator.
package found

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// example matches the console block of a README. Its groups are the command and the expected output.
var example = regexp.MustCompile("(?s)```console\n\\$ ([^\n]+)\n(.+?)```")

// TestFindings runs the command in the README of each finding, and compares its output with the README.
func TestFindings(t *testing.T) {
	programs, err := filepath.Glob("*/main.go")
	if err != nil || len(programs) == 0 {
		t.Fatalf("no findings in the working directory: %v", err)
	}
	for _, program := range programs {
		name := filepath.Dir(program)
		t.Run(name, func(t *testing.T) {
			command, want := readExample(t, name)
			skipIfUnsupported(t, name, command)
			got, err := run(t, strings.ReplaceAll(command, "sudo ", ""))
			if err != nil {
				t.Fatalf("$ %s\n%s%v", command, got, err)
			}
			if got != want {
				t.Fatalf("$ %s\n%s\nwant, as in %s/README.md:\n%s", command, got, name, want)
			}
			t.Logf("$ %s\n%s", command, got)
		})
	}
}

func readExample(t *testing.T, name string) (command, output string) {
	t.Helper()
	readme, err := os.ReadFile(filepath.Join(name, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	match := example.FindStringSubmatch(string(readme))
	if match == nil {
		t.Fatalf("%s/README.md has no console block with a command and its output", name)
	}
	return match[1], match[2]
}

// skipIfUnsupported skips the test if this machine lacks something that the finding needs.
func skipIfUnsupported(t *testing.T, name, command string) {
	t.Helper()
	switch {
	case strings.Contains(command, "powercut.sh"):
		if _, err := run(t, "sh powercut.sh 0 /bin/true"); err != nil {
			t.Skipf("a power cut needs Linux, root and a loop device: %v", err)
		}
	case strings.Contains(command, "postgres.sh"):
		if _, err := exec.LookPath("createdb"); err != nil {
			t.Skipf("PostgreSQL is not installed: %v", err)
		}
	case name == "wazero" && runtime.GOARCH != "amd64":
		t.Skip("the bug is in the compiler for amd64")
	}
}

// run runs a shell command and returns its standard output. An error includes the standard error.
func run(t *testing.T, command string) (string, error) {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w\n%s", err, &stderr)
	}
	return string(stdout), err
}
