package steptime

import (
	"testing"
	"time"
)

func compute(d time.Duration) {
	begin, _ := threadTime()
	for now := begin; now-begin < d; {
		now, _ = threadTime()
	}
}

func TestReportsLongestStep(t *testing.T) {
	w, err := Watch()
	if err != nil || !IsWatched() {
		t.Fatalf("not watching: %v", err)
	}
	if _, err := Watch(); err == nil {
		t.Error("a second watcher was accepted")
	}
	const long = 20 * time.Millisecond
	Measure(func() { compute(long / 10) }, func() string { return "short" })
	Measure(func() { compute(long) }, func() string { return "long" })
	Measure(func() { <-time.After(2 * long) }, func() string { return "waiting" })
	if step, err := w.Next(t.Context()); err != nil || step.Input != "long" || step.Took < long {
		t.Errorf("the longest step is %+v, %v; want the one that computed for %v", step, err, long)
	}
	if w.Close(); IsWatched() {
		t.Error("still watching after Close")
	}
}
