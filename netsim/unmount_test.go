package netsim

import "testing"

// TestUnmount checks that a node gets an empty disk, and then its own, with the 20 records that were durable at 205 ms.
func TestUnmount(t *testing.T) {
	for name, faults := range map[string]string{
		"once":        "at 205ms for 100ms unmount n1",
		"overlapping": "at 205ms for 60ms unmount n1\nat 250ms for 55ms unmount n1",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, faults).logging()
			r.run()
			if len(r.all[0]) != 3 {
				t.Fatalf("n1 booted %d times, want 3", len(r.all[0]))
			}
			if boot := r.all[0][1].boot; len(boot.Records) != 0 || !boot.Wiped || !boot.Unmounted {
				t.Errorf("without its disk, n1 found %d records, wiped %t, unmounted %t", len(boot.Records), boot.Wiped, boot.Unmounted)
			}
			if boot := r.all[0][2].boot; len(boot.Records) != 20 || boot.Wiped || boot.Unmounted {
				t.Errorf("with its disk, n1 found %d records, wiped %t, unmounted %t", len(boot.Records), boot.Wiped, boot.Unmounted)
			}
			if back := r.all[0][2].wakes[0].Mono; back != at(315) {
				t.Errorf("n1 beat again at %v, want 315ms", back)
			}
		})
	}
}
