//go:build !js && !wasip1

package program

import (
	"context"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/sequitur-kv/sequitur/netsim/program/internal/races"
	"github.com/sequitur-kv/sequitur/netsim/program/internal/rewrite"
)

// detectRaces passes a batch of memory access and synchronization events to the race detector. events is the address of
// the batch in the process's memory, and count is its length. If there is a race, detectRaces writes a report of at
// most maxWords 64-bit words to the address report, for the process to print, and returns its length in words.
func (p *process) detectRaces(m api.Memory, events, count, report, maxWords uint32) uint32 {
	if p.races == nil {
		p.races = &races.Detector{}
	}
	batch, _ := m.Read(events, count*races.EventSize)
	p.races.ProcessEvents(batch)
	r, found := p.races.NextRace()
	if !found {
		return 0
	}
	if t := p.testRun(); t != nil {
		t.Races++
	}
	words := r.EncodeAsWords(int(maxWords))
	for i, w := range words {
		m.WriteUint64Le(report+8*uint32(i), w)
	}
	return uint32(len(words))
}

// exportRaceDetectorCall registers the host call through which a program built with -race reports its memory accesses.
// The call must not affect the run, so it takes no simulated time and is left out of the hash of host calls.
func exportRaceDetectorCall(builder wazero.HostModuleBuilder) {
	const i32 = api.ValueTypeI32
	builder.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, mod api.Module, a []uint64) {
		p := ctx.Value(processContextKey{}).(*process)
		a[0] = uint64(p.detectRaces(mod.Memory(), uint32(a[0]), uint32(a[1]), uint32(a[2]), uint32(a[3])))
	}), []api.ValueType{i32, i32, i32, i32}, []api.ValueType{i32}).Export(rewrite.RaceDetectorCallName)
}
