package health_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// linkHistory returns the changes in the quality of a link. Each character of events is one heartbeat interval, which
// ends with a heartbeat (h), another message (m), a relayed heartbeat (r), the heartbeat of a new process (b, or B
// if relayed), the end of a pause of this node (p), or nothing. The monitor is updated only after an event and at its
// wake time.
func linkHistory(events string) string {
	m := newMonitor(0, 2, 0, nil)
	var changes []string
	last := wire.LinkGood
	update := func(now time.Duration) {
		m.Update(now)
		if in, _ := m.Link(1); in != last {
			last = in
			changes = append(changes, fmt.Sprint([]string{"good", "lossy", "silent"}[in], " at ", now.Truncate(ms)))
		}
	}
	for i, event := range events {
		now := time.Duration(i+1) * heartbeat
		for !strings.HasPrefix(strings.TrimLeft(events[i:], "."), "p") && m.NextWakeTime(now) < now {
			update(m.NextWakeTime(now))
		}
		switch event {
		case '.':
			continue
		case 'p':
			m.Resume(now)
		default:
			m.Hear(now, 1, routeIf(event == 'r' || event == 'B'), event != 'm')
		}
		if event == 'b' || event == 'B' {
			m.Restarted(now, 1)
		}
		update(now)
	}
	return strings.Join(changes, ", ")
}

func TestLinkQuality(t *testing.T) {
	for _, test := range []struct{ name, events, want string }{
		{"no loss", "hhhhhhhhhhhh", ""},
		{"one gap counts while it lasts", "h.hhhhhh", "lossy at 1.375s, good at 1.5s"},
		{"a long one counts for two more seconds", "h......hhhhhh", "lossy at 1.375s, silent at 2.5s, lossy at 4s, good at 6s"},
		{"even if other messages arrive", "h.m.m.mhhhhhh", "lossy at 1.375s, good at 6s"},
		{"lucky heartbeats do not make a link good", "h......hh..h", "lossy at 1.375s, silent at 2.5s, lossy at 4s"},
		{"a second gap counts for five seconds", "h.hh.hhhhhhhhhhhh", "lossy at 1.375s, good at 1.5s, lossy at 2.875s, good at 8s"},
		{"each further gap extends that", "h.hh.hhhh.hhhhhhhhhhhhhh", "lossy at 1.375s, good at 1.5s, lossy at 2.875s, good at 11.5s"},
		{"up to eight seconds", "h.h.h.h.h.h.h.hhhhhhhhhhhhhhhhhhh", "lossy at 1.375s, good at 1.5s, lossy at 2.375s, good at 15.5s"},
		{"an old gap is forgotten", "h.hhhhhhhhh.hh", "lossy at 1.375s, good at 1.5s, lossy at 6.375s, good at 6.5s"},
		{"a restart explains a gap", "h.bh.hh", "lossy at 1.375s, good at 1.5s, lossy at 2.875s, good at 3s"},
		{"also a long one", "h......bhh", "lossy at 1.375s, silent at 2.5s, good at 4s"},
		{"also if a relay reveals the restart", "h.....Bhhh", "lossy at 1.375s, silent at 2.5s, good at 4s"},
		{"but not the gap after it", "hB.....hhh", "lossy at 1.875s, silent at 2.5s, lossy at 4s"},
		{"other messages only prevent silence", "hmmmmmmmm", "lossy at 1.375s"},
		{"relayed heartbeats say nothing of the link", "hrrrrrrrr", "lossy at 1.375s, silent at 2.5s"},
		{"a pause of this node is no gap", "h........phh", ""},
	} {
		if got := linkHistory(test.events); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
	}
}

// routeIf returns a route with an unknown relay if relayed is true, and otherwise nil.
func routeIf(relayed bool) *wire.Route {
	if !relayed {
		return nil
	}
	return &wire.Route{Via: []view.IncarnationID{1000}}
}
