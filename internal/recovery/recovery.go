// Package recovery merges the disks of stopped nodes into the keys of one backup, and reports the writes that may be
// lost (SPEC §27). It only reads, and keeps only unapplied log entries, open transactions and the keys of imports in
// memory.
//
// # Reading order
//
//	recovery.go      Plan: the inputs, and the passes over them
//	replica.go       one set of records, and the writes that it has seen
//	gaps.go          what a damaged disk still proves
//	outdated.go      copies that the other disks show to be old
//	merge.go         the version of a key on all disks, and keys whose tombstones are gone
//	log_entries.go   unapplied entries of shard logs
//	imports.go       the keys of unfinished restores
//	transactions.go  resolving intents, and finding incomplete transactions
//	report.go        Report: lost shards, missing members and disks that lag
//	stale_ranges.go  the keys that damage may have affected
package recovery

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/keylist"
)

// Database is one set of a node's records.
type Database struct {
	Path    string
	Damage  error   // describes the damage, if there is any
	Gaps    []Gap   // where the damage may have cost records
	History History // may be nil if there are no gaps

	// Records returns the readable records from a key on, in the order of their keys. An error ends the sequence.
	Records func(from []byte) iter.Seq2[core.Record, error]
}

// Directory holds the databases of one data directory, newest first.
type Directory []Database

// Errors of NewPlan for a wrong choice of directories. They are wrapped with details.
var (
	ErrMixedClusters = errors.New("the directories belong to different clusters")
	ErrNoData        = errors.New("the directories hold no data of a cluster")
)

// clockMargin is added to the latest time on the disks. If the cluster's hybrid time was ahead of its clocks, it
// advanced only by counting, so the margin covers about a million leases that no disk has recorded.
const clockMargin = 1000 // milliseconds

// openDecisionTTL is the time to live of the idempotency record of an unfinished transaction. It is the default window,
// because the disks do not show the setting.
const openDecisionTTL = 5 * 60 // seconds

// Plan is the result of examining the disks. Create one with NewPlan.
type Plan struct {
	Report Report
	Clock  hlc.Time // a new cluster's timestamps must exceed this time, so that fencing tokens keep increasing

	listsFinished bool // Report.Transactions includes those that have finished

	replicas []*replica
	newest   *view.Configuration // nil if the disks hold only imports, or none has a readable configuration
	damage   error               // names the first corrupt database

	unapplied map[string]*store.Version   // the writes of log entries and committed intents, by key
	imports   map[string]*storedImport    // the keys that an unfinished restore has yet to import
	reached   map[causal.ReplicaID]uint64 // caches survivingWrites
	err       error                       // the first error of a lookup; see fail
}

// NewPlan reads all directories twice. It calls progress for each record or key.
func NewPlan(ctx context.Context, directories []Directory, progress func()) (*Plan, error) {
	return newPlan(ctx, directories, progress, true)
}

// NewPlanForKeys is like NewPlan, but its report lists only the transactions that were still open. If a shard is missing,
// the list of the finished ones can grow as large as the set of all keys.
func NewPlanForKeys(ctx context.Context, directories []Directory, progress func()) (*Plan, error) {
	return newPlan(ctx, directories, progress, false)
}

func newPlan(ctx context.Context, directories []Directory, progress func(), listsFinished bool) (*Plan, error) {
	p := &Plan{
		listsFinished: listsFinished,
		unapplied:     map[string]*store.Version{},
		imports:       map[string]*storedImport{},
		reached:       map[causal.ReplicaID]uint64{},
	}
	// The lists must not be null in JSON.
	p.Report.MissingShards = []string{}
	p.Report.Warnings = []string{}
	p.Report.StaleRanges = []KeyRange{}
	p.Report.UnreadableKeys = []keylist.Key{}
	tick := func() error {
		progress()
		return ctx.Err()
	}
	if err := p.addDirectories(directories, tick); err != nil {
		return nil, err
	}
	p.skipStrangers()
	for _, r := range p.replicas {
		p.inferHiddenState(r)
	}
	p.findOutdatedCopies()
	p.addImports()
	if p.newest == nil && len(p.imports) == 0 && !p.hasVersions() {
		return nil, p.noDataError()
	}
	p.addLogEntries()
	transactions := p.resolveIntents()
	found := findings{}
	err := p.forEachKey(false, func(k *mergedKey) error {
		found.add(p, k)
		transactions.inspect(k.version)
		return tick()
	})
	if err != nil {
		return nil, err
	}
	p.Report.Transactions = transactions.finish()
	p.describe(&found)
	p.Clock += hlc.At(clockMargin)
	return p, p.err
}

