package invariants

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
)

var _ = injectWhereDetected("cold.matches_durable_record", func(_ *run, o *harness.Observation) func() {
	return replace(&o.Server.Readable.Durable, nil)
})

var _ = injectWhereDetected("cold.blind_writes_load_nothing", func(r *run, o *harness.Observation) func() {
	record := core.Record{Key: []byte(harness.VersionKey(o.Server.Input.Request.Key))}
	return replace(&r.Output.Loads, []core.Load{{Records: []core.Record{record}}})
})

var _ = injectWhereDetected("cold.pins_end_with_work", func(_ *run, o *harness.Observation) func() {
	return replace(&harness.ProcessState[noderules.IdleExcess](o.Server).Since, 1)
})
