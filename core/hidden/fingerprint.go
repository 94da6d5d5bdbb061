package hidden

import (
	"crypto/sha256"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// ID is the hash of a key, an idempotency key and its client. It is zero for a write without an idempotency key.
type ID [12]byte

// IDOf returns the ID of a write whose smallest key is key and whose idempotency key is id, if its client has no name.
// Release 0.4.0 used it for all clients.
func IDOf(key, id string) (hash ID) {
	sum := sha256.Sum256(append(codec.AppendString(make([]byte, 0, 128), key), id...))
	return ID(sum[:])
}

// ClientIDOf is like IDOf, for the client with the given name.
func ClientIDOf(client, key, id string) ID {
	if client == "" {
		return IDOf(key, id)
	}
	// No write has the empty key, so IDOf is never called with these arguments otherwise.
	return IDOf("", string(codec.AppendString(codec.AppendString(nil, client), key))+id)
}

// Digest is the cryptographic fingerprint of a write. It distinguishes a retry from a different write with the same ID.
// It is zero in the records of release 0.4.0, which have only the checksum that PrintOf returns.
type Digest [16]byte

// DigestOf returns the digest of changes.
func DigestOf(changes []wire.Change) Digest {
	var buf [smallChanges]byte
	sum := sha256.Sum256(encodeChanges(buf[:0], changes))
	return Digest(sum[:])
}

// Contradicts reports whether d and other are both known, and differ.
func (d Digest) Contradicts(other Digest) bool {
	return d != other && d != Digest{} && other != Digest{}
}

// PrintOf returns a checksum of changes, which release 0.4.0 used instead of a Digest.
func PrintOf(changes []wire.Change) uint32 {
	var buf [smallChanges]byte
	return uint32(xxhash.Sum64(encodeChanges(buf[:0], changes)))
}

// smallChanges is the size up to which changes are encoded on the stack.
const smallChanges = 256

func encodeChanges(buf []byte, changes []wire.Change) []byte {
	for _, c := range changes {
		if c.If.ByValue { // the text determines the value, and release 0.4.0 has only the tag of the text
			c.If.ByValue = false
			c.If.Tags = c.If.Tags[:min(1, len(c.If.Tags))]
		}
		buf = wire.AppendChangeOfKey(buf, &c)
	}
	return buf
}

// Flags in the varint that holds the checksum. Without them, the encoding is that of release 0.4.0.
const (
	flagDigest = 1 << (32 + iota) // a digest follows
	flagBrief
	flagsEnd
)

func appendFingerprint(buf []byte, checksum uint32, digest Digest, brief bool) []byte {
	n := uint64(checksum)
	if brief {
		n |= flagBrief
	}
	if digest == (Digest{}) {
		return codec.AppendUint(buf, n)
	}
	return append(codec.AppendUint(buf, n|flagDigest), digest[:]...)
}

func readFingerprint(r *codec.Reader) (checksum uint32, digest Digest, brief bool) {
	n := r.UintMax(flagsEnd - 1)
	if n&flagDigest != 0 {
		if copy(digest[:], r.Raw(len(digest))); digest == (Digest{}) {
			r.Fail()
		}
	}
	return uint32(n), digest, n&flagBrief != 0
}
