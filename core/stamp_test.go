package core

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// An echoed stamp counts for this process, or this shutdown, only if it falls within it.
func TestEchoedStamps(t *testing.T) {
	m := noticeExchange{placement: &placement{nodeEnv: &nodeEnv{mono: time.Minute, stopping: true}}, stoppedAt: time.Minute - time.Second}
	for _, test := range []struct {
		age            time.Duration
		ofBoot, ofStop bool
	}{
		{-time.Hour, false, false},
		{0, true, true},
		{time.Second, true, true},
		{2 * time.Second, true, false},
		{time.Hour, false, false},
	} {
		sent := wire.StampAt(uint64((m.mono - test.age).Milliseconds()))
		if ofBoot, ofStop := m.isTimestampFromThisProcess(sent), m.wasSentAfterShutdownBegan(sent); ofBoot != test.ofBoot || ofStop != test.ofStop {
			t.Errorf("age %v: of this boot %t, of this stop %t", test.age, ofBoot, ofStop)
		}
	}
}

// A node requests a member's time at most eight times per interval.
func TestAsksBack(t *testing.T) {
	var p peerState
	for _, now := range []time.Duration{time.Second, 2 * time.Second} {
		asked := 0
		for range 20 {
			if p.allowTimeRequest(now, time.Second) {
				asked++
			}
		}
		if asked != 8 {
			t.Errorf("at %v it asks %d times", now, asked)
		}
	}
}
