package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Roomless has memory get full where a node copies a shard, or where others write: what comes then is lost on its way, and has to be
// got later.
func Roomless() Scenario {
	s := changing()
	s.Name = "roomless"
	s.Workload.Keys = 16
	s.Workload.Puts = netsim.Ratio{Num: 40, Den: 100}
	s.Workload.Listing = netsim.Ratio{Num: 1, Den: 5}
	s.Core.ChunkBytes = 60 // a copy takes many parts
	s.Faults = netsim.Swarm{
		Count: 20, Longest: 8 * netsim.Second, Triggered: netsim.Ratio{Num: 2, Den: 3},
		Kinds: []netsim.FaultKind{netsim.FillMemory, netsim.FillMemory, netsim.ShortMemory, netsim.Delay, netsim.Crash},
		Situations: []string{
			ProbeLearns, ProbeReshardStarted, ProbeReshardSwitched, string(core.ProbeStreamGap), string(core.ProbePeerReturned),
			string(core.ProbeInstallOvertaken),
		},
	}
	s.Losses.Kills = netsim.Ratio{}
	s.Promises = []string{ProbeReshardSwitched, ProbeLearns, ProbeServes, string(core.ProbeStreamGap)}
	return s
}

// fullTakesNoValues: who was told that its memory is full takes no value that comes, whoever wrote it. What was here before, to be put
// in its place, takes no more memory there.
func fullTakesNoValues(r *run, o *observation) error {
	if o.server.memory != core.MemoryFull || r.received == nil {
		return nil
	}
	var came []store.Version
	switch b := r.received.Body.(type) {
	case *wire.Batch:
		came = b.Writes
	case *wire.State:
		came = b.Versions
	default:
	}
	for i := range r.records { // of this step
		record := &r.records[i]
		if len(r.output.Records) == 0 || record.Key[0] != recordVersion || len(record.Value) == 0 {
			continue
		}
		reader := codec.NewReader(record.Value)
		v := store.ReadVersion(&reader)
		if !v.Deleted && slices.ContainsFunc(came, func(other store.Version) bool { return other.Dot == v.Dot }) {
			return fmt.Errorf("%s was told that its memory is full, and takes the value %s of %s", r.names[o.server.index], v.Dot, v.Key)
		}
	}
	return nil
}
