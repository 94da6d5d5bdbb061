//go:build !js && !wasip1

package program

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestMemoryIsFresh marks every page of a memory, and checks that the next process does not see the marks.
func TestMemoryIsFresh(t *testing.T) {
	begin := bytes.Repeat([]byte("begin"), 5000)
	i, err := newMemoryImage(bytes.Clone(begin))
	if err != nil {
		t.Fatal(err)
	}
	const size = 10 << 20 // more than is reset page by page
	before, again := i.newProcessMemory(), 0
	for range 5 {
		for memory := before.Reallocate(size); len(memory) > 0; memory = memory[4096:] {
			memory[0], memory[4095] = 'x', 'x'
		}
		before.Free()
		now := i.newProcessMemory()
		memory := now.Reallocate(size)
		if !bytes.Equal(memory[:len(begin)], begin) || bytes.IndexByte(memory, 'x') >= 0 {
			t.Fatal("a process sees what another one wrote")
		}
		if now == before {
			again++
		}
		before = now
	}
	before.Free()
	if again == 0 && runtime.GOOS == "linux" {
		t.Error("no memory was used again")
	}
}

// TestNothingIsLeft checks that later processes do not see the globals and heap of an earlier one.
func TestNothingIsLeft(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "one marks", restart: 8 * netsim.Second}), "one", "0 0", "0 0", "0 0")
}
