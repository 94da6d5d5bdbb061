//go:build linux

package program

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestPowerLossAsOnExt4 compares a power loss on a real ext4 with simulated ones. The real outcome must be among the
// simulated outcomes. If the last operation was a sync, it must be the only one.
func TestPowerLossAsOnExt4(t *testing.T) {
	p := built(t, "./testdata/power")
	native := buildNative(t, "./testdata/power")
	for _, step := range native(t.TempDir(), "steps", "natively") {
		disk := newExt4(t)
		native(disk.live, step, "natively")
		disk.losePower(t)
		want := native(disk.live, "left", "natively")[0]
		disk.run(t, "umount", disk.live)

		left := map[string]int{}
		for seed := range netsim.Seed(20) {
			r := runProgram(t, p, testWorld{seed: seed, nodes: "one " + step, faults: "at 1s for 1s crash one", end: 3 * netsim.Second})
			if r.err != nil || len(r.printed("one")) != 1 {
				t.Fatalf("%s: %v\n%q", step, r.err, r.trace)
			}
			left[r.printed("one")[0]]++
		}
		if left[want] == 0 || strings.HasSuffix(step, " synced") && len(left) > 1 {
			t.Errorf("%s: ext4 leaves\n\t%s\nand worlds\n\t%v", step, want, left)
		}
	}
}

// realExt4 is a mounted file system image.
type realExt4 struct{ image, live string }

// newExt4 creates and mounts an image whose journal commits only on syncs.
func newExt4(t *testing.T) realExt4 {
	t.Helper()
	if _, err := exec.LookPath("mkfs.ext4"); err != nil || os.Getuid() != 0 {
		t.Skip("it takes mkfs.ext4, and root to mount a file")
	}
	dir := t.TempDir()
	d := realExt4{filepath.Join(dir, "image"), filepath.Join(dir, "live")}
	d.run(t, "truncate", "-s", "16M", d.image)
	d.run(t, "mkfs.ext4", "-q", "-F", d.image)
	d.run(t, "mkdir", d.live)
	if out, err := exec.Command("mount", "-o", "loop,commit=300", d.image, d.live).CombinedOutput(); err != nil {
		t.Skipf("nothing can be mounted here: %s", out)
	}
	t.Cleanup(func() { _ = exec.Command("umount", d.live).Run() }) // in case the test ends early
	return d
}

// losePower simulates a power loss by mounting a snapshot of the image in its place.
func (d realExt4) losePower(t *testing.T) {
	t.Helper()
	d.run(t, "cp", "--sparse=always", d.image, d.image+".left")
	d.run(t, "umount", d.live)
	d.run(t, "mount", "-o", "loop", d.image+".left", d.live)
}

func (d realExt4) run(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}
