package hidden

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// The ID of a write contains the name of its client, but nodes can disagree about that name: one that does not
// authenticate clients knows none, and the nodes' clients files can differ. So each slot lists the names under which a
// secret has written recently, and a retry looks for its record under all of them.

// Sender describes the client of a write with an idempotency key, so that a replica can compute the write's ID for any
// name. The zero Sender stands for a client that has sent no secret.
type Sender struct {
	Credential uint64 // see wire.Write
	Name       string // according to the coordinator, or ""
	Home       string // the write's smallest key
	Key        string // the idempotency key
}

// IDUnder returns the ID that the write has if its client has the given name.
func (s *Sender) IDUnder(name string) ID { return ClientIDOf(name, s.Home, s.Key) }

// NamesKey returns the system key of the Names that must include s.Name.
func (s *Sender) NamesKey() string { return s.namesKey(s.Name != "") }

// NamesKeys returns the system keys of all Names of the sender's secret. The empty name has a key of its own, so that
// concurrent plain writes at a secured and an unsecured node cannot overwrite each other's entries.
func (s *Sender) NamesKeys() [2]string { return [2]string{s.namesKey(false), s.namesKey(true)} }

func (s *Sender) namesKey(hasName bool) string {
	key := binary.BigEndian.AppendUint64([]byte{store.KindNames}, s.Credential)
	return shard.SystemKey(shard.SlotOf(s.Home), codec.AppendBool(key, hasName))
}

func appendSender(buf []byte, s *Sender) []byte {
	return codec.AppendString(codec.AppendString(codec.AppendString(codec.AppendFixed64(buf, s.Credential), s.Name), s.Home), s.Key)
}

func readSender(r *codec.Reader) Sender {
	s := Sender{Credential: r.Fixed64(), Name: r.String(), Home: r.String(), Key: r.String()}
	if s.Credential == 0 {
		r.Fail()
	}
	return s
}

// Names lists the names under which one secret has written to a slot.
type Names []Name

// Name is a client's name, and a time by which its idempotency keys in the slot have expired.
type Name struct {
	Name  string
	Until hlc.Time
}

// NamesOf decodes the version of a NamesKey, which may be nil.
func NamesOf(v *store.Version) (names Names) {
	if v == nil || v.Deleted {
		return nil
	}
	for r := codec.NewReader(v.Value); r.Err() == nil && r.Remaining() > 0; {
		names = append(names, Name{Name: r.String(), Until: hlc.Time(r.Uint())})
	}
	return names
}

// Covers reports whether names lists name until at least the time t.
func (names Names) Covers(name string, t hlc.Time) bool {
	return slices.ContainsFunc(names, func(n Name) bool { return n.Name == name && n.Until >= t })
}

// EncodeWith returns the encoding of latest, and of the other names that have not expired at the time now.
func (names Names) EncodeWith(latest Name, now hlc.Time) (value []byte) {
	for i, n := range append(Names{latest}, names...) {
		if i == 0 || n.Name != latest.Name && n.Until > now {
			value = codec.AppendUint(codec.AppendString(value, n.Name), uint64(n.Until))
		}
	}
	return value
}
