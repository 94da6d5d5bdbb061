package store_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// manyKeys is large enough to exceed the processor's caches.
const manyKeys = 300_000

// manyVersions returns the concatenated encodings of writes to manyKeys keys.
func manyVersions() (encoded []byte) {
	for i := range uint64(manyKeys) {
		encoded = store.AppendVersion(encoded, write(1, i+1, fmt.Sprint("key-", i), hlc.Time(i+1), false))
	}
	return encoded
}

// received returns a store that has applied the versions as a replica would.
func received(encoded []byte) *store.Store {
	s := full()
	for r := codec.NewReader(encoded); r.Remaining() > 0; {
		v := store.ReadVersion(&r)
		apply(s, &v, v.Dot.Seq)
	}
	return s
}

func BenchmarkManyKeys(b *testing.B) {
	encoded := manyVersions()
	b.Run("receive all", func(b *testing.B) {
		for b.Loop() {
			received(encoded)
		}
	})
	b.Run("restore all", func(b *testing.B) {
		for b.Loop() {
			s := store.New()
			s.ReserveKeysPerSlot(manyKeys / shard.Slots)
			for r := codec.NewReader(encoded); r.Remaining() > 0; {
				s.Restore(&r, 1)
			}
			s.FinishRestore(full().Applied())
		}
	})
	s, random := received(encoded), rand.New(rand.NewPCG(1, 2))
	b.Run("copy all", func(b *testing.B) {
		for b.Loop() {
			c, request := store.NewStagedTransfer(s.Applied()), store.TransferRequest{Slots: shard.All()}
			for cursor, last := uint64(0), false; !last; {
				var part []store.Version
				part, cursor, last = s.NextTransferPart(cursor, &request, 16<<10)
				var sent []byte
				for i := range part {
					sent = store.AppendVersion(sent, &part[i])
				}
				for i, r := 0, codec.NewReader(sent); i < len(part); i++ {
					part[i] = store.ReadVersion(&r)
				}
				c.Add(part)
			}
			full().Install(c, noneRetired, true, 1, func(*store.Version) {})
		}
	})
	b.Run("look one up", func(b *testing.B) {
		for b.Loop() {
			if v, _ := s.Lookup(fmt.Sprint("key-", random.IntN(manyKeys))); v.Clock() == 0 || v.Value[0] != '1' {
				b.Fatal("another version")
			}
		}
	})
	seq := uint64(manyKeys)
	b.Run("overwrite one", func(b *testing.B) {
		for b.Loop() {
			seq++
			apply(s, write(1, seq, fmt.Sprint("key-", random.IntN(manyKeys)), hlc.Time(seq), false), seq)
		}
	})
}
