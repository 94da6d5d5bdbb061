//go:build !js && !wasip1

package arch

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestNoPatchFiles keeps patches out of the repository: a patch repeats lines of the project that it changes.
func TestNoPatchFiles(t *testing.T) {
	tier.Long(t)
	if _, err := os.Stat("../../../.git"); err != nil {
		t.Skip("not a Git checkout")
	}
	patches, err := exec.Command("git", "-C", "../../..", "ls-files", ":(icase)*.patch", ":(icase)*.diff").CombinedOutput()
	if err != nil {
		t.Fatalf("git ls-files: %v\n%s", err, patches)
	}
	for name := range strings.Lines(string(patches)) {
		t.Errorf("%s is a patch; describe the change in your own words instead", strings.TrimSpace(name))
	}
}
