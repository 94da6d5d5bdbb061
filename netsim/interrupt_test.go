package netsim

import (
	"reflect"
	"testing"
)

// TestInterrupt runs a node that passes four preemption points every 10 ms, and another whose points must not be
// counted.
func TestInterrupt(t *testing.T) {
	type hit struct{ at, point, until Time }
	var hits []hit
	work := func(now Clock, out *Outbox[[]byte]) {
		next, _ := out.PassPreemptionPoints(0)
		for passed := range Time(4) {
			if next--; next == 0 {
				var until Time
				if next, until = out.PassPreemptionPoints(1); until > 0 {
					hits = append(hits, hit{now.Mono, passed + 1, until})
				}
			} else {
				out.PassPreemptionPoints(1)
			}
		}
		out.WakeAt(now.Mono + 10*Millisecond)
	}
	c := scripted(&script{start: work, wake: work}, &script{start: work})
	var err error
	c.Schedule, err = ParseSchedule("at 15ms for 5ms interrupt 6 n1\nat 0s for 2s interrupt 1 n1\nat 40ms for 1s interrupt 5000 n1", names(2))
	if err != nil {
		t.Fatal(err)
	}
	w := mustRun(t, c)
	want := []hit{{0, 1, Second}, {30 * Millisecond, 2, 35 * Millisecond}}
	if !reflect.DeepEqual(hits, want) {
		t.Errorf("interrupted: %v, want %v", hits, want)
	}
	reports := w.Faults()
	if effect := reports[0].Effect; effect.At != 20*Millisecond+1 || effect.Points != 2 {
		t.Errorf("the shortest way to say it is not %+v", effect)
	}
	if reports[0].Touched != 1 || reports[2].Touched != 0 {
		t.Errorf("touched: %+v", reports)
	}
}
