//go:build !js && !wasip1

package stack

import (
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
)

// In a run with memory faults, the nodes have a limit at which they reject the values of clients above a live heap of
// 62.4 MiB, and replicated ones above 74.9 MiB. A node needs less than 10 MiB itself.
const (
	memoryLimit  = "128MiB"
	shortBallast = 63 // MiB
	fullBallast  = 76
)

// drawSpare returns the bytes that a FillDisk fault leaves free. A node keeps 256 MiB in reserve, so it either reaches
// one of its three levels of low space, or its writes fail before long.
func drawSpare(draw *netsim.Stream) int {
	return []int{200 << 20, 100 << 20, 30 << 20, int(draw.Below(4 << draw.Below(11)))}[draw.Below(4)]
}

// hasMemoryFaults reports whether the nodes need a memory limit.
func (r *run) hasMemoryFaults() bool {
	return slices.ContainsFunc(r.Faults, func(f netsim.Fault) bool { return f.Kind == netsim.ShortMemory || f.Kind == netsim.FillMemory })
}

// HasColdValues reports whether the nodes of a seed eject every value that they can.
func HasColdValues(seed uint64) bool { return netsim.Seed(seed).Draw("cold values")%2 == 0 }

// updateHost applies the current faults to the server's disk, and to the files that package guest reads.
func (s *server) updateHost(now netsim.Clock, out *outbox) {
	set := func(file string, exists bool, number int) {
		delete(s.files, file)
		if exists {
			s.files[file] = strconv.Itoa(number)
		}
	}
	if out.DiskFull() && !s.diskFull {
		s.spare = drawSpare(&s.draw)
		s.SetSpareBytes(s.spare)
	}
	s.diskFull = out.DiskFull()
	set(remote.FreeSpaceFile, s.diskFull, s.spare)

	ballast := 0
	if out.MemoryFull() {
		ballast = fullBallast
	} else if out.MemoryShort() {
		ballast = shortBallast
	}
	set(remote.BallastFile, s.run.limitsMemory, ballast)
	set(remote.BudgetFile, HasColdValues(s.run.Seed), 1)

	// Like the random faults, aimed ones spare the bootstrap and the calls that check liveness.
	set(remote.AimsFile, now.Mono >= workloadStart && now.Mono < s.run.faultsEnd(), 1)
}
