package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// peerReports tracks the writes that a peer has reported as durable.
type peerReports struct {
	reportCounter     uint64                 // of the newest report from its current boot
	report            *wire.DurabilityReport // its last report in this epoch and boot, or nil
	fresh             bool                   // report was made after this node's last restart or pause
	ready             bool                   // it no longer imports writes with old timestamps
	reached           int64                  // the reached time on its disk; see expiry_time.go
	reportRequestedAt time.Duration          // when a report was last requested
	reportPending     bool                   // that request is unanswered
}

// beginBoot discards the report of the earlier process, whose disk may have lost writes since.
func (p *peerReports) beginBoot() {
	p.reportCounter = 0
	p.report = nil
}

func (p *peerReports) beginEpoch() { p.report = nil }

func (p *peerReports) markReportStale() { p.fresh = false }

func (p *peerReports) markReportRequested(now time.Duration) {
	p.reportRequestedAt = now
	p.reportPending = true
}

func (p *peerReports) observeReached(millis int64) { p.reached = max(p.reached, millis) }

// applyDurabilityReport stores the peer's list of its durable writes, unless a newer list has already arrived. If
// report is fresh, so is that newer list.
func (p *peerReports) applyDurabilityReport(report *wire.DurabilityReport, fresh bool) {
	if report.Serial.Counter >= p.reportCounter {
		p.report = report
		p.reportCounter = report.Serial.Counter
	}
	p.ready = p.ready || report.Ready
	p.fresh = p.fresh || fresh
	p.reportPending = false
}

// hasFreshDurabilityReport reports whether the peer's list of its durable writes is up to date: it belongs to the
// current configuration epoch, and was made after this node returned from a restart or pause.
func (p *peerReports) hasFreshDurabilityReport() bool { return p.report != nil && p.fresh }

// peerTransfers tracks the state transfers from and to a peer.
type peerTransfers struct {
	transferred shard.Set // slots for which it has sent all its data in this epoch
	sourceClock hlc.Time  // its hybrid time in the last part of a state transfer
	deferred    deferral  // see replication_deferral.go

	// This node delays a transfer until the peer knows up to which time tombstones were dropped (the watermark).
	withheldFor   hlc.Time      // the watermark last sent to it
	withheldUntil time.Duration // earliest time to send that watermark again
}

func (p *peerTransfers) beginEpoch() { p.transferred = shard.Set{} }

func (p *peerTransfers) markTransferred(slots *shard.Set) { p.transferred = p.transferred.Union(slots) }

func (p *peerTransfers) observeSourceClock(t hlc.Time) { p.sourceClock = max(p.sourceClock, t) }

func (p *peerTransfers) deferReplication(d deferral) { p.deferred = d }

func (p *peerTransfers) resumeReplication(slots *shard.Set) {
	p.deferred.slots = p.deferred.slots.Minus(slots)
}

// allowWatermark reports whether to send the peer a watermark, and allows the same one at most once per interval.
func (p *peerTransfers) allowWatermark(watermark hlc.Time, now, interval time.Duration) bool {
	if now < p.withheldUntil && p.withheldFor == watermark {
		return false
	}
	p.withheldFor = watermark
	p.withheldUntil = now + interval
	return true
}
