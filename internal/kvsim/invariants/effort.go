package invariants

import (
	_ "embed"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// A cluster can satisfy every rule and still send ten times as many messages, or hold an election at every step.
// Sweeps therefore measure work and latency against the last release, and fail if a metric doubles.

const (
	timePrefix        = "time " // prefix of geometric means, which a few long waits do not dominate
	perOperation      = " per operation"
	waitingRequests   = "of a request that waits"
	minSeedsForEffort = 30 // minimum sweep size for checking any metric
)

// tallyEffort adds a run's effort to its tally. Runs that did not pass are skipped, since they ended early.
func (r *run) tallyEffort(result *lab.Result) {
	if result.Verdict != lab.Holds {
		return
	}
	t, times := &result.Tally, r.Effort.Times
	var requests, failed, forwarded uint64
	var slow lab.Tally
	for number := range r.opStates[:r.repairs] {
		f := &r.opStates[number]
		if !f.Delivered {
			continue
		}
		requests++
		if f.Outcome != harness.Succeeded {
			failed++
		} else if what := latencyMetricName(&r.plan[number], f); what != "" {
			harness.RecordDuration(&times, what, f.Returned-f.Invoked)
			if !r.plan[number].Op.IsAdministrative() && !overlapsFault(f, result.Faults) {
				slow.Count(what, uint64(min(1, (f.Returned-f.Invoked)/(promptHops*r.hop()))), 1)
			}
		}
		if f.Forwarded || f.Proxied {
			forwarded++
		}
	}
	for what := range times {
		t.Count(harness.EffortPrefix+timePrefix+what, times.At(what, 0), times.At(what, 1))
	}
	for what := range slow {
		if what == waitingRequests {
			// The store determines how many requests wait, so a share of those would rise when it avoids short waits.
			t.Count(harness.EffortPrefix+"slow waits without a fault"+perOperation, slow.At(what, 0))
			continue
		}
		t.Count(harness.EffortPrefix+"share of slow ones without a fault, "+what, slow.At(what, 0), slow.At(what, 1))
	}
	r.Effort.Tally(t, requests, forwarded)
	t.Count(harness.EffortPrefix+"failures per operation", failed)
}

// latencyMetricName returns the name of the latency metric for a successful operation, or "" if its latency says
// nothing about the cluster.
func latencyMetricName(o *Operation, state *opState) string {
	switch {
	case o.Op.IsAdministrative() && state.Index == 0, o.Waits:
		return ""
	case o.Op.IsAdministrative():
		return "of a change: " + o.Op.String()
	case o.Op == wire.OpList:
		return "of a page"
	case o.If != unconditional:
		return "of a conditional write"
	case o.Copies != core.CopiesOne:
		return "of a write with w="
	case state.Waited:
		return waitingRequests
	case o.TTL != 0:
		return "of a write that expires"
	case o.Op.Writes():
		return "of a write"
	default:
		return "of a read"
	}
}

// metricsOf computes the metrics of a tally, by name. Times are in milliseconds.
func metricsOf(t lab.Tally) map[string]float64 {
	metrics := make(map[string]float64)
	for name := range t {
		if metric, ok := strings.CutPrefix(name, harness.EffortPrefix); ok && sampleCountOf(t, metric) > 0 {
			metrics[metric] = float64(t.At(name, 0)) / float64(sampleCountOf(t, metric))
			if strings.HasPrefix(metric, timePrefix) {
				metrics[metric] = math.Exp2(metrics[metric] / harness.LogUnit)
			}
		}
	}
	return metrics
}

// sampleCountOf returns the divisor of a metric. All per-operation metrics use the operation count of the steps row.
func sampleCountOf(t lab.Tally, metric string) uint64 {
	if strings.Contains(metric, perOperation) {
		metric = harness.StepsMetric
	}
	return t.At(harness.EffortPrefix+metric, 1)
}

//go:embed effort.txt
var baseline string

// baselineMetric is the value of a metric in the last release.
type baselineMetric struct {
	metric string
	value  float64
	seeds  uint64 // minimum number of seeds at which random variation cannot double the value
}

// baselineMetricsOf returns the baseline metrics of a scenario and the release in which they were measured.
func baselineMetricsOf(scenario string) (release string, all []baselineMetric) {
	ours := false
	for line := range strings.Lines(baseline) {
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "release":
			release = rest
		case word == "scenario":
			ours = rest == scenario
		case ours && word != "":
			seeds, metric, _ := strings.Cut(strings.TrimSpace(rest), " ")
			b := baselineMetric{metric: metric}
			b.value, _ = strconv.ParseFloat(word, 64) // a test validates the file
			b.seeds, _ = strconv.ParseUint(seeds, 10, 64)
			all = append(all, b)
		}
	}
	return release, all
}

