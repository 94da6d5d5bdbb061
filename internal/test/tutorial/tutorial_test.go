package tutorial

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/test/transcript"
)

func TestPages(t *testing.T) {
	tier.Long(t)
	for _, page := range []struct {
		name         string
		runs, failed int
	}{{"simulator/programs", 3, 2}, {"checker/manual", 3, 2}, {"try/tests", 2, 1}} {
		t.Run(page.name, func(t *testing.T) { Follow(t, "../../../docs/"+page.name+".md", page.runs, page.failed) })
	}
}

// TestHowTo saves the files of the simulator's how-tos in an empty module, and runs their commands.
func TestHowTo(t *testing.T) {
	tier.Long(t)
	const page = "../../../docs/simulator/how-to.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	dir := newModule(t)
	for _, block := range fence.FindAllStringSubmatch(string(text), -1) {
		if file, body := block[2], block[4]; file != "" {
			write(t, filepath.Join(dir, file), body)
		}
	}
	commands := slices.Concat(transcript.Read(t, page), transcript.Read(t, "../../../docs/packages.md"))
	if _, err := exec.LookPath("node"); err != nil {
		t.Log("Node is not installed, so the WebAssembly command does not run")
		commands = slices.DeleteFunc(commands, func(c transcript.Command) bool { return strings.Contains(c.Line, "GOARCH=wasm") })
	}
	for i := range commands {
		if c := &commands[i]; strings.Contains(c.Line, "go test") {
			c.Line, c.Output = c.Line+" -v", "…--- PASS: …" // the pattern must match a test
		}
	}
	transcript.Run(t, commands, dir, "NETSIM_SEED=", "NETSIM_SEEDS=", "NETSIM_FOR=")
}
