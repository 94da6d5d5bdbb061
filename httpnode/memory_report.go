package httpnode

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// memoryQueryTimeout is how long a node waits for the memory reports of the other members. It is shorter than the
// default failure timeout, so that the wait does not change which members count as up.
const memoryQueryTimeout = time.Second

// memoryReport is the response to a peer's query: a member's capacity, and the size of its data. Members request
// it only before a change of members or shards, or a restore.
type memoryReport struct {
	Limit    uint64    `json:"limit"` // Config.MaxMemory
	Volatile bool      `json:"in-memory"`
	Data     slotSizes `json:"data"` // as if all values were resident

	Backup     *slotSizes `json:"backup,omitempty"` // the backup that the member is restoring
	BackupKeys uint64     `json:"backup-keys,omitempty"`

	Ejects      bool        `json:"ejects,omitempty"`
	FixedData   *slotSizes  `json:"fixed-data,omitempty"`   // the part of Data that no node can eject
	FixedBackup *slotSizes  `json:"fixed-backup,omitempty"` // the same for Backup
	Disk        *diskReport `json:"disk,omitempty"`
}

// slotSizes has the memory of the keys in each slot, in bytes.
type slotSizes [shard.Slots]uint64

// raise raises each size to that in other.
func (s *slotSizes) raise(other *slotSizes) {
	for slot, size := range other {
		s[slot] = max(s[slot], size)
	}
}

func (s *slotSizes) sum(slots *shard.Set) (total uint64) {
	for slot, size := range s {
		if slots.Has(shard.Slot(slot)) {
			total += size
		}
	}
	return total
}

// total returns the sum of all sizes, or zero if s is nil.
func (s *slotSizes) total() (total uint64) {
	if s == nil {
		return 0
	}
	for _, size := range s {
		total += size
	}
	return total
}

// fixedSizes returns the part of data, the machine's SlotBytes, that cannot be ejected.
func fixedSizes(m stateMachine, data slotSizes) *slotSizes {
	for slot := range shard.Slot(shard.Slots) {
		usage := m.SlotUsage(slot)
		if usage.ResidentBytes+usage.ColdBytes > 0 {
			data[slot] = min(data[slot], uint64(usage.FixedBytes))
		}
	}
	return &data
}

// ownMemoryReport returns nil if the machine is not running.
func (n *Node) ownMemoryReport() (report *memoryReport) {
	n.engine.inspectMachine(func(m stateMachine) {
		report = &memoryReport{Limit: n.config.MaxMemory, Volatile: n.config.Machine.Volatile, Data: m.SlotBytes()}
		report.Ejects = n.config.Machine.StoreBytes > 0 && !report.Volatile
		report.FixedData = fixedSizes(m, report.Data)
		if m.Stats().ToRestore > 0 {
			report.Backup = n.engine.restore.backup
			report.FixedBackup = n.engine.restore.fixed
			report.BackupKeys = n.engine.restore.keys
		}
	})
	if report != nil {
		report.Disk = n.ownDiskReport()
	}
	return report
}

func (n *Node) serveMemoryReport(w http.ResponseWriter, r *http.Request) {
	report := n.ownMemoryReport()
	if report == nil {
		writeUnavailable(w, r, notRunningMessage(n.engine.err()))
		return
	}
	text, _ := json.Marshal(report) // numbers always encode
	writeJSON(w, http.StatusOK, text)
}

// collectMemoryReports returns the reports of the members at the given addresses. It omits those that do not respond.
func (n *Node) collectMemoryReports(ctx context.Context, addresses []string) map[string]*memoryReport {
	ctx, cancel := context.WithTimeout(ctx, memoryQueryTimeout)
	defer cancel()
	found := make([]*memoryReport, len(addresses))
	var running sync.WaitGroup
	for i, address := range addresses {
		running.Go(func() { found[i] = n.fetchMemoryReport(ctx, address) })
	}
	running.Wait()
	reports := make(map[string]*memoryReport)
	for i, report := range found {
		if report != nil {
			reports[addresses[i]] = report
		}
	}
	return reports
}

func (n *Node) fetchMemoryReport(ctx context.Context, address string) *memoryReport {
	if address == n.Address() {
		return n.ownMemoryReport()
	}
	report := new(memoryReport)
	text, err := n.transport.Query(ctx, address)
	if err == nil {
		err = json.Unmarshal(text, report)
	}
	if err != nil {
		n.logger.Info("cannot check whether a member has enough memory", "member", address, "error", err)
		return nil
	}
	return report
}
