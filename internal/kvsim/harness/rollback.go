package harness

import (
	"cmp"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// The names of the modifiers whose disks lose records after reporting them as durable.
const (
	LyingDisk = "lying-disk" // reports syncs that it has not performed
	Rollback  = "rollback"   // an earlier image of a machine's disk is put back
)

// rollbackFaults rolls one machine back. Its disk keeps nothing from the time of the image until the crash. The machine
// then usually stays cut off for longer than that, so that it uses all lost dots again, and no applied vector reveals
// the loss.
func rollbackFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	liar, draw := seed.Stream("liar"), seed.Stream("rollback") // at most one disk of a run lies
	node := netsim.Nodes(netsim.NodeID(liar.Below(uint64(s.Servers))))
	image, age := draw.Between(s.ChaosEnd/6, s.ChaosEnd/2), draw.Between(s.ChaosEnd/100, s.ChaosEnd/10)
	cutOff := draw.Between(s.ChaosEnd/10, s.ChaosEnd/3)
	if draw.Below(2) == 0 { // at the end of the faults, so that few later writes hide the differences
		image = s.ChaosEnd - cutOff - age - milli
	}
	return netsim.Schedule{
		{Kind: netsim.FalseSync, Nodes: node, At: image, For: age + milli},
		{Kind: netsim.Crash, Nodes: node, At: image + age, For: draw.Between(10*milli, 300*milli)},
		{Kind: netsim.Partition, Groups: []netsim.NodeSet{node, netsim.FirstNodes(s.Servers) &^ node}, At: image + age, For: cutOff},
	}
}

// verifyPeriod returns the time between routine comparisons of replicas. If a disk may lie, two of them fit into the
// shortest time that a cluster has to settle.
func (s *Cluster) verifyPeriod(configured time.Duration) time.Duration {
	if s.RollsBack || s.FalseSyncs.Count > 0 {
		return 5 * time.Second
	}
	return cmp.Or(configured, 30*time.Second)
}
