package core

import (
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// respondToClusterQuery responds to a request for information about the cluster, such as its members, its shards or a
// shard's key count.
func (m *Machine) respondToClusterQuery(c *call, id shard.ID) {
	response := Response{ID: c.request, Status: wire.StatusAnswered, After: m.adoptedAt}
	members := m.configuration.Members
	switch c.op {
	case wire.OpView:
		response.Members = m.upAddresses()
	case wire.OpShardIDs:
		for i := range m.configuration.Shards {
			response.Members = append(response.Members, m.configuration.Shards[i].ID.String())
		}
	case wire.OpProgress:
		response.Progress = m.transfers.reshardStatus()
	case wire.OpNodeShard:
		if response.Shard = members[m.self].Shard; response.Shard == 0 {
			response.Status = wire.StatusNoShard
		}
	case wire.OpShardMembers, wire.OpKeyCount:
		asked := m.configuration.Shard(id)
		switch {
		case asked == nil:
			response.Status = wire.StatusNoShard
		case c.op == wire.OpShardMembers:
			for _, i := range asked.Members {
				response.Members = append(response.Members, members[i].Address)
			}
		case asked == m.servedShard:
			response.Count, response.After = m.store.LiveKeyCountIn(&asked.Slots), m.latestPosition()
		default:
			c.shard, c.key, c.value = id, "", nil
			m.forwardToOwner(c)
			return
		}
		response.Shard = id
	default: // operations on keys
	}
	m.out.Replies = append(m.out.Replies, response)
}
