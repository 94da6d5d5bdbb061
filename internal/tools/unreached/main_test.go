package main

import (
	"io"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// module has the layout of the repository. Its simulator fails if it gets an argument.
var module = fstest.MapFS{
	"go.mod": {Data: []byte("module example.com/m\n\ngo 1.27\n")},
	"cmd/simulate/main.go": {Data: []byte(`package main
import ("os"; "example.com/m/core")
func main() { core.Step(0); os.Exit(len(os.Args) - 2) }
`)},
	"core/part/part.go": {Data: []byte("package part\nfunc Rare() int { return 1 }\n")},
	"core/step.go": {Data: []byte(`package core
import "example.com/m/core/part"
func Step(n int) int {
	if n == 1 {
		return part.Rare()
	}
	if n > 1 {
		if n == 2 {
			n++
		}
		return n
	}
	return 0
}
func Check() error { return nil }
`)},
}

func TestReport(t *testing.T) {
	tier.Long(t)
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", module); err != nil {
		t.Fatal(err)
	}
	const want = `The sweep reached 37.5 % of the core: 3 of 8 statements.

core/step.go: 4 of 7 statements not reached
     3  lines 8-11       Step
     1  lines 5-6        Step

core/part/part.go: 1 of 1 statement not reached
     1  lines 2-2        Rare
`
	for _, args := range [][]string{nil, {"fail"}} {
		var report strings.Builder
		err := run(t.Context(), args, &report, io.Discard)
		if (err != nil) != (args != nil) {
			t.Errorf("arguments %q: got the error %v", args, err)
		}
		if report.String() != want {
			t.Errorf("arguments %q: got\n%s\nwant\n%s", args, &report, want)
		}
	}
}
