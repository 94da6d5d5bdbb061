package recording

import (
	"bytes"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// hide returns JSON text of the same length that says nothing. The machine never looks at more than the length.
func hide(value []byte) []byte {
	switch len(value) {
	case 0:
		return nil
	case 1:
		return []byte("0")
	}
	hidden := bytes.Repeat([]byte("x"), len(value))
	hidden[0], hidden[len(hidden)-1] = '"', '"'
	return hidden
}

// hideMessage returns a message without the values in it, which is shared.
func hideMessage(message *wire.Message) *wire.Message {
	hidden := *message
	switch body := message.Body.(type) {
	case *wire.Batch:
		b := *body
		b.Writes = hideVersions(b.Writes)
		hidden.Body = &b
	case *wire.State:
		b := *body
		b.Versions = hideVersions(b.Versions)
		hidden.Body = &b
	case *wire.Forward:
		if b := *body; b.Op == wire.OpPut {
			b.Value = hide(b.Value)
			hidden.Body = &b
		}
	case *wire.Reply:
		b := *body
		b.Value = hide(b.Value)
		if b.Status == wire.StatusAnswered {
			b.Value = hidePart(body.Value)
		}
		hidden.Body = &b
	}
	return &hidden
}

func hideVersions(versions []store.Version) []store.Version {
	hidden := make([]store.Version, len(versions))
	for i := range versions {
		hidden[i] = versions[i]
		hidden[i].Value = hide(versions[i].Value)
	}
	return hidden
}

// hidePart hides the values of a listing.
func hidePart(value []byte) []byte {
	part, err := wire.ReadPart(value)
	if err != nil {
		return nil // no answer to a listing
	}
	var hidden []byte
	for entry, ok := part.Next(); ok; entry, ok = part.Next() {
		entry.Value = hide(entry.Value)
		if entry.Deleted || entry.Clock != 0 {
			hidden = wire.AppendChange(hidden, &entry)
		} else {
			hidden = wire.AppendEntry(hidden, string(entry.Key), entry.Value, entry.Expires)
		}
	}
	return wire.AppendEnd(hidden, part.Up, part.Last)
}
