package try

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/version"
)

func TestVersion(t *testing.T) {
	for _, arg := range []string{"version", "--version"} {
		var out strings.Builder
		if code := Run(t.Context(), []string{arg}, &out, &out); code != output.ExitOK || !strings.HasPrefix(out.String(), "try "+version.String()+", go") {
			t.Errorf("%s: exit code %d, %s", arg, code, &out)
		}
	}
}
