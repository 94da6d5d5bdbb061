package core

import (
	"math"
	"time"
)

// A timer is the monotonic time at which some work is due. A component derives each of its timers from its state,
// in one method, so there is nothing to start or stop. A Step checks them with isDue, and nextWakeTime takes the
// earliest.
type timer time.Duration

// never is the time of a timer whose component has no work.
const never = math.MaxInt64

// timerIf returns a timer that is due at the given time, or never if there is no work.
func timerIf(hasWork bool, due time.Duration) timer {
	if hasWork {
		return timer(due)
	}
	return never
}

func (t timer) isDue(now time.Duration) bool { return t <= timer(now) }
