package client

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
)

const revisionHeader = "Sequitur-Revision"

// preferRevisions is the header that adds revisions to listings, events and the results of a transaction.
var preferRevisions = [2]string{"Prefer", "revisions"}

// Revision identifies one write of a key. Unlike a tag, it changes when the same value is written again. Among the
// commands on one key, a later one has a greater revision, also if the key was deleted in between.
type Revision string

// Item is an [Entry] with its revision, or a child prefix in a listing with a delimiter.
type Item struct {
	Entry
	Revision Revision
	IsPrefix bool // Key stands for all keys that start with it, and the other fields are zero
}

// UnmarshalJSON decodes all fields of an item, whereas the method of Entry would decode only its own.
func (i *Item) UnmarshalJSON(text []byte) error {
	var fields struct {
		listedEntry
		IsPrefix bool
	}
	err := json.Unmarshal(text, &fields)
	*i = fields.item()
	i.IsPrefix = fields.IsPrefix
	return err
}

// GetItem is like [Store.GetEntry], but also returns the key's revision.
func (s *Store) GetItem(ctx context.Context, key string) (item Item, exists bool, err error) {
	a, err := s.get(ctx, key, false)
	if err != nil || !a.Exists {
		return Item{}, false, err
	}
	return Item{Key: key, Value: a.Value, Expires: a.Expires, Revision: a.Revision}, true, nil
}

// ReadItems is like [Store.Read], but also returns the revisions.
func (s *Store) ReadItems(ctx context.Context, keys ...string) (map[string]Item, error) {
	a, err := s.sendRead(ctx, request{revisions: true}, keys)
	if err != nil {
		return nil, err
	}
	items := make(map[string]Item, len(a.Entries))
	for _, listed := range a.Entries {
		items[string(listed.Key)] = listed.item()
	}
	return items, nil
}

// IfRevision makes a write fail with [NotMet] unless the key exists and has the given revision. An empty revision is
// [Invalid]; use [IfAbsent] for a missing key.
//
// It can be combined with another condition. Add [IfMatch] if the key is not guarded and gets causal writes, since
// concurrent ones can have the same revision.
func IfRevision(r Revision) Option {
	return Option{applyKey: func(c *keyChange) {
		c.revision = r
		if n, err := strconv.ParseUint(string(r), 10, 64); err != nil || n == 0 {
			reason := fmt.Sprintf("the revision must be a positive decimal number, got %.100q", r)
			if r == "" {
				reason = "the revision must not be empty; use IfAbsent for a missing key"
			}
			c.err = &Error{Code: Invalid, Key: c.key, Reason: reason}
		}
	}}
}

// ReturnRevision stores the revision of a write in the variable that the argument points to. If the write fails with
// [NotMet] because of this key, it stores the key's current revision instead. If there is none, or after another error,
// the variable is empty.
func ReturnRevision(result *Revision) Option {
	return Option{applyKey: func(c *keyChange) { c.revisionInto = result }}
}

// storeRevisions sets the variables of the option ReturnRevision from the outcome of the write.
func (w *writeBuilder) storeRevisions(resp *nodeResponse, err error) {
	failedKey, failed := keyOfFailedCondition(err)
	for i := range w.changes {
		switch c := &w.changes[i]; {
		case c.revisionInto == nil:
		case err == nil && i < len(resp.Results):
			*c.revisionInto = resp.Results[i].Revision
		case err == nil, failed && c.key == failedKey && resp.Exists:
			*c.revisionInto = resp.Revision
		default:
			*c.revisionInto = ""
		}
	}
}
