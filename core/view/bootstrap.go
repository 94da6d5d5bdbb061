package view

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
)

// IncarnationID identifies an incarnation of a node: the span from an empty disk until the node loses its data. A node
// with an empty disk picks it at random. Zero means none.
type IncarnationID uint64

// String formats the id as 16 hexadecimal digits.
func (l IncarnationID) String() string {
	return hex.EncodeToString(codec.AppendFixed64(nil, uint64(l)))
}

// SecretShare is one node's random contribution to the cluster secret, which authenticates causal tokens. It is sent
// only to peers.
type SecretShare [16]byte

// InitialMember is one of the first nodes of a cluster: an address, the incarnation that responded there, and its share
// of the secret.
type InitialMember struct {
	Address   string
	Life      IncarnationID
	Key       SecretShare
	Location  Location
	Restoring bool   // see Member.Restoring
	Host      string // a proposal has the hosts of all members, or of none
}

// BootstrapProposal holds the bootstrap parameters, which determine the first configuration. All initial members must
// vote for the same one.
type BootstrapProposal struct {
	ShardCount int             // at least 1
	Founders   []InitialMember // sorted by address, without duplicates
	// MinRelease is the minimum release of the new cluster. It is zero in a proposal of release 0.4.0, whose cluster
	// has no shard logs until it is upgraded.
	MinRelease release.Number
}

// Equal reports whether f and other are the same.
func (f BootstrapProposal) Equal(other BootstrapProposal) bool {
	return f.ShardCount == other.ShardCount && f.MinRelease == other.MinRelease && slices.Equal(f.Founders, other.Founders)
}

func (f BootstrapProposal) hasLocations() bool {
	return slices.ContainsFunc(f.Founders, func(m InitialMember) bool { return m.Location != Location{} })
}

func (f BootstrapProposal) hasRestores() bool {
	return slices.ContainsFunc(f.Founders, func(m InitialMember) bool { return m.Restoring })
}

func (f BootstrapProposal) hasHosts() bool {
	return slices.ContainsFunc(f.Founders, func(m InitialMember) bool { return m.Host != "" })
}

// AppendBootstrapProposal appends the canonical encoding of f.
func AppendBootstrapProposal(buf []byte, f BootstrapProposal) []byte {
	if f.MinRelease != 0 { // the zero is an invalid shard count, so release 0.4.0 rejects the proposal
		buf = codec.AppendUint(codec.AppendUint(buf, 0), uint64(f.MinRelease))
	}
	buf = codec.AppendUint(buf, uint64(f.ShardCount))
	buf = codec.AppendUint(buf, uint64(len(f.Founders)))
	for _, m := range f.Founders {
		buf = codec.AppendString(buf, m.Address)
		buf = codec.AppendFixed64(buf, uint64(m.Life))
		buf = append(buf, m.Key[:]...)
	}
	hosts := f.hasHosts() // each optional list needs those before it
	restores := hosts || f.hasRestores()
	if restores || f.hasLocations() {
		for _, m := range f.Founders {
			buf = AppendLocation(buf, m.Location)
		}
	}
	for i := 0; restores && i < len(f.Founders); i++ {
		buf = codec.AppendBool(buf, f.Founders[i].Restoring)
	}
	for i := 0; hosts && i < len(f.Founders); i++ {
		buf = codec.AppendString(buf, f.Founders[i].Host)
	}
	return buf
}

// ReadBootstrapProposal decodes the output of AppendBootstrapProposal. If the proposal has a MinRelease, it must be the
// rest of the input.
func ReadBootstrapProposal(r *codec.Reader) BootstrapProposal {
	f := BootstrapProposal{ShardCount: int(r.UintMax(shard.MaxShards))}
	if f.ShardCount == 0 {
		f.MinRelease = readRelease(r)
		f.ShardCount = int(r.UintMax(shard.MaxShards))
		if !f.MinRelease.Enables(release.ShardLogs) {
			r.Fail()
		}
	}
	n := r.Count(1 + 8 + 16)
	f.Founders = make([]InitialMember, 0, n)
	for ; n > 0; n-- {
		m := InitialMember{Address: r.String(), Life: IncarnationID(r.Fixed64())}
		copy(m.Key[:], r.Raw(len(m.Key)))
		if k := len(f.Founders); k > 0 && f.Founders[k-1].Address >= m.Address {
			r.Fail()
		}
		f.Founders = append(f.Founders, m)
	}
	if f.MinRelease != 0 {
		f.readOptionalLists(r)
	}
	if f.ShardCount == 0 || len(f.Founders) == 0 {
		r.Fail()
	}
	return f
}

