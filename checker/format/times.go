package format

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
)

// timeUnit tracks the unit of the times that are plain numbers: seconds if any has a fraction, and otherwise nanoseconds.
type timeUnit struct {
	seconds bool
	assumed bool // a number other than 0 was read as nanoseconds
	fixed   bool // some time cannot be converted from seconds: it had a unit, or is too large
}

// hasFraction reports whether text is a number that is not whole.
func hasFraction(text string) bool {
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	return strings.Trim(fraction, "0") != "" && isDigits(whole+fraction)
}

// detectSeconds switches to seconds if a time has a fraction. It converts the earlier operations, and calls
// convertPending for those that the parser still holds. Call it for all times of a record before parsing any.
func (o *parserOutput) detectSeconds(text string, convertPending func()) error {
	switch {
	case o.unit.seconds || !hasFraction(text):
		return nil
	case !o.unit.assumed:
	case o.unit.fixed || !o.whole:
		return fmt.Errorf("the time %.100q is in seconds, but earlier times were read as nanoseconds; "+
			"write the times as whole numbers, or with a unit as in 1.5s", text)
	default:
		convertFromSeconds(o.ops)
		convertPending()
	}
	o.unit.seconds = true
	return nil
}

func convertFromSeconds(ops []checker.Operation) {
	for i := range ops {
		ops[i].Invoked *= int64(time.Second)
		ops[i].Returned *= int64(time.Second)
	}
}

// parseTime parses a number, a duration or an RFC 3339 time, and returns it in nanoseconds.
func (o *parserOutput) parseTime(text string) (int64, error) {
	const maxSeconds = math.MaxInt64 / int64(time.Second)
	duration := text
	whole, fraction, point := strings.Cut(text, ".")
	switch n, err := strconv.ParseInt(whole, 10, 64); {
	case err != nil || point && !isDigits(fraction):
		o.unit.fixed = true
	case o.unit.seconds && n > maxSeconds:
		return 0, fmt.Errorf("the time %.100s is too large for seconds; add its unit, such as ms", text)
	case o.unit.seconds:
		duration += "s"
	case strings.Trim(fraction, "0") == "":
		o.unit.assumed, o.unit.fixed = o.unit.assumed || n != 0, o.unit.fixed || n > maxSeconds || n < -maxSeconds
		return n, nil
	}
	if d, err := time.ParseDuration(duration); err == nil {
		return int64(d), nil
	}
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil && t.Equal(time.Unix(0, t.UnixNano())) {
		return t.UnixNano(), nil
	}
	return 0, fmt.Errorf("%.100q is not a valid time; write whole nanoseconds, seconds with a decimal point, "+
		"or a time such as 1.5ms or 2026-01-31T12:00:00.5Z", text)
}
