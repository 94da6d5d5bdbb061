// Package timestamp parses points in time as databases, programming languages and the date command print them. It
// rejects any text that could mean two different times.
package timestamp

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Errors of Parse that callers distinguish. Other errors describe an ambiguity.
var (
	ErrSyntax = errors.New("not a valid time")
	ErrNoZone = errors.New("the time has no zone, such as Z or +01:00")
)

var (
	errDateOrder    = errors.New("the order of day, month and year is ambiguous; write the date as 2026-01-31")
	errDateOnly     = errors.New("the date has no time of day; write the time as 2026-01-31T12:00:00Z")
	errAbbreviation = errors.New("the zone is ambiguous; use UTC or an offset such as +01:00")
	errClockChange  = errors.New("the zone's clocks skip or repeat this time; add an offset such as +01:00")
)

// The patterns apply to text in upper case, with single spaces.
var (
	// annotation matches the suffix of a time in Go (the monotonic clock), JavaScript and RFC 9557 (the zone's name).
	annotation  = regexp.MustCompile(`( M=[+-][\d.]+| \(.*\)|\[.*\])$`)
	compactISO  = regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)`)
	yearLast    = regexp.MustCompile(`^\d\d?[-/.]\d\d?[-/.]\d\d`)
	dateAndTime = regexp.MustCompile(`^(.+?)[T ](\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)(?: ?([AP]M)\b)?(.*)$`)
	yearField   = regexp.MustCompile(`^\d{4}$`)
	// offset matches a numeric zone, after which Go prints the zone's abbreviation.
	offset       = regexp.MustCompile(`^(UTC|GMT)?([+-])([01]\d|2[0-3])(?::?([0-5]\d)(?::?([0-5]\d))?)?(?: [A-Z]+| [+-]\d+)?$`)
	abbreviation = regexp.MustCompile(`^[A-Z]{1,5}([+-]\d\d?)?$`)
)

var (
	dateLayouts  = []string{"2006-1-2", "2006/1/2", "Mon 2 Jan 2006", "Mon Jan 2 2006", "Mon 2-Jan-2006", "2 Jan 2006", "Jan 2 2006"}
	clockLayouts = []string{"15:04:05", "15:04", "3:04:05PM", "3:04PM"}
)

// Parse returns the time that text denotes. A time without a zone is in local, or is ErrNoZone if local is nil.
func Parse(text string, local *time.Location) (time.Time, error) {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	text = strings.Join(strings.Fields(strings.ToUpper(text)), " ")
	text = compactISO.ReplaceAllString(text, "$1-$2-$3 $4:$5:$6")
	if yearLast.MatchString(text) {
		return time.Time{}, errDateOrder
	}
	plain := annotation.ReplaceAllString(text, "")
	parts := dateAndTime.FindStringSubmatch(plain)
	if parts == nil {
		if _, ok := parseAny(dateLayouts, text); ok {
			return time.Time{}, errDateOnly
		}
		return time.Time{}, ErrSyntax
	}
	date, rest := strings.ReplaceAll(parts[1], ",", ""), strings.Fields(parts[4])
	if i := slices.IndexFunc(rest, yearField.MatchString); i >= 0 { // date(1) and ctime print the year after the time
		date += " " + rest[i]
		rest = slices.Delete(rest, i, i+1)
	}
	day, isDay := parseAny(dateLayouts, date)
	clock, isClock := parseAny(clockLayouts, parts[2]+parts[3])
	if !isDay || !isClock {
		return time.Time{}, ErrSyntax
	}
	wall := time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), time.UTC)
	switch {
	case len(rest) > 0:
		var err error
		if local, err = ParseZone(strings.Join(rest, " ")); err != nil {
			return time.Time{}, err
		}
	case plain != text: // the annotation may name another zone than local
		return time.Time{}, errAbbreviation
	case local == nil:
		return time.Time{}, ErrNoZone
	}
	return inZone(wall, local)
}

func parseAny(layouts []string, text string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// ParseZone parses Z, UTC, GMT or an offset. It rejects abbreviations, because one such as CST or IST stands for several
// zones, and UTC+1, which is west of Greenwich in POSIX and Postgres, but east of it elsewhere.
func ParseZone(text string) (*time.Location, error) {
	text = strings.ToUpper(text)
	parts := offset.FindStringSubmatch(text)
	switch {
	case text == "Z" || text == "UTC" || text == "GMT":
		return time.UTC, nil
	case parts != nil && (parts[1] == "" || parts[4] != ""):
		seconds := 0
		for _, digits := range parts[3:] {
			n, _ := strconv.Atoi(cmp.Or(digits, "0")) // the pattern admits only digits
			seconds = 60*seconds + n
		}
		if parts[2] == "-" {
			seconds = -seconds
		}
		return time.FixedZone("", seconds), nil
	case abbreviation.MatchString(text):
		return nil, errAbbreviation
	}
	return nil, ErrSyntax
}

// inZone returns the only time in zone that has the date and the clock reading of wall, which is in UTC.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	var times []time.Time
	for _, days := range []int{-1, 1} { // the offsets before and after any change of the clocks
		_, seconds := wall.AddDate(0, 0, days).In(zone).Zone()
		t := wall.Add(-time.Duration(seconds) * time.Second)
		if _, actual := t.In(zone).Zone(); actual == seconds && !slices.ContainsFunc(times, t.Equal) {
			times = append(times, t)
		}
	}
	if len(times) != 1 {
		return time.Time{}, errClockChange
	}
	return times[0], nil
}
