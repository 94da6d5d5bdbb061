package suite

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// samplingInterval is how often the soak test samples its metrics. Each sample covers the time since the previous one.
const samplingInterval = 5 * time.Second

// minRunForGrowthCheck is the shortest soak test in which resource use is checked for growth. In shorter runs, the
// nodes are still warming up.
const minRunForGrowthCheck = 10 * time.Minute

// intervalMetrics holds the metrics of one sampling interval.
type intervalMetrics struct {
	at            time.Duration
	reads, writes latencies
	failed        int
	memory        []float64 // per node, in MB; 0 if the node is down
	descriptors   []float64
	disk          []float64 // in MB
}

// sampleProcessMetrics ends the current sampling interval, and records the memory, open files and disk usage of each
// node in it.
func (s *soakRecord) sampleProcessMetrics(c *soakCluster) {
	var memory, descriptors, disk []float64
	for i := range soakNodes {
		pid := int(c.pids[i].Load())
		resident, _ := nodeproc.ResidentMemory(pid)
		memory = append(memory, float64(resident)/(1<<20))
		descriptors = append(descriptors, float64(countOpenDescriptors(pid)))
		disk = append(disk, float64(directorySize(c.DataDir(i)))/(1<<20))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m := &s.measured[len(s.measured)-1]
	m.at = time.Since(s.begin)
	m.memory = memory
	m.descriptors = descriptors
	m.disk = disk
	slices.Sort(m.reads)
	slices.Sort(m.writes)
	s.measured = append(s.measured, intervalMetrics{})
}

// countOpenDescriptors counts the open files and connections of a process (Linux).
func countOpenDescriptors(pid int) int {
	entries, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)) // empty if the process is gone
	return len(entries)
}

func directorySize(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			if info, err := entry.Info(); err == nil { // an error means that the file was just deleted
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}

// soakMetric is a quantity, such as memory use or latency, that should not grow during a soak test.
type soakMetric struct {
	name      string
	unit      string
	of        func(m *intervalMetrics) []float64
	maxGrowth float64 // allowed ratio of the final value to that after the warm-up
}

func soakMetrics() []soakMetric {
	latency := func(pick func(m *intervalMetrics) latencies) func(m *intervalMetrics) []float64 {
		return func(m *intervalMetrics) []float64 {
			return []float64{float64(pick(m).quantile(0.99).Microseconds()) / 1000}
		}
	}
	return []soakMetric{
		{"memory of a node", "MB", func(m *intervalMetrics) []float64 { return m.memory }, 1.1},
		{"open files and connections of a node", "", func(m *intervalMetrics) []float64 { return m.descriptors }, 1.1},
		{"disk usage of a node", "MB", func(m *intervalMetrics) []float64 { return m.disk }, 1.1},
		{"p99 latency of reads", "ms", latency(func(m *intervalMetrics) latencies { return m.reads }), 1.5},
		{"p99 latency of writes", "ms", latency(func(m *intervalMetrics) latencies { return m.writes }), 1.5},
	}
}

// reportResourceGrowth prints the median of each metric in the second and in the last quarter of the soak test. It
// reports whether any metric grew by more than its limit between the two.
func (s *soakRecord) reportResourceGrowth() (grown bool) {
	measured := s.measured[:max(0, len(s.measured)-1)] // the last one is incomplete
	quarter := len(measured) / 4
	if quarter == 0 {
		return false
	}
	long := measured[len(measured)-1].at >= minRunForGrowthCheck-2*samplingInterval
	if !long {
		fmt.Fprintf(s.log, "\ngrowth in resource use is not checked, because the nodes are still warming up in a run of less than %.0f minutes:", minRunForGrowthCheck.Minutes())
	}
	table := tabwriter.NewWriter(s.log, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nmedians\t2nd quarter\tlast quarter\t")
	for _, f := range soakMetrics() {
		middle := func(part []intervalMetrics) float64 {
			var all []float64
			for i := range part {
				all = append(all, f.of(&part[i])...)
			}
			return median(all)
		}
		early, late := middle(measured[quarter:2*quarter]), middle(measured[3*quarter:])
		verdict := ""
		if long && late > f.maxGrowth*early {
			verdict, grown = "GREW", true
		}
		fmt.Fprintf(table, "%s\t%.1f %s\t%.1f %s\t%.2f times (limit %.2f) %s\n", f.name, early, f.unit, late, f.unit, late/max(early, 1e-9), f.maxGrowth, verdict)
	}
	if err := table.Flush(); err != nil {
		return grown
	}
	fmt.Fprintln(s.log)
	return grown
}
