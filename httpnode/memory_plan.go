package httpnode

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A change fits into memory if every member that gains data stays below its hard limit while it holds both its old and
// its new slots, and accepts values afterwards. The estimates err on the low side, and a member without a report is
// presumed to have enough memory, so that nothing is refused that would have fitted. A member that ejects values needs
// memory only for the rest of its data, and for the slot that it is receiving.

// memoryDemand is the memory and disk space that a member needs for data, in bytes.
type memoryDemand struct {
	address string
	report  *memoryReport
	peak    uint64 // during the change; it must not exceed the hard limit
	final   uint64 // afterwards; it must not exceed the soft limit
	disk    uint64 // in addition to what it uses now
}

// pendingKeyBytes is the memory that each key of a backup takes until the whole restore ends, even once it is imported.
const pendingKeyBytes = 36

// idleHeapBytes is the least live heap of a node with peers, without its data and write buffers.
const idleHeapBytes = 3 << 20

// buffers returns the part of the live heap that does not depend on the data, for a given memory limit.
func (r *memoryReport) buffers(limit uint64) uint64 {
	bytes := uint64(idleHeapBytes)
	if usesBallast(limit) {
		bytes += heapBallastBytes
	}
	if !r.Volatile {
		bytes += min(limit/32, 32<<20) // two memtables
	}
	return bytes
}

// excess returns the live heap that the member needs and the one that limit allows, for the bound that it exceeds. Both
// are zero if the demand fits.
func (d *memoryDemand) excess(limit uint64) (needs, has uint64) {
	switch m, buffers := newMemoryMonitor(limit), d.report.buffers(limit); {
	case limit == 0:
	case buffers+d.final > m.softLimit:
		return buffers + d.final, m.softLimit
	case buffers+d.peak > m.hardLimit:
		return buffers + d.peak, m.hardLimit
	}
	return 0, 0
}

// sufficientLimit returns a memory limit at which the demand fits, with a margin of 20% for errors of the estimate.
func (d *memoryDemand) sufficientLimit() uint64 {
	const step = 16 << 20
	padded := memoryDemand{report: d.report, peak: d.peak + d.peak/5, final: d.final + d.final/5}
	limit := (max(d.report.Limit, d.peak)/step + 1) * step
	for needs, _ := padded.excess(limit); needs > 0; needs, _ = padded.excess(limit) {
		limit += step * (1 + limit/step/100)
	}
	return limit
}

// describeShortage describes the demands that do not fit, or returns "" if all do. It names the member that needs the
// highest limit.
func describeShortage(demands []memoryDemand) string {
	demands = slices.DeleteFunc(slices.Clone(demands), func(d memoryDemand) bool {
		needs, _ := d.excess(d.report.Limit)
		return needs == 0
	})
	if len(demands) == 0 {
		return ""
	}
	d := slices.MaxFunc(demands, func(a, b memoryDemand) int { return cmp.Compare(a.sufficientLimit(), b.sufficientLimit()) })
	needs, has := d.excess(d.report.Limit)
	purpose := "its data"
	others := ""
	whom := "it"
	if needs > d.report.buffers(d.report.Limit)+d.final {
		purpose = "its old and its new data"
	}
	if len(demands) > 1 {
		others = "; memory is also short at " + addressesExcept(demands, d.address)
		whom = "them"
	}
	return fmt.Sprintf("%s would need %d MiB for %s, but has room for %d MiB at its limit of %d MiB%s. Restart %s with --max-memory %dMiB",
		d.address, needs>>20+1, purpose, has>>20, d.report.Limit>>20, others, whom, d.sufficientLimit()>>20)
}

func addressesExcept(demands []memoryDemand, except string) string {
	var rest []string
	for i := range demands {
		if demands[i].address != except {
			rest = append(rest, demands[i].address)
		}
	}
	return strings.Join(rest, ", ")
}

// memorySurvey holds a configuration, and the reports of its members by address.
type memorySurvey struct {
	configuration *view.Configuration
	reports       map[string]*memoryReport
}

// dataSizes has the size of each slot of a cluster.
type dataSizes struct {
	whole slotSizes // in memory, if all values are resident
	fixed slotSizes // in memory, if as many as possible are cold
	disk  slotSizes
}

// memoryAt returns the memory that each slot needs at a member.
func (d *dataSizes) memoryAt(member *memoryReport) *slotSizes {
	if member.Ejects {
		return &d.fixed
	}
	return &d.whole
}

// stagingAt returns the memory that a member needs beyond memoryAt to copy slots. It can eject the values of a slot only
// once it has received all of them.
func (d *dataSizes) stagingAt(member *memoryReport, slots *shard.Set) (most uint64) {
	for slot, kept := range d.memoryAt(member) {
		if slots.Has(shard.Slot(slot)) && d.whole[slot] > kept {
			most = max(most, d.whole[slot]-kept)
		}
	}
	return most
}

// dataSizes returns the size of each slot, according to its owners. If none of them reports the fixed part of a
// slot, all of it counts as fixed.
func (s *memorySurvey) dataSizes() *dataSizes {
	sizes := new(dataSizes)
	for i := range s.configuration.Shards {
		home := &s.configuration.Shards[i]
		for _, member := range home.Serving {
			report := s.reports[s.configuration.Members[member].Address]
			if report != nil {
				sizes.addOwner(report, &home.Slots)
			}
		}
	}
	for slot, size := range sizes.whole {
		sizes.fixed[slot] = cmp.Or(sizes.fixed[slot], size)
	}
	return sizes
}

