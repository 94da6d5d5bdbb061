package suite

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// cpuTime returns the CPU time that the nodes have used so far, or zero if the OS does not report it. On a shared
// machine, CPU time varies less between runs than throughput does.
func (s *cluster) cpuTime() time.Duration { return cpuTimeOfAll(s.Nodes) }

func cpuTimeOfAll(processes []*nodeproc.Process) (used time.Duration) {
	for _, p := range processes {
		used += cpuTimeOf(p.PID())
	}
	return used
}

// cpuTimeOf returns the user and system time of a process, from /proc/PID/stat. It returns 0 on systems other than
// Linux.
func cpuTimeOf(pid int) time.Duration {
	const tick = 10 * time.Millisecond // the unit of these times on every platform that Go supports
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	_, rest, found := strings.Cut(string(text), ") ") // the name of the program may contain spaces
	fields := strings.Fields(rest)
	if !found || len(fields) < 13 {
		return 0
	}
	var ticks int64
	for _, field := range fields[11:13] {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0
		}
		ticks += n
	}
	return time.Duration(ticks) * tick
}

func microsPerRequest(used time.Duration, requests int) float64 {
	return float64(used.Microseconds()) / float64(max(1, requests))
}

// memoryUsage summarizes the resident memory of the nodes.
type memoryUsage struct{ least, most, peak int64 } // bytes: current minimum, current maximum, highest peak

func (m memoryUsage) String() string {
	if m.most == 0 {
		return "unknown"
	}
	return fmt.Sprintf("%d to %d MB, at most %d MB", m.least>>20, m.most>>20, m.peak>>20)
}

// memoryUsage returns the nodes' memory use, or zero if the OS does not report it.
func (s *cluster) memoryUsage() (m memoryUsage) {
	for i, p := range s.Nodes {
		now, peak := nodeproc.ResidentMemory(p.PID())
		m.most = max(m.most, now)
		m.peak = max(m.peak, peak)
		if i == 0 || now < m.least {
			m.least = now
		}
	}
	return m
}
