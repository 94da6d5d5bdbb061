package core

import (
	"errors"

	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// handleClientRequest handles a request from a local client.
func (m *Machine) handleClientRequest(r *Request) {
	c := m.responder.newCall()
	c.op = r.Op
	c.key = r.Key
	c.value = r.Value
	c.ttl = r.TTL
	c.request = r.ID
	c.copies = r.Copies
	c.condition = r.If
	c.mode = modeOf(r.Op, r.If.Asked)
	if status, reason := m.seeker.notServingStatus(); status != 0 {
		m.responder.respond(c, callResult{status: status, reason: reason})
		return
	}
	c.slot = shard.SlotOf(c.key)
	if r.Op.IsAdministrative() || r.Op == wire.OpPreview {
		m.administration.handleRequest(r)
		return
	}
	if r.Op == wire.OpBackedUp {
		m.responder.respond(c, m.raft.reportBackup(r.Value))
		return
	}
	if r.Op == wire.OpStep || r.Op.AppliesToKey() && shard.IsSystemKey(r.Key) {
		m.responder.respond(c, callResult{status: wire.StatusInvalid, reason: apply.ReservedKey})
		return
	}
	if !r.Op.IsCausallyConsistent() {
		m.respondToClusterQuery(c, r.Shard)
		return
	}
	if m.imports.restoreWait != "" {
		m.responder.respond(c, callResult{status: wire.StatusForming, reason: m.imports.restoreWait})
		return
	}
	if r.Op.Writes() && m.seeker.expectsRemoval() {
		m.responder.respond(c, callResult{status: wire.StatusForming, reason: reasonLeaving})
		return
	}
	c.shard = r.Shard               // for OpList; other operations derive the shard from the key
	c.context.Vector = m.vector[:0] // reused; anything that outlives this Step makes a copy
	var err error
	m.scratch, m.spare, err = m.configuration.Tokens.Merge(&c.context, r.Tokens, m.scratch, m.spare)
	m.vector = c.context.Vector
	if err != nil {
		if errors.Is(err, token.ErrMAC) {
			m.probe(ProbeBadMAC)
		}
		m.responder.respond(c, callResult{status: wire.StatusBadToken, reason: err.Error()})
		return
	}
	if r.Op == wire.OpChange {
		m.changer.startWrite(c)
		return
	}
	if r.Quorum && !r.Op.Writes() {
		m.router.startQuorumRead(c)
		return
	}
	m.router.routeCall(c)
}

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
		response.Shard = members[m.configuration.MemberAt(m.identity.Address)].Shard
		if response.Shard == 0 {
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
			response.Count = m.store.LiveKeyCountIn(&asked.Slots)
			response.After = m.latestPosition()
		default:
			c.shard = id
			c.key = ""
			c.value = nil
			m.forwarding.forwardToOwner(c)
			return
		}
		response.Shard = id
	default: // operations on keys
	}
	m.out.Replies = append(m.out.Replies, response)
}
