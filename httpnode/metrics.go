package httpnode

import (
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/julienschmidt/httprouter"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/spool"
)

// The metrics of a node; docs/reference.md says what they mean.
var (
	requestsMetric      = metric("requests_total", "Requests of clients, by what they asked for and how they ended.", "operation", "outcome")
	durationMetric      = metric("request_duration_seconds", "Time from a valid request to its answer.", "operation")
	inFlightMetric      = metric("requests_in_flight", "Requests of clients under way.")
	waitingMetric       = metric("waiting_requests", "Requests that wait for dependencies or other nodes.")
	waitingBytesMetric  = metric("waiting_bytes", "Keys and values of the requests that wait.")
	parkedMetric        = metric("parked_requests", "Requests that wait for dependencies.")
	parkedTotalMetric   = metric("parked_total", "Requests that began to wait for dependencies.")
	proxiedMetric       = metric("proxied_total", "Reads that a sibling was asked to answer while they waited here.")
	forwardedMetric     = metric("forwarded_total", "Requests handed to an owner of their key, second tries included.")
	indeterminateMetric = metric("indeterminate_total", "Writes whose outcome their client could not be told.")
	tokensMetric        = metric("tokens_refused_total", "Requests whose causal-metadata is not from this store.")
	servingMetric       = metric("serving", "1 while the node serves clients, else 0.")
	epochMetric         = metric("epoch", "Epoch of the configuration; 0 until the store has formed.")
	phaseMetric         = metric("reshard_phase", "1 for the phase of the last reshard, else 0.", "phase")
	movedMetric         = metric("reshard_keys_moved", "Keys that the members have copied for the last reshard.")
	toMoveMetric        = metric("reshard_keys_to_move", "Keys that the members are to copy for it, as far as they know.")
	membersMetric       = metric("members", "Members of the store, by what they are in the configuration.", "state")
	releaseMetric       = metric("member_release", "1 for the release of each member that was heard: a number, or earlier before 0.4.0.", "member", "release")
	votersMetric        = metric("voters", "Members that vote on the configuration.")
	votersUpMetric      = metric("voters_up", "Members that vote and that this node presumes up, itself included.")
	leaderMetric        = metric("leader", "1 while the node leads those that vote, else 0.")
	upMetric            = metric("members_up", "Members that this node presumes up, itself included.")
	peerUpMetric        = metric("peer_up", "1 while this node presumes the peer up, else 0.", "peer")
	lagMetric           = metric("replication_lag", "Own writes that a sibling has not told it holds durably.", "peer")
	keysMetric          = metric("keys", "Keys held here that are not deleted.")
	tombstonesMetric    = metric("tombstones", "Deleted keys whose deletion is kept here.")
	keptMetric          = metric("tombstones_kept_for", "1 while tombstones are kept for the sake of the peer, else 0; of several, one is named.", "peer")
	heldMetric          = metric("held_writes", "Writes of siblings that wait for what they follow.")
	copyingMetric       = metric("copying", "1 while a copy of a sibling's state is under way, else 0.")
	restoredMetric      = metric("restore_keys_restored", "Keys from a backup that are in the store, while a restore goes on.")
	toRestoreMetric     = metric("restore_keys_to_restore", "Keys that this node is to bring from a backup into the store; 0 when all are.")
	positionMetric      = metric("log_position", "Log position of the node's state.")
	durableMetric       = metric("log_durable", "Log position up to which the log is durable.")
	undurableMetric     = metric("log_held_outputs", "Answers and messages that wait for the log.")
	fullMetric          = metric("disk_full", "1 while the node goes on with reading alone since its disk is full, else 0.")
	freeMetric          = metric("disk_free_bytes", "Free space of the data directory's file system; 0 in memory.")
	leastMetric         = metric("disk_least_bytes", "Free space below which the node does not write; 0 in memory.")
	shortMetric         = metric("memory_full", "1 while the node reads and deletes, but takes no values since its memory is full, else 0.")
	recordingMetric     = metric("recording", "1 while everything that happens to the node is recorded, else 0.")
	liveMetric          = metric("memory_live_bytes", "Memory of the process without garbage, as of the last collection; 0 without a limit.")
	mostMetric          = metric("memory_most_bytes", "Memory without garbage above which the node takes no values; 0 without a limit.")
	probesMetric        = metric("situations_total", "Rare situations that the machine met, by name.", "name")
	clockLeadMetric     = metric("clock_lead_seconds", "By how much the newest write known here is ahead of the clock of this node.")
	queueMetric         = metric("peer_queue_bytes", "Estimated memory of the messages queued for a peer.", "peer")
	queuedMetric        = metric("peer_queue_messages", "Messages queued for a peer.", "peer")
	sentMetric          = metric("peer_messages_total", "Messages delivered to a peer.", "peer")
	bodiesMetric        = metric("peer_bodies_total", "Chunks of HTTP requests that delivered them.", "peer")
	droppedMetric       = metric("peer_messages_dropped_total", "Messages to a peer that were given up.", "peer")
	unknownMetric       = metric("peer_messages_unknown_total", "Messages of a later release that were passed over.")
	connectionsMetric   = metric("connections", "Open connections of clients and peers.")
	linesLostMetric     = metric("log_lines_lost_total", "Lines of the log that could not be written.")
	deniedMetric        = metric("denied_total", "Requests that were not let in, by why.", "reason")
	certificateMetric   = metric("certificate_end_timestamp_seconds", "When the certificate for clients ends, in seconds since 1970; 0 without one.")
	turnedAwayMetric    = metric("connections_refused_total", "Connections turned away because too many were open.")
)

