//go:build !js && !wasip1

package arch

import (
	"os"
	"os/exec"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestRootHasNoLeftovers checks that no file in the root directory is both committed and listed in .gitignore.
func TestRootHasNoLeftovers(t *testing.T) {
	tier.Long(t)
	if _, err := os.Stat("../../../.git"); err != nil {
		t.Skip("no repository")
	}
	left, err := exec.Command("git", "-C", "../../..", "ls-files", "--cached", "--ignored", "--exclude-per-directory=.gitignore", ":(glob)*").CombinedOutput()
	if err != nil || len(left) > 0 {
		t.Errorf("these files are committed although .gitignore matches them (%v):\n%s", err, left)
	}
}