func (d *dataSizes) addOwner(report *memoryReport, slots *shard.Set) {
	onDisk := report.dataOnDisk()
	for slot := range shard.Slot(shard.Slots) {
		if !slots.Has(slot) {
			continue
		}
		d.whole[slot] = max(d.whole[slot], report.Data[slot])
		d.disk[slot] = max(d.disk[slot], onDisk[slot])
		if report.FixedData != nil {
			d.fixed[slot] = max(d.fixed[slot], report.FixedData[slot])
		}
	}
}

// assignedSlots returns the slots that a member serves or is copying. It is about to drop any others.
func (s *memorySurvey) assignedSlots(life view.IncarnationID) (slots shard.Set) {
	for _, a := range s.configuration.AssignmentsOf(life) {
		if a.IsActive() {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

// demandsOfPlan returns the demands of the members that have to copy data to reach the end of a plan.
func (s *memorySurvey) demandsOfPlan(plan *view.Plan) (demands []memoryDemand) {
	c := s.configuration
	sizes := s.dataSizes()
	layout := c.Layout.Resized(len(plan.Shards))
	isReshard := slices.ContainsFunc(plan.Steps, func(step view.Step) bool { return step.Kind == view.StepReshard })
	keepsShards := len(plan.Shards) == len(c.Shards) && !isReshard
	for i, addresses := range plan.Shards {
		id := shard.ID(i + 1)
		slots := layout.SlotsOf(id)
		for _, address := range addresses {
			report := s.reports[address]
			if report == nil {
				continue
			}
			old := s.assignedSlots(c.Members[c.MemberAt(address)].Life)
			both := old.Union(&slots)
			gained := slots.Minus(&old)
			memory := sizes.memoryAt(report)
			d := memoryDemand{
				address: address,
				report:  report,
				peak:    memory.sum(&both) + sizes.stagingAt(report, &gained),
				final:   memory.sum(&slots),
				disk:    report.diskGrowth(&sizes.disk, &gained),
			}
			before := memory.sum(&old)
			if d.final <= before || keepsShards && s.isAsLargeAsAnOwner(report, id) {
				d.final = 0 // even a node that remains full is no worse off, and a full shard can still replace a replica
			}
			if d.peak > before {
				demands = append(demands, d)
			}
		}
	}
	return demands
}

// isAsLargeAsAnOwner reports whether a member has at least the memory limit of one of the owners of a shard, and needs no
// more memory for the same data.
func (s *memorySurvey) isAsLargeAsAnOwner(report *memoryReport, id shard.ID) bool {
	return slices.ContainsFunc(s.configuration.Shard(id).Serving, func(member int) bool {
		owner := s.reports[s.configuration.Members[member].Address]
		return owner != nil && owner.Limit != 0 && owner.Limit <= report.Limit && (report.Ejects || !owner.Ejects)
	})
}

// demandsOfRestore returns the demands of the members that gain data from the backups being restored. The cluster may
// already have the same keys, so a slot counts with the larger of its two sizes.
func (s *memorySurvey) demandsOfRestore() (demands []memoryDemand) {
	before := s.dataSizes()
	after := *before
	for _, member := range s.configuration.Members {
		if report := s.reports[member.Address]; report != nil && report.Backup != nil {
			after.whole.raise(report.Backup)
			after.fixed.raise(cmp.Or(report.FixedBackup, report.Backup))
			after.disk.raise(report.backupOnDisk())
		}
	}
	for _, member := range s.configuration.Members {
		report := s.reports[member.Address]
		slots := s.assignedSlots(member.Life)
		if report == nil || after.whole.sum(&slots) <= before.whole.sum(&slots) {
			continue
		}
		size := after.memoryAt(report).sum(&slots) + report.BackupKeys*pendingKeyBytes
		disk := report.diskGrowth(&after.disk, &slots)
		demands = append(demands, memoryDemand{address: member.Address, report: report, peak: size, final: size, disk: disk})
	}
	return demands
}

// configurationAndUpMembers returns the configuration, which is nil without a cluster, and the addresses of the members
// that are up.
func (e *engine) configurationAndUpMembers() (c *view.Configuration, up []string) {
	e.inspectMachine(func(m stateMachine) {
		c = m.Configuration()
		if c == nil {
			return
		}
		for i, member := range c.Members {
			if member.Life != 0 && m.IsMemberUp(i) {
				up = append(up, member.Address)
			}
		}
	})
	return c, up
}

// shortageOfPlan returns the error message for a plan in which members would run out of memory or disk space. It returns
// "" if there are none, or if the cluster would decline the change anyway.
func (n *Node) shortageOfPlan(ctx context.Context, plan *view.Plan) string {
	c, up := n.engine.configurationAndUpMembers()
	if c == nil || plan.Result != view.Done {
		return ""
	}
	survey := memorySurvey{c, n.collectMemoryReports(ctx, up)}
	demands := survey.demandsOfPlan(plan)
	memory := describeShortage(demands)
	disk := describeDiskShortage(demands)
	const alternatives = ", delete keys, or use more shards"
	switch {
	case memory != "":
		return "Not enough memory, so nothing was changed: " + memory + alternatives
	case disk != "":
		return "Not enough disk space, so nothing was changed: " + disk + alternatives
	default:
		return ""
	}
}
