package harness

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
)

// recordPressure returns how much of its budget for idempotency records the server has used. If
// Cluster.ExhaustsRecordBudget is set, each node has a new level every second until the faults end. A real budget would
// give all replicas of a shard the same level, and would rarely change during a request.
func (s *Server) recordPressure() core.RecordPressure {
	r := s.Run
	if !r.Cluster.ExhaustsRecordBudget || r.World.Now() >= r.Cluster.ChaosEnd {
		return core.RecordsFree
	}
	levels := [...]core.RecordPressure{core.RecordsFree, core.RecordsFree, core.RecordsShort, core.RecordsFull}
	period := (r.World.Now() + netsim.Time(s.Index)*137*milli) / second // the nodes do not change together
	return levels[r.Seed.Draw("record budget", uint64(s.Index), uint64(period))%uint64(len(levels))]
}
