package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// tiers describes the kinds of runs. Each run counts itself in the tally row "tier NAME".
var tiers = []struct{ name, faults, checks string }{
	{
		name:   "safety",
		faults: "with faults that the store is built to tolerate",
		checks: "every guarantee must hold throughout, and afterwards all replicas must agree",
	},
	{
		name:   "service",
		faults: "in which a minority of the nodes may stay broken",
		checks: "the other nodes must serve requests in time",
	},
	{
		name:   "disaster",
		faults: "with lost majorities or lying disks",
		checks: "after the remedy in the manual, the cluster must serve again",
	},
}

// sweepStats sums the statistics of the simulated store, such as operations and faults, over the runs of many seeds.
type sweepStats struct {
	shell.Stats
	tally      lab.Tally
	nodes      map[string]int // by scenario
	faultKinds map[netsim.FaultKind]bool
}

func newSweepStats() *sweepStats {
	return &sweepStats{nodes: make(map[string]int), faultKinds: make(map[netsim.FaultKind]bool)}
}

// Add implements command.Stats.
func (f *sweepStats) Add(r *lab.Result) {
	f.Stats.Add(shell.StatsOf(r))
	f.tally.Add(r.Tally)
	for i := range r.Faults {
		if kind := r.Faults[i].Effect.Kind; kind != 0 {
			f.faultKinds[kind] = true
		}
	}
	if f.nodes[r.Scenario] > 0 {
		return
	}
	if system, err := kvsim.Find(r.Scenario); err == nil {
		f.nodes[r.Scenario] = system.Cast().Nodes
	}
}

// Summary implements command.Summarizer.
func (f *sweepStats) Summary() string {
	var b strings.Builder
	line := func(label, format string, args ...any) {
		fmt.Fprintf(&b, "  %-12s %s\n", label, fmt.Sprintf(format, args...))
	}
	if sizes := slices.Sorted(maps.Values(f.nodes)); len(sizes) > 0 {
		line("clusters", "%s, in %s", formatNodeRange(sizes[0], sizes[len(sizes)-1]), words.Counted(len(sizes), "configuration"))
	}
	line("operations", "%s sent by clients, %s of them during a fault",
		words.Grouped(f.Operations), formatPercent(f.Overlapping, f.Operations))
	line("faults", "%s injected, of %s", words.Grouped(f.Faults), words.Counted(len(f.faultKinds), "kind"))
	line("checked", "the clients' responses and the nodes' state, against the rules that \"simulate rules\" lists")
	for _, tier := range tiers {
		if runs := f.tally.At("tier "+tier.name, 0); runs > 0 {
			line(tier.name, "%s %s:", words.Counted(runs, "run"), tier.faults)
			line("", "%s", tier.checks)
		}
	}
	if runs := f.tally.At("recovered", 0); runs > 0 {
		line("", "(in %s, the remedy was \"kvnode recover\")", words.Counted(runs, "run"))
	}
	return b.String()
}

func formatNodeRange(fewest, most int) string {
	if fewest == most {
		return words.Counted(most, "node")
	}
	return fmt.Sprintf("%d to %d nodes", fewest, most)
}

// Lines implements command.Stats.
func (f *sweepStats) Lines() string {
	s := &f.Stats
	b := &strings.Builder{}
	share := func(n uint64) string { return formatPercent(n, s.Operations) }
	fmt.Fprintf(b, "  operations   %s: %s succeeded, %s rejected, %s with unknown outcome, %s timed out\n",
		words.Grouped(s.Operations), share(s.AtOnce+s.Waited+s.Proxied), share(s.Refused), share(s.Unknown), share(s.Unanswered))
	if s.Waited+s.Proxied+s.Forwarded > 0 { // the mixed scenarios do not count these
		fmt.Fprintf(b, "               %s waited for an earlier write, %s read from another replica, %s were forwarded to another node\n",
			share(s.Waited), share(s.Proxied), share(s.Forwarded))
	}
	if s.MustSucceed > 0 {
		fmt.Fprintf(b, "  liveness     %s of %s mixed operations had to succeed\n",
			formatPercent(s.MustSucceed, s.Mixed), words.Grouped(s.Mixed))
	}
	if s.Admin > 0 {
		share := func(n uint64) string { return formatPercent(n, s.Admin) }
		fmt.Fprintf(b, "  admin        %s requests: %s succeeded, %s declined by consensus, "+
			"%s rejected before consensus, %s unknown or unfinished (%s more were not sent)\n",
			words.Grouped(s.Admin), share(s.AdminDone), share(s.AdminDeclined),
			share(s.AdminRefused), share(s.AdminUnknown), words.Grouped(s.AdminWithheld))
	}
	if s.Lost > 0 {
		fmt.Fprintf(b, "  writes       %s, of which %s were not checked because faults destroyed all their copies\n",
			words.Grouped(s.Writes), words.Grouped(s.Lost))
	}
	fmt.Fprintf(b, "  faults       %s injected, overlapping %s of the operations (%s more had no effect)\n",
		words.Grouped(s.Faults), share(s.Overlapping), words.Grouped(s.Idle))
	return b.String()
}

// formatPercent formats a fraction as a percentage. A nonzero part is never shown as 0 %.
func formatPercent(part, whole uint64) string {
	switch {
	case whole == 0 || part == 0:
		return "0 %"
	case part*100 < whole:
		return "<1 %"
	default:
		return fmt.Sprintf("%d %%", part*100/whole)
	}
}
