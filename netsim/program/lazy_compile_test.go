//go:build !js && !wasip1

package program

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim"
)

// TestAnyCoreGivesTheSameRun checks that a run is the same with an empty core, while the core is recompiled, after
// other runs, and with the core that the next program builds from the list of needed functions.
func TestAnyCoreGivesTheSameRun(t *testing.T) {
	s := testWorld{seed: 7, nodes: "server count, a ask", faults: "at 300ms for 200ms crash server", end: netsim.Second}
	want := runTester(t, s)
	wasm, err := wasmbuild.Program(t.Context(), "./testdata/tester")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "needed")
	load := func() *Program {
		m, err := newCompiledModule(wasm, readCalledFunctions(file))
		if err != nil {
			t.Fatal(err)
		}
		return &Program{module: m}
	}
	loads := func(p *Program) int64 { // parts loaded in one run
		before := p.module.loadsUntilRecompile.Load()
		if got := runProgram(t, p, s); got.digest != want.digest || !slices.Equal(got.trace, want.trace) {
			t.Errorf("the digest is %x, want %x; %v", got.digest, want.digest, got.err)
		}
		return before - p.module.loadsUntilRecompile.Load()
	}

	p := load()
	p.module.loadsUntilRecompile.Store(1 << 40)
	if n := loads(p); n < 1000 {
		t.Errorf("processes with an empty core load %d parts", n)
	}
	p.module.loadsUntilRecompile.Store(100) // runs out while other processes are running
	var runs sync.WaitGroup
	for range 3 {
		runs.Go(func() {
			runProgram(t, p, testWorld{nodes: "one order"})
			loads(p)
		})
	}
	runs.Wait()
	loads(p)
	if n := loads(p); n != 0 {
		t.Errorf("after the core is renewed, a run loads %d parts", n)
	}

	next := load()
	if n := loads(next); n != 0 {
		t.Errorf("the next program loads %d parts", n)
	}
	if core, all := int(next.module.loadsUntilRecompile.Load()/compileCostInLoads), next.module.source.NumFunctions(); core > all/3 {
		t.Errorf("the core has %d of %d functions", core, all)
	}
}

// TestDeepRecursion recurses deeper than wazero's stack allows. Calls through parts need twice as much stack.
func TestDeepRecursion(t *testing.T) {
	tier.Long(t)
	wasm, err := wasmbuild.Program(t.Context(), "./testdata/recursion")
	if err != nil {
		t.Fatal(err)
	}
	m, err := newCompiledModule(wasm, readCalledFunctions(""))
	if err != nil {
		t.Fatal(err)
	}
	m.loadsUntilRecompile.Store(1 << 40)
	p := &Program{module: m}
	wantOutput(t, runProgram(t, p, testWorld{nodes: "one 4000000"}), "one", "4000000")
	first := runProgram(t, p, testWorld{nodes: "one -1"})
	if err := m.recompileCoreModule(); err != nil {
		t.Fatal(err)
	}
	second := runProgram(t, p, testWorld{nodes: "one -1"})
	if first.err == nil || !strings.Contains(first.err.Error(), "stack overflow: probably infinite recursion") || first.digest != second.digest {
		t.Errorf("without an end: %v; the digests are %x and %x", first.err, first.digest, second.digest)
	}
}

func TestNeededFileIsReset(t *testing.T) {
	for name, size := range map[string]int{"torn": 12, "too large": maxCalledFunctionsFileSize + 8} {
		file := filepath.Join(t.TempDir(), "needed")
		if err := os.WriteFile(file, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		readCalledFunctions(file).add(5)
		if n := readCalledFunctions(file); n.has(0) || !n.has(5) {
			t.Errorf("%s: the file has %v", name, n.keys)
		}
	}
	n := readCalledFunctions("")
	if n.add(5); !n.has(5) {
		t.Error("without a file nothing is remembered")
	}
}
