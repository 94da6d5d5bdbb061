package main

import (
	"fmt"
	"time"
)

// unixTimeIn reports whether a time to live is probably a Unix time, and returns that time. Such a time to live is
// longer than 31 years. A century is not a Unix time, but a common substitute for "never".
func unixTimeIn(ttl time.Duration) (at time.Time, probable bool) {
	at = time.Unix(int64(ttl/time.Second), 0).UTC()
	return at, ttl >= 1e9*time.Second && at.Before(time.Now().AddDate(20, 0, 0))
}

// describeUnixTime returns the warning about a time to live that is probably the Unix time at.
func describeUnixTime(at time.Time) string {
	const secondsPerYear = 365.25 * 24 * 60 * 60
	years := float64(at.Unix()) / secondsPerYear
	return fmt.Sprintf("looks like the Unix time %s, but is taken as a time to live of %.0f years", at.Format(time.RFC3339), years)
}
