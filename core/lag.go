package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A node's lag is how long it has been missing a write that a live replica has reported, or how long it has been
// copying its shard. It is a time, because sequence numbers have gaps, and because a number of writes means little
// without their rate. Only the slots that the node serves count, so the data that it receives for a reshard does not.

// lagTracker measures the lag once in each heartbeat interval.
type lagTracker struct {
	*replicaState

	reports   []peerReport // oldest first
	copying   bool         // this node is copying its shard
	copyBegan time.Duration
	lag       time.Duration
	lasting   bool // the lag is a Problem
}

// peerReport is an applied vector from a heartbeat. It included a write that was missing here.
type peerReport struct {
	from view.IncarnationID
	have causal.Coverage // shared with the heartbeat
	at   time.Duration
}

// lagResolution bounds the error of the lag: reports are dropped only within this fraction of their age.
const lagResolution = 8

// measure updates the lag. copying reports whether this node is copying its shard.
func (t *lagTracker) measure(copying bool) {
	if copying && !t.copying {
		t.copyBegan = t.mono
	}
	t.copying = copying
	t.forgetReports()
	t.reports = t.addCurrentReports(t.reports)
	switch t.lag = 0; {
	case copying:
		t.lag = t.mono - t.copyBegan
	case len(t.reports) > 0:
		t.lag = t.mono - t.reports[0].at
	}
	threshold := t.config.SuspectAfter * 5 / 2
	t.lasting = t.lag >= threshold || t.lasting && t.lag >= threshold/2
}

// forgetReports removes the reports whose writes have arrived, and those of replicas that are no longer ahead.
func (t *lagTracker) forgetReports() {
	t.reports = slices.DeleteFunc(t.reports, func(r peerReport) bool {
		member := t.configuration.MemberOf(r.from)
		return member < 0 || !t.isMissingWriteOf(r.have) || !t.isAhead(member)
	})
}

// addCurrentReports appends a report for each replica that is ahead.
func (t *lagTracker) addCurrentReports(reports []peerReport) []peerReport {
	for i := range t.sources {
		if member := t.sources[i].member; t.isAhead(member) {
			reports = addReport(reports, peerReport{from: t.incarnationOf(member), have: t.peers[member].have, at: t.mono})
		}
	}
	return reports
}

// addReport appends a report, and thins out the earlier ones of its replica. Their number then grows only with the
// logarithm of the lag. Removing a report can make the lag seem shorter, but never longer.
func addReport(reports []peerReport, report peerReport) []peerReport {
	reports = append(reports, report)
	kept, candidate := -1, -1
	for i := range reports {
		r := &reports[i]
		switch {
		case r.from != report.from:
		case kept >= 0 && r.at-reports[kept].at <= (report.at-r.at)/lagResolution:
			return slices.Delete(reports, candidate, candidate+1)
		default:
			kept, candidate = candidate, i
		}
	}
	return reports
}

// isAhead reports whether a member is up, and its last heartbeat shows a write that is missing here.
func (t *lagTracker) isAhead(member int) bool {
	return t.detector.Up(member) && t.isMissingWriteOf(t.peers[member].have)
}

// isMissingWriteOf reports whether have includes a write that is missing from a slot that this node serves.
func (t *lagTracker) isMissingWriteOf(have causal.Coverage) bool {
	if t.serving == nil {
		return false
	}
	applied := t.store.Applied()
	for i := range have {
		for j := range applied {
			theirs, ours := &have[i], &applied[j]
			if !ours.Slots.Intersects(&theirs.Slots) || ours.Vector.CoversAll(theirs.Vector) {
				continue
			}
			common := ours.Slots.Intersect(&theirs.Slots)
			common = common.Intersect(&t.serving.Slots)
			if _, lacks := t.findMissingWriteInSlots(&common, ours.Vector, theirs.Vector, false); lacks {
				return true
			}
		}
	}
	return false
}

// describe returns a function that returns the text of the problem. The lag must not be zero.
func (t *lagTracker) describe() func() string {
	lag := t.lag.Round(time.Second)
	if t.copying {
		return func() string { return fmt.Sprintf("%s has been copying its shard for %v", t.config.Address, lag) }
	}
	ahead := t.addressOf(t.configuration.MemberOf(t.reports[0].from))
	return func() string {
		return fmt.Sprintf("%s is %v behind %s, so its reads may be stale", t.config.Address, lag, ahead)
	}
}
