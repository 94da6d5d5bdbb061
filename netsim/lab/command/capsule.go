package command

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// writeFailureCapsules writes a replay file (capsule) for each failed run, up to maxDetailedFailures of them, and
// records the file names.
func (c *commandState) writeFailureCapsules(system lab.System, results []lab.Result) error {
	c.written = make(map[uint64]string)
	for i := range results {
		if len(c.written) == maxDetailedFailures || c.capsules == "" {
			break
		}
		r := &results[i]
		if r.Failure == nil {
			continue
		}
		capsule := lab.NewCapsule(system, r)
		name, err := writeNewCapsule(filepath.Join(c.capsules, fmt.Sprintf("seed-%d", r.Seed)), &capsule)
		if err != nil {
			return err
		}
		c.written[r.Seed] = name
	}
	return nil
}

// makeCapsuleDir creates the directory for replay files (capsules) if it does not exist.
func makeCapsuleDir(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return capsuleWriteError(err)
	}
	return nil
}

func capsuleWriteError(err error) error {
	return fmt.Errorf("cannot write the capsule: %w; choose another directory with --capsules DIR, or disable capsules with --capsules \"\"", err)
}

// writeNewCapsule writes stem.capsule and returns the file name. An existing file with different contents may have
// been edited by hand, so stem-2.capsule, stem-3.capsule and so on are tried instead.
func writeNewCapsule(stem string, capsule *lab.Capsule) (name string, err error) {
	name = stem + ".capsule"
	for i := 2; ; i++ {
		text, err := os.ReadFile(name)
		if err != nil || string(text) == capsule.Format() {
			return name, writeCapsule(name, capsule)
		}
		name = fmt.Sprintf("%s-%d.capsule", stem, i)
	}
}

// writeCapsule writes a capsule, overwriting any existing file.
func writeCapsule(name string, capsule *lab.Capsule) error {
	if err := os.WriteFile(name, []byte(capsule.Format()), 0o644); err != nil {
		return capsuleWriteError(err)
	}
	return nil
}

// readCapsule reads and parses a capsule file. Errors include the file name.
func (c *commandState) readCapsule(name string) (lab.Capsule, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return lab.Capsule{}, fmt.Errorf("cannot read the capsule: %w", err)
	}
	capsule, err := lab.ParseCapsule(string(text), c.findSystem)
	if err != nil {
		return capsule, fmt.Errorf("%s: %w", name, err)
	}
	return capsule, nil
}
