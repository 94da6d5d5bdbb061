//go:build linux

package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestSiblingTakesOverFromLowDisk sends writes that need no quorum to the one of two replicas whose disk is low: first
// below --min-free, then below half of it.
func TestSiblingTakesOverFromLowDisk(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, share := range []float64{0.7, 0.35} {
		d := new(drill)
		d.begin(t, 2)
		d.restartWith(t, 0, d.minFreeFor(t, share))
		d.waitReady(t)
		wantStatus(t, d.Addresses[1], exitFailed, "disk full: no new values")
		poll.Until(t, "the nodes have exchanged their state", func() bool {
			return d.request(t, 0, "PUT", keysPath+"k", `{"value":1}`).Status/100 == 2
		})
		const body = `{"changes":[{"key":"first","value":1},{"key":"other","value":1}]}`
		if r := d.request(t, 0, "POST", transactionsPath+"?w=1", body); r.Status/100 != 2 {
			t.Fatalf("a transaction: %v", r)
		}
		d.write(t, 1, "GET", keysPath+"first", "")
		command(t, exitOK, "put", "causal", "1", "--consistency=available", "--endpoints", d.Addresses[0], "--session-dir", t.TempDir())
	}
}

// TestCausalDeletionWithoutRoom deletes a key while the quorum needs a replica that drops values.
func TestCausalDeletionWithoutRoom(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := new(drill)
	d.begin(t, 2)
	d.write(t, 0, "PUT", keysPath+"old?w=all", `{"value":1}`)
	d.restartWith(t, 1, d.minFreeFor(t, 0.35))
	d.waitReady(t)
	d.write(t, 0, "PUT", keysPath+"dropped", `{"value":1}`)
	wantStatus(t, d.Addresses[0], exitFailed, "problem (lag)")
	command(t, exitOK, "delete", "old", "--consistency=available", "--no-session", "--endpoints", d.Addresses[0])
	if r := d.request(t, 0, "GET", keysPath+"old", ""); r.Status != 404 {
		t.Errorf("after the deletion: %v", r)
	}
}
