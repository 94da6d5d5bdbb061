package recovery

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/keylist"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// Report describes the disks, and the writes that may be lost.
type Report struct {
	Cluster string    `json:"cluster"` // "" if the disks hold only an unfinished restore, or if it is unreadable
	Time    time.Time `json:"time"`    // the latest time on any disk
	Keys    uint64    `json:"expected-keys"`
	Disks   []Disk    `json:"disks"`

	MissingShards []string      `json:"missing-shards"` // the ids of shards that have no complete replica
	StaleRanges   []KeyRange    `json:"stale-ranges"`   // the keys that may be missing, outdated, or back after a deletion
	Warnings      []string      `json:"warnings"`
	Transactions  []Transaction `json:"incomplete-transactions"`

	// UnreadableKeys are missing or outdated, because a repair has found their values lost, and no other disk has them.
	UnreadableKeys []keylist.Key `json:"unreadable-keys"`

	// StaleKeyWarnings is the subset of Warnings about outdated or revived keys.
	StaleKeyWarnings []string `json:"-"`
}

// Disk describes one Database.
type Disk struct {
	Path    string    `json:"path"`
	Address string    `json:"address,omitempty"`  // "" if the node was not a member
	Shard   string    `json:"shard-id,omitempty"` // "" if it had none
	Time    time.Time `json:"time,omitzero"`      // the latest time on the disk
	Note    string    `json:"note,omitempty"`
	Skipped []string  `json:"skipped,omitempty"` // what each unreadable part may have held
}

func (r *Report) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *Report) warnOfStaleKeys(format string, args ...any) {
	r.warn(format, args...)
	r.StaleKeyWarnings = append(r.StaleKeyWarnings, fmt.Sprintf(format, args...))
}

func (r *Report) describeUnreadableKeys() string {
	var examples []string
	for _, key := range r.UnreadableKeys[:min(len(r.UnreadableKeys), maxExamples)] {
		examples = append(examples, strconv.Quote(string(key)))
	}
	return fmt.Sprintf("disk damage has destroyed the latest value of %s, such as %s",
		words.Counted(len(r.UnreadableKeys), "key"), words.List(examples))
}

func wallTime(t hlc.Time) time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.UnixMilli(t.Millis()).UTC()
}

// maxExamples is the number of keys that a warning names.
const maxExamples = 5

// maxListed is the number of stale ranges, and of gaps of a disk, that the warnings name.
const maxListed = 20

// unknownShard stands for all shards if no disk has a readable configuration.
const unknownShard = "unknown"

// findings holds the results of the pass over all merged keys.
type findings struct {
	keys     uint64
	doubtful uint64
	examples []string  // of doubtful keys, quoted
	lagging  shard.Set // the slots of replica ids with missing writes on which other writes depend
}

func (f *findings) add(p *Plan, k *mergedKey) {
	if k.isUnreadable() {
		p.Report.UnreadableKeys = append(p.Report.UnreadableKeys, keylist.Key(k.key))
	}
	if k.hasValue() {
		f.keys++
		if k.isSuspect {
			p.Report.addStaleRange("", firstVersion+k.key, firstVersion+k.key+"\x00")
		}
		if k.doubtful {
			f.doubtful++
			if len(f.examples) < maxExamples {
				f.examples = append(f.examples, strconv.Quote(k.key))
			}
		}
	}
	if k.version != nil {
		if dot, missing := p.findMissingDependency(k.version.Context); missing {
			f.lagging = f.lagging.Union(&p.assignment(dot.Replica).Slots)
		}
	}
}

// findMissingDependency returns a write in context that no disk has.
func (p *Plan) findMissingDependency(context causal.Packed) (dot causal.Dot, missing bool) {
	for dot := range context.Dots {
		if dot.Seq > p.survivingWrites(dot.Replica) {
			return dot, true
		}
	}
	return dot, false
}

// survivingWrites returns the sequence number up to which the disks have the writes of a replica id in all its slots.
// It is unbounded for an id that no disk knows, because it has retired.
func (p *Plan) survivingWrites(id causal.ReplicaID) uint64 {
	least, known := p.reached[id]
	if known {
		return least
	}
	least = math.MaxUint64
	a := p.assignment(id)
	for slot := range shard.Slot(shard.Slots) {
		if a == nil || !a.Slots.Has(slot) {
			continue
		}
		most := uint64(0)
		for _, r := range p.replicas {
			if r.whole.Has(slot) && r.hasRetired(id) {
				most = math.MaxUint64
			} else if r.held.Has(slot) {
				most = max(most, r.Applied.At(slot).Get(id), r.lastEntry(id))
			}
		}
		least = min(least, most)
	}
	p.reached[id] = least
	return least
}

// assignment returns the assignment of a replica id in the configuration of any disk, or nil.
func (p *Plan) assignment(id causal.ReplicaID) *view.Assignment {
	for _, r := range p.replicas {
		if r.Configuration != nil && r.Configuration.Assignment(id) != nil {
			return r.Configuration.Assignment(id)
		}
	}
	return nil
}

