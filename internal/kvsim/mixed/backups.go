package mixed

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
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
	for _, key := range r.Keys {
		if !slices.ContainsFunc(slices.Concat(r.Backups...), func(i harness.Import) bool { return i.Key == key }) {
			continue
		}
		call := oracle.Call{
			Name: "import-" + key, Session: session + len(calls), Returned: time.Nanosecond, NoQuorum: true,
			Changes: []oracle.Change{{Key: key, Action: oracle.Put, Value: savedValue(key)}},
		}
		if len(r.Losses) > 0 {
			call.LostAt = r.Losses[0].At.Duration()
		}
		calls = append(calls, call)
	}
	return calls
}

// restoreTimes records until when the imports have kept the cluster from serving.
type restoreTimes struct {
	keys      netsim.Time // the configuration awaited a snapshot
	snapshots netsim.Time // a member had imports
}

func (t *restoreTimes) update(s *harness.Server, now netsim.Time) {
	if s.Adopted != nil && s.Adopted.AwaitsRestore() {
		t.keys = now
	}
	if s.IsRestoring() {
		t.snapshots = now
	}
}

// delays reports whether a restore was in progress at or after the given time, and may delay a request.
func (t *restoreTimes) delays(request *shell.Request, from netsim.Time) bool {
	return t.keys > max(0, from) || request.Snapshot && t.snapshots > max(0, from)
}
