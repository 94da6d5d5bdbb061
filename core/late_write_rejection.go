package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// A client that gives up on a write may then write the same key at another node. If the first write ran after that,
// it would win. So a node does not run a write that was in flight for long, or that waited through a pause of the
// node. It returns the write to the forwarding member, which sends it again if the client is still waiting (§9).

// maxStampedForwards is the number of times that a forwarded write carries a send time, and so can be rejected as late.
// Without a limit, a write over a very slow link would be rejected forever.
const maxStampedForwards = 3

// currentClockStamp returns the current monotonic time as a wire.Stamp, which peers echo in their messages. Stamps
// start at a random value in each process, so a request that was forwarded before a restart looks old.
func (e *nodeEnv) currentClockStamp() wire.Stamp {
	return wire.StampAt(e.boot + uint64(e.mono.Milliseconds()))
}

// wasInFlightTooLong reports whether a message was in flight for too long. sent is its send time by this node's clock.
// A send time in the future means that the message was sent while this node and its clock were suspended, or to an
// earlier boot.
func (e *nodeEnv) wasInFlightTooLong(sent wire.Stamp) bool {
	age := time.Duration(e.currentClockStamp().Since(sent)) * time.Millisecond
	return age < -pauseThreshold || age > e.config.RetryInterval
}

// isTimestampFromThisProcess reports whether sent, a reading of this node's clock that a peer has echoed, was taken
// since the last restart.
func (e *nodeEnv) isTimestampFromThisProcess(sent wire.Stamp) bool {
	age := time.Duration(e.currentClockStamp().Since(sent)) * time.Millisecond
	return sent != 0 && age >= -pauseThreshold && age <= maxClockSkew
}

// isEchoedTimeAtOrAfter reports whether sent, a reading of this node's clock that a peer has echoed, was taken since
// the last restart and not before moment.
func (e *nodeEnv) isEchoedTimeAtOrAfter(sent wire.Stamp, moment time.Duration) bool {
	age := e.currentClockStamp().Since(sent)
	return sent != 0 && age >= -pauseThreshold.Milliseconds() && age <= e.mono.Milliseconds()-moment.Milliseconds()
}
