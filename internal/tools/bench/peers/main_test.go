package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestMain lets the test binary stand in for the command, and for the servers that it starts.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		main()
	}
	os.Exit(m.Run())
}

// TestBenchmarks runs each benchmark that has a peer just long enough to get a result, which the benchmark verifies.
func TestBenchmarks(t *testing.T) {
	const (
		figure = ` \d[^|]*\|`
		brief  = " -rounds 1 -turn 20ms"
		table  = "table -base= -keys 20 -scale 0.001" + brief
	)
	kvnode := filepath.Join(t.TempDir(), "kvnode")
	if output, err := exec.Command("go", "-C", "../../../..", "build", "-o", kvnode, "./cmd/kvnode").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for name, test := range map[string]struct {
		command, line string
		lines         int
		slow          bool
	}{
		"ycsb":    {"ycsb -scale 0.0002 -picture curve.svg" + brief, `\| [ABCF] \| requests per second \|(` + figure + `){6}`, 4, false},
		"table":   {table + " counter watch watch-clients watch-keys", "\\| `.*` \\|[^|]*\\|(" + figure + `){2}`, 4, false},
		"rows":    {table + " get durable linearizable command conditional add", "\\| `.*` \\|[^|]*\\|(" + figure + `){2}`, 6, true},
		"replace": {table + " replace", "\\| `replace` \\|[^|]*\\|(" + figure + `){2}`, 1, true},
		"lease":   {"lease -for 1s", `etcd 3\..*: turns`, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			if test.slow {
				tier.Full(t)
			}
			t.Parallel()
			self, err := os.Executable()
			if err != nil {
				t.Fatal(err)
			}
			args := strings.Fields(strings.Replace(test.command, "curve.svg", filepath.Join(t.TempDir(), "curve.svg"), 1))
			output, err := exec.Command(self, append(args, "-kvnode", kvnode)...).CombinedOutput()
			if found := regexp.MustCompile("(?m)^"+test.line).FindAll(output, -1); err != nil || len(found) < test.lines {
				t.Errorf("error %v, and %d of %d lines match %s:\n%s", err, len(found), test.lines, test.line, output)
			}
		})
	}
}
