package core_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
)

func TestBackupNamesLostKey(t *testing.T) {
	dot := causal.Dot{Replica: 1, Seq: 1}
	context := causal.Pack(causal.Context{Clock: 1, Vector: causal.Vector{dot}})
	v := store.Version{Key: "k", Dot: dot, Context: context, Value: fmt.Appendf(nil, `"%0100d"`, 1)}
	for _, record := range []core.Record{
		{Key: core.VersionRecordKey(v.Key), Value: store.AppendVersion(nil, &v)},
		core.ImportRecord(1, &core.BackupEntry{Key: v.Key, Value: v.Value, Time: 1}),
	} {
		record.Value = record.AppendCold(nil)
		err := new(core.BackupScanner).Add(record.AsLost())
		if !strings.Contains(fmt.Sprint(err), `"k" was lost`) {
			t.Errorf("record %q: got %v, want an error that names the key", record.Key, err)
		}
	}
}
