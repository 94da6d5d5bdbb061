//go:build !js && !wasip1

package rewrite

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
)

// The behavior of rewritten code is tested in package program, where TestAsOnLinux compares it with native code.

func linux(t *testing.T) ([]byte, *Module) {
	t.Helper()
	tier.Long(t)
	wasm, err := wasmbuild.Program(t.Context(), "../../testdata/linux")
	if err != nil {
		t.Fatal(err)
	}
	m, err := Parse(wasm)
	if err != nil {
		t.Fatal(err)
	}
	return wasm, m
}

// TestFewFunctionsKeepTheirShape detects a Go release whose code would still run correctly, but without being
// optimized.
func TestFewFunctionsKeepTheirShape(t *testing.T) {
	_, m := linux(t)
	var kept []string
	for f := range m.functions {
		if d := &m.functions[f]; d.kind == goType && !strings.HasPrefix(string(d.name), "runtime.call") {
			code := decodeFunction(d.body)
			if g := m.splitIntoSegments(code); g == nil || m.translateSegments(code, g) == nil {
				kept = append(kept, string(d.name))
			}
		}
	}
	if len(kept) > 12 || !slices.Contains(kept, "runtime.systemstack") || !slices.Contains(kept, "main.large") {
		t.Errorf("%d functions keep their shape: %v", len(kept), kept[:min(len(kept), 30)])
	}
}

// TestRepetitionsCount checks that loops and recursion consume fuel, and that other code does not.
func TestRepetitionsCount(t *testing.T) {
	_, m := linux(t)
	for name, least := range map[string]int{"main.deep": 1, "main.nested": 3, "main.large": 1, "runtime.memmove": 0} {
		for f := range m.functions {
			if string(m.functions[f].name) != name {
				continue
			}
			counts := 0
			for _, i := range m.optimizeFunction(f).code {
				if i == (instruction{opGlobalSet, m.fuelGlobalIndex()}) {
					counts++
				}
			}
			if counts < least || least == 0 && counts > 0 {
				t.Errorf("%s counts in %d places, want %d", name, counts, least)
			}
			name = ""
		}
		if name != "" {
			t.Errorf("there is no function %s", name)
		}
	}
}

func TestDamagedModule(t *testing.T) {
	wasm, m := linux(t)
	for _, length := range []int{0, 8, 200, len(wasm) / 2} {
		if _, err := Parse(wasm[:length]); !errors.Is(err, ErrModule) {
			t.Errorf("the first %d bytes: %v", length, err)
		}
	}
	last := len(m.functions) - 1
	m.functions[last].body = []byte{0, 0xfe, 0x0b}
	if _, err := m.EncodeSingleFunctionModule(last); !errors.Is(err, ErrModule) {
		t.Errorf("a part with an unknown instruction: %v", err)
	}
	if _, _, err := m.EncodeCoreModule(func(f int) bool { return f == last }); !errors.Is(err, ErrModule) {
		t.Errorf("a core with an unknown instruction: %v", err)
	}
	for _, slot := range []int{0, m.firstSlot + len(m.functions)} {
		if f, err := m.FunctionAtTableSlot(uint32(slot)); err == nil {
			t.Errorf("slot %d has the function %d", slot, f)
		}
	}
}
