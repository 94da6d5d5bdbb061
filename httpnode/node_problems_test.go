package httpnode

import (
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

func TestClockRefusalsAreProblemsWithRemedies(t *testing.T) {
	for _, stats := range []core.Stats{{ClockDispute: time.Hour}, {TimeUnknown: true}} {
		s := statsSnapshot{Stats: stats}
		got := s.clockProblems("n1")
		if len(got) != 1 || got[0].Kind != problemWrongClock || !strings.Contains(got[0].Text, "start the missing nodes") {
			t.Errorf("dispute of %v, time unknown: %v: got %+v", stats.ClockDispute, stats.TimeUnknown, got)
		}
	}
}
