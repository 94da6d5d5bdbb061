package client

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Part is an argument of [Store.Write]: either a change to one key, created by [Put], [Delete], [Add], [Insert],
// [Remove], [Touch] or [Check], or an [Option] for the whole write.
type Part interface{ addToWrite(*writeBuilder) }

// Put returns a [Part] that sets a key to the JSON encoding of value.
func Put(key string, value any, options ...Option) Part {
	return newPutChange(key, value).withOptions(options)
}

// Delete returns a [Part] that deletes a key, if it exists.
func Delete(key string, options ...Option) Part { return newDeleteChange(key).withOptions(options) }

// Add returns a [Part] that adds n to a counter, like [Store.Add].
func Add(key string, n int64, options ...Option) Part {
	return keyChange{key: key, Add: &n}.withOptions(options)
}

// Insert returns a [Part] that adds an element to a set. A write may contain many insertions and removals for the
// same key. Removals are applied first.
func Insert(key string, element any, options ...Option) Part {
	return newSetInsertChange(key, element).withOptions(options)
}

// Remove returns a [Part] that removes an element from a set.
func Remove(key string, element any, options ...Option) Part {
	return newSetRemoveChange(key, element).withOptions(options)
}

// Touch returns a [Part] that restarts the time to live of a key, like [Store.Touch].
func Touch(key string, ttl time.Duration, options ...Option) Part {
	return newTouchChange(key, ttl).withOptions(options)
}

// Check returns a [Part] that requires a key to meet a condition, such as [IfExists], without changing the key.
func Check(key string, condition Option) Part {
	return keyChange{key: key}.withOptions([]Option{condition})
}

// keyChange is the operation that a write performs on one key, with its conditions. Its exported fields form the JSON
// body of a single-key request.
type keyChange struct {
	Value   json.RawMessage   `json:"value,omitempty"`
	Delete  bool              `json:"delete,omitempty"`
	Add     *int64            `json:"add,omitempty"`
	Min     *int64            `json:"min,omitempty"`
	Max     *int64            `json:"max,omitempty"`
	Insert  []json.RawMessage `json:"insert,omitempty"`
	Remove  []json.RawMessage `json:"remove,omitempty"`
	Holder  json.RawMessage   `json:"lease,omitempty"`
	TTL     json.Number       `json:"ttl,omitempty"`
	Refresh bool              `json:"refresh,omitempty"`
	Touch   bool              `json:"touch,omitempty"`
	KeepTTL bool              `json:"keep-ttl,omitempty"`

	key       string
	condition [2]string // name and value of a conditional header; empty if unconditional
	revision  Revision  // the revision that the key must have; empty if none
	lease     *Lease    // the lease that the key must hold; nil if none
	err       *Error    // set if the change is invalid

	previousInto any       // set by the option Previous
	revisionInto *Revision // set by the option ReturnRevision
}

func newPutChange(key string, value any) keyChange {
	c := keyChange{key: key}
	c.Value = c.encodeOrRecordError(marshalValue, value)
	return c
}

func newDeleteChange(key string) keyChange { return keyChange{key: key, Delete: true} }

func newTouchChange(key string, ttl time.Duration) keyChange {
	return keyChange{key: key, Touch: true}.withOptions([]Option{TTL(ttl)})
}

func newSetInsertChange(key string, element any) keyChange {
	c := keyChange{key: key}
	c.Insert = []json.RawMessage{c.encodeOrRecordError(marshalElement, element)}
	return c
}

func newSetRemoveChange(key string, element any) keyChange {
	c := keyChange{key: key}
	c.Remove = []json.RawMessage{c.encodeOrRecordError(marshalElement, element)}
	return c
}

// encodeOrRecordError returns value encoded by marshal. If that fails, it records the error in c.
func (c *keyChange) encodeOrRecordError(marshal func(any) ([]byte, error), value any) json.RawMessage {
	text, err := marshal(value)
	if err != nil {
		c.err = &Error{Code: Invalid, Key: c.key, Reason: "cannot encode the value as JSON: " + err.Error(), Cause: err}
	}
	return text
}

