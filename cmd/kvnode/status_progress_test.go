package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode"
)

func TestProgressNotes(t *testing.T) {
	for want, status := range map[string]httpnode.Status{
		"":                     {Lag: 0.5},
		"lag 7 s; catching up": {Lag: 6.8, Copying: true},
		"lag 12 s; catching up, 40%, 81 MiB received, about 18 s left": {
			Lag: 12, Copying: true, Transfer: &httpnode.TransferStatus{Slots: 1024, SlotsDone: 410, Bytes: 81 << 20, Left: 17.2},
		},
		"catching up, 0%, 0 MiB received":               {Transfer: &httpnode.TransferStatus{Slots: 512}},
		"restoring, 10 of 1,000 keys, about 5 min left": {Restored: 10, ToRestore: 1000, RestoreLeft: 300},
	} {
		if got := (&nodeStatus{Up: true, Status: &status}).noteColumnText("leader:1"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
