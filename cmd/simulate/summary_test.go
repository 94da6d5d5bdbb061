package main

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestSummaryDescribesTiersThatRan(t *testing.T) {
	stats := newSweepStats()
	stats.Add(&lab.Result{Scenario: "standard", Tally: lab.Tally{"tier safety": {1}}})
	stats.Add(&lab.Result{Scenario: "mixed-three", Tally: lab.Tally{"tier disaster": {1}}})
	stats.Add(&lab.Result{Scenario: "standard", Tally: lab.Tally{"tier disaster": {1}, "recovered": {1}}})
	summary := stats.Summary()
	expect(t, summary, `clusters +3 to 6 nodes, in 2 configurations$`, `safety +1 run with`, `disaster +2 runs with`, `in 1 run, .*kvnode recover`)
	if strings.Contains(summary, "service") {
		t.Errorf("the summary describes a tier without runs:\n%s", summary)
	}
}
