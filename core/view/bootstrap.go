package view

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
)

// LifeID identifies an incarnation of a node: the span from an empty disk until the node loses its data. A node with
// an empty disk picks it at random. Zero means none.
type LifeID uint64

// String formats the id as 16 hexadecimal digits.
func (l LifeID) String() string {
	return hex.EncodeToString(codec.AppendFixed64(nil, uint64(l)))
}

// Key is an incarnation's share of the cluster secret. It is sent only to peers.
type Key [16]byte

// Founder is an initial member of a cluster: an address, the incarnation that responded there, and its share of the
// secret.
type Founder struct {
	Address string
	Life    LifeID
	Key     Key
}

// Founding holds the bootstrap parameters, which determine the first configuration. All initial members must vote for
// the same one.
type Founding struct {
	ShardCount int       // at least 1
	Founders   []Founder // sorted by address, without duplicates
}

// Equal reports whether f and other are the same.
func (f Founding) Equal(other Founding) bool {
	return f.ShardCount == other.ShardCount && slices.Equal(f.Founders, other.Founders)
}

// AppendFounding appends the canonical encoding of f.
func AppendFounding(buf []byte, f Founding) []byte {
	buf = codec.AppendUint(buf, uint64(f.ShardCount))
	buf = codec.AppendUint(buf, uint64(len(f.Founders)))
	for _, m := range f.Founders {
		buf = codec.AppendString(buf, m.Address)
		buf = codec.AppendFixed64(buf, uint64(m.Life))
		buf = append(buf, m.Key[:]...)
	}
	return buf
}

// ReadFounding decodes the output of AppendFounding.
func ReadFounding(r *codec.Reader) Founding {
	f := Founding{ShardCount: int(r.UintMax(shard.MaxShards))}
	n := r.Count(1 + 8 + 16)
	f.Founders = make([]Founder, 0, n)
	for ; n > 0; n-- {
		m := Founder{Address: r.String(), Life: LifeID(r.Fixed64())}
		copy(m.Key[:], r.Raw(len(m.Key)))
		if k := len(f.Founders); k > 0 && f.Founders[k-1].Address >= m.Address {
			r.Fail()
		}
		f.Founders = append(f.Founders, m)
	}
	if f.ShardCount == 0 || len(f.Founders) == 0 {
		r.Fail()
	}
	return f
}

// Found returns the first configuration of a cluster, with index and epoch 1. The initial members get replica ids
// from 1 in address order, and fill the shards in contiguous groups whose sizes differ by at most one.
func Found(f Founding) *Configuration {
	raw := AppendFounding(nil, f)
	id := sha256.Sum256(append([]byte("sequitur cluster id\x00"), raw...))
	secret := sha256.Sum256(append([]byte("sequitur token secret\x00"), raw...))
	idReader := codec.NewReader(id[:])
	c := &Configuration{
		Cluster:     token.ClusterID(idReader.Fixed64()),
		Secret:      token.Secret(secret[:16]),
		Index:       1,
		Epoch:       1,
		Layout:      shard.Initial(f.ShardCount),
		Members:     make([]Member, len(f.Founders)),
		Assignments: make([]Assignment, len(f.Founders)),
		NextReplica: causal.ReplicaID(len(f.Founders) + 1),
	}
	for i, m := range f.Founders {
		home := shard.ID(i*f.ShardCount/len(f.Founders) + 1)
		c.Members[i] = Member{Address: m.Address, Life: m.Life, Joined: 1}
		c.Assignments[i] = Assignment{
			Replica: causal.ReplicaID(i + 1), Life: m.Life, Shard: home, Slots: c.Layout.SlotsOf(home),
			Born: 1, Since: 1, Stage: Serving,
		}
	}
	c.Tokens = token.NewCodec(c.Cluster, c.Secret)
	c.derive()
	return c
}
