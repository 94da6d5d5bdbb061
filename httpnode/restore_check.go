package httpnode

import (
	"context"
	"hash/maphash"
	"iter"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A restore that ran out of memory would leave the cluster with a part of the backup, and rejecting all values. So the
// machine holds its imports until this node has found that they fit.

// problemRestoreTooLarge is the kind of problem of a node that holds its imports for lack of memory or disk space.
const problemRestoreTooLarge core.ProblemKind = "restore-too-large"

// Intervals at which a restoring node checks whether it has joined a cluster, and whether the members have more memory.
const (
	restoreJoinInterval  = 20 * time.Millisecond
	restoreRetryInterval = 2 * time.Second
)

// restoreCheck is the state of the check.
type restoreCheck struct {
	backup   *slotSizes // the stored size of the imports that were pending at startup; immutable
	fixed    *slotSizes // the part of backup that no node can eject; immutable
	keys     uint64     // the number of those imports
	shortage string     // why the imports are held; "" if they are not, or if that is not yet known

	reports map[string]*memoryReport // those that showed the shortage
}

// The least memory that an imported key takes in a store besides its name and value, in bytes.
const (
	versionBytes = 16 // in the same allocation
	entryBytes   = 80 // in others
)

// newRestoreCheck measures the pending imports. A key counts once, although the backups of several replicas repeat it.
func newRestoreCheck(imports iter.Seq2[*core.BackupEntry, int], now time.Time) restoreCheck {
	c := restoreCheck{backup: new(slotSizes), fixed: new(slotSizes)}
	seed := maphash.MakeSeed()
	seen := map[uint64]struct{}{}
	rounded := allocationSizes{}
	for e, size := range imports {
		c.keys++
		hash := maphash.String(seed, e.Key)
		if _, repeated := seen[hash]; repeated || e.TTL != 0 && e.Time <= hlc.At(now.UnixMilli()-1000*int64(e.TTL)) {
			continue
		}
		seen[hash] = struct{}{}
		kept := len(e.Value) // zero if it is cold already
		imported := store.Version{Key: e.Key, Value: e.Value}
		if imported.CanEject(store.DefaultMinColdBytes) {
			kept = 0
		}
		slot := shard.SlotOf(e.Key)
		c.backup[slot] += entryBytes + rounded.of(len(e.Key)+size+versionBytes)
		c.fixed[slot] += entryBytes + rounded.of(len(e.Key)+kept+versionBytes)
	}
	return c
}

// allocationSizes caches the sizes to which the Go runtime rounds allocations up.
type allocationSizes map[int]uint64

func (a allocationSizes) of(size int) uint64 {
	size = (size + 15) &^ 15
	if a[size] == 0 {
		a[size] = uint64(cap(slices.Grow([]byte(nil), size)))
	}
	return a[size]
}

// startImportsOnceTheyFit runs until it has started the imports, or ctx is done.
func (n *Node) startImportsOnceTheyFit(ctx context.Context) {
	for {
		pause := restoreJoinInterval
		if c, up := n.engine.configurationAndUpMembers(); c != nil {
			survey := memorySurvey{c, n.collectMemoryReports(ctx, up)}
			if ctx.Err() != nil || n.engine.concludeRestoreCheck(&survey) {
				return
			}
			pause = restoreRetryInterval
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// concludeRestoreCheck starts the imports if they fit, and reports whether it did.
func (e *engine) concludeRestoreCheck(survey *memorySurvey) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	c := &e.restore
	for address, report := range c.reports { // a member that is down has not gained memory yet
		if survey.reports[address] == nil {
			survey.reports[address] = report
		}
	}
	shortage := shortageOfRestore(survey.demandsOfRestore())
	if shortage == "" {
		c.shortage = ""
		c.reports = nil
		e.stepAndFlush(core.Input{Kind: core.InputStartImports})
		return true
	}
	if c.shortage == "" {
		e.logger.Error(shortage)
	}
	c.shortage = shortage
	c.reports = survey.reports
	return false
}

// shortageOfRestore returns the text of problemRestoreTooLarge, or "" if the demands fit.
func shortageOfRestore(demands []memoryDemand) string {
	memory := describeShortage(demands)
	disk := describeDiskShortage(demands)
	switch {
	case memory != "":
		return "the restore waits, because it does not fit into memory: " + memory + ", or use more shards"
	case disk != "":
		return "the restore waits, because it does not fit on disk: " + disk + ", or use more shards"
	default:
		return ""
	}
}
