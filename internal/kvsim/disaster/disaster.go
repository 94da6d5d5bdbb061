// Package disaster has the checks that remain when faults exceed the store's guarantees. It also carries out the
// operator's last remedy: it recovers a new cluster from the disks of a run, as "kvnode recover" does.
//
// # Reading order
//
//	disaster.go     the rules
//	disks.go        merging the remaining disks, and checking the result
//	new_cluster.go  starting a cluster from that result
package disaster

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// Workload must be implemented by the workload of a run that has these rules.
type Workload interface {
	// WasSent reports whether the writes that clients have sent can result in a value.
	WasSent(key, value string) bool
}

// Rules returns the rules.
func Rules() (rules harness.RuleList) {
	rules.Define(harness.DurabilityRules, harness.Rule{
		Name: "read.was_written", Spec: 28, At: harness.AtReply,
		Description: "Even after a false sync, a GET returns only a value that was written to its key.",
		Check:       checkRead,
	})
	rules.Define(harness.DurabilityRules, harness.Rule{
		Name: "recovery.serves", Spec: 28, At: harness.AtEnd,
		Description: "The recovery of a lost cluster keeps the values on its remaining disks, and invents none. The new " +
			"cluster settles, serves these values, and commits writes.",
		Check: checkRecovery,
	})
	return rules
}

func checkRead(r *harness.Run, o *harness.Observation) error {
	if !r.Impact.DiskLied || o.Call == nil || o.Call.Request.Op != wire.OpGet || o.Status() != wire.StatusFound {
		return nil // stricter rules apply while all disks are honest
	}
	if key, value := o.Call.Request.Key, string(o.Response.Value); !wasWritten(r, key, value) {
		return fmt.Errorf("%s returned %s for %s, which no request wrote", r.Names[o.Server.Index], value, key)
	}
	return nil
}

func checkRecovery(r *harness.Run, _ *harness.Observation) error {
	if r.Impact.Abandoned == "" {
		return nil
	}
	entries, err := recoverEntries(r)
	if err == nil {
		err = checkEntries(r, entries)
	}
	if err == nil {
		err = runNewCluster(r, entries)
	}
	return err
}

// wasWritten reports whether a value comes from the clients of a run, or from its backups.
func wasWritten(r *harness.Run, key, value string) bool {
	isSaved := func(i harness.Import) bool { return i.Key == key && string(i.Value) == value }
	return r.Workload.(Workload).WasSent(key, value) || slices.ContainsFunc(slices.Concat(r.Backups...), isSaved)
}
