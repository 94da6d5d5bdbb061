package hidden

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Attempt is one attempt to commit a transaction. Of all attempts that share a decision, at most one commits.
type Attempt struct {
	Decision string   // the system key of that decision
	Time     hlc.Time // greater for later attempts, if their nodes have communicated
	Nonce    uint64   // identifies the attempt; never zero
	Life     view.IncarnationID
	// Arbiter is the one replica that decides, without a quorum. Otherwise it is ByLog, or zero for an attempt that
	// release 0.4.0 made with a quorum.
	Arbiter causal.ReplicaID
}

// ByLog is the Arbiter of an attempt whose intents and decision are kept by shard logs.
const ByLog causal.ReplicaID = math.MaxUint32

// NeedsQuorum reports whether a quorum decides the attempt. Its intents then lock their keys.
func (a *Attempt) NeedsQuorum() bool { return a.Arbiter == 0 || a.Arbiter == ByLog }

func appendAttempt(buf []byte, a *Attempt) []byte {
	buf = codec.AppendUint(codec.AppendString(buf, a.Decision), uint64(a.Time))
	return codec.AppendUint(codec.AppendFixed64(codec.AppendFixed64(buf, a.Nonce), uint64(a.Life)), uint64(a.Arbiter))
}

func readAttempt(r *codec.Reader) Attempt {
	return Attempt{
		Decision: r.String(), Time: hlc.Time(r.Uint()), Nonce: r.Fixed64(), Life: view.IncarnationID(r.Fixed64()),
		Arbiter: causal.ReplicaID(r.UintMax(math.MaxUint32)),
	}
}

// Intent is the provisional write of an attempt to one key. It takes effect if the attempt commits.
type Intent struct {
	Attempt
	Writes bool          // false if the key is only checked
	Next   store.Version // the key's next version, without dot and context

	ChecksRevision bool // the key is only checked, and not even a renewal may write it; needs release 0.7.0
}

// The flags of an encoded Intent.
const (
	intentWrites = 1 << iota
	intentChecksRevision
)

const nonceBytes = 8

// IntentKey returns the system key of an attempt's intent on key. It is in the same slot as key.
func IntentKey(key string, nonce uint64) string {
	return shard.SystemKey(shard.SlotOf(key), append(codec.AppendFixed64([]byte{store.KindIntent}, nonce), key...))
}

// KeyOf returns the key to which an intent applies. ok is false if intentKey is not the key of an intent.
func KeyOf(intentKey string) (key string, ok bool) {
	const before = shard.SystemKeyPrefixLen + 1 + nonceBytes
	if store.SystemKeyKind(intentKey) != store.KindIntent || len(intentKey) < before {
		return "", false
	}
	return intentKey[before:], true
}

// Encode returns the value to store under the intent's key.
func (i *Intent) Encode() []byte {
	buf := codec.AppendBool(appendAttempt(nil, &i.Attempt), i.Writes)
	if i.ChecksRevision {
		buf[len(buf)-1] |= intentChecksRevision
	}
	buf = store.AppendDeletedAndTTL(buf, i.Next.Deleted, i.Next.TTL)
	return codec.AppendBytes(codec.AppendBytes(buf, i.Next.Notes), i.Next.Value)
}

// IntentOf decodes the version of an intent's key. The result aliases v.
func IntentOf(v *store.Version) Intent {
	r := codec.NewReader(v.Value)
	i := Intent{Attempt: readAttempt(&r)}
	flags := r.Byte()
	i.Writes = flags&intentWrites != 0
	i.ChecksRevision = flags&intentChecksRevision != 0
	i.Next.Key, _ = KeyOf(v.Key)
	i.Next.Deleted, i.Next.TTL = store.ReadDeletedAndTTL(&r)
	if notes := r.Bytes(); len(notes) > 0 {
		i.Next.Notes = notes
	}
	if value := r.Bytes(); !i.Next.Deleted {
		i.Next.Value = value
	}
	return i
}

// Pending is an intent as reported in a listing.
type Pending struct {
	Intent  store.Version
	Current *store.Version // the key's version at the same instant, or nil
}

// Encode encodes p as an item of wire.ListingPart.Pending.
func (p *Pending) Encode() []byte {
	buf := store.AppendVersion(nil, &p.Intent)
	if p.Current != nil {
		buf = store.AppendVersion(buf, p.Current)
	}
	return buf
}

// ReadPending decodes the output of Encode. The error is codec.ErrMalformed.
func ReadPending(data []byte) (Pending, error) {
	r := codec.NewReader(data)
	p := Pending{Intent: store.ReadVersion(&r)}
	if r.Err() == nil && r.Remaining() > 0 {
		current := store.ReadVersion(&r)
		p.Current = &current
	}
	return p, r.Close()
}

// Within reports whether the context seen includes the write dot: either its vector covers the dot, or the dot's
// replica had retired by its epoch.
func Within(c *view.Configuration, seen *causal.Context, dot causal.Dot) bool {
	return seen.Vector.Covers(dot) || c.Retired(dot.Replica, seen.Epoch)
}

// Includes reports whether the context seen includes everything that other does.
func Includes(c *view.Configuration, seen, other *causal.Context) bool {
	for _, dot := range other.Vector {
		if !Within(c, seen, dot) {
			return false
		}
	}
	return other.Epoch <= seen.Epoch && other.Clock <= seen.Clock
}
