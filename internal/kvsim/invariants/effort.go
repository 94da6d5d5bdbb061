package invariants

import (
	_ "embed"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// A cluster can satisfy every rule and still send ten times as many messages, or hold an election at every step.
// Sweeps therefore measure work and latency against the last release, and fail if a metric doubles.

const (
	effortPrefix      = "effort " // prefix of tally rows that hold a sum and a sample count
	timePrefix        = "time "   // prefix of geometric means, which a few long waits do not dominate
	stepsMetric       = "steps per operation"
	perOperation      = " per operation"
	waitingRequests   = "of a request that waits"
	minSeedsForEffort = 30 // minimum sweep size for checking any metric
	logUnit           = 64 // fixed-point units per doubling
)

// effortCounters accumulates the work done in a run.
type effortCounters struct {
	sent                []messageCount
	heartbeats          uint64 // half of all messages; added to sent at the end of the run
	steps, syncs, bytes uint64
	elections           uint64 // in the configuration log
	campaigns           uint64 // in open shard logs; the baseline calls them leases
	sealCampaigns       uint64 // in closed shard logs
	times               lab.Tally
}

// messageCount counts the messages of one type.
type messageCount struct {
	kind  reflect.Type
	count uint64
}

// countStep counts the work of a server's latest step.
func (e *effortCounters) countStep(s *server) {
	out := &s.run.output
	e.steps++
	if len(out.Records) > 0 {
		e.syncs++
	}
	seals := false
	for i := range out.Sends {
		switch body := out.Sends[i].Message.Body.(type) {
		case *wire.Heartbeat, *wire.HealthChange, *wire.Ping: // pings take the place of heartbeats
			e.heartbeats++
		case *wire.LogVote, *wire.LogAppend, *wire.LogAck:
			seals = e.countLogMessage(s, body, body.(interface{ Header() *wire.LogHeader }).Header().Log) || seals
		default:
			e.countMessage(reflect.TypeOf(body))
		}
	}
	if slices.Contains(out.Probes, core.ProbeMandateSought) {
		if seals {
			e.sealCampaigns++
		} else {
			e.campaigns++
		}
	}
	if s.elected {
		e.elections++
	}
	if s.times.ready == 0 && s.adopted != nil && s.machine.NotReadyReason() == "" {
		s.times.ready = s.run.world.Now()
		what := "to be ready, at a first start"
		if s.times.entered == s.times.started {
			what = "to be ready, after a restart"
		}
		e.recordDuration(what, s.times.ready-s.times.started)
	}
}

// countLogMessage counts a message of a shard's log, and reports whether the log is closed. The messages of an open
// log are compared with those that did the same work in release 0.4.0: an entry with a batch of writes, and all others
// with that release's leader lease messages. A closed log is sealed even if it has no commands, so its messages count
// as part of the consensus on a configuration change.
func (e *effortCounters) countLogMessage(s *server, body wire.Body, log causal.ReplicaID) (closed bool) {
	if s.adopted == nil || s.adopted.Log(log) == nil || s.adopted.Log(log).Stage == view.Closed {
		e.countMessage(reflect.TypeFor[*wire.Raft]())
		return true
	}
	if b, ok := body.(*wire.LogAppend); ok && b.Entry != nil {
		e.countMessage(reflect.TypeFor[*wire.Batch]())
	} else {
		e.countMessage(reflect.TypeFor[*wire.LogAppend]())
	}
	return false
}

// countMessage counts a message. Frequent types move to the front, to shorten the search.
func (e *effortCounters) countMessage(kind reflect.Type) {
	at := slices.IndexFunc(e.sent, func(s messageCount) bool { return s.kind == kind })
	if at < 0 {
		at, e.sent = len(e.sent), append(e.sent, messageCount{kind: kind})
	}
	if e.sent[at].count++; at > 0 && e.sent[at].count > e.sent[at-1].count {
		e.sent[at-1], e.sent[at] = e.sent[at], e.sent[at-1]
	}
}

// recordDuration records a duration, rounded up to at least one millisecond.
func (e *effortCounters) recordDuration(metric string, duration netsim.Time) {
	e.times.Count(metric, uint64(math.Round(logUnit*math.Log2(float64(max(duration, milli))/float64(milli)))), 1)
}

// tallyEffort adds a run's effort to its tally. Runs that did not pass are skipped, since they ended early.
func (r *run) tallyEffort(result *lab.Result) {
	if result.Verdict != lab.Holds {
		return
	}
	e, t := &r.effort, &result.Tally
	var requests, failed, forwarded uint64
	var slow lab.Tally
	for number := range r.opStates[:r.repairs] {
		f := &r.opStates[number]
		if !f.delivered {
			continue
		}
		requests++
		if f.outcome != succeeded {
			failed++
		} else if what := latencyMetricName(&r.plan[number], f); what != "" {
			e.recordDuration(what, f.returned-f.invoked)
			if !r.plan[number].Op.IsAdministrative() && !overlapsFault(f, result.Faults) {
				slow.Count(what, uint64(min(1, (f.returned-f.invoked)/(promptHops*r.hop()))), 1)
			}
		}
		if f.forwarded || f.proxied {
			forwarded++
		}
	}
	for what := range e.times {
		t.Count(effortPrefix+timePrefix+what, e.times.At(what, 0), e.times.At(what, 1))
	}
	for what := range slow {
		if what == waitingRequests {
			// The store determines how many requests wait, so a share of those would rise when it avoids short waits.
			t.Count(effortPrefix+"slow waits without a fault"+perOperation, slow.At(what, 0))
			continue
		}
		t.Count(effortPrefix+"share of slow ones without a fault, "+what, slow.At(what, 0), slow.At(what, 1))
	}
	if e.heartbeats > 0 {
		e.sent = append(e.sent, messageCount{reflect.TypeFor[*wire.Heartbeat](), e.heartbeats})
	}
	for _, s := range e.sent {
		t.Count(effortPrefix+"messages per operation: "+messageLabel(s.kind), s.count)
		if s.kind == reflect.TypeFor[*wire.Forward]() {
			t.Count(effortPrefix+"tries per forwarded operation", s.count, forwarded)
		}
	}
	t.Count(effortPrefix+stepsMetric, e.steps, requests)
	t.Count(effortPrefix+"bytes per operation", e.bytes)
	t.Count(effortPrefix+"records per operation", e.syncs)
	t.Count(effortPrefix+"elections per operation", e.elections)
	t.Count(effortPrefix+"leases per operation", e.campaigns)
	t.Count(effortPrefix+"seal elections per operation", e.sealCampaigns)
	t.Count(effortPrefix+"failures per operation", failed)
}

// messageLabel returns the name of a message type in the metrics. Renamed types keep their released names.
func messageLabel(kind reflect.Type) string {
	switch kind {
	case reflect.TypeFor[*wire.BootstrapVote]():
		return "Pledge"
	case reflect.TypeFor[*wire.DurabilityReport]():
		return "Holdings"
	case reflect.TypeFor[*wire.LogAppend]():
		return "Mandate"
	}
	return kind.Elem().Name()
}

// latencyMetricName returns the name of the latency metric for a successful operation, or "" if its latency says
// nothing about the cluster.
func latencyMetricName(o *Operation, state *opState) string {
	switch {
	case o.Op.IsAdministrative() && state.index == 0, o.Waits:
		return ""
	case o.Op.IsAdministrative():
		return "of a change: " + o.Op.String()
	case o.Op == wire.OpList:
		return "of a page"
	case o.If != unconditional:
		return "of a conditional write"
	case o.Copies != core.CopiesOne:
		return "of a write with w="
	case state.waited:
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
		if metric, ok := strings.CutPrefix(name, effortPrefix); ok && sampleCountOf(t, metric) > 0 {
			metrics[metric] = float64(t.At(name, 0)) / float64(sampleCountOf(t, metric))
			if strings.HasPrefix(metric, timePrefix) {
				metrics[metric] = math.Exp2(metrics[metric] / logUnit)
			}
		}
	}
	return metrics
}

// sampleCountOf returns the divisor of a metric. All per-operation metrics use the operation count of the steps row.
func sampleCountOf(t lab.Tally, metric string) uint64 {
	if strings.Contains(metric, perOperation) {
		metric = stepsMetric
	}
	return t.At(effortPrefix+metric, 1)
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
	hop := r.scenario.Network.Latency.Max + r.scenario.Network.Jitter + r.disk.Sync.Max + r.disk.Write.Max
	if r.scenario.VariesSettings {
		hop += batchDelay
	}
	return hop
}
