package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// coin is a node that reports the probe "coin.bad" for some seeds.
type coin struct{ random uint64 }

func (c *coin) Start(_ netsim.Clock, out *netsim.Outbox[int]) {
	out.Probe("coin.thrown")
	if c.random%16 == 0 {
		out.Probe("coin.bad")
	}
}
func (c *coin) Wake(netsim.Clock, *netsim.Outbox[int])                        {}
func (c *coin) Receive(netsim.Clock, netsim.NodeID, int, *netsim.Outbox[int]) {}

// run runs the command line on the coin system. If bad is true, "coin.bad" is a failure.
func run(t *testing.T, bad bool, args ...string) (stdout string, code int) {
	t.Helper()
	return runContext(t.Context(), t, bad, args...)
}

func runContext(ctx context.Context, t *testing.T, bad bool, args ...string) (stdout string, code int) {
	t.Helper()
	system, err := lab.New(lab.Plan[int]{
		Name:  "coin",
		Nodes: lab.Nodes("n", 1, func(b netsim.Boot[int]) *coin { return &coin{b.Random} }),
		Eventually: func(w *netsim.World[int]) error {
			if bad && w.ProbeHits("coin.bad") > 0 {
				return errors.New("a bad coin")
			}
			return nil
		},
		Sometimes: []string{"coin.thrown"},
	})
	if err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	code = Program{Name: "coins", Systems: []lab.System{system}}.Run(ctx, args, &out, &errs)
	return out.String() + errs.String(), code
}

// TestInterrupted checks that hunt and shrink stop when they are interrupted, and that shrink still writes a capsule.
func TestInterrupted(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if output, code := runContext(ctx, t, false, "hunt"); code != ExitUndecided {
		t.Errorf("hunt: exit code %d\n%s", code, output)
	}
	run(t, true, "sweep", "--seeds", "1..100")
	files, err := filepath.Glob("*.capsule")
	if err != nil || len(files) == 0 {
		t.Fatalf("the sweep wrote no capsule: %v", err)
	}
	if output, code := runContext(ctx, t, true, "shrink", files[0], "-o", "small"); code != ExitUndecided || !strings.Contains(output, " s, 0 runs") {
		t.Errorf("shrink: exit code %d\n%s", code, output)
	}
	if output, code := run(t, true, "replay", "small"); code != ExitHolds {
		t.Errorf("replay: exit code %d\n%s", code, output)
	}
}

// TestUnsupportedCheck checks that requesting an extra check from a system that has none is a usage error.
func TestUnsupportedCheck(t *testing.T) {
	system, err := lab.New(lab.Plan[int]{Name: "coin", Nodes: lab.Nodes("n", 1, func(netsim.Boot[int]) *coin { return &coin{} })})
	if err != nil {
		t.Fatal(err)
	}
	p := Program{Name: "coins", Systems: []lab.System{system}, Judge: "fairness"}
	var out bytes.Buffer
	code := p.Run(t.Context(), []string{"run", "--seed", "1", "--fairness"}, &out, &out)
	if want := `scenario "coin" does not support --fairness`; code != ExitUsage || !strings.Contains(out.String(), want) {
		t.Errorf("exit code %d, want %d and %q\n%s", code, ExitUsage, want, &out)
	}

	// --html implies the extra check only if the program has one.
	p.Judge, p.Draw = "", func(io.Writer, lab.System, uint64) error { return nil }
	if code := p.Run(t.Context(), []string{"run", "--seed", "1", "--html", filepath.Join(t.TempDir(), "run.html")}, &out, &out); code != ExitHolds {
		t.Errorf("--html: exit code %d\n%s", code, &out)
	}
}

// parts sweeps a range in parts and returns the files of their results.
func parts(t *testing.T, bad bool, count int) (files []string) {
	t.Helper()
	for i := range count {
		output, code := run(t, bad, "sweep", "--seeds", "1..100", "--part", fmt.Sprintf("%d/%d", i, count), "--json", "--capsules", "", "--exit-code=false")
		if code != ExitHolds {
			t.Fatalf("part %d: exit code %d\n%s", i, code, output)
		}
		file := filepath.Join(t.TempDir(), "part")
		if err := os.WriteFile(file, []byte("a line of a log\n"+output), 0o600); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// TestPartsAreTheWhole checks that merged parts give the same result as a sweep of the whole range.
func TestPartsAreTheWhole(t *testing.T) {
	for _, bad := range []bool{false, true} {
		whole, want := run(t, bad, "sweep", "--seeds", "1..100", "--capsules", "")
		_, failed, _ := strings.Cut(whole, "100 seeds: ")
		failed, _, _ = strings.Cut(failed, " failed")
		files := parts(t, bad, 3)
		output, code := run(t, bad, append([]string{"merge"}, files...)...)
		if code != want || !strings.HasPrefix(output, "100 seeds of coin, seeds 1..100, in 3 parts: ") || bad && !strings.Contains(output, failed+" failed") {
			t.Errorf("exit code %d, want %d\n%s\n%s", code, want, output, whole)
		}
		if bad {
			continue
		}
		if output, code = run(t, bad, "merge", files[0], files[2]); code != ExitUndecided || !strings.Contains(output, "missing      35..67") {
			t.Errorf("without the second part: exit code %d\n%s", code, output)
		}
		if output, code = run(t, bad, "merge", files[0], files[0]); code != ExitUsage || !strings.Contains(output, "in two results") {
			t.Errorf("with a part twice: exit code %d\n%s", code, output)
		}
	}
}

func TestMissingEnds(t *testing.T) {
	files := parts(t, false, 3)
	write := func(text string) string {
		file := filepath.Join(t.TempDir(), "result.json")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	middle, _ := run(t, false, "merge", "--json", files[1])
	// Releases before 0.4.0 do not name the whole range.
	earlier, _ := run(t, false, "sweep", "--seeds", "1..34", "--json", "--capsules", "")
	for _, c := range []struct {
		files []string
		code  int
		want  string
	}{
		{files[:2], ExitUndecided, "missing      68..100\n"},
		{files[1:], ExitUndecided, "missing      1..34\n"},
		{files[1:2], ExitUndecided, "missing      1..34 and 68..100\n"},
		{[]string{files[0], write(middle), files[2]}, 0, "no violation"},
		{[]string{write(earlier)}, 0, "no violation"},
		{[]string{write(earlier), files[1]}, ExitUndecided, "missing      68..100\n"},
		{[]string{write(earlier), files[1], files[2]}, 0, "no violation"},
	} {
		if output, code := run(t, false, append([]string{"merge"}, c.files...)...); code != c.code || !strings.Contains(output, c.want) {
			t.Errorf("%v: exit code %d, want %d and %q\n%s", c.files, code, c.code, c.want, output)
		}
	}
}

func TestInvalidParts(t *testing.T) {
	for _, args := range [][]string{
		{"--part", "0/2"}, {"--seeds", "1..9", "--part", "2/2"}, {"--seeds", "1..9", "--part", "x"}, {"--seeds", "1..2", "--part", "0/3"},
	} {
		if output, code := run(t, false, append([]string{"sweep"}, args...)...); code != ExitUsage || !strings.Contains(output, "--part") {
			t.Errorf("%v: exit code %d\n%s", args, code, output)
		}
	}
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, []byte("nothing\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if output, code := run(t, false, "merge", empty); code != ExitUsage || !strings.Contains(output, "contains no sweep result") {
		t.Errorf("exit code %d\n%s", code, output)
	}
}
