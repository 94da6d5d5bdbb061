package mixed

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func find(name string) (lab.System, error) {
	s := Scenario{ID: name, Nodes: 6, Shards: 2}
	switch name {
	case "mixed-three":
		s.Nodes, s.Shards = 3, 1
	case "mixed-four":
		s.Nodes, s.Shards = 4, 2
	case "mixed-five":
		s.Nodes, s.Shards = 5, 1
	}
	return s, nil
}

func parse(t *testing.T, text string) lab.Capsule {
	t.Helper()
	c, err := lab.ParseCapsule(text, find)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestRegressions replays the capsules in testdata/regressions. Each once violated a guarantee, and is named after the
// cause.
func TestRegressions(t *testing.T) {
	files, err := filepath.Glob("testdata/regressions/*.capsule")
	if err != nil || len(files) == 0 {
		t.Fatalf("no capsules: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".capsule"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			c := parse(t, string(text))
			if r := c.Run(nil); r.Verdict != lab.Holds {
				t.Errorf("got %v: %+v", r.Verdict, r.Failure)
			}
		})
	}
}

// TestCapsuleIsTheSeed checks that a recorded seed replays to the same digest, with a trace.
func TestCapsuleIsTheSeed(t *testing.T) {
	tier.Slow(t)
	s, _ := find("mixed-three")
	for seed := range uint64(5) {
		first := s.Runner().Run(seed)
		recorded := lab.NewCapsule(s, &first)
		c := parse(t, recorded.Format())
		if again := c.Run(func(string) {}); c.DescribeMismatch(&again, false) != "" {
			t.Errorf("seed %d: %s", seed, c.DescribeMismatch(&again, false))
		}
		if stats := first.Details.(shell.Stats); stats.Writes < 20 {
			t.Errorf("seed %d: only %d writes were acknowledged", seed, stats.Writes)
		}
	}
}

func replay(t *testing.T, faults, operations string) lab.Result {
	t.Helper()
	c := parse(t, "capsule 1\nscenario mixed-three\nseed 1\nexpect holds\nfaults\n"+faults+"\noperations\n"+operations)
	return c.Run(nil)
}

// TestLostWriteExemption checks that the loss of a disk exempts only the writes that no other disk had, and that the
// write concern allowed to lose.
func TestLostWriteExemption(t *testing.T) {
	r := replay(t, "at 3s for 1001ms isolate n3 from n1,n2\nat 4s for 1s wipe n3", `
		at 2s   A-0 n3 write n0 put 10000000000000 within 1s
		at 2.9s A-1 n3 write n1 put 10000000000000 within 1s w=majority
		at 3.5s B-0 n1 write n2 put 10000000000000 within 1s
		at 3.5s C-0 n3 write s0 insert "only-here" within 1s w=1`)
	if r.Verdict != lab.Holds || shell.StatsOf(&r).Lost != 1 || !strings.Contains(r.Excused[len(r.Excused)-1], "C-0") {
		t.Errorf("got %v %q with the exemptions %q, want a pass with one for C-0", r.Verdict, r.Failure.Rule(), r.Excused)
	}
}

// TestMisleadingCapsules checks that a capsule which cannot be checked neither passes nor blames the store.
func TestMisleadingCapsules(t *testing.T) {
	for _, c := range []struct{ faults, operations, want string }{
		{"", "at 2s A-0 n1 write n0 add 1 within 1s\nat 3s A-1 n1 write n0 add 1 within 1s", "cannot be told apart"},
		{"", "at 28s A-0 n1 write n0 add 1 within 1s", "operations must end by"},
	} {
		if r := replay(t, c.faults, c.operations); r.Verdict != lab.Undecided || !strings.Contains(r.Failure.Explanation, c.want) {
			t.Errorf("%q %q: got %v %+v, want undecided with %q", c.faults, c.operations, r.Verdict, r.Failure, c.want)
		}
	}
}

// TestWatchSeesTransaction checks that a watcher's copy follows the writes of its session.
func TestWatchSeesTransaction(t *testing.T) {
	c := parse(t, `capsule 1
scenario mixed
seed 1
expect holds
faults
operations
at 2s A-0 n1 write n0 add 1 and n1 add 1 and n2 add 1 within 1s
at 3s A-1 n4 watch within 1s
at 4s A-2 n1 write n0 delete and n1 add 3 within 1s
at 5s A-3 n5 watch within 1s`)
	r := c.Run(nil)
	if r.Verdict != lab.Holds || !slices.ContainsFunc(r.Story, func(e lab.TraceEntry) bool {
		return strings.HasPrefix(e.Text, "A-3") && strings.Contains(e.Text, "-> ok, n1 = 4 (1+3), n2 = 1")
	}) {
		t.Errorf("got %v with the trace %+v", r.Verdict, r.Story)
	}
}

// TestSnapshotAndLocalWrite checks that a snapshot is stale only without a quorum, and that a PUT with w=local is
// plain.
func TestSnapshotAndLocalWrite(t *testing.T) {
	r := replay(t, "at 2s for 10s crash n3\nat 6s for 6s crash n2", `
		at 4s A-0 n1 write n0 put 10000000000000 within 1s w=local
		at 5s B-0 n2 snapshot within 1s
		at 8s B-1 n1 snapshot within 4s`)
	for _, want := range []string{"w=local, no token -> ok, n0 was absent", "snapshot, no token -> ok, n0 = 1", "snapshot, no token -> ok, stale, n0 = 1"} {
		if r.Verdict != lab.Holds || !slices.ContainsFunc(r.Story, func(e lab.TraceEntry) bool { return strings.Contains(e.Text, want) }) {
			t.Errorf("got %v, want a pass with %q in the trace %+v", r.Verdict, want, r.Story)
		}
	}
}

// TestUnrecoverableFaults checks that only a run beyond the guarantees reports unrecoverable damage.
func TestUnrecoverableFaults(t *testing.T) {
	for faults, ruined := range map[string]bool{"at 0s kill n2,n3": true, "at 5s kill n2,n3": true, "at 5s kill n3": false} {
		if r := replay(t, faults, ""); r.Verdict != lab.Holds || (r.Ruin != "") != ruined {
			t.Errorf("%s: got %v %+v with the damage %q", faults, r.Verdict, r.Failure, r.Ruin)
		}
	}
}
