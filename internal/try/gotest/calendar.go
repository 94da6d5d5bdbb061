//go:build !js && !wasip1

package gotest

import (
	"slices"
	"time"
	_ "time/tzdata" // this computer may have no zone database
)

const (
	// seasonalZone is the local time zone of the runs at the changes of daylight saving time.
	seasonalZone = "America/New_York"
	// maxLoadedZones limits the zones that a test loads by name and whose changes are tried.
	maxLoadedZones = 3
	// lastMoment is how long before a boundary a run starts that crosses it.
	lastMoment = 10 * time.Millisecond
)

// nextDate returns midnight UTC of the first date from the given day on that has this month and day of the month.
func nextDate(from time.Time, month time.Month, day int) time.Time {
	for from.Month() != month || from.Day() != day {
		from = from.AddDate(0, 0, 1)
	}
	return from
}

// nextYear returns the beginning of the year after day.
func nextYear(day time.Time) time.Time { return nextDate(day.AddDate(0, 0, 1), time.January, 1) }

// edgeDates returns the next unusual start times after day. They expose tests that pass on most days.
func edgeDates(day time.Time) []time.Time {
	return []time.Time{
		day.Add(24*time.Hour - lastMoment),
		nextDate(day, time.May, 31).Add(9 * time.Hour), // the adjacent months have no day 31
		nextYear(day).Add(-lastMoment),
		nextDate(day, time.February, 29).Add(12 * time.Hour),
		nextYear(day).Add(30 * time.Minute),                // an hour ago was in another day, month and year
		nextDate(day, time.March, 31).Add(9 * time.Hour),   // the previous month has no day 30 either
		nextDate(day, time.January, 31).Add(9 * time.Hour), // nor has the next one
	}
}

// offsetChanges returns the times within a year after day at which the clocks of a zone change, at most two.
func offsetChanges(day time.Time, zone string) (changes []time.Time) {
	location, err := time.LoadLocation(zone)
	if err != nil || location == time.Local {
		return nil
	}
	offset := func(at time.Time) int {
		_, seconds := at.Zone()
		return seconds
	}
	// Two days are left out, so that no run starts before day.
	for at := day.AddDate(0, 0, 2).In(location); len(changes) < 2 && at.Before(day.AddDate(1, 0, 9)); at = at.Add(24 * time.Hour) {
		if next := at.Add(24 * time.Hour); offset(next) != offset(at) {
			change, _ := next.ZoneBounds()
			changes = append(changes, change)
		}
	}
	return changes
}

// timesAround returns the start times that expose a day of 23 or 25 hours, on which the clocks change at the given time.
func timesAround(change time.Time) []time.Time {
	year, month, day := change.Date()
	noon := func(days int) time.Time { return time.Date(year, month, day+days, 12, 0, 0, 0, change.Location()) }
	at := func(days, hour int) time.Time {
		return time.Date(year, month, day+days, hour, 30, 0, 0, change.Location())
	}
	return []time.Time{
		noon(0),                      // it is not 12 hours after midnight
		at(-1, 23),                   // 24 hours later, a short day is over
		at(0, 0),                     // 24 hours later, a long day is not
		at(0, 23),                    // 24 hours earlier, a long day had already begun
		at(1, 0),                     // 24 hours earlier, a short day had not
		change.Add(-lastMoment),      // the clocks change during the test
		change.Add(30 * time.Minute), // this time of day may occur twice
	}
}

// seasonalRuns returns the start times and local zones around the changes of daylight saving time, in seasonalZone and
// in the zones that a test loads.
func seasonalRuns(day time.Time, loaded []string) (runs []Run) {
	add := func(zone, local string) {
		for _, change := range offsetChanges(day, zone) {
			for _, start := range timesAround(change) {
				runs = append(runs, Run{Clock: start, Zone: local})
			}
		}
	}
	loaded = slices.DeleteFunc(slices.Clone(loaded), func(zone string) bool { return offsetChanges(day, zone) == nil })
	for _, zone := range loaded[:min(len(loaded), maxLoadedZones)] {
		add(zone, "")
	}
	add(seasonalZone, seasonalZone)
	return runs
}
