package httpnode

import (
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
)

// metrics is a prometheus.Collector that reads the node's stats at scrape time.
type metrics struct{ node *Node }

// Describe sends nothing, which makes the collector unchecked: the set of series changes as peers come and go.
func (metrics) Describe(chan<- *prometheus.Desc) {}

// Collect sends all metrics.
func (m metrics) Collect(out chan<- prometheus.Metric) {
	s := m.node.engine.snapshot()
	counter(out, "log_lines_lost_total", logbuf.Lost(m.node.logger), "Log lines that were dropped because they could not be written.")
	m.requests(out)
	m.machine(out, &s)
	m.members(out, &s)
	m.transport(out)
}

// gauge sends one gauge. labels alternates names and values.
func gauge[T int | int64 | uint64](out sink, name string, value T, help string, labels ...string) {
	out.send(prometheus.GaugeValue, name, float64(value), help, labels)
}

func counter(out sink, name string, value uint64, help string, labels ...string) {
	out.send(prometheus.CounterValue, name, float64(value), help, labels)
}

// sink receives the metrics of one scrape. To add a metric, call gauge or counter and add a row to docs/store/reference.md.
type sink chan<- prometheus.Metric

func (out sink) send(kind prometheus.ValueType, name string, value float64, help string, labels []string) {
	var names, values []string
	for pair := range slices.Chunk(labels, 2) {
		names, values = append(names, pair[0]), append(values, pair[1])
	}
	out <- prometheus.MustNewConstMetric(prometheus.NewDesc("sequitur_"+name, help, names, nil), kind, value, values...)
}

