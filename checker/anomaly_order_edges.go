package checker

import (
	"math"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// addSessionEdges orders each transaction after the earlier acknowledged transactions of its session.
func (x *anomalyFinder) addSessionEdges() {
	var sessions [][]adya.TransactionInterval
	numbers := make(map[int]int)
	for t, ops := range x.transactions {
		if !x.tookEffect(ops[0]) {
			continue
		}
		session := x.ops[ops[0]].Session
		number, known := numbers[session]
		if !known {
			number, sessions = len(sessions), append(sessions, nil)
			numbers[session] = number
		}
		sessions[number] = append(sessions[number], x.transactionSpan(ops, int64(t), int64(t)))
	}
	for _, spans := range sessions {
		x.graph.AddIntervalOrder(adya.Session, spans)
	}
}

// addTokenEdges orders each operation that was sent with a causal token after the operation that first received that
// token.
func (x *anomalyFinder) addTokenEdges() {
	got := x.history.tokenOrigins()
	for i := range x.ops {
		if from, known := got[x.ops[i].After]; known && x.tookEffect(i) {
			x.graph.Add(adya.Token, int(from), i)
		}
	}
}

// addRealTimeEdges orders each transaction after those that were acknowledged before it was sent.
func (x *anomalyFinder) addRealTimeEdges() {
	spans := make([]adya.TransactionInterval, 0, len(x.transactions))
	untimed := 0
	for _, ops := range x.transactions {
		if !x.tookEffect(ops[0]) {
			continue
		}
		// An unacknowledged transaction needs no return time, and may have been sent at time 0.
		sent, returnedAt := x.transactionTimes(ops)
		if x.ops[ops[0]].Outcome == Acknowledged && (returnedAt < sent || sent == 0 && returnedAt == 0) {
			untimed++
			continue
		}
		spans = append(spans, x.transactionSpan(ops, sent, returnedAt))
	}
	x.graph.AddIntervalOrder(adya.RealTime, spans)
	if untimed > 0 {
		x.result.realTimeReason = "no anomaly was found, but times are missing for " +
			formatCount(untimed, "transaction") + "; record the start and end time of each"
	}
}

// transactionTimes returns when a transaction was invoked and when it returned, or zeros if unknown.
func (x *anomalyFinder) transactionTimes(ops []int) (sent, returnedAt int64) {
	known := false
	for _, i := range ops {
		switch op := &x.ops[i]; {
		case op.Invoked == 0 && op.Returned == 0:
		case known:
			sent, returnedAt = min(sent, op.Invoked), max(returnedAt, op.Returned)
		default:
			sent, returnedAt, known = op.Invoked, op.Returned, true
		}
	}
	return sent, returnedAt
}

// transactionSpan returns the interval of a transaction. The interval of an unacknowledged one never ends.
func (x *anomalyFinder) transactionSpan(ops []int, begin, end int64) adya.TransactionInterval {
	if x.ops[ops[0]].Outcome != Acknowledged {
		end = math.MaxInt64
	}
	return adya.TransactionInterval{First: ops[0], Last: ops[len(ops)-1], Begin: begin, End: end}
}
