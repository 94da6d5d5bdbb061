package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

func (cs *clusterSeeker) persistIncarnation() {
	cs.incarnationUnsaved = false
	format := uint64(OldestRecordFormat)
	if cs.configuration.Enables(release.Guards) || cs.imports.inProgress { // imports may be guarded
		format = RecordFormat
	}
	cs.addRecord(recordFormat, nil, codec.AppendUint(nil, format))
	cs.incarnationSavedAt = cs.addRecord(recordIncarnation, nil, append(codec.AppendFixed64(nil, uint64(cs.identity.Life)), cs.identity.Key[:]...))
}

func (cs *clusterSeeker) persistMemberAddresses() {
	cs.addRecord(recordAddresses, nil, codec.AppendStrings(nil, cs.config.View))
}

// validateRestoredState checks the restored state against the node's Config.
func (cs *clusterSeeker) validateRestoredState() error {
	own := view.InitialMember{Address: cs.config.Address, Life: cs.identity.Life, Key: cs.identity.Key}
	switch {
	case len(cs.imports.queue.pending) > 0 && !cs.imports.inProgress:
		return fmt.Errorf("%w: the restore that wrote them was interrupted; restore again into an empty directory", ErrRecords)
	case cs.incarnationUnsaved:
	case cs.identity.Life == 0:
		return fmt.Errorf("%w: the incarnation record is missing, so the node's identity is unknown", ErrDamaged)
	case cs.restored != nil && !cs.hasMatchingAddress(cs.restored):
		return fmt.Errorf("%w: they belong to %s in cluster %016x, but this node is %s; give it its own data directory, or start it at that address",
			ErrRecords, cs.recordedAddress(), uint64(cs.restored.Cluster), cs.config.Address)
	case cs.restored != nil && !cs.config.allowsCluster(cs.restored.Cluster):
		return fmt.Errorf("%w: they belong to cluster %016x, but EXPECT_CLUSTER is %016x; "+
			"correct that setting, or start this node with its own volume",
			ErrRecords, uint64(cs.restored.Cluster), cs.config.ExpectedCluster)
	case cs.restored == nil && cs.isQuarantined():
		return fmt.Errorf("%w: the configuration record is missing", ErrDamaged)
	case cs.restored == nil && len(cs.restoredVote.Founders) > 0:
		// The settings must match those of the persisted bootstrap vote. Otherwise the other nodes could bootstrap with
		// the old vote while this node casts a new one.
		addresses := make([]string, len(cs.restoredVote.Founders))
		for i, f := range cs.restoredVote.Founders {
			addresses[i] = f.Address
			if f.Life == own.Life {
				// Its vote fixes these until the bootstrap.
				own.Location = f.Location
				own.Restoring = f.Restoring
				own.Host = f.Host
			}
		}
		count := cs.restoredVote.ShardCount
		if !forming.SameView(addresses, cs.config.View) || !slices.Contains(cs.restoredVote.Founders, own) ||
			cs.config.ShardCount != 0 && cs.config.ShardCount != count {
			return fmt.Errorf("%w: this node, %s, has already voted to bootstrap a cluster of %s with VIEW=%s; start it with those settings, or with an empty data directory",
				ErrRecords, cs.config.Address, formatCount(count, "shard"), strings.Join(addresses, ","))
		}
	}
	return nil
}

// hasMatchingAddress reports whether the configuration c lists this node's incarnation at Config.Address, or as a
// former member.
func (cs *clusterSeeker) hasMatchingAddress(c *view.Configuration) bool {
	i := c.MemberOf(cs.identity.Life)
	return i < 0 && c.HasEnded(cs.identity.Life) || i >= 0 && c.Members[i].Address == cs.config.Address
}

// recordedAddress returns this incarnation's address in the restored configuration.
func (cs *clusterSeeker) recordedAddress() string {
	if i := cs.restored.MemberOf(cs.identity.Life); i >= 0 {
		return cs.restored.Members[i].Address
	}
	return "a non-member"
}

// restoreIncarnation completes the restore of the identity. isNew reports that no record names an incarnation: there
// are none, or only those of a backup.
func (cs *clusterSeeker) restoreIncarnation(isNew bool) error {
	cs.incarnationUnsaved = isNew
	cs.mayBeRemoved = !isNew
	return cs.validateRestoredState()
}

func (cs *clusterSeeker) restoreVote(r *codec.Reader) {
	cs.restoredVote = view.ReadBootstrapProposal(r)
}

func (cs *clusterSeeker) restoreConfiguration(r *codec.Reader) {
	cs.restored = view.ReadConfiguration(r)
	cs.markAdoptedAt(cs.position)
}

// forgetRestored drops the configuration of the earlier boot, once this boot has adopted one.
func (cs *clusterSeeker) forgetRestored() { cs.restored = nil }