func boolToInt(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// operationName returns the label for an operation class.
func operationName(as int) string {
	switch as {
	case classOther:
		return "other"
	case classAdministration:
		return "administration"
	case classPost:
		return "post"
	default:
		return strings.ToLower(wire.Op(as).String())
	}
}

// outcomeName returns the label for an outcome, or "" if requests of the class cannot have that outcome.
func outcomeName(as int, o outcome) string {
	status := wire.Status(o)
	switch {
	case o == outcomeInvalid:
		return "invalid"
	case o == outcomeAbandoned:
		return "given_up"
	case o == outcomeUnknown || status == 0 || status >= wire.StatusInvalid:
		return ""
	}
	switch status {
	case wire.StatusWaiting, wire.StatusUncovered, wire.StatusMoved:
		return "" // between nodes only
	case wire.StatusNoMajority:
		if as != classAdministration && !isWriteClass(as) {
			return ""
		}
	case wire.StatusDeclined, wire.StatusRolledBack, wire.StatusUnfinished:
		if as != classAdministration {
			return ""
		}
	case wire.StatusUnconfirmed, wire.StatusUnmet, wire.StatusReused, wire.StatusTooOld, wire.StatusBusy:
		if !isWriteClass(as) {
			return ""
		}
	case wire.StatusUnfit:
		if as != classPost {
			return ""
		}
	default:
	}
	return strings.ReplaceAll(status.String(), " ", "_")
}

// requests sends the request metrics. Every possible series exists from the start, because rate() would otherwise
// miss its first event.
func (m metrics) requests(out sink) {
	f := &m.node.engine.requests
	var indeterminate, refused uint64
	for as := range classEnd {
		ended := &f.ended[as]
		for o := range outcomeEnd {
			count := ended[o].Load()
			if wire.Status(o) == wire.StatusUnknown { // whether the machine or the shell determined it
				count += ended[outcomeUnknown].Load()
				if isWriteClass(as) {
					indeterminate += count
				}
			}
			if name := outcomeName(as, o); name != "" {
				counter(out, "requests_total", count, "Completed client requests, by operation and outcome.", "operation", operationName(as), "outcome", name)
			}
		}
		refused += ended[wire.StatusBadToken].Load()
		out <- f.duration[as].metric(operationName(as))
	}
	counter(out, "indeterminate_total", indeterminate, "Writes whose outcome is unknown to the client.")
	counter(out, "tokens_refused_total", refused, "Requests rejected because their token is not from this cluster.")
	gauge(out, "requests_in_flight", m.node.inFlight.Load(), "Client requests in progress.")
}

// metric returns the current state of the histogram. The count is computed from the buckets, so the two always agree.
func (h *histogram) metric(operation string) prometheus.Metric {
	buckets := make(map[float64]uint64, len(durationBounds))
	count := uint64(0)
	for i := range durationBounds {
		count += h.buckets[i].Load()
		buckets[durationBounds[i].Seconds()] = count
	}
	count += h.buckets[len(durationBounds)].Load()
	sum := float64(h.total.Load()) / 1e9
	desc := prometheus.NewDesc("sequitur_request_duration_seconds", "Latency of valid client requests, excluding network transfer.", []string{"operation"}, nil)
	return prometheus.MustNewConstHistogram(desc, count, sum, buckets, operation)
}

func (m metrics) machine(out sink, s *snapshot) {
	gauge(out, "serving", boolToInt(s.notServing == ""), "1 while the node serves clients, else 0.")
	gauge(out, "waiting_requests", s.Waiting, "Requests waiting for causal dependencies or other nodes.")
	gauge(out, "waiting_bytes", s.WaitingBytes, "Size of the keys and values of waiting requests.")
	gauge(out, "parked_requests", s.Parked, "Requests waiting for causal dependencies.")
	counter(out, "parked_total", s.probes[core.ProbeParked], "Requests that had to wait for causal dependencies.")
	counter(out, "proxied_total", s.proxied, "Waiting reads that were proxied to another replica.")
	counter(out, "forwarded_total", s.forwarded, "Requests forwarded to a replica of their key, including retries.")
	gauge(out, "epoch", s.epoch, "Version of the cluster configuration; 0 until the cluster has bootstrapped.")
	gauge(out, "keys", s.Keys, "Keys on this node, excluding deleted ones.")
	gauge(out, "tombstones", s.Tombstones, "Tombstones of deleted keys on this node.")
	gauge(out, "held_writes", s.Held, "Replicated writes waiting for their causal dependencies.")
	gauge(out, "copying", boolToInt(s.Copying), "1 while a state transfer from another replica is in progress, else 0.")
	gauge(out, "restore_keys_restored", s.Restored, "Keys that the running restore has imported into the cluster.")
	gauge(out, "restore_keys_to_restore", s.ToRestore, "Total keys that the running restore must import; 0 if none is running.")
	gauge(out, "log_position", uint64(s.position), "Log position of the node's state.")
	gauge(out, "log_durable", uint64(s.durable), "Log position up to which the log is durable.")
	gauge(out, "log_held_outputs", s.held, "Responses and messages waiting for the log to be synced.")
	gauge(out, "disk_full", boolToInt(s.space.full), "1 while the node is read-only because its disk is full, else 0.")
	gauge(out, "disk_free_bytes", s.space.free, "Free space on the data directory's file system; 0 for an in-memory node.")
	gauge(out, "disk_least_bytes", s.space.minFree, "Free space below which the node is read-only; 0 for an in-memory node.")
	gauge(out, "recording", boolToInt(s.recorded), "1 while the node records its inputs, else 0.")
	gauge(out, "memory_full", boolToInt(s.memory.state != core.MemoryFree), "1 while the node rejects new values because its memory is full, else 0.")
	gauge(out, "memory_live_bytes", s.memory.live, "Live memory of the process as of the last garbage collection; 0 without a memory limit.")
	gauge(out, "memory_most_bytes", s.memory.softLimit, "Live memory above which the node rejects new values; 0 without a memory limit.")
	gauge(out, "clock_lead_seconds", uint64(s.ClockLead/time.Second), "How far the timestamp of the newest known write is ahead of this node's clock.")
	for probe, count := range s.probes {
		counter(out, "situations_total", count, "Rare events in the state machine (coverage probes), by name.", "name", string(probe))
	}
}

func (m metrics) members(out sink, s *snapshot) {
	up, states := 0, map[memberState]int{}
	for _, member := range s.members {
		up += boolToInt(member.up)
		states[member.state]++
		if runs := m.node.releaseOf(member.Address); runs != "" {
			gauge(out, "member_release", 1, "1 for each member whose release is known; the release is a version number, or earlier if it precedes 0.4.0.", "member", member.Address, "release", runs)
		}
		if member.Address == m.node.Address() {
			continue
		}
		gauge(out, "peer_up", boolToInt(member.up), "1 while this node considers the peer up, else 0.", "peer", member.Address)
		gauge(out, "tombstones_kept_for", boolToInt(member.Address == s.KeptFor), "1 if the peer delays the removal of tombstones, else 0; at most one peer is reported.", "peer", member.Address)
		if member.Shard != 0 && member.Shard == s.shard {
			gauge(out, "replication_lag", member.unconfirmed, "Writes of this node that the peer has not acknowledged as durable.", "peer", member.Address)
		}
	}
	for _, state := range memberStates {
		gauge(out, "members", states[state], "Cluster members, by state.", "state", string(state))
	}
	gauge(out, "members_up", up, "Members that this node considers up, including itself.")
	gauge(out, "voters", s.Voters, "Members that vote on the configuration.")
	gauge(out, "voters_up", s.VotersUp, "Voters that this node considers up, including itself.")
	gauge(out, "leader", boolToInt(s.Leader == m.node.Address()), "1 while this node is the leader of the voters, else 0.")
	for _, phase := range []core.Phase{core.PhaseIdle, core.PhaseCopying, core.PhaseSwitched} {
		gauge(out, "reshard_phase", boolToInt(s.Progress.Phase == phase), "1 for the phase of the last reshard, else 0.", "phase", phase.String())
	}
	gauge(out, "reshard_keys_moved", s.Progress.Moved, "Keys that the members have copied for the last reshard.")
	gauge(out, "reshard_keys_to_move", s.Progress.ToMove, "Estimated number of keys that the members must copy for the last reshard.")
}

func (m metrics) transport(out sink) {
	for _, p := range m.node.transport.Figures() {
		if p.Stranger { // its series would be short-lived
			continue
		}
		gauge(out, "peer_queue_bytes", p.QueuedBytes, "Estimated memory of the messages queued for a peer.", "peer", p.Address)
		gauge(out, "peer_queue_messages", p.Queued, "Messages queued for a peer.", "peer", p.Address)
		counter(out, "peer_messages_total", p.Sent, "Messages delivered to a peer.", "peer", p.Address)
		counter(out, "peer_bodies_total", p.Bodies, "HTTP chunks in which messages were delivered to a peer.", "peer", p.Address)
		counter(out, "peer_messages_dropped_total", p.Dropped, "Messages to a peer that were dropped.", "peer", p.Address)
	}
	counter(out, "peer_messages_unknown_total", m.node.receiver.Unknown.Load(), "Peer messages that were ignored because they are from a later release.")
	if g := m.node.listener.Load(); g != nil {
		gauge(out, "connections", g.open.Load(), "Open connections of clients and peers.")
		counter(out, "connections_refused_total", g.refused.Load(), "Connections rejected because too many were open.")
	}
	for why := range denialsEnd {
		count := m.node.denied[why].Load()
		if why == deniedPeer {
			count += m.node.guard.FailedHandshakes()
		}
		counter(out, "denied_total", count, "Requests denied by TLS, authentication or permission checks, by reason.", "reason", why.String())
	}
	end := int64(0)
	if at := m.node.guard.Expires(); !at.IsZero() {
		end = at.Unix()
	}
	gauge(out, "certificate_end_timestamp_seconds", end, "Expiry of the node's TLS certificate as a Unix time; 0 without a certificate.")
}

// maxScrapes limits concurrent scrapes, since each one reads all stats.
const maxScrapes = 4

// newMetrics serves the metrics of a node, of its process and of the Go runtime.
func (n *Node) newMetrics() httprouter.Handle {
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics{n}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	handler := promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorHandling:       promhttp.ContinueOnError,
		ErrorLog:            slog.NewLogLogger(n.logger.Handler(), slog.LevelWarn),
		MaxRequestsInFlight: maxScrapes,
	})
	return func(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
		setNoStore(w.Header())
		handler.ServeHTTP(w, r)
	}
}
