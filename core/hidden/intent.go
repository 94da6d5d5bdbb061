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

// Attempt is one try to make a write of several keys. Of all attempts with one decision, at most one commits.
type Attempt struct {
	Decision string   // the hidden key of that decision
	Time     hlc.Time // later attempts have later times, as far as their nodes know of each other
	Nonce    uint64   // names the attempt; never zero
	Life     view.LifeID
	// Arbiter is the one replica that decides, without a quorum; zero: the leaseholder decides, and the intents lock their keys.
	Arbiter causal.ReplicaID
}

func appendAttempt(buf []byte, a *Attempt) []byte {
	buf = codec.AppendUint(codec.AppendString(buf, a.Decision), uint64(a.Time))
	return codec.AppendUint(codec.AppendFixed64(codec.AppendFixed64(buf, a.Nonce), uint64(a.Life)), uint64(a.Arbiter))
}

func readAttempt(r *codec.Reader) Attempt {
	return Attempt{
		Decision: r.String(), Time: hlc.Time(r.Uint()), Nonce: r.Fixed64(), Life: view.LifeID(r.Fixed64()),
		Arbiter: causal.ReplicaID(r.UintMax(math.MaxUint32)),
	}
}

// Intent is what an attempt does to a key if it commits.
type Intent struct {
	Attempt
	Writes bool          // else the key is only checked
	Next   store.Version // of the key, without dot and context
}

const nonceBytes = 8

// IntentKey is the hidden key of the intent of an attempt on a key. It lies in the slot of that key.
func IntentKey(key string, nonce uint64) string {
	return shard.Hide(shard.SlotOf(key), append(codec.AppendFixed64([]byte{store.KindIntent}, nonce), key...))
}

// KeyOf is the key that an intent is about; ok is false for other hidden keys.
func KeyOf(intentKey string) (key string, ok bool) {
	const before = shard.HiddenPrefix + 1 + nonceBytes
	if store.KindOf(intentKey) != store.KindIntent || len(intentKey) < before {
		return "", false
	}
	return intentKey[before:], true
}

// Encode makes the value of the intent's key.
func (i *Intent) Encode() []byte {
	buf := codec.AppendBool(appendAttempt(nil, &i.Attempt), i.Writes)
	buf = store.AppendLifetime(buf, i.Next.Deleted, i.Next.TTL)
	return codec.AppendBytes(codec.AppendBytes(buf, i.Next.Notes), i.Next.Value)
}

// IntentOf reads the version of an intent's key, which the result aliases.
func IntentOf(v *store.Version) Intent {
	r := codec.NewReader(v.Value)
	i := Intent{Attempt: readAttempt(&r), Writes: r.Bool()}
	i.Next.Key, _ = KeyOf(v.Key)
	i.Next.Deleted, i.Next.TTL = store.ReadLifetime(&r)
	if notes := r.Bytes(); len(notes) > 0 {
		i.Next.Notes = notes
	}
	if value := r.Bytes(); !i.Next.Deleted {
		i.Next.Value = value
	}
	return i
}

// Pending tells a page of an intent on one of its keys.
type Pending struct {
	Intent  store.Version
	Current *store.Version // of the key at the same moment; nil: none
}

// Encode makes an item of wire.Part.Pending.
func (p *Pending) Encode() []byte {
	buf := store.AppendVersion(nil, &p.Intent)
	if p.Current != nil {
		buf = store.AppendVersion(buf, p.Current)
	}
	return buf
}

// ReadPending reads what Encode wrote. The error is codec.ErrMalformed.
func ReadPending(data []byte) (Pending, error) {
	r := codec.NewReader(data)
	p := Pending{Intent: store.ReadVersion(&r)}
	if r.Err() == nil && r.Remaining() > 0 {
		current := store.ReadVersion(&r)
		p.Current = &current
	}
	return p, r.Close()
}

// Within tells whether a context stands for a write: it names that write, or the replica had retired by its epoch.
func Within(c *view.Configuration, seen *causal.Context, dot causal.Dot) bool {
	return seen.Vector.Covers(dot) || c.Retired(dot.Replica, seen.Epoch)
}

// Includes tells whether a context stands for all that another one does.
func Includes(c *view.Configuration, seen, other *causal.Context) bool {
	for _, dot := range other.Vector {
		if !Within(c, seen, dot) {
			return false
		}
	}
	return other.Epoch <= seen.Epoch && other.Clock <= seen.Clock
}
