// Package hlc is a hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014). Its timestamps stay close
// to the wall clock, and always increase along causality, however the wall clocks behave.
package hlc

import "strconv"

const counterBits = 16

// Time is a hybrid timestamp: milliseconds since the Unix epoch in the high 48 bits, and a counter in the low 16.
// Times compare as integers. The zero value precedes every time that a Clock returns.
type Time uint64

// At returns the first time in a wall-clock millisecond. A negative reading counts as zero, and one beyond 48 bits
// (the year 10889) as the maximum.
func At(millis int64) Time {
	return Time(min(uint64(max(millis, 0)), 1<<(64-counterBits)-1) << counterBits)
}

// EndOf returns the last time in a wall-clock millisecond.
func EndOf(millis int64) Time { return At(millis) | (1<<counterBits - 1) }

// EndsMillisecond reports whether t is a result of EndOf.
func (t Time) EndsMillisecond() bool { return t == EndOf(t.Millis()) }

// Millis returns the wall-clock part, in milliseconds since the Unix epoch.
func (t Time) Millis() int64 { return int64(t >> counterBits) }

// String formats the wall-clock part and the counter, such as "1234567.3".
func (t Time) String() string {
	return strconv.FormatInt(t.Millis(), 10) + "." + strconv.FormatUint(uint64(t)&(1<<counterBits-1), 10)
}

// Clock tracks the highest time that it has returned or observed. The zero value is ready to use.
type Clock struct{ highest Time }

// Next returns a time that is greater than after and than every time returned or observed before, and not less than
// the wall clock (milliseconds since the Unix epoch).
func (c *Clock) Next(wallMillis int64, after Time) Time {
	c.highest = max(At(wallMillis), after+1, c.highest+1)
	return c.highest
}

// Observe makes every later Next exceed t.
func (c *Clock) Observe(t Time) { c.highest = max(c.highest, t) }

// Highest returns the greatest time returned or observed, or zero for a new clock.
func (c *Clock) Highest() Time { return c.highest }
