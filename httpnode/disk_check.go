package httpnode

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const (
	// problemDiskDamaged is the kind of problem of a node that has a damaged file, or has recently repaired one.
	problemDiskDamaged core.ProblemKind = "disk-damaged"

	repairReportTime = time.Hour // unless kvnode verify reports the repair earlier
	repairBatchBytes = 128 << 10 // requests wait while a batch is read from the machine
)

// checkedLog is a Log that finds and repairs damage in its files. disk.Log documents the methods.
type checkedLog interface {
	RepairFrom(diskcheck.Source)
	CheckStatus() diskcheck.Status
	CheckNow() diskcheck.Status
}

func asCheckedLog(log Log) (checkedLog, bool) {
	checked, ok := log.(checkedLog)
	return checked, ok && !isWrapper(log)
}

// repairSource is the diskcheck.Source of the engine's log.
type repairSource struct{ engine *engine }

func (s repairSource) Scan(from, to []byte) func() ([]core.Record, bool, error) {
	e := s.engine
	var scan *core.RecordScan
	return func() ([]core.Record, bool, error) {
		e.mu.Lock()
		defer e.mu.Unlock()
		if err := e.errLocked(); err != nil {
			return nil, false, err
		}
		if scan == nil {
			scan = e.machine.ScanRecords(from, to)
		}
		return scan.Next(repairBatchBytes)
	}
}

func (s repairSource) Repaired(lost []core.Record) {
	report := new(core.Load)
	for _, record := range lost {
		report.Records = append(report.Records, core.Record{Key: record.Key})
	}
	e := s.engine
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isRunning() {
		e.stepAndFlush(core.Input{Kind: core.InputLoaded, Load: report})
	}
}

// diskCheck returns the state of the log's checks, after requesting one if start is set. It returns nil if the log has
// no files to check.
func (e *engine) diskCheck(start bool) *diskcheck.Status {
	log, ok := asCheckedLog(e.log)
	switch {
	case !ok:
		return nil
	case start:
		return new(log.CheckNow())
	default:
		return new(log.CheckStatus())
	}
}

// describeDiskDamage returns the text of problemDiskDamaged for the node at address, or "".
func describeDiskDamage(s *diskcheck.Status, address string) string {
	switch {
	case s == nil:
		return ""
	case len(s.Damaged) > 0 && s.Error != "":
		return fmt.Sprintf("%s cannot repair the damage in %s yet: %s; do not restart it", address, summarizeFiles(s.Damaged), s.Error)
	case len(s.Damaged) > 0:
		return fmt.Sprintf("%s is repairing damage in %s; do not restart it", address, summarizeFiles(s.Damaged))
	case time.Since(s.UnreviewedAt) < repairReportTime:
		return fmt.Sprintf("%s has repaired damage in %s; check its disk, and run kvnode verify", address, summarizeFiles(s.Repaired))
	default:
		return ""
	}
}

func summarizeFiles(names []string) string {
	if len(names) <= 2 {
		return words.List(names)
	}
	return names[0] + " and " + words.Counted(len(names)-1, "other file")
}

func collectDiskCheckMetrics(out metricSink, s *diskcheck.Status) {
	if s == nil {
		s = new(diskcheck.Status)
	}
	sendCounter(out, "disk_checks_total", s.Checks, "Complete checks of the files in the data directory.")
	sendGauge(out, "disk_damaged_files", len(s.Damaged), "Damaged files that this node has not repaired yet.")
	sendCounter(out, "disk_repaired_files_total", s.Repairs, "Damaged files that this node has repaired.")
}
