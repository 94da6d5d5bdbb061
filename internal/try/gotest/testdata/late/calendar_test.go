package late

import (
	"testing"
	"time"
)

func TestCausePreviousMonth(t *testing.T) {
	now := time.Now()
	if before := time.Date(now.Year(), now.Month()-1, min(now.Day(), 30), 0, 0, 0, 0, time.UTC); before.Month() == now.Month() {
		t.Error("a month ago it was the same month")
	}
}

func TestCauseJanuary(t *testing.T) {
	if now := time.Now(); now.AddDate(0, 0, -now.Day()).Month() != now.Month()-1 {
		t.Error("the previous month has another number")
	}
}

func TestCauseShortDay(t *testing.T) {
	if now := time.Now(); now.Add(24*time.Hour).Day() == now.AddDate(0, 0, 2).Day() {
		t.Error("tomorrow is skipped")
	}
}

func TestCauseLongDay(t *testing.T) {
	sydney, err := time.LoadLocation("Australia/Sydney")
	if err != nil {
		t.Fatal(err)
	}
	if now := time.Now().In(sydney); now.Add(24*time.Hour).Day() == now.Day() {
		t.Error("tomorrow is today")
	}
}

func TestCauseMidnightInWait(t *testing.T) {
	time.Sleep(time.Second)
	day := time.Now().UTC().Day()
	if time.Sleep(2 * time.Second); time.Now().UTC().Day() != day {
		t.Error("it is another day")
	}
}

func TestCauseSoundCalendar(t *testing.T) {
	now := time.Now()
	if first := time.Date(now.Year(), now.Month(), 1, 12, 0, 0, 0, time.Local); first.AddDate(0, -1, 0).Month() == now.Month() || time.Now().Year() != now.Year() {
		t.Error("the calendar is wrong")
	}
}
