package main

import (
	"fmt"
	"math"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// lagNotes returns the notes for a node's lag, and for the data that it is receiving.
func lagNotes(s *httpnode.Status) (notes []string) {
	if s.Lag >= 1 {
		notes = append(notes, "lag "+formatSeconds(uint64(math.Round(s.Lag))))
	}
	switch t := s.Transfer; {
	case t != nil && t.Slots > 0:
		notes = append(notes, "catching up, "+transferNote(t)+formatTimeLeft(t.Left))
	case s.Copying:
		notes = append(notes, "catching up")
	}
	return notes
}

func transferNote(t *httpnode.TransferStatus) string {
	return fmt.Sprintf("%d%%, %s MiB received", 100*t.SlotsDone/t.Slots, words.Grouped(t.Bytes>>20))
}

// restoreNote returns the note for a node that is restoring a backup.
func restoreNote(s *httpnode.Status) string {
	return fmt.Sprintf("restoring, %s of %s keys%s", words.Grouped(s.Restored), words.Grouped(s.ToRestore), formatTimeLeft(s.RestoreLeft))
}

// formatTimeLeft returns the end of a note with an estimate in seconds, or "" if that is zero.
func formatTimeLeft(seconds float64) string {
	if seconds <= 0 {
		return ""
	}
	return ", about " + formatSeconds(uint64(math.Ceil(seconds))) + " left"
}
