package shell

import (
	"encoding/binary"
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// NewMachine creates a state machine from the records of a simulated disk. It sets config.Address and config.Entropy.
func NewMachine(boot netsim.Boot[Packet], config *core.Config, records []core.Record) *core.Machine {
	config.Address = boot.Names[boot.ID]
	for i := range 4 {
		binary.BigEndian.PutUint64(config.Entropy[8*i:], netsim.Seed(boot.Random).At(uint64(i)))
	}
	machine, err := core.New(*config, records, core.Position(boot.Position))
	if err != nil {
		panic(fmt.Errorf("core.New: %w", err))
	}
	return machine
}

// MemoryOf returns the memory pressure to report to a machine.
func MemoryOf(out *Outbox) core.MemoryPressure {
	switch {
	case out.MemoryFull():
		return core.MemoryFull
	case out.MemoryShort():
		return core.MemoryShort
	default:
		return core.MemoryFree
	}
}

// DescribeMachine describes the role of a node and the amount of its data.
func DescribeMachine(m *core.Machine) []string {
	serves := "serves no shard"
	if why := m.NotServingReason(); why != "" {
		serves = "not serving: " + why
	} else if m.Shard() != 0 {
		serves = fmt.Sprintf("serves shard %s as replica %d", m.Shard(), m.Replica())
	}
	stats := m.Stats()
	all := []string{fmt.Sprintf("%s; holds %s and %s; has applied writes up to %s", serves,
		words.Counted(stats.Keys, "key"), words.Counted(stats.Tombstones, "tombstone"), m.Applied())}
	if stats.VotersUp < stats.Voters {
		all = append(all, fmt.Sprintf("considers %d of %d voters up", stats.VotersUp, stats.Voters))
	}
	return all
}
