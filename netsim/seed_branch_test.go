package netsim

import (
	"slices"
	"strings"
	"testing"
)

// traced runs the storm schedule with branches and returns the trace and the digest.
func traced(t *testing.T, branches ...Branch) (lines []string, digest uint64) {
	r := stormRig(t)
	r.config.Branches = branches
	r.config.Trace = func(line string) {
		if !strings.Contains(line, "branch: ") {
			lines = append(lines, line)
		}
	}
	digest = r.run().world.Digest()
	return lines, digest
}

func TestBranchChangesOnlyTheFuture(t *testing.T) {
	plain, digest := traced(t)
	at := Time(400 * Millisecond)
	past := slices.IndexFunc(plain, func(line string) bool { return strings.Contains(line, "begins: ") && strings.Contains(line, "skew") })
	if past < 100 {
		t.Fatalf("only %d lines before %v", past, at)
	}
	seen := map[uint64]bool{digest: true}
	for seed := Seed(100); seed < 120; seed++ {
		branch, other := traced(t, Branch{at, seed})
		if !slices.Equal(branch[:past], plain[:past]) {
			t.Fatalf("seed %d changes what came before the branch", seed)
		}
		if seen[other] {
			t.Errorf("seed %d gives a future that was there before", seed)
		}
		seen[other] = true
		if _, again := traced(t, Branch{at, seed}); again != other {
			t.Errorf("seed %d gives two futures", seed)
		}
		if _, further := traced(t, Branch{at, seed}, Branch{2 * at, 7}); further == other {
			t.Error("a second branch changes nothing")
		}
	}
	if _, same := traced(t, Branch{at, stormRig(t).config.Seed}); same != digest {
		t.Error("a branch with the seed of the run is another run")
	}
}

func TestBranchesAreInOrder(t *testing.T) {
	r := newRig(t, 2, "")
	r.config.Branches = []Branch{{2, 1}, {1, 1}}
	if _, err := New(r.config); err == nil {
		t.Error("branches out of order are accepted")
	}
}

// redrawNode records the values passed to Redraw.
type redrawNode struct {
	Node[uint64]
	redrawn []uint64
}

func (d *redrawNode) Redraw(random uint64) { d.redrawn = append(d.redrawn, random) }

func TestNodesAreReseededAtABranch(t *testing.T) {
	r := newRig(t, 2, "at 100ms for 50ms crash n1")
	boot, all := r.config.Boot, map[NodeID]*redrawNode{}
	r.config.Boot = func(b Boot[uint64]) Node[uint64] {
		b.Crashed = nil
		all[b.ID] = &redrawNode{Node: boot(b)}
		return all[b.ID]
	}
	r.config.Branches = []Branch{{at(120), 5}, {at(200), 6}}
	w, err := New(r.config)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	first, second := all[0].redrawn, all[1].redrawn
	if len(first) != 1 || len(second) != 2 || first[0] == second[1] || second[0] == second[1] {
		t.Errorf("redrawn: %x by n1, which was down at the first branch, and %x by n2", first, second)
	}
}
