package raftkv

import (
	"encoding/json"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Replicas is the size of the cluster.
const Replicas = 3

const (
	tick            = 50 * netsim.Millisecond // the interval of heartbeats
	electionTimeout = 6 * tick                // at least, and at most twice as long
	retryAfter      = 2 * tick                // a request is proposed again after this time
	giveUpAfter     = 5 * netsim.Second
	compactAfter    = 10_000 // entries
)

// Replica is one node of the store. Every request, even a Get, goes through the Raft log.
type Replica struct {
	raft    *raft.RawNode
	storage *storage
	state   state
	applied uint64 // the index of the last entry in state
	pending []pendingRequest

	// The library draws its election timeout from crypto/rand, which would make runs differ. So the replica has its own,
	// and also does the library's check of the quorum, which uses the same timer.
	random     *rand.Rand
	campaignAt netsim.Time
	heardAt    [Replicas]netsim.Time // by peer
}

// pendingRequest is a request whose client is waiting at this replica.
type pendingRequest struct {
	command
	arrivedAt, proposedAt netsim.Time
}

// New creates a replica from the records on its disk.
func New(boot netsim.Boot[Message]) *Replica {
	r := &Replica{storage: openStorage(boot), random: rand.New(rand.NewPCG(boot.Random, 0))}
	r.loadSnapshot()
	r.raft = must(raft.NewRawNode(&raft.Config{
		ID: raftID(boot.ID), Storage: r.storage, Applied: r.applied, PreVote: true, HeartbeatTick: 1, ElectionTick: math.MaxInt32 / 2,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256, MaxUncommittedEntriesSize: 64 << 20,
		Logger: &raft.DefaultLogger{Logger: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)},
	}))
	return r
}

func (r *Replica) loadSnapshot() {
	snapshot := must(r.storage.Snapshot())
	r.state, r.applied = newState(), snapshot.GetMetadata().GetIndex()
	check(json.Unmarshal(snapshot.GetData(), &r.state))
}

func (r *Replica) postponeCampaign(now netsim.Clock) {
	r.campaignAt = now.Mono + electionTimeout + netsim.Time(r.random.Int64N(int64(electionTimeout)))
}

// Start implements netsim.Node.
func (r *Replica) Start(now netsim.Clock, out *netsim.Outbox[Message]) {
	r.postponeCampaign(now)
	out.WakeAt(now.Mono + tick)
}

// Wake implements netsim.Node.
func (r *Replica) Wake(now netsim.Clock, out *netsim.Outbox[Message]) {
	r.raft.Tick()
	if now.Mono >= r.campaignAt {
		r.postponeCampaign(now)
		check(r.raft.Campaign()) // a leader ignores it
	}
	r.pending = slices.DeleteFunc(r.pending, func(p pendingRequest) bool { return now.Mono-p.arrivedAt > giveUpAfter })
	for i := range r.pending {
		if now.Mono-r.pending[i].proposedAt >= retryAfter {
			r.propose(&r.pending[i], now)
		}
	}
	r.advance(now, out)
	out.WakeAt(now.Mono + tick)
}

// Receive implements netsim.Node.
func (r *Replica) Receive(now netsim.Clock, from netsim.NodeID, m Message, out *netsim.Outbox[Message]) {
	if m.Raft == nil {
		r.pending = slices.DeleteFunc(r.pending, func(p pendingRequest) bool { return p.Client == from && p.Request.Number <= m.Number })
		r.pending = append(r.pending, pendingRequest{command: command{Client: from, Request: m}, arrivedAt: now.Mono})
		r.propose(&r.pending[len(r.pending)-1], now)
	} else {
		_ = r.raft.Step(m.Raft) // it rejects only proposals, which their replica repeats
		if r.heardAt[from] = now.Mono; r.raft.BasicStatus().Lead == raftID(from) {
			r.postponeCampaign(now)
		}
	}
	r.advance(now, out)
}

// isDeafLeader reports whether this replica leads, but hears from no majority. It must then fall silent, or its
// heartbeats would keep the others from electing a new leader.
func (r *Replica) isDeafLeader(now netsim.Clock) bool {
	heard := 1
	for _, at := range r.heardAt {
		if at != 0 && now.Mono-at < electionTimeout {
			heard++
		}
	}
	return heard <= Replicas/2 && r.raft.BasicStatus().RaftState == raft.StateLeader
}

// Synced implements netsim.Syncer.
func (r *Replica) Synced(_ netsim.Clock, upTo netsim.Position, out *netsim.Outbox[Message]) {
	r.storage.dropOldRecords(upTo, out)
}

func (r *Replica) propose(p *pendingRequest, now netsim.Clock) {
	p.proposedAt = now.Mono
	_ = r.raft.Propose(must(json.Marshal(p.command))) // it fails while there is no leader; Wake repeats it
}

// advance carries out the library's decisions. It treats records as written at once. That is safe because every
// message waits until all earlier records are durable.
func (r *Replica) advance(now netsim.Clock, out *netsim.Outbox[Message]) {
	for r.raft.HasReady() {
		ready := r.raft.Ready()
		r.storage.save(record{Snapshot: ready.Snapshot, State: ready.HardState, Entries: ready.Entries}, out)
		if !raft.IsEmptySnap(ready.Snapshot) {
			out.Probe("snapshot.installed")
			r.loadSnapshot()
		}
		for _, entry := range ready.CommittedEntries {
			if r.applied = entry.GetIndex(); len(entry.GetData()) > 0 {
				var c command
				check(json.Unmarshal(entry.GetData(), &c))
				r.state.apply(c)
			}
		}
		r.raft.Advance(ready)
		for _, m := range ready.Messages {
			if !r.isDeafLeader(now) {
				out.Send(netsim.NodeID(m.GetTo()-1), Message{Raft: m}, r.storage.written)
			}
			if !raft.IsEmptySnap(m.GetSnapshot()) {
				r.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFinish) // if it is lost, the follower requests it again
			}
		}
	}
	r.respond(out)
	if entries := r.applied + 1 - must(r.storage.FirstIndex()); entries >= compactAfter || entries > 0 && out.Buggify("compact") {
		r.storage.compact(r.applied, r.state, out)
	}
}

// respond ends the pending requests that have been applied.
func (r *Replica) respond(out *netsim.Outbox[Message]) {
	r.pending = slices.DeleteFunc(r.pending, func(p pendingRequest) bool {
		last := r.state.Last[p.Client]
		if last.Number == p.Request.Number {
			out.Send(p.Client, last, r.storage.written)
		}
		return last.Number >= p.Request.Number
	})
}
