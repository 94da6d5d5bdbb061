package harness

import (
	"math"
	"reflect"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The tally of the work that the nodes have done.
const (
	EffortPrefix = "effort " // prefix of tally rows that hold a sum and a sample count
	StepsMetric  = "steps per operation"
	LogUnit      = 64 // fixed-point units per doubling of a duration
)

// effortCounters accumulates the work done in a run.
type effortCounters struct {
	sent                []messageCount
	heartbeats          uint64 // half of all messages; added to sent at the end of the run
	steps, syncs, bytes uint64
	elections           uint64 // in the configuration log
	campaigns           uint64 // in open shard logs; the baseline calls them leases
	sealCampaigns       uint64 // in closed shard logs
	Times               lab.Tally
}

// messageCount counts the messages of one type.
type messageCount struct {
	kind  reflect.Type
	count uint64
}

// countStep counts the work of a server's latest step.
func (e *effortCounters) countStep(s *Server) {
	out := &s.Run.Output
	e.steps++
	if len(out.Records) > 0 {
		e.syncs++
	}
	seals := false
	for i := range out.Sends {
		switch body := out.Sends[i].Message.Body.(type) {
		case *wire.Heartbeat, *wire.HealthChange, *wire.Ping: // pings take the place of heartbeats
			e.heartbeats++
		case *wire.LogVote, *wire.LogAppend, *wire.LogAck:
			seals = e.countLogMessage(s, body, body.(interface{ Header() *wire.LogHeader }).Header().Log) || seals
		default:
			e.countMessage(reflect.TypeOf(body))
		}
	}
	if slices.Contains(out.Probes, core.ProbeMandateSought) {
		if seals {
			e.sealCampaigns++
		} else {
			e.campaigns++
		}
	}
	if s.elected {
		e.elections++
	}
	if s.Times.ready == 0 && s.Adopted != nil && s.Machine.NotReadyReason() == "" {
		s.Times.ready = s.Run.World.Now()
		what := "to be ready, at a first start"
		if s.Times.Entered == s.Times.started {
			what = "to be ready, after a restart"
		}
		RecordDuration(&e.Times, what, s.Times.ready-s.Times.started.At)
	}
}

// countLogMessage counts a message of a shard's log, and reports whether the log is closed. The messages of an open
// log are compared with those that did the same work in release 0.4.0: an entry with a batch of writes, and all others
// with that release's leader lease messages. A closed log is sealed even if it has no commands, so its messages count
// as part of the consensus on a configuration change.
func (e *effortCounters) countLogMessage(s *Server, body wire.Body, log causal.ReplicaID) (closed bool) {
	if s.Adopted == nil || s.Adopted.Log(log) == nil || s.Adopted.Log(log).Stage == view.Closed {
		e.countMessage(reflect.TypeFor[*wire.Raft]())
		return true
	}
	if b, ok := body.(*wire.LogAppend); ok && b.Entry != nil {
		e.countMessage(reflect.TypeFor[*wire.Batch]())
	} else {
		e.countMessage(reflect.TypeFor[*wire.LogAppend]())
	}
	return false
}

// countMessage counts a message. Frequent types move to the front, to shorten the search.
func (e *effortCounters) countMessage(kind reflect.Type) {
	at := slices.IndexFunc(e.sent, func(s messageCount) bool { return s.kind == kind })
	if at < 0 {
		at, e.sent = len(e.sent), append(e.sent, messageCount{kind: kind})
	}
	if e.sent[at].count++; at > 0 && e.sent[at].count > e.sent[at-1].count {
		e.sent[at-1], e.sent[at] = e.sent[at], e.sent[at-1]
	}
}

// RecordDuration counts a duration in times, rounded up to at least one millisecond.
func RecordDuration(times *lab.Tally, metric string, duration netsim.Time) {
	times.Count(metric, uint64(math.Round(LogUnit*math.Log2(float64(max(duration, milli))/float64(milli)))), 1)
}

// messageLabel returns the name of a message type in the metrics. Renamed types keep their released names.
func messageLabel(kind reflect.Type) string {
	switch kind {
	case reflect.TypeFor[*wire.BootstrapVote]():
		return "Pledge"
	case reflect.TypeFor[*wire.DurabilityReport]():
		return "Holdings"
	case reflect.TypeFor[*wire.LogAppend]():
		return "Mandate"
	}
	return kind.Elem().Name()
}

// Tally adds the counters to t. requests is the number of the workload's requests, of which some were forwarded.
func (e *effortCounters) Tally(t *lab.Tally, requests, forwarded uint64) {
	if e.heartbeats > 0 {
		e.sent = append(e.sent, messageCount{reflect.TypeFor[*wire.Heartbeat](), e.heartbeats})
	}
	for _, s := range e.sent {
		t.Count(EffortPrefix+"messages per operation: "+messageLabel(s.kind), s.count)
		if s.kind == reflect.TypeFor[*wire.Forward]() {
			t.Count(EffortPrefix+"tries per forwarded operation", s.count, forwarded)
		}
	}
	t.Count(EffortPrefix+StepsMetric, e.steps, requests)
	t.Count(EffortPrefix+"bytes per operation", e.bytes)
	t.Count(EffortPrefix+"records per operation", e.syncs)
	t.Count(EffortPrefix+"elections per operation", e.elections)
	t.Count(EffortPrefix+"leases per operation", e.campaigns)
	t.Count(EffortPrefix+"seal elections per operation", e.sealCampaigns)
}
