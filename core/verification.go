package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/antientropy"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Verification describes the comparison of this node's data with the other replicas of its shard.
type Verification struct {
	Obstacle   string // why this node cannot compare its data now, or ""
	Siblings   []SiblingVerification
	Passes     uint64   // complete comparisons with a sibling since the process started
	Repaired   uint64   // repairs of keys since the process started, including system keys
	Unreviewed uint64   // those since the last InputVerify
	Keys       []string // the keys of the last 100 repairs, oldest first; "" for a system key
}

// SiblingVerification is the progress of the comparison with one other owner.
type SiblingVerification struct {
	Address string
	Up      bool
	Slots   int // slots in common
	Left    int // those that remain to be compared since the last InputVerify, restart or loss of a member
}

const (
	rememberedRepairs = 100
	repairReportedFor = time.Hour // how long a repair counts as a problem, unless an operator starts a verification
)

// replicaVerifier connects the comparison of replicas (§8) to the node: it sends the requests of package antientropy,
// responds to the siblings' requests, and applies and reports the repairs.
type replicaVerifier struct {
	*replicaState
	collector *tombstoneCollector
	lister    *keyLister
	lag       *lagTracker
	receiver  *transfer.Receiver
	passes    *antientropy.Verifier
	loads     peerLoads // requests whose responses need cold values
	ties      peerLoads // responses with a version that only its value can order

	repaired   uint64
	keys       []string
	unreviewed uint64 // repairs since the last InputVerify
	repairedAt time.Duration
}

func newVerifier(e *nodeEnv) *antientropy.Verifier {
	c := &e.config
	return antientropy.New(antientropy.Config{Period: c.Limits.VerifyPeriod, Keys: c.Limits.Compared, Pause: c.CopyPause, Retry: c.RetryInterval}, e.boot>>1)
}

// beginEpoch starts over with the siblings of the configuration that follows old, or with none if this node is no
// longer a member. The passes are urgent after a restart, and if an incarnation has ended, as after a loss of data.
func (v *replicaVerifier) beginEpoch(old *view.Configuration) {
	var siblings []antientropy.Sibling
	if v.configuration != nil && v.serving != nil {
		for i := range v.sources {
			if slots := v.sources[i].serves.Intersect(&v.serving.Slots); !slots.IsEmpty() {
				siblings = append(siblings, antientropy.Sibling{Member: v.sources[i].member, Slots: slots})
			}
		}
	}
	v.passes.SetSiblings(v.mono, siblings)
	if len(siblings) > 0 && (old == nil || len(old.Ended) != len(v.configuration.Ended)) {
		v.passes.Restart()
	}
}

// startOnRequest handles InputVerify.
func (v *replicaVerifier) startOnRequest() {
	v.unreviewed = 0
	v.passes.Restart()
}

func (v *replicaVerifier) localReplica() *antientropy.Replica {
	return &antientropy.Replica{Store: v.store, Configuration: v.configuration, Watermark: v.collector.watermark}
}

// sendRequests sends the checksums that are due.
func (v *replicaVerifier) sendRequests() {
	if !v.passes.IsDue(v.mono) {
		return
	}
	reachable := func(member int) bool {
		return v.isPeerAvailable(member) && !v.isOutOfSpace() && !v.stopping && !v.isCatchingUpWith(member)
	}
	for _, request := range v.passes.Requests(v.mono, v.localReplica(), reachable) {
		v.sendToMember(request.Member, 0, request.Body)
	}
}

// isCatchingUpWith reports whether a state transfer is running while a member has writes that are missing here, or has
// yet to report its writes. Its responses to checksums would repeat these writes, and take the link from the transfer.
func (v *replicaVerifier) isCatchingUpWith(member int) bool {
	return !v.receiver.IsIdle() && (len(v.peers[member].have) == 0 || v.lag.isAhead(member))
}