// describe completes p.Report.
func (p *Plan) describe(found *findings) {
	report := &p.Report
	report.Time = wallTime(p.Clock)
	report.Keys = found.keys
	defer report.warnOfStaleRanges()
	for _, r := range p.replicas {
		d := p.describeDisk(r)
		report.Disks = append(report.Disks, d)
		if r.Damage != nil {
			report.warn("%s is corrupt, so only its readable keys are used: %v", r.Path, r.Damage)
		}
		for _, skipped := range d.Skipped[:min(len(d.Skipped), maxListed)] {
			report.warn("%s: skipped %s", r.Path, skipped)
		}
	}
	if len(report.UnreadableKeys) > 0 {
		report.warn("%s; these keys are missing or outdated, and kvnode recover --check --json lists all", report.describeUnreadableKeys())
	}
	lacksImports := func(r *replica) bool { return len(r.imports) > 0 && r.mayLackPendingWrites() }
	if len(p.imports) > 0 && slices.ContainsFunc(p.replicas, lacksImports) {
		report.StaleRanges = []KeyRange{{}}
	}
	if p.newest == nil {
		if p.hasVersions() && !p.findStaleRanges(unknownShard, new(shard.All())) {
			report.MissingShards = append(report.MissingShards, unknownShard)
		}
		return
	}
	report.Cluster = fmt.Sprintf("%016x", uint64(p.newest.Cluster))
	for i := range p.newest.Shards {
		s := &p.newest.Shards[i]
		if !p.checkShard(s) {
			report.MissingShards = append(report.MissingShards, s.ID.String())
			continue
		}
		p.warnOfMissingOwners(s)
		if found.lagging.Intersects(&s.Slots) {
			report.warn("the disks of shard %v lag: they are missing writes on which recovered keys depend", s.ID)
		}
	}
	if address := p.newest.RestoringMember(); address != "" {
		report.warn("%s had not finished restoring a backup; the keys that it had yet to import are only on its disk and in that backup",
			address)
	}
	if len(p.newest.IncompleteRestores()) > 0 {
		report.warn("the cluster's restore was incomplete: %s", p.newest.DescribeIncompleteRestores())
	}
	if found.doubtful > 0 {
		report.warnOfStaleKeys("%s from the disks of former members may have been deleted since, but may also be the only copy; "+
			"they are recovered, for example %s",
			words.Counted(found.doubtful, "key"), words.List(found.examples))
	}
}

// checkShard reports whether the disks together have a complete replica of s, and warns if not.
func (p *Plan) checkShard(s *view.Shard) bool {
	lost := s.Slots
	hasKeys := false
	for _, r := range p.replicas {
		lost = lost.Minus(&r.counted)
		hasKeys = hasKeys || r.held.Intersects(&s.Slots)
	}
	if !lost.IsEmpty() {
		p.Report.warn("shard %v has no complete replica on these disks, so up to %d%% of all keys are lost; its members were %s",
			s.ID, (100*lost.Len()+shard.Slots-1)/shard.Slots, words.List(p.addresses(s.Members)))
	}
	return hasKeys && p.findStaleRanges(s.ID.String(), &s.Slots)
}

func (p *Plan) addresses(members []int) (addresses []string) {
	for _, i := range members {
		addresses = append(addresses, p.newest.Members[i].Address)
	}
	return addresses
}

func (p *Plan) warnOfMissingOwners(s *view.Shard) {
	missing := slices.DeleteFunc(slices.Clone(s.Serving), func(i int) bool {
		return slices.ContainsFunc(p.replicas, func(r *replica) bool {
			return r.Incarnation == p.newest.Members[i].Life && r.current.Contains(&s.Slots) && !r.hidesState
		})
	})
	if len(missing) == 0 {
		return
	}
	writes := "plain writes"
	if 2*len(missing) > len(s.Serving) {
		writes = "writes, even with a quorum,"
	}
	p.Report.warn("shard %v is missing the data of %s, so its %s are lost if they had reached no other replica",
		s.ID, words.List(p.addresses(missing)), writes)
}

func (p *Plan) describeDisk(r *replica) Disk {
	d := Disk{Path: r.Path, Time: wallTime(r.Clock)}
	if c := r.Configuration; c != nil && c.MemberOf(r.Incarnation) >= 0 {
		member := &c.Members[c.MemberOf(r.Incarnation)]
		d.Address = member.Address
		if member.Shard != 0 {
			d.Shard = member.Shard.String()
		}
	}
	for _, g := range r.Gaps {
		d.Skipped = append(d.Skipped, p.describeGap(r, g))
	}
	switch {
	case r.Damage != nil:
		d.Note = "corrupt"
	case len(r.imports) > 0:
		d.Note = words.Counted(len(r.imports), "key") + " of an unfinished restore"
	case r.isPartlyLeftOut:
		d.Note = "an outdated copy"
	case r.held.IsEmpty():
		d.Note = "no data"
	case p.newest.HasEnded(r.Incarnation):
		d.Note = "a former member"
	case r.whole != r.held:
		d.Note = "was still copying keys"
	case slices.ContainsFunc(p.replicas, r.lagsBehind):
		d.Note = "lags behind another disk"
	case r.isOutdatedCopy():
		d.Note = "an outdated copy"
	}
	return d
}

// lagsBehind reports whether other has applied a write in the slots of r that r has not.
func (r *replica) lagsBehind(other *replica) bool {
	return !r.Applied.CoversAll(other.Applied.RestrictToSlots(&r.held).RemoveReplicas(r.hasRetired))
}
