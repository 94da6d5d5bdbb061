package seeded

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// recorder is a test whose failure and log can be inspected.
type recorder struct {
	testing.TB
	failed bool
	log    strings.Builder
}

func (r *recorder) Failed() bool { return r.failed }

func (r *recorder) Logf(format string, args ...any) { fmt.Fprintf(&r.log, format+"\n", args...) }

func setVariables(t *testing.T, fresh, seed, seeds string) {
	t.Setenv("FRESH", fresh)
	t.Setenv("NETSIM_SEED", seed)
	t.Setenv("NETSIM_SEEDS", seeds)
}

func TestSeeds(t *testing.T) {
	for _, test := range []struct {
		fresh, seed, seeds string
		want               []uint64
	}{
		{"", "", "", []uint64{0, 1, 2}},
		{"", "", "2", []uint64{0, 1}},
		{"1", "7", "5", []uint64{7}},
		{"1", "0", "", []uint64{0}},
	} {
		setVariables(t, test.fresh, test.seed, test.seeds)
		if got := slices.Collect(Seeds(t, 3)); !slices.Equal(got, test.want) {
			t.Errorf("%+v: got %v", test, got)
		}
	}
	setVariables(t, "1", "", "")
	if one, other := slices.Collect(Seeds(t, 3)), slices.Collect(Seeds(t, 3)); len(one) != 3 || one[0] == other[0] {
		t.Errorf("the fresh seeds are %v and %v", one, other)
	}
}

func TestFailureLogsCommand(t *testing.T) {
	setVariables(t, "", "", "")
	for _, isFatal := range []bool{false, true} {
		r := &recorder{TB: t}
		var test sync.WaitGroup
		test.Go(func() {
			for seed := range Seeds(r, 10) {
				if r.failed = seed >= 4; r.failed && isFatal {
					runtime.Goexit()
				}
			}
		})
		test.Wait()
		want := regexp.MustCompile(`NETSIM_SEED=4 .*go test .*\./internal/test/seeded -count=1 -run '\^TestFailureLogsCommand\$'\n$`)
		if !want.MatchString(r.log.String()) {
			t.Errorf("fatal: %t; the log is %q, want a match of %s", isFatal, &r.log, want)
		}
	}
}