// readOptionalLists decodes the fields that later releases have added to the initial members.
func (f BootstrapProposal) readOptionalLists(r *codec.Reader) {
	located := r.Remaining() > 0
	for i := 0; located && i < len(f.Founders); i++ {
		f.Founders[i].Location = ReadLocation(r)
	}
	restores := r.Remaining() > 0
	for i := 0; restores && i < len(f.Founders); i++ {
		f.Founders[i].Restoring = r.Bool()
	}
	hosts := f.MinRelease.Enables(release.Hosts) && r.Remaining() > 0
	for i := 0; hosts && i < len(f.Founders); i++ {
		f.Founders[i].Host = r.String()
	}
	isCanonical := hosts == f.hasHosts() && restores == (hosts || f.hasRestores()) && located == (restores || f.hasLocations())
	if !isCanonical {
		r.Fail()
	}
}

// InitialConfiguration returns the first configuration of a cluster, with index and epoch 1. The initial members get
// replica ids from 1 in address order, and fill the shards in groups whose sizes differ by at most one. The groups are
// contiguous, unless they have to be spread over regions, zones or hosts.
func InitialConfiguration(f BootstrapProposal) *Configuration {
	raw := AppendBootstrapProposal(nil, f)
	id := sha256.Sum256(append([]byte("sequitur cluster id\x00"), raw...))
	secret := sha256.Sum256(append([]byte("sequitur token secret\x00"), raw...))
	idReader := codec.NewReader(id[:])
	c := &Configuration{
		Cluster:     token.ClusterID(idReader.Fixed64()),
		Secret:      token.Secret(secret[:16]),
		Index:       1,
		Epoch:       1,
		Layout:      shard.InitialLayout(f.ShardCount),
		Members:     make([]Member, len(f.Founders)),
		Assignments: make([]Assignment, len(f.Founders)),
		NextReplica: causal.ReplicaID(len(f.Founders) + 1),
		MinRelease:  f.MinRelease,
	}
	homes := make([]shard.ID, len(f.Founders))
	for i, m := range f.Founders {
		c.Members[i] = Member{Address: m.Address, Location: m.Location, Host: m.Host, Life: m.Life, Joined: 1, Restoring: m.Restoring}
		homes[i] = shard.ID(i*f.ShardCount/len(f.Founders) + 1)
	}
	spreadShards(c.Members, homes, len(homes), f.ShardCount)
	for i, m := range f.Founders {
		home := homes[i]
		c.Assignments[i] = Assignment{
			Replica: causal.ReplicaID(i + 1), Life: m.Life, Shard: home, Slots: c.Layout.SlotsOf(home),
			Born: 1, Since: 1, Stage: Serving,
		}
	}
	draft := pendingConfig{Configuration: *c, nextEpoch: c.Epoch, startsEpoch: true}
	draft.replaceShardLogs()
	c = &draft.Configuration
	c.Tokens = token.NewCodec(c.Cluster, c.Secret)
	c.computeDerivedFields()
	return c
}

// RestoringMember returns the address of a member that is Restoring, or "" if there is none.
func (c *Configuration) RestoringMember() string {
	if i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Restoring }); i >= 0 {
		return c.Members[i].Address
	}
	return ""
}

// Restored is the log entry in which a member that is Restoring reports that it has nothing left to import.
type Restored struct{ Life IncarnationID }

func (e Restored) apply(c *pendingConfig) Outcome {
	i := c.MemberOf(e.Life)
	if i < 0 || !c.Members[i].Restoring {
		return Outcome{}
	}
	c.Members[i].Restoring = false
	c.startEpoch()
	return Outcome{Result: Done}
}