func metric(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("sequitur_"+name, help, labels, nil)
}

// metrics reads the figures of a node when it is scraped; nothing is computed before.
type metrics struct{ node *Node }

// Describe says that every scrape tells what there is: peers come and go.
func (metrics) Describe(chan<- *prometheus.Desc) {}

// Collect sends all figures.
func (m metrics) Collect(out chan<- prometheus.Metric) {
	s := m.node.engine.snapshot()
	counter(out, linesLostMetric, spool.Lost(m.node.logger))
	m.requests(out)
	m.machine(out, &s)
	m.members(out, &s)
	m.transport(out)
}

func gauge[T int | int64 | uint64](out chan<- prometheus.Metric, desc *prometheus.Desc, value T, labels ...string) {
	out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
}

func counter(out chan<- prometheus.Metric, desc *prometheus.Desc, value uint64, labels ...string) {
	out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(value), labels...)
}

func truth(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// operationName is the label of what operations are counted as.
func operationName(as int) string {
	switch as {
	case countedOther:
		return "other"
	case countedAdministration:
		return "administration"
	default:
		return strings.ToLower(wire.Op(as).String())
	}
}

// outcomeName is the label of an outcome, "" for one that no such request can have.
func outcomeName(as int, o outcome) string {
	status := wire.Status(o)
	switch {
	case o == outcomeInvalid:
		return "invalid"
	case o == outcomeGivenUp:
		return "given_up"
	case o == outcomeUnknown || status == 0 || status > wire.StatusUnmet:
		return ""
	}
	switch status {
	case wire.StatusWaiting, wire.StatusUncovered, wire.StatusMoved:
		return "" // between nodes only
	case wire.StatusNoMajority:
		if as != countedAdministration && !wire.Op(as).Writes() {
			return ""
		}
	case wire.StatusDeclined, wire.StatusRolledBack, wire.StatusUnfinished:
		if as != countedAdministration {
			return ""
		}
	case wire.StatusUnconfirmed, wire.StatusUnmet:
		if !wire.Op(as).Writes() {
			return ""
		}
	default:
	}
	return strings.ReplaceAll(status.String(), " ", "_")
}

// requests sends what the requests came to. Every series of an operation on keys exists from the beginning,
// or the first event of each would be invisible to rate().
func (m metrics) requests(out chan<- prometheus.Metric) {
	f := &m.node.engine.requests
	var indeterminate, refused uint64
	for as := range countedEnd {
		ended := &f.ended[as]
		for o := range outcomeEnd {
			count := ended[o].Load()
			if wire.Status(o) == wire.StatusUnknown { // whoever found it out
				count += ended[outcomeUnknown].Load()
				if wire.Op(as).Writes() {
					indeterminate += count
				}
			}
			if name := outcomeName(as, o); name != "" {
				counter(out, requestsMetric, count, operationName(as), name)
			}
		}
		refused += ended[wire.StatusBadToken].Load()
		out <- f.duration[as].metric(operationName(as))
	}
	counter(out, indeterminateMetric, indeterminate)
	counter(out, tokensMetric, refused)
	gauge(out, inFlightMetric, m.node.inFlight.Load())
}

// metric is the histogram as it is now. Its count is the sum of its buckets, so that it agrees with itself.
func (h *histogram) metric(operation string) prometheus.Metric {
	buckets := make(map[float64]uint64, len(durationBounds))
	count := uint64(0)
	for i := range durationBounds {
		count += h.buckets[i].Load()
		buckets[durationBounds[i].Seconds()] = count
	}
	count += h.buckets[len(durationBounds)].Load()
	sum := float64(h.total.Load()) / 1e9
	return prometheus.MustNewConstHistogram(durationMetric, count, sum, buckets, operation)
}

func (m metrics) machine(out chan<- prometheus.Metric, s *snapshot) {
	gauge(out, servingMetric, truth(s.obstacle == ""))
	gauge(out, waitingMetric, s.Waiting)
	gauge(out, waitingBytesMetric, s.WaitingBytes)
	gauge(out, parkedMetric, s.Parked)
	counter(out, parkedTotalMetric, s.of(core.ProbeParked))
	counter(out, proxiedMetric, s.proxied)
	counter(out, forwardedMetric, s.forwarded)
	gauge(out, epochMetric, s.epoch)
	gauge(out, keysMetric, s.Keys)
	gauge(out, tombstonesMetric, s.Tombstones)
	gauge(out, heldMetric, s.Held)
	gauge(out, copyingMetric, truth(s.Copying))
	gauge(out, restoredMetric, s.Restored)
	gauge(out, toRestoreMetric, s.ToRestore)
	gauge(out, positionMetric, uint64(s.position))
	gauge(out, durableMetric, uint64(s.durable))
	gauge(out, undurableMetric, s.held)
	gauge(out, fullMetric, truth(s.space.full))
	gauge(out, freeMetric, s.space.free)
	gauge(out, leastMetric, s.space.least)
	gauge(out, recordingMetric, truth(s.recorded))
	gauge(out, shortMetric, truth(s.memory.state != core.MemoryFree))
	gauge(out, liveMetric, s.memory.live)
	gauge(out, mostMetric, s.memory.most)
	gauge(out, clockLeadMetric, uint64(s.ClockLead/time.Second))
	for _, p := range s.probes {
		counter(out, probesMetric, p.count, string(p.probe))
	}
}

func (m metrics) members(out chan<- prometheus.Metric, s *snapshot) {
	up, states := 0, map[memberState]int{}
	for _, member := range s.members {
		up += truth(member.up)
		states[member.state]++
		if runs := m.node.releaseOf(member.Address); runs != "" {
			gauge(out, releaseMetric, 1, member.Address, runs)
		}
		if member.Address == m.node.Address() {
			continue
		}
		gauge(out, peerUpMetric, truth(member.up), member.Address)
		gauge(out, keptMetric, truth(member.Address == s.KeptFor), member.Address)
		if member.Shard != 0 && member.Shard == s.shard {
			gauge(out, lagMetric, member.unconfirmed, member.Address)
		}
	}
	for _, state := range memberStates {
		gauge(out, membersMetric, states[state], string(state))
	}
	gauge(out, upMetric, up)
	gauge(out, votersMetric, s.Voters)
	gauge(out, votersUpMetric, s.VotersUp)
	gauge(out, leaderMetric, truth(s.Leader == m.node.Address()))
	for _, phase := range []core.Phase{core.PhaseIdle, core.PhaseCopying, core.PhaseSwitched} {
		gauge(out, phaseMetric, truth(s.Progress.Phase == phase), phase.String())
	}
	gauge(out, movedMetric, s.Progress.Moved)
	gauge(out, toMoveMetric, s.Progress.ToMove)
}

func (m metrics) transport(out chan<- prometheus.Metric) {
	for _, p := range m.node.transport.Figures() {
		if p.Stranger { // its series would come and go
			continue
		}
		gauge(out, queueMetric, p.QueuedBytes, p.Address)
		gauge(out, queuedMetric, p.Queued, p.Address)
		counter(out, sentMetric, p.Sent, p.Address)
		counter(out, bodiesMetric, p.Bodies, p.Address)
		counter(out, droppedMetric, p.Dropped, p.Address)
	}
	counter(out, unknownMetric, m.node.receiver.Unknown.Load())
	if g := m.node.guard.Load(); g != nil {
		gauge(out, connectionsMetric, g.open.Load())
		counter(out, turnedAwayMetric, g.refused.Load())
	}
	for why := range denialsEnd {
		count := m.node.denied[why].Load()
		if why == deniedPeer {
			count += m.node.door.Refused()
		}
		counter(out, deniedMetric, count, why.String())
	}
	end := int64(0)
	if at := m.node.door.Expires(); !at.IsZero() {
		end = at.Unix()
	}
	gauge(out, certificateMetric, end)
}

// maxScrapes bounds the scrapes at a time: each looks at everything.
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
		keepNowhere(w.Header())
		handler.ServeHTTP(w, r)
	}
}
