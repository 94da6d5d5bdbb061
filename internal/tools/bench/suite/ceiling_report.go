package suite

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"
)

// maxConvergenceTime is how long replicas may take to converge after the last write.
const maxConvergenceTime = time.Second

// reportThroughputAgainstTrivialServer prints a node's throughput next to that of a trivial HTTP server. It returns an
// error if the replicas converged too slowly or a throughput target was missed.
func reportThroughputAgainstTrivialServer(w io.Writer, o options, results []workloadResult) error {
	where := "in memory"
	if o.durable {
		where = "on disk"
	}
	fmt.Fprintf(w, "%d nodes, %d shards, data %s; %d client connections to one node; results are medians of %d rounds of %v\n\n",
		throughputNodes, throughputShards, where, o.connections, o.rounds, o.roundTime)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "workload\trequests/s\ttrivial server's requests/s\tratio\ttarget\t\tCPU/request\ttrivial server's CPU/request\treplicas converged after")
	var slow, missed bool
	for _, r := range results {
		share, settled := medianRatio(r.rates, r.ceilings), "–"
		missed = missed || share < r.target
		if r.writes {
			worst := slices.Max(r.settled)
			settled = fmt.Sprintf("%d ms at most", worst.Milliseconds())
			slow = slow || worst > maxConvergenceTime
		}
		fmt.Fprintf(table, "%s\t%.0f\t%.0f\t%s\t%s\t%s\t%s\n", r.name, median(r.rates), median(r.ceilings), formatValueAndTargetCells(share, r.target),
			formatCPUPerRequest(r.cpu, r.count*o.roundTime.Seconds()), formatCPUPerRequest(r.ceilingCPU, r.ceilingCount*o.roundTime.Seconds()), settled)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if slow {
		return fmt.Errorf("the replicas did not converge within %v of the last write", maxConvergenceTime)
	}
	return errIfTargetMissed(missed)
}

// formatValueAndTargetCells returns three table cells: a value, its minimum target (0 for none), and whether the target
// was met.
func formatValueAndTargetCells(value, target float64) string {
	if target == 0 {
		return fmt.Sprintf("%.2f\t–\t", value)
	}
	return fmt.Sprintf("%.2f\t%.2f\t%s", value, target, formatMetOrMissed(value < target))
}

func formatMetOrMissed(missed bool) string {
	if missed {
		return "missed"
	}
	return "met"
}

// medianRatio returns the median of values[i]/others[i] over all rounds i.
func medianRatio(values, others []float64) float64 {
	return median(elementwiseRatios(values, others))
}

func elementwiseRatios(values, others []float64) []float64 {
	ratios := make([]float64, len(values))
	for i := range ratios {
		ratios[i] = values[i] / max(others[i], 0.001)
	}
	return ratios
}

// formatCPUPerRequest formats the CPU time per request.
func formatCPUPerRequest(used time.Duration, count float64) string {
	if used == 0 {
		return "–"
	}
	return fmt.Sprintf("%.1f µs", float64(used.Microseconds())/count)
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
