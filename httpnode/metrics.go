package httpnode

import (
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
)

// metricsCollector is a prometheus.Collector that reads the node's stats at scrape time.
type metricsCollector struct{ node *Node }

// Describe sends no descriptors, so that Prometheus does not check the collected metrics against a fixed list. The set
// of series changes as peers come and go.
func (metricsCollector) Describe(chan<- *prometheus.Desc) {}

// Collect sends all metrics.
func (m metricsCollector) Collect(out chan<- prometheus.Metric) {
	s := m.node.snapshotStats()
	sendCounter(out, "log_lines_lost_total", logbuf.DroppedLines(m.node.logger), "Log lines that were dropped because they could not be written.")
	m.collectRequestMetrics(out)
	m.collectMachineMetrics(out, &s)
	m.collectColdValueMetrics(out, &s)
	m.collectMemberMetrics(out, &s)
	m.collectNetworkMetrics(out)
	collectProblemMetrics(out, s.problems)
	collectLagMetrics(out, &s.Stats)
	sendGauge(out, "backup_age_seconds", s.backupAgeOrNaN(), "Age of the last verified backup of the cluster; NaN before the first.")
	sendHistogram(out, "sync_duration_seconds", &m.node.engine.syncs.histogram, "Time to write and sync one group of records; empty for an in-memory node.")
}

// sendGauge sends one gauge to Prometheus. labels holds pairs of a label name and its value.
func sendGauge[T int | int64 | uint64 | float64](out metricSink, name string, value T, help string, labels ...string) {
	out.send(prometheus.GaugeValue, name, float64(value), help, labels)
}

func sendCounter(out metricSink, name string, value uint64, help string, labels ...string) {
	out.send(prometheus.CounterValue, name, float64(value), help, labels)
}

// metricSink receives the metrics of one scrape. To add a metric, call sendGauge or sendCounter and add a row to
// docs/store/reference.md.
type metricSink chan<- prometheus.Metric

func (out metricSink) send(kind prometheus.ValueType, name string, value float64, help string, labels []string) {
	desc, values := describeMetric(name, help, labels)
	out <- prometheus.MustNewConstMetric(desc, kind, value, values...)
}

