package client

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Part is a part of a Write: the change of a key, or an Option for the whole write.
type Part interface{ addTo(*write) }

// Put is the part of a Write that gives a key a value.
func Put(key string, value any, options ...Option) Part { return putChange(key, value).with(options) }

// Delete is the part of a Write that deletes a key, if it exists.
func Delete(key string, options ...Option) Part { return deleteChange(key).with(options) }

// Add is the part of a Write that adds to a counter, as Store.Add does.
func Add(key string, n int64, options ...Option) Part { return change{key: key, Add: &n}.with(options) }

// Insert is the part of a Write that inserts an element into a set. A write may have many insertions and removals for one key. It
// removes first.
func Insert(key string, element any, options ...Option) Part {
	return insertChange(key, element).with(options)
}

// Remove is the part of a Write that removes an element from a set.
func Remove(key string, element any, options ...Option) Part {
	return removeChange(key, element).with(options)
}

// Check is the part of a Write that demands a condition of a key, such as IfExists, and leaves the key as it is.
func Check(key string, condition Option) Part { return change{key: key}.with([]Option{condition}) }

// change is what a write does to one key. Its exported fields are the body of a request on that key.
type change struct {
	Value  json.RawMessage   `json:"value,omitempty"`
	Delete bool              `json:"delete,omitempty"`
	Add    *int64            `json:"add,omitempty"`
	Min    *int64            `json:"min,omitempty"`
	Max    *int64            `json:"max,omitempty"`
	Insert []json.RawMessage `json:"insert,omitempty"`
	Remove []json.RawMessage `json:"remove,omitempty"`
	Holder json.RawMessage   `json:"lease,omitempty"`
	TTL    json.Number       `json:"ttl,omitempty"`

	key       string
	condition [2]string // a header and what it says; "" for none
	lease     *Lease    // that the key has to be; nil: none
	err       *Error    // why the change cannot be asked for
}

func putChange(key string, value any) change {
	c := change{key: key}
	c.Value = c.encode(json.Marshal, value)
	return c
}

func deleteChange(key string) change { return change{key: key, Delete: true} }

func insertChange(key string, element any) change {
	c := change{key: key}
	c.Insert = []json.RawMessage{c.encode(marshalElement, element)}
	return c
}

func removeChange(key string, element any) change {
	c := change{key: key}
	c.Remove = []json.RawMessage{c.encode(marshalElement, element)}
	if asPut := c.encode(json.Marshal, element); !bytes.Equal(asPut, c.Remove[0]) { // a Put may have begun the set
		c.Remove = append(c.Remove, asPut)
	}
	return c
}

func (c *change) encode(marshal func(any) ([]byte, error), value any) json.RawMessage {
	text, err := marshal(value)
	if err != nil {
		c.err = &Error{Code: Invalid, Key: c.key, Reason: "its value is no JSON: " + err.Error(), Cause: err}
	}
	return text
}

// marshalPlain is json.Marshal without escapes for HTML. It keeps the text of a json.RawMessage.
func marshalPlain(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), err
}

// marshalElement spells strings as the clients for Python and TypeScript do, since the store compares the text of elements.
func marshalElement(element any) ([]byte, error) {
	text, err := marshalPlain(element)
	// The first pair passes over an escaped backslash, which begins no escape.
	return []byte(strings.NewReplacer(`\\`, `\\`, `\u2028`, "\u2028", `\u2029`, "\u2029").Replace(string(text))), err
}

// with applies the options of a part.
func (c change) with(options []Option) change {
	for _, o := range options {
		if o.applyWrite != nil {
			c.err = &Error{Code: Invalid, Key: c.key, Reason: "one of its options concerns the whole write; give that one to Write"}
		}
		if o.applyKey != nil {
			o.applyKey(&c)
		}
	}
	return c
}

func (c *change) changesSet() bool { return len(c.Insert)+len(c.Remove) > 0 }
func (c *change) bounded() bool    { return c.Min != nil || c.Max != nil }

// overwrites tells whether the change is a Put or a Delete.
func (c *change) overwrites() bool { return c.Value != nil || c.Delete }

// mutates tells whether the change does more than to check its key.
func (c *change) mutates() bool {
	return c.overwrites() || c.Add != nil || c.changesSet() || c.Holder != nil
}

// isConditional tells whether the change depends on the value of its key.
func (c *change) isConditional() bool {
	return c.condition[0] != "" || c.lease != nil || c.bounded() || c.Holder != nil
}

// validate says why the change cannot be asked for, "" if it can.
func (c *change) validate() string {
	switch {
	case c.key == "":
		return emptyKey
	case strings.ContainsFunc(c.condition[1], unicode.IsControl):
		return "the tag is none that Entry.Tag gives"
	case c.bounded() && c.Add == nil:
		return "AtLeast and AtMost are for Add"
	case c.TTL != "" && !c.overwrites() && c.Holder == nil:
		return "TTL is for Put; counters and sets do not expire"
	case !c.mutates() && !c.isConditional():
		return "Check needs a condition"
	}
	return ""
}

// addTo joins the change with the one that the write has for the same key, since the store takes one change for each key.
func (c change) addTo(w *write) {
	if w.err = cmp.Or(w.err, c.err); c.validate() != "" {
		w.reject(c.key, c.validate())
	}
	if c.Delete {
		c.TTL = "" // the options of an Update are those of its deletion, too
	}
	other := w.changeOf(c.key)
	switch {
	case other == nil:
		w.changes = append(w.changes, c)
		return
	case c.mutates() && other.mutates() && !(c.changesSet() && other.changesSet()):
		w.reject(c.key, "the write changes it twice")
	case c.condition[0] != "" && other.condition[0] != "" && c.condition != other.condition,
		c.lease != nil && other.lease != nil && c.lease != other.lease:
		w.reject(c.key, "the write has two conditions for it")
	}
	condition, lease := cmp.Or(c.condition, other.condition), cmp.Or(c.lease, other.lease)
	if other.mutates() {
		other.Insert, other.Remove = concatElements(other.Insert, c.Insert), concatElements(other.Remove, c.Remove)
	} else {
		*other = c
	}
	other.condition, other.lease = condition, lease
}

// concatElements leaves both lists as they are: a Part may be used again.
func concatElements(a, b []json.RawMessage) []json.RawMessage { return append(a[:len(a):len(a)], b...) }

// listedChange is a change as a write of several keys has it.
type listedChange struct {
	Key any `json:"key"`
	*change
	IfMatch     any    `json:"if-match,omitempty"`
	IfNoneMatch string `json:"if-none-match,omitempty"`
	IfLease     int64  `json:"if-lease,omitempty"`
}

func (c *change) listed() listedChange {
	l := listedChange{Key: c.key, change: c}
	if !utf8.ValidString(c.key) {
		l.Key = map[string]string{"url": url.PathEscape(c.key)}
	}
	switch header, tags := c.condition[0], c.condition[1]; {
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
