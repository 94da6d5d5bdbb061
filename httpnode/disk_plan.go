package httpnode

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// A change fits on disk if every member keeps its minimum of free space while it holds both its old and its new slots.
// Disks compress, so the estimate is the space that the same data takes at the members that have it.

// measuredLog is a Log that knows how much disk space its records take.
type measuredLog interface {
	UsedBytes() (uint64, error)
}

// diskReport is the part of a memoryReport that describes the disk, in bytes.
type diskReport struct {
	Used uint64  `json:"used"`           // by the member's data and its backup
	Room *uint64 `json:"room,omitempty"` // free space above the minimum; nil if unknown
}

// ownDiskReport returns nil if the log cannot be measured. The machine must have started.
func (n *Node) ownDiskReport() *diskReport {
	log, ok := n.config.Log.(measuredLog)
	if !ok {
		return nil
	}
	used, err := log.UsedBytes()
	if err != nil {
		return nil
	}
	report := &diskReport{Used: used}
	n.engine.mu.Lock()
	defer n.engine.mu.Unlock()
	space := &n.engine.space
	if space.log != nil && !space.unknown {
		room := space.free - min(space.free, space.minFree)
		report.Room = &room
	}
	return report
}

// onDisk returns the disk space that r.Data or r.Backup takes at the member, or zeros if that is unknown.
func (r *memoryReport) onDisk(sizes *slotSizes) *slotSizes {
	scaled := new(slotSizes)
	if r.Disk == nil || sizes == nil {
		return scaled
	}
	total := r.Data.total() + r.Backup.total()
	ratio := min(1, float64(r.Disk.Used)/float64(max(1, total))) // any excess is garbage
	for slot, size := range sizes {
		scaled[slot] = uint64(ratio * float64(size))
	}
	return scaled
}

func (r *memoryReport) dataOnDisk() *slotSizes { return r.onDisk(&r.Data) }

func (r *memoryReport) backupOnDisk() *slotSizes { return r.onDisk(r.Backup) }

// diskGrowth returns the additional disk space that the member needs to hold slots of the given sizes. It frees the space
// of its backup as it imports that.
func (r *memoryReport) diskGrowth(sizes *slotSizes, slots *shard.Set) uint64 {
	needs := sizes.sum(slots)
	has := r.dataOnDisk().sum(slots) + r.backupOnDisk().total()
	return needs - min(needs, has)
}

// missingDiskSpace returns the number of bytes that the member's disk lacks.
func (d *memoryDemand) missingDiskSpace() uint64 {
	disk := d.report.Disk
	if disk == nil || disk.Room == nil {
		return 0
	}
	return d.disk - min(d.disk, *disk.Room)
}

// describeDiskShortage is like describeShortage for disk space. It names the member that lacks the most.
func describeDiskShortage(demands []memoryDemand) string {
	demands = slices.DeleteFunc(slices.Clone(demands), func(d memoryDemand) bool { return d.missingDiskSpace() == 0 })
	if len(demands) == 0 {
		return ""
	}
	d := slices.MaxFunc(demands, func(a, b memoryDemand) int { return cmp.Compare(a.missingDiskSpace(), b.missingDiskSpace()) })
	others := ""
	if len(demands) > 1 {
		others = "; disk space is also short at " + addressesExcept(demands, d.address)
	}
	return fmt.Sprintf("%s would need %d MiB of disk space for its new data, but has room for %d MiB%s. Add disk space",
		d.address, d.disk>>20+1, *d.report.Disk.Room>>20, others)
}
