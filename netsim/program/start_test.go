//go:build !js && !wasip1

package program

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim"
)

// BenchmarkFirstStart measures the first start of an uncached program after another one from its module has run: go
// build, machine code generation, and a run with some requests. The program has one extra function, which shifts the
// other functions and the data.
func BenchmarkFirstStart(b *testing.B) {
	s := testWorld{nodes: "server count, a ask, b ask", end: netsim.Second}
	runTester(b, s)
	added, err := filepath.Abs("testdata/tester/added.go")
	if err != nil {
		b.Fatal(err)
	}
	source, overlay := filepath.Join(b.TempDir(), "added.go"), filepath.Join(b.TempDir(), "overlay.json")
	list, _ := json.Marshal(map[string]any{"Replace": map[string]string{added: source}})
	for b.Loop() {
		text := fmt.Appendf(nil, "package main\n\nfunc init() { println(\"added\", %d) }\n", rand.Int64()) // changes the code, not the data
		if os.WriteFile(source, text, 0o600) != nil || os.WriteFile(overlay, list, 0o600) != nil {
			b.Fatal("the overlay cannot be written")
		}
		wasm, err := wasmbuild.Program(context.Background(), "./testdata/tester", "-overlay", overlay)
		if err != nil {
			b.Fatal(err)
		}
		p, err := New(wasm)
		if err != nil {
			b.Fatal(err)
		}
		if r := runProgram(b, p, s); r.err != nil || len(r.printed("a")) < 5 {
			b.Fatal(r.err, r.printed("a"))
		}
	}
}