// reviewEffort compares the metrics of a sweep with those of the last release.
func reviewEffort(scenario string, seeds uint64, t lab.Tally) lab.ReviewSection {
	chapter, metrics := lab.ReviewSection{Name: "effort", Unsteered: true}, metricsOf(t)
	release, bounds := baselineMetricsOf(scenario)
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "now\t%s\tratio\t  metric (times in ms, geometric means)\n", release)
	checked, highest, worst := 0, 0.0, ""
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		at := slices.IndexFunc(bounds, func(b baselineMetric) bool { return b.metric == name })
		if at < 0 {
			if len(bounds) > 0 && seeds >= minSeedsForEffort && strings.Contains(name, perOperation) && metrics[name] >= 1 {
				chapter.Broken = append(chapter.Broken, fmt.Sprintf("%s is %s, but was rare in %s", name, formatThreeDigits(metrics[name]), release))
			}
			fmt.Fprintf(w, "%s\t\t\t  %s\n", formatThreeDigits(metrics[name]), name)
			continue
		}
		b, remark := bounds[at], ""
		ratio := metrics[name] / b.value
		if seeds < b.seeds {
			remark = fmt.Sprintf(" (checked only with %s or more)", words.Counted(b.seeds, "seed"))
		} else {
			if checked++; ratio > highest {
				highest, worst = ratio, name
			}
			if ratio >= 2 {
				chapter.Broken = append(chapter.Broken, fmt.Sprintf("%s is %s, %.1f × its value in %s", name, formatThreeDigits(metrics[name]), ratio, release))
			}
		}
		fmt.Fprintf(w, "%s\t%s\t%.2f\t  %s%s\n", formatThreeDigits(metrics[name]), formatThreeDigits(b.value), ratio, name, remark)
	}
	_ = w.Flush()
	chapter.Table = table.String()
	switch {
	case checked > 0:
		chapter.Summary = fmt.Sprintf("%d of %d cost metrics compared with release %s; highest ratio: %.2f × (%s)", checked, len(metrics), release, highest, worst)
	case len(bounds) > 0:
		chapter.Summary = "too few seeds to compare message counts and latencies with the last release"
	default:
		chapter.Summary = "not compared: release " + release + " has no baseline for this scenario"
	}
	return chapter
}

// formatThreeDigits formats x with three significant digits, or with all digits before the decimal point.
func formatThreeDigits(x float64) string {
	if x >= 100 {
		return strconv.FormatFloat(x, 'f', 0, 64)
	}
	return strconv.FormatFloat(x, 'g', 3, 64)
}

// promptHops is the number of hops that a plain request needs at most, from its client and back.
const promptHops = 6

// hop returns the longest time that a sync and a message take without a fault.
func (r *run) hop() netsim.Time {
	hop := r.scenario.Network.Latency.Max + r.scenario.Network.Jitter + r.Disk.Sync.Max + r.Disk.Write.Max
	if r.scenario.VariesSettings {
		hop += harness.BatchDelay
	}
	return hop
}
