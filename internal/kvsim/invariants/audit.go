package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The audit checks a cluster after the faults have ended: no request is waiting, replicas and views agree, no
// acknowledged write is lost, and every node accepts every token that the cluster issued. One half inspects the
// machines at a single instant; the other sends ordinary client requests.

// auditTimeout is the timeout of audit reads. No faults are active by then.
const auditTimeout = 2 * netsim.Second

// auditWriteGap is the delay between the clients' audit writes. Because some disks are slow, these writes time out only
// auditWriteGap before the end of the run.
const auditWriteGap = 50 * netsim.Millisecond

// auditGap is the delay between the starts of successive clients' audits.
const auditGap = second

// planAudit appends the audit requests, client by client.
func (r *run) planAudit(plan []Operation) []Operation {
	s := r.scenario
	for client := range s.Workload.Clients {
		asked := 0
		ask := func(o Operation) {
			// Clients run one after another, because together they might overload a node.
			o.Number, asked = asked, asked+1
			o.Client, o.At, o.Timeout = client, s.Settled+netsim.Time(client)*auditGap, auditTimeout
			plan = append(plan, o)
		}
		for number := range s.Audits {
			draw := r.Seed.Stream("audit", uint64(client), uint64(number))
			node := int(draw.Below(uint64(s.Servers)))
			ask(Operation{Node: node, Op: wire.OpGet, Key: r.Keys[draw.Below(uint64(len(r.Keys)))]})
		}
		if s.Workload.Listing.Num > 0 {
			ask(Operation{Node: client % s.Servers, Op: wire.OpList, Key: "k", Count: len(r.Keys)})
		}
		for node := client; node < s.Servers; node += s.Workload.Clients {
			ask(Operation{Node: node, Op: wire.OpView})
			for id := range max(s.Shards, s.Administration.MostShards) {
				ask(Operation{Node: node, Op: wire.OpKeyCount, Shard: shard.ID(id + 1)})
			}
		}
	}
	for client := range s.Workload.Clients {
		if s.Audits > 0 {
			plan = append(plan, r.auditWrite(client))
		}
	}
	return plan
}

// auditWrite returns a client's last operation. It checks that a healed cluster accepts every kind of write at any
// node.
func (r *run) auditWrite(client int) Operation {
	s, draw := r.scenario, r.Seed.Stream("audit write", uint64(client))
	o := Operation{
		Client: client, Number: 1000, At: s.Settled + netsim.Time(s.Workload.Clients)*auditGap + netsim.Time(client)*auditWriteGap,
		Node: int(draw.Below(uint64(s.Servers))), Op: wire.OpPut, Key: r.Keys[draw.Below(uint64(len(r.Keys)))], Value: `"` + clientName(client) + `-last"`,
		Copies: core.WriteConcern(draw.Below(3)),
	}
	o.Timeout = s.End - o.At - auditWriteGap
	if s.Workload.isConditional(o.Key) {
		o.If = s.Workload.chooseCondition(r.Seed, client, o.Number)
	}
	return o
}

func (r *run) isAudit(opIndex int32) bool { return opIndex >= r.audits }

// auditTokenSource picks the operation whose token an audit read sends, or returns -1.
func (r *run) auditTokenSource(opIndex int32) int32 {
	if r.plan[opIndex].Op != wire.OpGet || len(r.withTokens) == 0 {
		return -1
	}
	audit := &r.plan[opIndex]
	key := netsim.Seed(r.Seed.Draw("audited", uint64(audit.Client), uint64(audit.Number)))
	// The highest score wins, so that removing an operation affects only the reads that used its token.
	best, score := int32(-1), uint64(0)
	for _, candidate := range r.withTokens {
		o := &r.plan[candidate]
		if at := key.At(uint64(o.Client), uint64(o.Number)); best < 0 || at > score {
			best, score = candidate, at
		}
	}
	return best
}

