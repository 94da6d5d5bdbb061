package disk

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
)

// TestDamagedLargeBlock checks that the damage is found before Pebble, which has another message, can search the block.
func TestDamagedLargeBlock(t *testing.T) {
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		value := make([]byte, 1<<20)
		_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
		state := maps.Clone(l.stateAt(l.appendedPosition()))
		state["v20"] = string(value)
		l.states = append(l.states, state)
		l.Append(false, []core.Record{{Key: []byte("v20"), Value: value}}, l.appendedPosition()+1)
		l.flush()
		var name string
		tables, err := l.tablesByFile()
		must(t, err)
		for file, parts := range tables {
			if parts[0].Size > uint64(len(value)) {
				name = file
			}
		}
		l.flip(name, len(value)/2, 1)

		const want = "has a wrong checksum"
		check := &fileCheck{log: l.Log, ctx: t.Context()}
		if err := check.checkTable(name); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the check got %v", err)
		}
		text := fmt.Sprint(l.restart(l.mem.CrashClone(vfs.CrashCloneCfg{}), 0))
		for part, count := range map[string]int{want: 1, name: 1, "kvnode recover": 1, "carrier": 0} {
			if strings.Count(text, part) != count {
				t.Errorf("a restart got %q, want %q %d times", text, part, count)
			}
		}

		l.check()
		l.wantRepaired(name)
	})
}
