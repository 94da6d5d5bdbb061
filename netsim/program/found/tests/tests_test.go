//go:build !js && !wasip1

// Package tests has what "try test" has found in the tests of libraries. Each is shown natively, without the simulator,
// with somebody who is late.
package tests

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/checkout"
)

// findings are the tests, with a part of what they say.
var findings = []struct{ name, module, run, says string }{
	{"clockwork", "github.com/jonboulle/clockwork@v0.5.0", "TestFakeTicker_DeliveryOrder", "Expected ticker event didn't arrive!"},
	{"cron", "github.com/robfig/cron/v3@v3.0.1", "TestChainDelayIfStillRunning", "expected job run once, immediately, got 0"},
	{"cron", "github.com/robfig/cron/v3@v3.0.1", "TestChainSkipIfStillRunning", "expected job run once, immediately, got 0"},
	{"cron-stop", "github.com/robfig/cron/v3@v3.0.1", "TestStopAndWait/(nothing.*|repeated_calls_to_Stop)", "context was not done immediately"},
	{"gocron", "github.com/go-co-op/gocron/v2@v2.23.2", "TestJob_NextRuns_StopTime", "end must not be in the past"},
	{"memberlist", "github.com/hashicorp/memberlist@v0.7.0", "TestSuspicion_Timer_ZeroK", "should have fired"},
	{"puddle", "github.com/jackc/puddle/v2@v2.2.4", "TestPoolTryAcquire", "resource not available"},
	{"puddle-deadline", "github.com/jackc/puddle/v2@v2.2.4", "TestPoolAcquireCallsConstructorWithAcquireContextValuesButNotDeadline", "context deadline exceeded"},
	{"puddle-cancel", "github.com/jackc/puddle/v2@v2.2.4", "TestPoolAcquireCalledConstructorIsNotCanceledByAcquireCancellation", "actual  : int32(0)"},
}

// TestFindings: with NAME.shows.patch, the test fails; with NAME.mend.patch as well it passes.
func TestFindings(t *testing.T) {
	for _, f := range findings {
		t.Run(f.name+"/"+f.run, func(t *testing.T) {
			shows, mend := f.name+".shows.patch", f.name+".mend.patch"
			test := "go test -vet=off -run '^" + f.run + "$' ."
			c := checkout.New(t, f.module)
			c.Add(t, shows)
			c.Add(t, mend)

			c.Must(t, "git apply "+shows)
			if r := c.Run(t, test); r.Err == nil || !strings.Contains(r.String(), f.says) {
				t.Errorf("it does not fail as it did: %v\n%s", r.Err, r)
			}
			// The change is for the module as it is.
			c.Must(t, "git apply --reverse "+shows+" && git apply "+mend+" && git apply "+shows)
			if r := c.Run(t, test); r.Err != nil {
				t.Errorf("the change does not help: %v\n%s", r.Err, r)
			}
		})
	}
}
