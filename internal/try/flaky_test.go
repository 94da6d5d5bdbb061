package try

import (
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/output"
)

func TestTestsWithRedis(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	code, out, errs := try(t, "test", "-real", "redis", "-count", "10", "./testdata/counter")
	if code != output.ExitOK {
		t.Errorf("exit code %d\n%s", code, errs)
	}
	contains(t, out, "1 test: 1 ok")
}
