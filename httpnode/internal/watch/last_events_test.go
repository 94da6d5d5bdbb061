package watch

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/core/page"
)

// The last 1,024 streams can resume from their tokens, however many have ended before them.
func TestLastEventsKeepsRecentStreams(t *testing.T) {
	const kept = 1024
	settled := &page.WatchPosition{OpenKnown: true}
	var events recentEvents
	for i := range maxRecentEvents {
		events = events.add(&Event{Token: fmt.Sprint("event", i)}, settled)
		events = events.add(&Event{Token: fmt.Sprint("heartbeat", i), Heartbeat: true}, settled)
	}
	var l lastEvents
	remembers := func(stream int) bool {
		var position page.WatchPosition
		l.advance(fmt.Sprint(stream), "event0", &position)
		return position.OpenKnown
	}
	for i := range 3 * kept {
		l.addStream(fmt.Sprint(i), events, settled)
		if oldest := max(0, i+1-kept); !remembers(oldest) {
			t.Fatalf("stream %d is forgotten after stream %d", oldest, i)
		}
	}
	if remembers(0) {
		t.Error("the first stream is never forgotten")
	}
}