// respond handles a sibling's checksums. The response omits the given unreadable keys: they could repair nothing, and must
// not stop the comparison of the others.
func (v *replicaVerifier) respond(from int, epoch uint64, request *wire.Checksums, unreadable ...string) {
	if epoch != v.configuration.Epoch || v.serving == nil || !v.serving.Slots.Contains(&request.Slots) || v.stage.hasEnded() {
		return
	}
	if request.Suspect {
		v.passes.Recheck()
	}
	response := antientropy.Respond(v.store, request, v.config.Limits.Compared, v.config.Limits.PartBytes)
	response.Versions = slices.DeleteFunc(response.Versions, func(version store.Version) bool {
		return version.IsCold() && slices.Contains(unreadable, version.Key)
	})
	retry := func(from int, key string, failed bool) {
		if failed {
			unreadable = append(unreadable, key)
		}
		v.respond(from, epoch, request, unreadable...)
	}
	if !v.loads.awaitsValues(peerRequestID{sender: v.incarnationOf(from), number: request.ID}, response.Versions, retry) {
		v.sendToMember(from, v.latestPosition(), response)
	}
}

// receive handles a sibling's response once the values that it must be compared with are resident.
func (v *replicaVerifier) receive(from int, epoch uint64, response *wire.Mismatches) {
	if epoch != v.configuration.Epoch || v.stage.hasEnded() {
		return
	}
	retry := func(from int, _ string, failed bool) {
		switch {
		case epoch != v.configuration.Epoch || v.isOutOfSpace():
		case failed: // the keys with cold values stay undecided
			v.compare(from, response)
		default:
			v.receive(from, epoch, response)
		}
	}
	id := peerRequestID{sender: v.incarnationOf(from), number: response.ID}
	tied := v.localReplica().NeededValues(response.Versions)
	if !v.ties.awaitsValues(id, tied, retry) {
		v.compare(from, response)
	}
}

// compare repairs the keys that a sibling's response proves wrong.
func (v *replicaVerifier) compare(from int, response *wire.Mismatches) {
	repairs := v.passes.Receive(v.mono, v.localReplica(), from, response)
	if len(repairs) == 0 {
		return
	}
	for _, version := range repairs {
		v.repair(version)
	}
	v.keys = slices.Delete(v.keys, 0, max(0, len(v.keys)-rememberedRepairs))
	v.persistReplicaState()
	v.lister.restartWatchers()
	v.probe(ProbeReplicaRepaired)
	v.log("repaired %s that differed from the copy of %s", formatCount(len(repairs), "key"), v.addressOf(from))
}

func (v *replicaVerifier) repair(version *store.Version) {
	v.clock.Observe(version.ObservedTime())
	v.store.Overwrite(version, uint64(v.markDirty()))
	stored, _ := v.store.Lookup(version.Key)
	v.persistVersion(stored)
	if version.Deleted {
		v.collector.noteTombstone(version)
	}
	name := version.Key
	if shard.IsSystemKey(name) {
		name = ""
	}
	v.keys, v.repaired, v.unreviewed, v.repairedAt = append(v.keys, name), v.repaired+1, v.unreviewed+1, v.mono
}

func (v *replicaVerifier) status() Verification {
	s := Verification{Passes: v.passes.Finished(), Repaired: v.repaired, Unreviewed: v.unreviewed, Keys: slices.Clone(v.keys)}
	switch {
	case v.configuration == nil:
		s.Obstacle = "it belongs to no cluster"
		return s
	case v.serving == nil && v.configuration.Members[v.self].Shard != 0:
		s.Obstacle = "it is still copying its shard"
	case v.diskHangs:
		s.Obstacle = "its disk hangs"
	case v.isOutOfSpace():
		s.Obstacle = "its disk or its memory is full"
	}
	for _, p := range v.passes.Progress() {
		s.Siblings = append(s.Siblings, SiblingVerification{
			Address: v.addressOf(p.Member),
			Up:      v.isPeerAvailable(p.Member),
			Slots:   p.Slots,
			Left:    p.Left,
		})
	}
	return s
}
