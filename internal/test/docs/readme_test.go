package docs

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/test/transcript"
)

// TestReadme runs the commands of the README. Package docker runs those that need containers, and CI runs "make demo"
// and "make test" by itself.
func TestReadme(t *testing.T) {
	tier.Long(t)
	const root = "../../.."
	var inClone, anywhere []transcript.Command
	for _, c := range transcript.Read(t, root+"/README.md") {
		switch isWasm := strings.Contains(c.Line, "GOARCH=wasm"); {
		case strings.Contains(c.Section, "Docker"), strings.HasPrefix(c.Line, "make demo"), strings.HasPrefix(c.Line, "make test"):
		case isWasm && !hasNode():
			t.Logf("Node is not installed, so this does not run: %s", c.Line)
		case isWasm: // as in scripts/test-wasm, which has compiled the same packages
			c.Line = `GOFLAGS="$GOFLAGS -trimpath" ` + c.Line
			inClone = append(inClone, c)
		case slices.Contains(strings.Fields(c.Line), "go"):
			inClone = append(inClone, c)
		default:
			anywhere = append(anywhere, c)
		}
	}
	programs := t.TempDir()
	transcript.Run(t, inClone, root, "GOBIN="+programs, "NETSIM_SEED=1") // the seed overrides FRESH
	transcript.Run(t, anywhere, t.TempDir(), "PATH="+programs+string(os.PathListSeparator)+os.Getenv("PATH"))
}

func hasNode() bool {
	_, err := exec.LookPath("node")
	return err == nil
}
