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

// memoryReport is the response to a peer's query: a member's memory limit, and the size of its data. Members request
// it only before a change of members or shards, or a restore.
type memoryReport struct {
	Limit    uint64    `json:"limit"` // Config.MaxMemory
	Volatile bool      `json:"in-memory"`
	Data     slotSizes `json:"data"`

	Backup     *slotSizes `json:"backup,omitempty"` // the backup that the member is restoring
	BackupKeys uint64     `json:"backup-keys,omitempty"`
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

// ownMemoryReport returns nil if the machine is not running.
func (n *Node) ownMemoryReport() (report *memoryReport) {
	n.engine.inspectMachine(func(m stateMachine) {
		report = &memoryReport{Limit: n.config.MaxMemory, Volatile: n.config.Machine.Volatile, Data: m.SlotBytes()}
		if restore := &n.engine.restore; m.Stats().ToRestore > 0 {
			report.Backup, report.BackupKeys = restore.backup, restore.keys
		}
	})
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