// marshalValue is like json.Marshal, but adds no escapes to a value that the caller has already encoded, and
// preserves a string that is not valid UTF-8.
func marshalValue(value any) ([]byte, error) {
	switch value := value.(type) {
	case Bytes:
		return value.MarshalJSON()
	case json.RawMessage, *Bytes:
		return marshalUnescaped(value)
	}
	return marshalLossless(value)
}

// marshalElement encodes an element of a set.
func marshalElement(element any) ([]byte, error) {
	if _, isEncoded := element.(json.RawMessage); isEncoded {
		return marshalUnescaped(element)
	}
	return marshalValidUTF8(element, false)
}

// withOptions returns c with the given per-key options applied.
func (c keyChange) withOptions(options []Option) keyChange {
	for _, o := range options {
		if o.applyWrite != nil {
			c.err = &Error{Code: Invalid, Key: c.key, Reason: "an option of this part applies to the whole write; pass it to Write instead"}
		}
		if o.applyKey != nil {
			o.applyKey(&c)
		}
	}
	return c
}

// isSetChange reports whether the change inserts elements into a set or removes some.
func (c *keyChange) isSetChange() bool { return len(c.Insert)+len(c.Remove) > 0 }

// isUpdate reports whether the change updates a counter or a set.
func (c *keyChange) isUpdate() bool { return c.Add != nil || c.isSetChange() }

// hasBounds reports whether the change has the option AtLeast or AtMost.
func (c *keyChange) hasBounds() bool { return c.Min != nil || c.Max != nil }

// isPutOrDelete reports whether the change is a Put or a Delete.
func (c *keyChange) isPutOrDelete() bool { return c.Value != nil || c.Delete }

// modifiesKey reports whether the change modifies its key, as opposed to only checking it.
func (c *keyChange) modifiesKey() bool {
	return c.isPutOrDelete() || c.isUpdate() || c.Holder != nil || c.Touch
}

// dependsOnExpiry reports whether the change keeps the value or the expiry time of its key, and replaces the other.
func (c *keyChange) dependsOnExpiry() bool { return c.Touch || c.KeepTTL }

// hasCondition reports whether the change has an option such as IfAbsent or IfRevision.
func (c *keyChange) hasCondition() bool { return c.condition[0] != "" || c.revision != "" }

// isConditional reports whether the change depends on the current value of its key.
func (c *keyChange) isConditional() bool {
	return c.hasCondition() || c.lease != nil || c.hasBounds() || c.Holder != nil || c.TTL != "" && c.isUpdate()
}

// needsTransaction reports whether the route for one key cannot express the change, or is unsafe for it: a PUT or
// DELETE ignores a field that the node does not know, whereas a transaction rejects it.
func (c *keyChange) needsTransaction() bool {
	return c.lease != nil || c.condition[0] == ifValue || c.revision != "" || c.KeepTTL || c.previousInto != nil
}

// invalidReason returns why the change is invalid, or "" if it is valid.
func (c *keyChange) invalidReason() string {
	switch {
	case c.key == "":
		return emptyKeyReason
	case c.condition[0] != ifValue && strings.ContainsFunc(c.condition[1], unicode.IsControl):
		return fmt.Sprintf("the tag must not contain control characters, got %.100q; use Entry.Tag", c.condition[1])
	case c.hasBounds() && c.Add == nil:
		return "AtLeast and AtMost apply only to Add"
	case c.Refresh && !c.isUpdate():
		return "SlidingTTL applies only to Add, Insert and Remove"
	case c.KeepTTL && !c.isPutOrDelete():
		return "KeepTTL applies only to Put and Update; counters and sets keep their expiry time anyway"
	case c.previousInto != nil && !c.isPutOrDelete():
		return "Previous applies only to Put and Delete"
	case !c.modifiesKey() && !c.isConditional():
		return "Check requires a condition, such as IfExists"
	}
	return ""
}

