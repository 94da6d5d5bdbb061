package main

import (
	"strings"
	"testing"
)

func TestReportOfSweeps(t *testing.T) {
	now := &simulatorBinary{name: "this tree", took: map[string][]sweepSpeeds{"standard": {{90, 500_000}, {100, 550_000}, {30, 160_000}}}}
	base := &simulatorBinary{name: "0.1.0", took: map[string][]sweepSpeeds{"standard": {{45, 250_000}, {40, 220_000}, {15, 80_000}}}}
	var out strings.Builder
	reportSweeps(&out, []*simulatorBinary{now, base}, []sweepSpec{{"standard", 200}}, 500e6)
	const want = `on one core, which runs 500 million steps of the calibration loop per second; medians of 3 rounds

scenario                   seeds/s   events/s    seeds/billion steps
standard     this tree        90.0     500000                  180.0
standard     0.1.0            40.0     220000                   80.0
                             2.00 ×  (median of the ratios of the rounds, not the ratio of the medians)
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}