// mayAuditWriteFail reports whether an audit write may end with the given status although all faults have ended.
func (r *run) mayAuditWriteFail(o *Operation, status wire.Status) bool {
	switch status {
	case wire.StatusUnmet:
		return o.If != unconditional
	case wire.StatusUnconfirmed, wire.StatusOverloaded:
		return (r.scenario.VariesSettings || r.mayOverloadNode(o)) && r.Exempt(harness.LowLimits, o.At)
	case wire.StatusUnknown, wire.StatusNoMajority:
		if status == wire.StatusUnknown && r.MayHaveIgnoredForward(o.At) {
			return true
		}
		return o.If != unconditional && r.scenario.ChooseDiskModel(r.Seed).Sync.Max > harness.LongSync && r.Exempt(harness.SlowDisk, o.At)
	default:
		return false
	}
}

// forwardSyncs is the number of syncs that a forwarded write may wait for. The sender must persist the request's
// sequence number, and the owner must persist the write. Each may wait for the sync in progress and for the next one.
const forwardSyncs = 4

// timedOutOnSlowSyncs reports whether a forwarded request timed out because the disks are so slow that its syncs alone
// could exceed the forwarding timeout. A read waits for syncs too, since nodes reveal only what is durable.
func (r *run) timedOutOnSlowSyncs(o *harness.Observation) bool {
	f := &r.opStates[o.Number]
	if o.Status() != wire.StatusUnknown && o.Status() != wire.StatusNoAnswer || !f.Forwarded {
		return false
	}
	timeout := netsim.Time(f.Process.Settings.ForwardTimeout)
	return r.World.Now()-f.Invoked >= timeout && forwardSyncs*r.Disk.Sync.Max > timeout && r.Exempt(harness.SlowDisk, f.Invoked)
}

// mayOverloadNode reports whether more than MaxWaiting audit writes may queue at a node that handles the given write.
// All conditional writes go to the leader of the shard's log, which can be any owner. One that it has forwarded to the
// previous leader comes back, and then takes two places.
func (r *run) mayOverloadNode(last *Operation) bool {
	together, owner := 0, r.Known.Newest.Layout.Owner(shard.SlotOf(last.Key))
	mayDecide := func(node int) bool {
		return last.If != unconditional && r.IsMember(node) && r.Servers[node].Machine.Shard() == owner
	}
	for number := r.audits; number < int32(len(r.plan)); number++ {
		o := &r.plan[number]
		target := r.NextMember(o.Node) // as in sendNext
		if r.opStates[number].CameBack {
			together++
		}
		if o.Op.Writes() && (target == r.NextMember(last.Node) || o.If != unconditional || mayDecide(target)) {
			together++
		}
	}
	return together > r.scenario.Core.MaxWaiting
}

// keyCounts holds the number of keys in each shard of the settled cluster.
type keyCounts struct {
	live      []uint64
	transient []uint64 // live keys that may disappear at any time
}

// countKeys counts the keys in each shard of the settled cluster.
func (r *run) countKeys() keyCounts {
	size := len(r.Known.Newest.Shards) + 1
	c := keyCounts{make([]uint64, size), make([]uint64, size)}
	for _, key := range r.Keys {
		id := r.Known.Newest.Layout.Owner(shard.SlotOf(key))
		var v *store.Version
		isInShard := func(s *harness.Server) bool { return r.IsMember(s.Index) && s.Machine.Shard() == id }
		if at := slices.IndexFunc(r.Servers, isInShard); at >= 0 {
			v = r.Servers[at].Machine.Lookup(key)
		}
		if v != nil && !v.Deleted {
			c.live[id]++
			if v.TTL != 0 {
				c.transient[id]++
			}
		}
	}
	return c
}

// maxKeysAddedByAudit returns the maximum number of keys that the audit writes can have added.
func (r *run) maxKeysAddedByAudit() (n uint64) {
	for number := r.audits; number < int32(len(r.plan)); number++ {
		if r.plan[number].Op.Writes() && r.opStates[number].Sent {
			n++
		}
	}
	return n
}