// describeMetric returns the descriptor of a metric, and the values of its labels.
func describeMetric(name, help string, labels []string) (_ *prometheus.Desc, values []string) {
	var names []string
	for pair := range slices.Chunk(labels, 2) {
		names, values = append(names, pair[0]), append(values, pair[1])
	}
	return prometheus.NewDesc("sequitur_"+name, help, names, nil), values
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// operationLabel returns the Prometheus label value for a class of requests; see operationClassOf.
func operationLabel(class int) string {
	switch class {
	case classOther:
		return "other"
	case classAdministration:
		return "administration"
	case classPost:
		return "post"
	default:
		return strings.ToLower(wire.Op(class).String())
	}
}

// outcomeLabel returns the Prometheus label value for the request outcome o, or "" if requests of the given class
// cannot have that outcome.
func outcomeLabel(class int, o requestOutcome) string {
	status := wire.Status(o)
	switch {
	case o == outcomeInvalid:
		return "invalid"
	case o == outcomeAbandoned:
		return "given_up"
	case o == outcomeUnknown || status == 0 || status == wire.StatusInvalid:
		return ""
	}
	switch status {
	case wire.StatusWaiting, wire.StatusUncovered, wire.StatusMoved:
		return "" // these statuses are never returned to clients
	case wire.StatusNoMajority:
		if class != classAdministration && !isWriteOperationClass(class) {
			return ""
		}
	case wire.StatusDeclined, wire.StatusRolledBack, wire.StatusUnfinished:
		if class != classAdministration {
			return ""
		}
	case wire.StatusUnconfirmed, wire.StatusUnmet, wire.StatusReused, wire.StatusTooOld, wire.StatusBusy, wire.StatusLate:
		if !isWriteOperationClass(class) {
			return ""
		}
	case wire.StatusUnfit:
		if class != classPost {
			return ""
		}
	default:
	}
	return strings.ReplaceAll(status.String(), " ", "_")
}

// collectRequestMetrics sends the request metrics. It includes series whose count is still zero, because Prometheus's
// rate() would otherwise miss their first increment.
func (m metricsCollector) collectRequestMetrics(out metricSink) {
	f := &m.node.engine.requests
	var indeterminate, refused uint64
	for class := range classCount {
		ended := &f.ended[class]
		for o := range outcomeCount {
			count := ended[o].Load()
			if wire.Status(o) == wire.StatusUnknown { // also count writes that this package abandoned
				count += ended[outcomeUnknown].Load()
				if isWriteOperationClass(class) {
					indeterminate += count
				}
			}
			if name := outcomeLabel(class, o); name != "" {
				sendCounter(out, "requests_total", count, "Completed client requests, by operation and outcome.", "operation", operationLabel(class), "outcome", name)
			}
		}
		refused += ended[wire.StatusBadToken].Load()
		sendHistogram(out, "request_duration_seconds", &f.duration[class], "Latency of valid client requests, excluding network transfer.", "operation", operationLabel(class))
	}
	sendCounter(out, "indeterminate_total", indeterminate, "Writes whose outcome is unknown to the client.")
	sendCounter(out, "unconfirmed_total", f.unconfirmed.Load(), "Writes without options that succeeded before a majority had them, and can be lost.")
	sendCounter(out, "tokens_refused_total", refused, "Requests rejected because their token is not from this cluster.")
	sendGauge(out, "requests_in_flight", m.node.inFlight.Load(), "Client requests in progress.")
}

// sendHistogram sends the current state of h. The count is computed from the buckets, so the two always agree.
func sendHistogram(out metricSink, name string, h *durationHistogram, help string, labels ...string) {
	buckets := make(map[float64]uint64, len(durationBounds))
	count := uint64(0)
	for i := range durationBounds {
		count += h.buckets[i].Load()
		buckets[durationBounds[i].Seconds()] = count
	}
	count += h.buckets[len(durationBounds)].Load()
	sum := float64(h.total.Load()) / 1e9
	desc, values := describeMetric(name, help, labels)
	out <- prometheus.MustNewConstHistogram(desc, count, sum, buckets, values...)
}

func (m metricsCollector) collectMachineMetrics(out metricSink, s *statsSnapshot) {
	sendGauge(out, "serving", boolToInt(s.notServing == ""), "1 while the node serves clients, else 0.")
	sendGauge(out, "ready", boolToInt(m.node.notReadyReason(false) == ""), "1 while the node is ready, else 0; see /readyz.")
	sendGauge(out, "require_quorum", boolToInt(m.node.config.RequireQuorum), "1 if the node requires a quorum for every request, else 0.")
	sendGauge(out, "waiting_requests", s.Waiting, "Requests waiting for causal dependencies or other nodes.")
	sendGauge(out, "waiting_bytes", s.WaitingBytes, "Size of the keys and values of waiting requests.")
	sendGauge(out, "parked_requests", s.Parked, "Requests waiting for causal dependencies.")
	sendCounter(out, "parked_total", s.probes[core.ProbeParked], "Requests that had to wait for causal dependencies.")
	sendCounter(out, "proxied_total", s.proxied, "Waiting reads that were proxied to another replica.")
	sendCounter(out, "forwarded_total", s.forwarded, "Requests forwarded to a replica of their key, including retries.")
	sendGauge(out, "epoch", s.epoch, "Version of the cluster configuration; 0 until the cluster has bootstrapped.")
	sendGauge(out, "replace_after_seconds", m.node.config.Machine.ReplaceAfter.Seconds(), "How long a member may be down before it is replaced; 0 means never.")
	sendGauge(out, "keys", s.Keys, "Keys on this node, excluding deleted ones.")
	sendGauge(out, "tombstones", s.Tombstones, "Tombstones of deleted keys on this node.")
	sendGauge(out, "held_writes", s.Held, "Replicated writes waiting for their causal dependencies.")
	sendGauge(out, "copying", boolToInt(s.Copying), "1 while a state transfer from another replica is in progress, else 0.")
	sendGauge(out, "restore_keys_restored", s.Restored, "Keys that the running restore has imported into the cluster.")
	sendGauge(out, "restore_keys_to_restore", s.ToRestore, "Total keys that the running restore must import; 0 if none is running.")
	sendGauge(out, "log_position", uint64(s.position), "Log position of the node's state.")
	sendGauge(out, "log_durable", uint64(s.durable), "Log position up to which the log is durable.")
	sendGauge(out, "log_held_outputs", s.held, "Responses and messages waiting for the log to be synced.")
	sendGauge(out, "disk_full", boolToInt(s.space.isFull()), "1 while the node rejects new values, or is read-only, because its disk is full, else 0.")
	sendGauge(out, "disk_free_bytes", s.space.free, "Free space on the data directory's file system; 0 for an in-memory node.")
	sendGauge(out, "disk_least_bytes", s.space.minFree, "Free space below which the node rejects new values; 0 for an in-memory node.")
	sendGauge(out, "recording", boolToInt(s.recorded), "1 while the node records its inputs, else 0.")
	sendGauge(out, "memory_full", boolToInt(s.memory.state != core.MemoryFree), "1 while the node rejects new values because its memory is full, else 0.")
	sendGauge(out, "memory_live_bytes", s.memory.live,
		"Live memory as of the last garbage collection, without the values that can be ejected; 0 without a memory limit.")
	sendGauge(out, "memory_most_bytes", s.memory.softLimit, "Live memory above which the node rejects new values; 0 without a memory limit.")
	sendGauge(out, "idempotency_record_bytes", s.Records.Total(), "Approximate memory of the idempotency records.")
	sendGauge(out, "idempotency_budget_bytes", s.memory.recordBudget(), "Memory that idempotency records may use, of which a third is only for streams; 0 without a memory limit.")
	sendGauge(out, "clock_lead_seconds", uint64(s.ClockLead/time.Second), "How far the timestamp of the newest known write is ahead of this node's clock.")
	collectVerificationMetrics(out, &s.verification)
	collectDiskCheckMetrics(out, s.diskCheck)
	for probe, count := range s.probes {
		sendCounter(out, "situations_total", count, "Rare events in the state machine (coverage probes), by name.", "name", string(probe))
	}
}

func (m metricsCollector) collectColdValueMetrics(out metricSink, s *statsSnapshot) {
	sendGauge(out, "resident_value_bytes", s.Usage.ResidentBytes, "Size of the values in memory that are of a kind that can be ejected.")
	sendGauge(out, "cold_values", s.Usage.ColdValues, "Values that are only on disk.")
	sendGauge(out, "cold_value_bytes", s.Usage.ColdBytes, "Size of the values that are only on disk.")
	sendCounter(out, "load_failures_total", s.failedLoads, "Loads of cold values in which a read of the disk has failed.")
	sendHistogram(out, "load_duration_seconds", &m.node.engine.loadTimes, "Time to read the cold values of one load from the disk.")
}

func (m metricsCollector) collectMemberMetrics(out metricSink, s *statsSnapshot) {
	up := 0
	states := map[memberState]int{}
	draining := 0
	for _, member := range s.members {
		up += boolToInt(member.up)
		states[member.state]++
		draining += boolToInt(member.isDraining())
		if version := m.node.memberSoftwareVersion(member.Address); version != "" {
			sendGauge(out, "member_release", 1, "1 for each member whose release is known; the release is a version number, or earlier if it precedes 0.4.0.", "member", member.Address, "release", version)
		}
		if member.Address == m.node.Address() {
			continue
		}
		sendGauge(out, "peer_up", boolToInt(member.up), "1 while this node considers the peer up, else 0.", "peer", member.Address)
		sendGauge(out, "tombstones_kept_for", boolToInt(member.Address == s.KeptFor), "1 if the peer delays the removal of tombstones, else 0; at most one peer is reported.", "peer", member.Address)
		if member.Shard != 0 && member.Shard == s.shard {
			sendGauge(out, "replication_lag", member.unconfirmed, "Writes of this node that the peer has not acknowledged as durable.", "peer", member.Address)
		}
	}
	for _, state := range memberStates {
		sendGauge(out, "members", states[state], "Cluster members, by state.", "state", string(state))
	}
	sendGauge(out, "members_draining", draining, "Members whose removal is waiting for their replicas to move.")
	sendGauge(out, "replica_count", s.replicas, "The declared number of replicas of each shard; 0 if the cluster has none.")
	sendGauge(out, "members_up", up, "Members that this node considers up, including itself.")
	sendGauge(out, "placement_risks", len(s.placement().risks()),
		"Shards and quorums that would not survive the loss of one region, zone or host, and single copies beside idle nodes.")
	sendGauge(out, "voters", s.Voters, "Members that vote on the configuration.")
	sendGauge(out, "voters_up", s.VotersUp, "Voters that this node considers up, including itself.")
	sendGauge(out, "leader", boolToInt(s.Leader == m.node.Address()), "1 while this node is the leader of the voters, else 0.")
	for _, phase := range []core.ReshardPhase{core.PhaseIdle, core.PhaseCopying, core.PhaseSwitched} {
		sendGauge(out, "reshard_phase", boolToInt(s.Progress.Phase == phase), "1 for the phase of the last reshard, else 0.", "phase", phase.String())
	}
	sendGauge(out, "reshard_keys_moved", s.Progress.Moved, "Keys that the members have copied for the last reshard.")
	sendGauge(out, "reshard_keys_to_move", s.Progress.ToMove, "Estimated number of keys that the members must copy for the last reshard.")
}

func (m metricsCollector) collectNetworkMetrics(out metricSink) {
	for _, p := range m.node.transport.Stats() {
		if p.NonMember { // skip non-members, whose series would be short-lived
			continue
		}
		sendGauge(out, "peer_queue_bytes", p.QueuedBytes, "Estimated memory of the messages queued for a peer.", "peer", p.Address)
		sendGauge(out, "peer_queue_messages", p.Queued, "Messages queued for a peer.", "peer", p.Address)
		sendCounter(out, "peer_messages_total", p.Sent, "Messages delivered to a peer.", "peer", p.Address)
		sendCounter(out, "peer_bodies_total", p.Bodies, "HTTP chunks in which messages were delivered to a peer.", "peer", p.Address)
		sendCounter(out, "peer_messages_dropped_total", p.Dropped, "Messages to a peer that were dropped.", "peer", p.Address)
	}
	sendCounter(out, "peer_messages_unknown_total", m.node.receiver.Unknown.Load(), "Peer messages that were ignored because they are from a later release.")
	if g := m.node.listener.Load(); g != nil {
		sendGauge(out, "connections", g.open.Load(), "Open connections of clients and peers.")
		sendCounter(out, "connections_refused_total", g.refused.Load(), "Connections rejected because too many were open.")
	}
	for why := range denialReasonCount {
		count := m.node.denied[why].Load()
		if why == deniedPeer {
			count += m.node.guard.FailedHandshakes()
		}
		sendCounter(out, "denied_total", count, "Requests denied by TLS, authentication or permission checks, by reason.", "reason", why.String())
	}
	end := int64(0)
	if at := m.node.guard.CertificateExpiry(); !at.IsZero() {
		end = at.Unix()
	}
	sendGauge(out, "certificate_end_timestamp_seconds", end, "Expiry of the node's TLS certificate as a Unix time; 0 without a certificate.")
}
