package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The coordinator of a transaction may fail at any time, so every owner recovers the intents and decisions that stay
// open for too long. It proposes a fence, which prevents the attempt from committing, to the shard log or the arbiter
// that decides the transaction. The response is either that fence or the existing verdict.

// recoverer completes transactions that their coordinators have abandoned.
type recoverer struct {
	*replicaState
	driver *taskDriver

	open    map[string]openRecord // by key
	running map[string]bool
	overdue []string // keys whose recovery waits for others to finish
}

// openRecord is the state of an intent or decision that may need recovery.
type openRecord struct {
	since    time.Duration // start of its timeout; adjusted to schedule a retry
	wasTried bool
}

// look starts the recovery of the intents and decisions that have been open for too long.
func (rc *recoverer) look() {
	if !rc.canRecover() || rc.store.VersionKindsSeen()&store.TraceIntents == 0 {
		return
	}
	before := rc.open
	rc.open, rc.overdue = make(map[string]openRecord, len(before)), nil
	for _, v := range rc.store.OpenTransactions(&rc.serving.Slots) {
		record, known := before[v.Key]
		if !known {
			record.since = rc.mono
		}
		if rc.open[v.Key] = record; rc.mono-record.since >= rc.patienceWith(v) && !rc.running[v.Key] {
			rc.overdue = append(rc.overdue, v.Key)
		}
	}
	rc.startOverdue()
}

func (rc *recoverer) canRecover() bool {
	return rc.configuration != nil && rc.serving != nil && !rc.stopping && !rc.readOnly
}

// startOverdue starts to recover the overdue keys that are still open, as far as Limits.Recoveries allows.
func (rc *recoverer) startOverdue() {
	for len(rc.overdue) > 0 && len(rc.running) < rc.config.Limits.Recoveries && rc.canRecover() {
		key, slot := rc.overdue[0], shard.SlotOf(rc.overdue[0])
		rc.overdue = rc.overdue[1:]
		for _, v := range rc.store.OpenTransactionsInSlot(slot) {
			if v.Key == key && rc.serving.Slots.Has(slot) {
				rc.start(v)
			}
		}
	}
}

// hasten is called repeatedly for an intent that blocks many requests. If its coordinator is not reliable, the first
// recovery then starts after a quarter of the usual timeout.
func (rc *recoverer) hasten(intentKey string) {
	for _, v := range rc.store.OpenTransactionsInSlot(shard.SlotOf(intentKey)) {
		if v.Key != intentKey || rc.stopping || rc.isReliable(hidden.IntentOf(v).Life) {
			continue
		}
		if record, known := rc.open[v.Key]; !known {
			rc.open[v.Key] = openRecord{since: rc.mono}
		} else if !record.wasTried && rc.mono-record.since >= rc.patienceWith(v)/4 {
			rc.start(v)
		}
	}
}

// startEarly lets a simulator start recoveries while the coordinators are still working.
func (rc *recoverer) startEarly() {
	if !rc.canRecover() || rc.store.VersionKindsSeen()&store.TraceIntents == 0 {
		return
	}
	for _, v := range rc.store.OpenTransactions(&rc.serving.Slots) {
		if !rc.running[v.Key] && rc.rareBranch("transaction.recover") {
			rc.start(v)
		}
	}
}

// start starts an attempt to recover v, unless one is running, or too many others are.
func (rc *recoverer) start(v *store.Version) {
	if rc.running[v.Key] || len(rc.running) >= rc.config.Limits.Recoveries {
		return
	}
	rc.running[v.Key] = true
	rc.open[v.Key] = openRecord{since: rc.mono - rc.patienceWith(v) + rc.config.RetryInterval, wasTried: true}
	rc.driver.tasks.enqueue(func() { rc.recover(v) })
}

// end ends an attempt to recover v. An unknown outcome usually means that a leader has failed, and its successor can
// respond, so the next attempt starts with the next heartbeat instead of after RetryInterval.
func (rc *recoverer) end(v *store.Version, status Status) {
	delete(rc.running, v.Key)
	if _, isOpen := rc.open[v.Key]; isOpen && status == wire.StatusUnknown {
		rc.open[v.Key] = openRecord{since: rc.mono - rc.patienceWith(v), wasTried: true}
	}
}

// isReliable reports whether a coordinator is available, and not clearly more impaired than this node.
func (rc *recoverer) isReliable(coordinator view.IncarnationID) bool {
	member := rc.configuration.MemberOf(coordinator)
	return member >= 0 && (member == rc.self || rc.isPeerAvailable(member) && rc.impairmentOf(member) < rc.impairmentOf(rc.self)+health.Margin)
}

// patienceWith returns how long the intent or decision v may stay open before it is recovered. The timeout is longer
// if the coordinator is available and not clearly impaired, because it may still be working on the transaction. It is
// short for a decision that is not final, because such a decision blocks readers.
func (rc *recoverer) patienceWith(v *store.Version) time.Duration {
	var attempt hidden.Attempt
	if store.SystemKeyKind(v.Key) == store.KindIntent {
		attempt = hidden.IntentOf(v).Attempt
	} else if d := hidden.DecisionOf(v.Value); d.Final {
		attempt = d.Attempt
	}
	if rc.isReliable(attempt.Life) {
		return rc.config.ForwardTimeout
	}
	return rc.config.HeartbeatInterval
}

// recover makes one attempt to resolve the intent v, or to finish the decision v.
func (rc *recoverer) recover(v *store.Version) {
	rc.probe(ProbeJointRecovered)
	rc.driver.start(&drivenTask{
		Task: coordinator.NewRecovery(&rc.driver.settings, v), after: rc.latestPosition(),
		respond: func(r callResult) { rc.end(v, r.status) },
	})
}
