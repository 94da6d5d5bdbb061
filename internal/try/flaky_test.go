package try

import "testing"

func TestTestsWithRedis(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	code, out, errs := try(t, "test", "-real", "redis", "-count", "10", "./testdata/counter")
	if code != exitHolds {
		t.Errorf("exit code %d\n%s", code, errs)
	}
	contains(t, out, "1 test: 1 ok")
}
