package transfer

import (
	"math/rand/v2"
	"testing"
	"time"
)

// path is a link with a queue before it.
type path struct {
	roundTrip time.Duration
	rate      int64         // bytes per second
	jitter    time.Duration // the longest random delay of a response, as from a sync
}

// run keeps w full for the given time. It returns the share of the link that it used, and the longest queueing delay
// in the second half.
func (p path) run(w *Window, duration time.Duration) (share float64, queued time.Duration) {
	type request struct {
		bytes      int
		sent, done time.Duration
	}
	var requests []request
	var now, free, last time.Duration
	received, random := int64(0), rand.New(rand.NewPCG(1, 2))
	for now < duration {
		for w.HasRoom() {
			bytes := max(w.Size()/8, 16<<10)
			w.Add(bytes)
			if now > duration/2 {
				queued = max(queued, free-now)
			}
			free = max(free, now) + time.Duration(int64(bytes)*int64(time.Second)/p.rate)
			last = max(last, free+p.roundTrip+time.Duration(random.Int64N(int64(p.jitter)+1)))
			requests = append(requests, request{bytes, now, last})
		}
		r := requests[0]
		requests, now, received = requests[1:], r.done, received+int64(r.bytes)
		w.Acknowledge(r.bytes, now-r.sent)
	}
	return float64(received) / float64(p.rate) / now.Seconds(), queued
}

func TestWindowFillsTheLinkAndKeepsItsQueueShort(t *testing.T) {
	const ms = time.Millisecond
	for _, p := range []path{
		{80 * ms, 12_500_000, 0}, {80 * ms, 12_500_000, 20 * ms}, {300 * ms, 12_500_000, 0}, {80 * ms, 1_250_000, 0},
		{ms / 5, 125_000_000, 0}, {ms / 5, 125_000_000, 20 * ms},
	} {
		w := NewWindow(32<<10, 8<<20, 25*ms)
		share, queued := p.run(&w, 30*time.Second)
		if most := max(p.roundTrip*3/4, 50*ms); share < 0.9 || queued > most {
			t.Errorf("%+v: used %.2f of the link with a queue of %v, want at least 0.9 and at most %v", p, share, queued, most)
		}
	}
}

func TestWindowDoesNotOvershoot(t *testing.T) {
	const ms = time.Millisecond
	for _, p := range []path{{80 * ms, 12_500_000, 0}, {80 * ms, 8_300_000, 0}, {300 * ms, 12_500_000, 0}} {
		for duration := 100 * ms; duration < 8*time.Second; duration += duration / 2 {
			w := NewWindow(32<<10, 8<<20, 15*ms)
			if _, queued := p.run(&w, duration); queued > p.roundTrip*3/4 {
				t.Errorf("%+v: a queue of %v within %v, want at most %v", p, queued, duration, p.roundTrip*3/4)
			}
		}
	}
}

func TestWindowRecoversWhenTheRoundTripGrows(t *testing.T) {
	w := NewWindow(32<<10, 8<<20, 25*time.Millisecond)
	path{time.Millisecond, 12_500_000, 0}.run(&w, time.Second)
	w.Remove(w.InFlight())
	if share, _ := (path{100 * time.Millisecond, 12_500_000, 0}).run(&w, 30*time.Second); share < 0.8 {
		t.Errorf("used %.2f of the link, want at least 0.8", share)
	}
}

func TestWindowDoublesAgainAfterAnOutage(t *testing.T) {
	w, p := NewWindow(32<<10, 8<<20, 25*time.Millisecond), path{80 * time.Millisecond, 12_500_000, 0}
	p.run(&w, 5*time.Second)
	w.Remove(w.InFlight())
	for range 8 {
		w.TimedOut()
	}
	if share, _ := p.run(&w, 2*time.Second); share < 0.7 {
		t.Errorf("used %.2f of the link in the first two seconds, want at least 0.7", share)
	}
}

func TestWindowInheritsOnlyAtASimilarDistance(t *testing.T) {
	const least, most = 1 << 10, 1 << 20
	grown := NewWindow(least, most, time.Millisecond)
	for range 10 {
		grown.Add(grown.Size())
		grown.Acknowledge(grown.Size(), 80*time.Millisecond)
	}
	for roundTrip, want := range map[time.Duration]int{time.Millisecond: least, 60 * time.Millisecond: most / 2, time.Second: least} {
		w := NewWindow(least, most, time.Millisecond)
		w.Add(1)
		w.Acknowledge(1, roundTrip)
		if w.Inherit(&grown); w.Size() != want {
			t.Errorf("with a round trip of %v, the size is %d, want %d", roundTrip, w.Size(), want)
		}
	}
}
