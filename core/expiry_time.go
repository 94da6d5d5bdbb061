package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node that is cut off takes its timestamps from its own clock, so they do not show that a time has passed. Expiry
// follows a second logical clock instead, the reached time: the latest expiry time that a majority of the clocks is known
// to have passed. Nodes persist it, and tokens and messages carry it, so an expired key does not come back (§19).

// expiryClock decides which expiry times have passed.
type expiryClock struct {
	*replicaState
	clocks *clockTracker
}

// now returns the time up to which keys have expired at this node. It is never zero.
func (e *expiryClock) now() hlc.Time {
	return max(hlc.At(e.clocks.agreedMillis()), hlc.EndOf(max(e.reached, e.seenReached)))
}

// nowFor returns the time up to which keys have expired for a request with the given context.
func (e *expiryClock) nowFor(context *causal.Context) hlc.Time {
	return max(e.now(), context.ReachedTime())
}

// times returns this node's knowledge of the present.
func (e *expiryClock) times() apply.Times {
	return apply.Times{
		Next:        max(hlc.At(e.wall), e.clock.Highest()+1),
		Passed:      e.now(),
		Start:       hlc.At(e.clocks.startMillis()),
		Latest:      hlc.At(e.clocks.latestMillis()),
		Unbounded:   e.clocks.isTimeUnknown(),
		Unconfirmed: e.clocks.dispute() != 0 || e.clocks.isBoundAhead(),
	}
}

// reveal records, at this node and in context, that a key has been found expired whose expiry time is at. A response
// that shows this must wait for the returned position.
func (e *expiryClock) reveal(at hlc.Time, context *causal.Context) Position {
	reached := min(at, e.nowFor(context)).Millis() // an earlier release may have expired the key too soon
	context.Reached = max(context.Reached, reached)
	e.advanceReached(reached)
	return e.advanceClock(at)
}

// addTimes sets Message.Times in the messages of this Step.
//
// The reached time travels with the entries and votes of the shard logs, so every later leader has it; with data that
// may include expired keys; and with the reports that allow their tombstones to be dropped.
func (e *expiryClock) addTimes() {
	if e.configuration == nil {
		return
	}
	for i := range e.out.Sends {
		send := &e.out.Sends[i]
		if send.Message.From != e.identity.Life {
			continue // relayed
		}
		times := &send.Message.Times
		switch body := send.Message.Body.(type) {
		case *wire.LogAppend:
			if body.Entry != nil {
				times.Reached = e.reached
			}
		case *wire.LogVote, *wire.Mismatches:
			times.Reached = e.reached
		case *wire.State:
			times.Reached = e.reached
			times.Clock = e.clock.Highest() // it covers writes that have lost against an earlier timestamp (§25)
		case *wire.DurabilityReport:
			if e.reached != 0 {
				times.Reached = e.reached
				send.After = e.latestPosition()
			}
		case *wire.LogAck:
			if body.Barrier != 0 {
				times.Passed = hlc.At(e.clocks.passedMillis()).Millis()
			}
		case *wire.Notice:
			times.Passed = hlc.At(e.clocks.passedMillis()).Millis()
			times.Latest = hlc.At(e.clocks.upperMillis()).Millis()
			if c := e.configuration; !c.Enables(release.NoInterimReplicas) && c.IsProxy(c.MemberOf(send.Message.To)) {
				times.Clock = e.clock.Highest() // under release 0.7.0 it accepts writes, which must exceed the watermark
			}
		}
	}
}

// receiveTimes handles Message.Times, before the body of the message.
func (e *expiryClock) receiveTimes(from int, message *wire.Message) {
	e.advanceReached(message.Times.Reached)
	switch message.Body.(type) {
	case *wire.DurabilityReport:
		e.peers[from].observeReached(message.Times.Reached)
	case *wire.State:
		e.peers[from].observeSourceClock(message.Times.Clock)
	case *wire.LogAck:
		e.clocks.raiseUpperBound(message.Times.Passed)
	case *wire.Notice:
		e.clocks.adoptLowerBound(message.Times.Passed)
	}
}

// DeadlineTime returns the time from which clients count their deadlines, in Unix milliseconds. That is zero if they
// should use streams without an end. ok is false if this node knows too little, and leaves the answer to the others.
func (m *Machine) DeadlineTime() (millis int64, ok bool) {
	isUnknown := m.clocks.isTimeUnknown()
	switch {
	case m.configuration == nil || !m.clocks.settled:
		return 0, false
	case isUnknown && (m.servedShard == nil || !m.seesQuorumOf(m.servedShard)):
		return 0, false
	case !isUnknown && m.clocks.hybridClockLead() >= maxClockLead: // records expire late, so ended streams would pile up
		return 0, true
	}
	return max(m.expiry.now(), hlc.At(m.clocks.latestMillis())).Millis(), true // no uncertainty may shorten a deadline
}
