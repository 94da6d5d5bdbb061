package core

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// The first byte of a disk record's key identifies the kind of record (SPEC §29).
const (
	recordFormat          = 'a' // the format number
	recordIncarnation     = 'l' // this node's incarnation id and share of the cluster secret
	recordAddresses       = 'm' // the members that the previous incarnation knew, after starting over
	recordBootstrapVote   = 'p' // the bootstrap vote
	recordConfiguration   = 'g' // the current configuration
	recordConfigLog       = 'r' // + key: a record of the configuration log
	recordReplicaState    = 's' // the applied vector, the complete slots, and the highest hybrid time seen
	recordCounters        = 'c' // request numbers up to this value may have been used
	recordExecutedForward = 'x' // + incarnation + index in the window: the counter of a forwarded write that must not run again
	recordVersion         = 'v' // + key: the current version of a key
	recordWatermark       = 'w' // the tombstone watermark
	recordPromiseBound    = 'b' // no promise is later than this time; deleted before the next one
	recordLeaseVote       = 'q' // a vote for the leader lease of release 0.4.0, which is ignored
	recordShardLog        = 'h' // + log id: the term and vote; + log id + entry id: an entry that is not applied yet
	recordImport          = 'i' // + number: a key to import from a backup; without a number: the count of imports
)

// The format numbers of the disk records. A release rejects records with a number that it does not know, so a node
// persists the lowest number that suffices.
const (
	firstSchema     = 1
	watermarkSchema = 2 // tombstones are dropped
	expiringSchema  = 3 // keys expire
	metadataSchema  = 5 // system keys or version metadata
	shardLogSchema  = 6 // the configuration has shard logs
	namesSchema     = 7 // the minimum release is 0.6.0, so slots may list the names of clients; or imports identify their backup
	newestSchema    = namesSchema
)

func (m *Machine) persistIncarnation() {
	m.incarnationUnsaved = false
	m.requireSchema(firstSchema)
	m.incarnationSavedAt = m.addRecord(recordIncarnation, nil, append(codec.AppendFixed64(nil, uint64(m.identity.Life)), m.identity.Key[:]...))
}

func (m *Machine) persistMemberAddresses() {
	m.addRecord(recordAddresses, nil, codec.AppendStrings(nil, m.config.View))
}

// AppendState appends a canonical encoding of the externally visible state, for digests and for comparing machines.
func (m *Machine) AppendState(buf []byte) []byte {
	buf = codec.AppendFixed64(buf, uint64(m.identity.Life))
	if m.configuration != nil {
		buf = view.AppendConfiguration(buf, m.configuration)
	}
	buf = codec.AppendUint(buf, uint64(m.position))
	buf = codec.AppendUint(buf, uint64(m.clock.Highest()))
	buf = causal.AppendCoverage(buf, m.store.Applied())
	versions := slices.SortedFunc(m.store.Versions, func(a, b *store.Version) int { return strings.Compare(a.Key, b.Key) })
	for _, v := range versions {
		buf = store.AppendVersion(buf, v)
	}
	return buf
}
