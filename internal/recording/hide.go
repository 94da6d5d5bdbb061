package recording

import (
	"bytes"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// hide redacts a value, returning meaningless JSON of the same length. Only conditions, counters and sets depend on
// more than the length of a value.
func hide(value []byte) []byte {
	switch len(value) {
	case 0:
		return nil
	case 1:
		return []byte("0")
	}
	masked := bytes.Repeat([]byte("x"), len(value))
	masked[0], masked[len(masked)-1] = '"', '"'
	return masked
}

// hideMessage returns a redacted copy of message. The original is shared and must not be modified.
func hideMessage(message *wire.Message) *wire.Message {
	masked := *message
	switch body := message.Body.(type) {
	case *wire.Batch:
		b := *body
		b.Writes = hideVersions(b.Writes)
		masked.Body = &b
	case *wire.State:
		b := *body
		b.Versions = hideVersions(b.Versions)
		masked.Body = &b
	case *wire.Forward:
		b := *body
		b.Value = hidden.Mask(hide).Request(b.Op, b.Value)
		masked.Body = &b
	case *wire.Reply:
		b := *body
		if b.Status == wire.StatusAnswered {
			b.Value = hidePart(b.Value)
		} else {
			b.Value = hidden.Mask(hide).Reply(b.Value)
		}
		masked.Body = &b
	}
	return &masked
}

func hideVersions(versions []store.Version) []store.Version {
	masked := make([]store.Version, len(versions))
	for i := range versions {
		masked[i] = hidden.Mask(hide).Version(versions[i])
	}
	return masked
}

// hidePart redacts the values in one part of a listing.
func hidePart(value []byte) []byte {
	part, err := wire.ReadPart(value)
	if err != nil {
		return nil // not a listing response
	}
	var masked []byte
	for entry, ok := part.Next(); ok; entry, ok = part.Next() {
		entry.Value = hide(entry.Value)
		if entry.Deleted || entry.Clock != 0 {
			masked = wire.AppendChange(masked, &entry)
		} else {
			masked = wire.AppendEntry(masked, string(entry.Key), entry.Value, entry.Expires)
		}
	}
	for _, pending := range part.Pending {
		masked = wire.AppendPending(masked, hidden.Mask(hide).Pending(pending))
	}
	if part.Traces != 0 {
		masked = wire.AppendTraces(masked, part.Traces)
	}
	return wire.AppendEnd(masked, part.Up, part.Last)
}
