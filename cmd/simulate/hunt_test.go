package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

// TestHunt checks that every scenario runs, and that a failure leaves a capsule that can be replayed. The seeds are
// random, so the verdict on the unmodified store is ignored.
func TestHunt(t *testing.T) {
	tier.Long(t)
	stdout, stderr, code := startIn(t, t.TempDir(), binary, "hunt", "--verbose", "--for", "1s")
	if code == command.ExitUsage {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	expect(t, stdout, `^scenario +seeds +failed +undecided +in (\d+m)?\d+s$`, `^standard +[1-9][\d,]* +\d`, `^membership +[1-9][\d,]* +\d`,
		`^swarm +[1-9][\d,]* +\d`, `^  pairs +\d+ of`)

	dir := t.TempDir()
	stdout, _, code = startIn(t, dir, crashing, "hunt", "--for", "300ms")
	if code != command.ExitViolated {
		t.Errorf("exit code %d with a planted panic\n%s", code, stdout)
	}
	name := regexp.MustCompile(`seed-\d+\.capsule`).FindString(stdout)
	if _, err := os.Stat(filepath.Join(dir, name)); name == "" || err != nil {
		t.Fatalf("capsule %q: %v\n%s", name, err, stdout)
	}
	if stdout, _, code = startIn(t, dir, crashing, "replay", name); code != command.ExitHolds {
		t.Errorf("replay has exit code %d:\n%s", code, stdout)
	}
	for _, args := range [][]string{{"hunt", "--for", "0s"}, {"hunt", "--for", "soon"}, {"hunt", "5m"}, {"hunt", "--workers", "0"}} {
		if _, stderr, code := start(t, binary, args...); code != command.ExitUsage {
			t.Errorf("%v: exit code %d, %s", args, code, stderr)
		}
	}
}
