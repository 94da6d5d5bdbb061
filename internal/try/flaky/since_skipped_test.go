package flaky

import (
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

func TestSincePassesIfAllTestsSkip(t *testing.T) {
	untested := func(verdicts ...gotest.Verdict) *packageReport {
		p := &packageReport{}
		for _, verdict := range verdicts {
			p.Tests = append(p.Tests, &testReport{Result: gotest.Result{Verdict: verdict}, Status: statusNotTested})
		}
		return p
	}
	accepted := &packageReport{Error: "cgo", NotSimulated: true, Accepted: true}
	for _, test := range []struct {
		name     string
		changes  *changeSet
		packages []*packageReport
		want     int
	}{
		{"all skip", &changeSet{}, []*packageReport{untested(gotest.Skipped, gotest.Skipped)}, output.ExitOK},
		{"beside an accepted package", &changeSet{}, []*packageReport{untested(gotest.Skipped), accepted}, output.ExitOK},
		{"one is out of time", &changeSet{}, []*packageReport{untested(gotest.Skipped, gotest.Untried)}, output.ExitUndecided},
		{"one cannot run", &changeSet{}, []*packageReport{untested(gotest.Skipped), untested(gotest.Unable)}, output.ExitUndecided},
		{"without -since", nil, []*packageReport{untested(gotest.Skipped)}, output.ExitUndecided},
	} {
		c := command{changes: test.changes, report: report{Packages: test.packages}}
		if got := c.exitCode(); got != test.want {
			t.Errorf("%s: exit code %d, want %d", test.name, got, test.want)
		}
	}
}
