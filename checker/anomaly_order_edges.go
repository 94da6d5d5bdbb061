package checker

import (
	"math"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// addSessionEdges orders each transaction after the earlier acknowledged transactions of its session.
func (x *anomalyFinder) addSessionEdges() {
	sessions := make([][]adya.TransactionInterval, x.sessions)
	for t, session := range x.session {
		if x.mayBeVisible(int(x.head[t])) {
			sessions[session] = append(sessions[session], x.transactionSpan(int32(t), int64(t), int64(t)))
		}
	}
	for _, spans := range sessions {
		x.graph.AddIntervalOrder(adya.Session, spans)
	}
}

// addTokenEdges orders each operation that was sent with a causal token after the operation that first received that
// token.
func (x *anomalyFinder) addTokenEdges() {
	for i := range x.ops {
		if from, known := x.tokens[x.ops[i].After]; known && x.mayBeVisible(i) {
			x.graph.Add(adya.Token, int(from), i)
		}
	}
}

// addRealTimeEdges orders each transaction after those that were acknowledged before it was sent.
func (x *anomalyFinder) addRealTimeEdges() {
	var spans []adya.TransactionInterval
	untimed := 0
	for t := range int32(len(x.head)) {
		if !x.mayBeVisible(int(x.head[t])) {
			continue
		}
		// An unacknowledged transaction needs no return time, and may have been sent at time 0.
		sent, returnedAt := x.transactionTimes(t)
		if x.isAcknowledged(t) && (returnedAt < sent || sent == 0 && returnedAt == 0) {
			untimed++
			continue
		}
		spans, x.timed = append(spans, x.transactionSpan(t, sent, returnedAt)), x.timed || x.isAcknowledged(t)
	}
	x.graph.AddIntervalOrder(adya.RealTime, spans)
	if untimed > 0 {
		x.realTimeReason = "no violation was found, but times are missing for " +
			formatCount(untimed, "transaction") + "; record the start and end time of each"
	}
}

// transactionTimes returns when a transaction was invoked and when it returned, or zeros if unknown.
func (x *anomalyFinder) transactionTimes(t int32) (sent, returnedAt int64) {
	known := false
	for i := range x.operationsOf(t) {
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
func (x *anomalyFinder) transactionSpan(t int32, begin, end int64) adya.TransactionInterval {
	if !x.isAcknowledged(t) {
		end = math.MaxInt64
	}
	span := adya.TransactionInterval{First: int(x.head[t]), Begin: begin, End: end}
	for i := range x.operationsOf(t) {
		span.Last = int(i)
	}
	return span
}
