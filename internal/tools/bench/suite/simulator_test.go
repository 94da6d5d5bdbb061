package suite

import (
	"strings"
	"testing"
)

func TestReportOfSweeps(t *testing.T) {
	now := &simulatorBinary{name: "this tree", took: map[string][]simulationSpeed{"standard": {{90, 500_000}, {100, 550_000}, {30, 160_000}}}}
	base := &simulatorBinary{name: "0.1.0", took: map[string][]simulationSpeed{"standard": {{45, 250_000}, {40, 220_000}, {15, 80_000}}}}
	var out strings.Builder
	reportSimulationSpeeds(&out, []*simulatorBinary{now, base}, []scenarioAndSeedCount{{"standard", 200}}, 500e6)
	const want = `simulator speed on one core, which runs a fixed calibration loop at 500 million steps per second; results are medians of 3 rounds

scenario                   seeds/s   events/s    seeds/billion steps
standard     this tree        90.0     500000                  180.0
standard     0.1.0            40.0     220000                   80.0
                             2.00 ×  (speedup over the earlier commit: the median of the per-round ratios)
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}
