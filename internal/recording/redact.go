package recording

import (
	"bytes"
	"cmp"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newMask returns a function that returns meaningless JSON of the same length as a value, which a machine with the given
// configuration may eject exactly if it may eject the value. A replay with redacted values behaves the same, except for
// conditional writes, counters and sets, which depend on the contents of a value.
func newMask(config core.Config) hidden.Mask {
	minBytes := min(cmp.Or(config.Limits.MinColdBytes, store.DefaultMinColdBytes), store.DefaultMinColdBytes)
	return func(value []byte) []byte {
		v := store.Version{Value: value}
		staysResident := config.StoreBytes > 0 && len(value) >= minBytes && !v.CanEject(minBytes)
		switch {
		case len(value) == 0:
			return nil
		case len(value) == 1:
			return []byte("0")
		case staysResident:
			return bytes.Repeat([]byte("9"), len(value))
		}
		masked := bytes.Repeat([]byte("x"), len(value))
		masked[0] = '"'
		masked[len(masked)-1] = '"'
		return masked
	}
}

// redactMessage returns a redacted copy of message. The original is shared and must not be modified.
func redactMessage(mask hidden.Mask, message *wire.Message) *wire.Message {
	masked := *message
	switch body := message.Body.(type) {
	case *wire.Batch:
		b := *body
		b.Writes = mask.Versions(b.Writes)
		masked.Body = &b
	case *wire.State:
		b := *body
		b.Versions = mask.Versions(b.Versions)
		masked.Body = &b
	case *wire.Checksums:
		b := *body
		b.Sums = make([]uint64, len(b.Sums)) // they would confirm a guessed value
		for i, sum := range body.Sums {
			if sum == wire.MatchingSum {
				b.Sums[i] = sum
			}
		}
		masked.Body = &b
	case *wire.Mismatches:
		b := *body
		b.Versions = mask.Versions(b.Versions)
		masked.Body = &b
	case *wire.LogAppend:
		if body.Entry != nil {
			b := *body
			entry := *body.Entry
			entry.Versions = mask.Versions(entry.Versions)
			b.Entry = &entry
			masked.Body = &b
		}
	case *wire.Forward:
		b := *body
		if b.Op == wire.OpPut { // a restore also imports idempotency records
			b.Value = mask.Version(store.Version{Key: b.Key, Value: b.Value}).Value
		} else {
			b.Value = mask.Request(b.Op, b.Value)
		}
		masked.Body = &b
	case *wire.Reply:
		b := *body
		if b.Status == wire.StatusAnswered {
			b.Value = redactListingPart(mask, b.Value)
		} else {
			b.Value = mask.Reply(b.Value)
		}
		masked.Body = &b
	}
	return &masked
}

// redactListingPart redacts the stored values in one shard's response to a key listing. value is that response, an
// encoded wire.ListingPart.
func redactListingPart(mask hidden.Mask, value []byte) []byte {
	part, err := wire.ReadPart(value)
	if err != nil {
		return nil // not a listing response
	}
	var masked []byte
	for entry, ok := part.Next(); ok; entry, ok = part.Next() {
		entry.Value = mask(entry.Value)
		if entry.Deleted || entry.Dot.Seq != 0 {
			masked = wire.AppendChange(masked, &entry)
		} else {
			masked = wire.AppendEntryWithRevision(masked, string(entry.Key), entry.Value, entry.Expires, entry.Clock)
		}
	}
	for _, pending := range part.Pending {
		masked = wire.AppendIntent(masked, mask.Pending(pending))
	}
	if part.Traces != 0 {
		masked = wire.AppendVersionKinds(masked, part.Traces)
	}
	return wire.AppendPartEnd(masked, part.Up, part.Last)
}
