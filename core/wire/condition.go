package wire

import (
	"crypto/sha256"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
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
	Asked bool  // the write has a condition
	Not   bool  // negates the condition
	Tags  []Tag // the key must have a value with one of these tags; nil: any value
}

// Holds reports whether the condition holds for a key in the given state.
func (c *Condition) Holds(exists bool, value []byte) bool {
	is := exists && (len(c.Tags) == 0 || slices.Contains(c.Tags, TagOf(value)))
	return is != c.Not
}

// MaxTags is the maximum number of tags in a condition.
const MaxTags = 256

// AppendCondition appends the encoding of c. It must not be the zero Condition.
func AppendCondition(buf []byte, c *Condition) []byte {
	buf = codec.AppendBool(buf, c.Not)
	buf = codec.AppendUint(buf, uint64(len(c.Tags)))
	for i := range c.Tags {
		buf = append(buf, c.Tags[i][:]...)
	}
	return buf
}

// ReadCondition decodes the output of AppendCondition.
func ReadCondition(r *codec.Reader) Condition {
	c := Condition{Asked: true, Not: r.Bool()}
	if n := r.UintMax(MaxTags); n > 0 {
		c.Tags = make([]Tag, n)
	}
	for i := range c.Tags {
		copy(c.Tags[i][:], r.Raw(len(c.Tags[i])))
	}
	return c
}
