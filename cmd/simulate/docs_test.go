package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

// TestDocumentedCommands runs the commands of docs/simulator/find-a-bug.md in order, in one directory. A trailing comment gives
// the exit code unless it is 0.
func TestDocumentedCommands(t *testing.T) {
	tier.Long(t)
	text, err := os.ReadFile("../../docs/simulator/find-a-bug.md")
	if err != nil {
		t.Fatal(err)
	}
	capsules, err := filepath.Abs("planted/testdata")
	if err != nil {
		t.Fatal(err)
	}
	dir, ran := t.TempDir(), 0
	for line := range strings.SplitSeq(string(text), "\n") {
		line, ok := strings.CutPrefix(line, "$ simulate ")
		if !ok {
			continue
		}
		ran++
		line, comment, _ := strings.Cut(line, "#")
		want := command.ExitHolds
		if strings.TrimSpace(comment) == "exit code 1" {
			want = command.ExitViolated
		} else if comment != "" {
			t.Errorf("%q is not understood", comment)
		}
		args := strings.Fields(strings.ReplaceAll(line, "CAPSULES", capsules))
		stdout, stderr, code := startIn(t, dir, binary, args...)
		if code != want {
			t.Errorf("simulate %s: exit code %d, want %d\n%s%s", line, code, want, stdout, stderr)
		}
		if args[0] == "shrink" {
			expect(t, stdout, `same violation$`, `← violates linearizability$`)
		}
	}
	if ran < 8 {
		t.Errorf("%d commands were found", ran)
	}
}

// TestDocumentedCapsule parses the example capsule in docs/simulator/reference.md.
func TestDocumentedCapsule(t *testing.T) {
	text, err := os.ReadFile("../../docs/simulator/reference.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(text), "```\ncapsule 1")
	body, _, _ := strings.Cut(rest, "```")
	capsule, err := kvsim.ParseCapsule("capsule 1" + body)
	if err != nil || !found || len(capsule.Operations) != 3 || len(capsule.Faults) != 1 {
		t.Errorf("%v\n%+v", err, capsule)
	}
}