// addDirectories adds the databases of one cluster.
func (p *Plan) addDirectories(directories []Directory, tick func() error) error {
	loaded := make([][]*replica, len(directories))
	hasKeys := map[token.ClusterID]bool{}
	for i, directory := range directories {
		for _, db := range directory {
			r, err := loadReplica(db, tick)
			if err != nil {
				return fmt.Errorf("%s: %w", db.Path, err)
			}
			if r.Damage != nil && p.damage == nil {
				p.damage = fmt.Errorf("%s is corrupt: %w", r.Path, r.Damage)
			}
			loaded[i] = append(loaded[i], r)
			if r.Configuration != nil && !r.isUnused() {
				hasKeys[r.Configuration.Cluster] = true
			}
		}
	}
	for _, replicas := range loaded {
		if err := p.addDirectory(p.skipUnusedClusters(replicas, hasKeys)); err != nil {
			return err
		}
	}
	return nil
}

// skipUnusedClusters omits the clusters that have never held a key, if the directory has an earlier one that has. A node
// that sets its data aside may then bootstrap such a cluster.
func (p *Plan) skipUnusedClusters(replicas []*replica, hasKeys map[token.ClusterID]bool) (kept []*replica) {
	used := slices.IndexFunc(replicas, func(r *replica) bool { return r.Configuration != nil && hasKeys[r.Configuration.Cluster] })
	for i, r := range replicas {
		if i < used && r.Configuration != nil {
			p.Report.warn("the current data of %s is left out, because its cluster %016x has no keys",
				r.Path, uint64(r.Configuration.Cluster))
			continue
		}
		kept = append(kept, r)
	}
	return kept
}

// addDirectory adds the databases that belong to the directory's latest cluster. A node that has replaced corrupt data
// may have joined or bootstrapped another one.
func (p *Plan) addDirectory(replicas []*replica) error {
	var first *replica
	for _, r := range replicas {
		switch c := r.Configuration; {
		case c == nil:
		case first != nil && c.Cluster != first.Configuration.Cluster:
			p.Report.warn("%s is left out, because it belongs to the earlier cluster %016x; to recover that cluster, pass this path instead",
				r.Path, uint64(c.Cluster))
			continue
		case p.newest != nil && c.Cluster != p.newest.Cluster:
			return fmt.Errorf("%w: %s to %016x, and %s to %016x",
				ErrMixedClusters, p.firstMember().Path, uint64(p.newest.Cluster), r.Path, uint64(c.Cluster))
		default:
			first = r
			if p.newest == nil || c.Index > p.newest.Index {
				p.newest = c
			}
		}
		p.replicas = append(p.replicas, r)
		p.Clock = max(p.Clock, r.Clock)
	}
	return nil
}

func (p *Plan) hasVersions() bool {
	return slices.ContainsFunc(p.replicas, func(r *replica) bool { return r.readable > 0 && !r.held.IsEmpty() })
}

func (p *Plan) firstMember() *replica {
	for _, r := range p.replicas {
		if r.Configuration != nil {
			return r
		}
	}
	return nil
}

func (p *Plan) noDataError() error {
	if err := p.Damage(); err != nil {
		return fmt.Errorf("no data can be read: %w", err)
	}
	return ErrNoData
}

// Damage returns an error that names the first corrupt database or the first unreadable keys, if there are any.
func (p *Plan) Damage() error {
	if p.damage == nil && len(p.Report.UnreadableKeys) > 0 {
		return errors.New(p.Report.describeUnreadableKeys())
	}
	return p.damage
}

// Keys calls yield with each key that has a value, in byte order, and with the idempotency records. It stops at the
// first error.
func (p *Plan) Keys(ctx context.Context, yield func(*core.BackupEntry) error) error {
	emit := func(k *mergedKey) error {
		if p.err != nil {
			return p.err
		}
		if !k.hasValue() || ctx.Err() != nil {
			return ctx.Err()
		}
		e, err := k.entry()
		if err != nil {
			return err
		}
		return yield(&e)
	}
	return p.forEachKey(true, func(k *mergedKey) error {
		if k.version == nil || !shard.IsSystemKey(k.key) {
			return emit(k)
		}
		for _, record := range hidden.RecordsForBackup(k.version, func(bool) uint32 { return openDecisionTTL }, p.lookup) {
			if err := emit(&mergedKey{readable: &record}); err != nil {
				return err
			}
		}
		return p.err
	})
}