// addToWrite adds the change to w. It merges changes to the same key, because the cluster accepts only one change per
// key.
func (c keyChange) addToWrite(w *writeBuilder) {
	w.err = cmp.Or(w.err, c.err)
	if c.invalidReason() != "" {
		w.markInvalid(c.key, c.invalidReason())
	}
	if c.Delete {
		// A deletion has no TTL, but Update passes the same options to puts and deletions.
		c.TTL = ""
		c.KeepTTL = false
	}
	other := w.changeForKey(c.key)
	switch {
	case other == nil:
		w.changes = append(w.changes, c)
		return
	case c.modifiesKey() && other.modifiesKey() && !(c.isSetChange() && other.isSetChange()):
		w.markInvalid(c.key, "the write changes this key twice; combine the changes into one part")
	case c.condition[0] != "" && other.condition[0] != "" && c.condition != other.condition,
		c.revision != "" && other.revision != "" && c.revision != other.revision,
		c.lease != nil && other.lease != nil && c.lease != other.lease:
		w.markInvalid(c.key, "the write has two different conditions for this key; use only one")
	case c.TTL != "" && other.TTL != "" && (c.TTL != other.TTL || c.Refresh != other.Refresh):
		w.markInvalid(c.key, "the write has two different times to live for this key; use only one")
	case c.revisionInto != nil && other.revisionInto != nil && c.revisionInto != other.revisionInto:
		w.markInvalid(c.key, "the write has two options ReturnRevision for this key; use only one")
	}
	other.revisionInto = cmp.Or(c.revisionInto, other.revisionInto)
	other.condition = cmp.Or(c.condition, other.condition)
	other.revision = cmp.Or(c.revision, other.revision)
	other.lease = cmp.Or(c.lease, other.lease)
	if other.modifiesKey() {
		other.Insert = concatElements(other.Insert, c.Insert)
		other.Remove = concatElements(other.Remove, c.Remove)
		other.TTL = cmp.Or(other.TTL, c.TTL)
		other.Refresh = other.Refresh || c.Refresh
	} else {
		c.condition = other.condition
		c.revision = other.revision
		c.lease = other.lease
		*other = c
	}
}

// concatElements concatenates a and b without modifying either, because a Part may be reused.
func concatElements(a, b []json.RawMessage) []json.RawMessage { return append(a[:len(a):len(a)], b...) }

// transactionChange is the JSON form of a change within a transaction.
type transactionChange struct {
	Key any `json:"key"`
	*keyChange
	IfMatch     any             `json:"if-match,omitempty"`
	IfNoneMatch string          `json:"if-none-match,omitempty"`
	IfValue     json.RawMessage `json:"if-value,omitempty"`
	IfLease     int64           `json:"if-lease,omitempty"`
	IfRevision  Revision        `json:"if-revision,omitempty"`
	Previous    bool            `json:"previous,omitempty"`
}

// encodeKey returns the form that a key has in a JSON body: a string, or an object if it is not valid UTF-8.
func encodeKey(key string) any {
	if utf8.ValidString(key) {
		return key
	}
	return map[string]string{"url": url.PathEscape(key)}
}

// toTransactionChange returns the JSON form that the change has within a transaction.
func (c *keyChange) toTransactionChange() transactionChange {
	l := transactionChange{Key: encodeKey(c.key), keyChange: c, IfRevision: c.revision, Previous: c.previousInto != nil}
	switch header, tags := c.condition[0], c.condition[1]; {
	case header == ifValue:
		l.IfValue = json.RawMessage(tags)
	case header == "If-None-Match":
		l.IfNoneMatch = tags
	case strings.Contains(tags, ","):
		l.IfMatch = strings.Split(strings.ReplaceAll(tags, " ", ""), ",")
	case header != "":
		l.IfMatch = tags
	}
	if c.lease != nil {
		l.IfLease = c.lease.number
	}
	return l
}
