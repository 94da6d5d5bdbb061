package wire

import (
	"crypto/sha256"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/internal/jsonvalue"
)

// Tag is the hash of a value, used as its entity tag. A client that has read a value can make a write conditional on
// it. A tag does not depend on when or where the value was written, so a value that is changed and changed back has
// its old tag.
type Tag [12]byte

// TagOf returns the tag of a value, which is JSON text.
func TagOf(value []byte) (t Tag) {
	sum := sha256.Sum256(value)
	copy(t[:], sum[:])
	return t
}

// Condition is the precondition of a write. The zero value means that the write is unconditional.
type Condition struct {
	Asked   bool  // the write has a condition
	Not     bool  // negates the condition
	ByValue bool  // other spellings of the JSON value match too; see ValueCondition
	Tags    []Tag // the key must have a value with one of these tags; nil: any value
}

// ValueCondition returns the condition that a key has the given JSON value, in any spelling. Its first tag is that of
// the text, and its second one that of the value.
func ValueCondition(text []byte) Condition {
	return Condition{Asked: true, ByValue: true, Tags: []Tag{TagOf(text), TagOf(jsonvalue.Key(text))}}
}

// Always returns a condition that holds for every key, since no value has the zero tag. It makes a forwarded PUT or DELETE
// a command.
func Always() Condition { return Condition{Asked: true, Not: true, Tags: []Tag{{}}} }

// IsAlways reports whether c is the result of Always.
func (c *Condition) IsAlways() bool { return c.Not && len(c.Tags) == 1 && c.Tags[0] == Tag{} }

// Holds reports whether the condition holds for a key in the given state.
func (c *Condition) Holds(exists bool, value []byte) bool {
	is := exists && (len(c.Tags) == 0 || slices.Contains(c.Tags, TagOf(value)) || c.ByValue && slices.Contains(c.Tags, TagOf(jsonvalue.Key(value))))
	return is != c.Not
}

// MaxTags is the maximum number of tags in a condition.
const MaxTags = 256

// AppendCondition appends the encoding of c. It must not be the zero Condition.
func AppendCondition(buf []byte, c *Condition) []byte {
	buf = appendFlags(buf, c.Not, c.ByValue)
	buf = codec.AppendUint(buf, uint64(len(c.Tags)))
	for i := range c.Tags {
		buf = append(buf, c.Tags[i][:]...)
	}
	return buf
}

// ReadCondition decodes the output of AppendCondition.
func ReadCondition(r *codec.Reader) Condition {
	c := Condition{Asked: true}
	c.Not, c.ByValue = readFlags(r)
	if n := r.UintMax(MaxTags); n > 0 {
		c.Tags = make([]Tag, n)
	}
	for i := range c.Tags {
		copy(c.Tags[i][:], r.Raw(len(c.Tags[i])))
	}
	return c
}
