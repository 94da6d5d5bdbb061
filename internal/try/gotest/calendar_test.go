//go:build !js && !wasip1

package gotest

import (
	"testing"
	"time"
)

func TestCalendarFailures(t *testing.T) {
	for name, want := range map[string]string{
		"PreviousMonth":  "2026-03-31T09:00:00Z ",
		"January":        "2027-01-01T00:30:00Z ",
		"ShortDay":       "2027-03-13T23:30:00-05:00 America/New_York",
		"LongDay":        "2026-04-05T00:30:00+11:00 ",
		"MidnightInWait": "2026-12-31T23:59:57Z ",
		"SoundCalendar":  "",
	} {
		got := ""
		if f := searched(t, built(t), "TestCause"+name, Fails).Finding; f != nil {
			if got = f.Run.Clock.Format(time.RFC3339) + " " + f.Run.Zone; f.Cause != CauseDate || !f.Repeats {
				t.Errorf("%s: got %+v, want a date as the cause", name, f)
			}
		}
		if got != want {
			t.Errorf("%s fails at %q, want %q", name, got, want)
		}
	}
}

func TestOffsetChanges(t *testing.T) {
	for zone, want := range map[string]int{"Europe/Berlin": 2, "Australia/Lord_Howe": 2, "Asia/Tokyo": 0, "UTC": 0, "Local": 0, "Nowhere": 0} {
		for _, day := range []time.Time{time.Date(2026, time.March, 29, 0, 0, 0, 0, time.UTC), time.Date(2028, time.December, 1, 0, 0, 0, 0, time.UTC)} {
			changes := offsetChanges(day, zone)
			if len(changes) != want {
				t.Errorf("%s after %v: got %v, want %d changes", zone, day, changes, want)
			}
			for _, at := range changes {
				if at.IsDST() == at.Add(-time.Second).IsDST() {
					t.Errorf("%s does not change at %v", zone, at)
				}
			}
		}
	}
}
