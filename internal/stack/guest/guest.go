// Package guest is linked into kvnode in the runs of package stack. It lets the faults of a run reach the node: the disk
// reports its free space, ballast fills the heap, and the phases of the protocol trigger faults. The simulated host
// controls it through the files that package remote names.
package guest

import (
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

// Start must be called before the node opens its disk.
func Start() {
	vfs.Default = measuredFS{vfs.Default}
	if _, ok := readNumber(remote.BallastFile); ok {
		go holdBallast()
	}
}

// readNumber returns the number in a file of the host, and whether there is one.
func readNumber(file string) (uint64, bool) {
	text, _ := os.ReadFile(file) // a missing file has no number
	n, err := strconv.ParseUint(string(text), 10, 64)
	return n, err == nil
}

// measuredFS reports the free space of the simulated disk.
type measuredFS struct{ vfs.FS }

// GetDiskUsage implements vfs.FS.
func (fs measuredFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	usage, err := fs.FS.GetDiskUsage(path)
	if free, ok := readNumber(remote.FreeSpaceFile); ok {
		usage.AvailBytes, usage.UsedBytes = free, usage.TotalBytes-free
	}
	return usage, err
}

var ballast [][]byte // in blocks of 1 MiB

// holdBallast keeps as much memory alive as the host requests.
func holdBallast() {
	for ; ; time.Sleep(200 * time.Millisecond) {
		blocks, _ := readNumber(remote.BallastFile)
		if int(blocks) == len(ballast) {
			continue
		}
		for len(ballast) < int(blocks) {
			ballast = append(ballast, make([]byte, 1<<20))
		}
		clear(ballast[blocks:])
		ballast = ballast[:blocks]
		runtime.GC() // the node sees only the live heap of the last collection
	}
}

// OverrideBudget makes the machine eject values of any size, if the host has set a budget.
func OverrideBudget(machine *core.Config) {
	if budget, ok := readNumber(remote.BudgetFile); ok {
		machine.StoreBytes = int(budget)
		machine.Limits.MinColdBytes = 1
	}
}

var (
	observer  protocol.Observer
	hasLoaded bool
)

// ReportPhases reports the phases and the coverage probes of a step of the node's machine to the simulator.
func ReportPhases(self view.IncarnationID, c *view.Configuration, received *wire.Message, out *core.Output) {
	if len(out.Loads) > 0 && !hasLoaded {
		hasLoaded = true
		_, _ = os.Stdout.WriteString(remote.FirstLoadLine + "\n") // only a statistic depends on it
	}
	observer.ObserveAlone(protocol.Step{Incarnation: self, Configuration: c, Received: received, Output: out})
	if len(observer.Phases())+len(out.Probes) == 0 {
		return
	}
	if _, ok := readNumber(remote.AimsFile); !ok {
		return
	}
	for _, phase := range observer.Phases() {
		sim.Reached(string(phase))
	}
	for _, probe := range out.Probes {
		sim.Reached(string(probe))
	}
}
