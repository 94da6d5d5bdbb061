package mixed

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/netsim"
)

// drawBackups returns the backups of a seed, or nil. The oracle identifies a write by its value, so all backups agree
// on one write of each key.
func drawBackups(c *harness.Cluster, seed netsim.Seed) [][]harness.Import {
	if c.Restores.Num == 0 {
		return nil
	}
	backups, saved := c.DrawBackups(seed, []string{"n0", "n1", "s0"}), make(map[string]core.BackupEntry)
	for _, backup := range backups {
		for i := range backup {
			entry := &backup[i].BackupEntry
			if _, ok := saved[entry.Key]; !ok {
				entry.Deleted, entry.TTL, entry.Value = false, 0, []byte(savedValue(entry.Key))
				saved[entry.Key] = *entry
			}
			*entry = saved[entry.Key]
		}
	}
	return backups
}

// savedValue returns the value of a key in the backups. No client writes it.
func savedValue(key string) string {
	if key[0] == 's' {
		return oracle.InitialSetValue("saved")
	}
	return fmt.Sprint(oracle.NthCounterPutValue(oracle.MaxResets))
}

// importCalls returns a call for each key in the backups. To the oracle, an import is a plain write at the start of the
// run that may take effect at any time. The write rules check that it does.
func (r *run) importCalls() (calls []oracle.Call) {
	session := 0
	for i := range r.log.Calls {
		session = max(session, r.log.Calls[i].Session+1)
	}
	imports := slices.Concat(r.Backups...)
	for _, key := range r.Keys {
		at := slices.IndexFunc(imports, func(i harness.Import) bool { return i.Key == key })
		if at < 0 {
			continue
		}
		call := oracle.Call{
			Name: "import-" + key, Session: session + len(calls), Returned: time.Nanosecond,
			Changes: []oracle.Change{{Key: key, Action: oracle.Put, Value: savedValue(key)}}, Imported: uint64(imports[at].Time),
		}
		if len(r.Losses) > 0 {
			call.LostAt = r.Losses[0].At.Duration()
		}
		calls = append(calls, call)
	}
	return calls
}
