package view

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// MaxReplicaCount is the highest value of Configuration.ReplicaCount.
const MaxReplicaCount = 15

// Change is a change that an operator wants to preview or to make.
type Change struct {
	Kind      ChangeKind
	Addresses []string // for RemoveMembers, which skips unknown addresses, and AddMembers
	Shard     shard.ID // for AddMembers; zero adds spares
	Count     int      // for ChangeShardCount and ChangeReplicaCount
	Merge     bool     // for RemoveMembers: reshard to as many shards as the remaining members can fill
	Force     bool     // accept the loss of copies and quorums
}

// ChangeKind is the kind of a Change.
type ChangeKind uint8

// The kinds of change.
const (
	NoChange ChangeKind = iota // its preview shows the pending steps
	RemoveMembers
	AddMembers
	ChangeShardCount
	ChangeReplicaCount
)

// AppendChange appends the encoding of c.
func AppendChange(buf []byte, c Change) []byte {
	buf = codec.AppendUint(buf, uint64(c.Kind))
	buf = codec.AppendStrings(buf, c.Addresses)
	buf = codec.AppendUint(buf, uint64(c.Shard))
	buf = codec.AppendUint(buf, uint64(c.Count))
	buf = codec.AppendBool(buf, c.Merge)
	return codec.AppendBool(buf, c.Force)
}

// ReadChange decodes the output of AppendChange.
func ReadChange(r *codec.Reader) Change {
	return Change{
		Kind:      ChangeKind(r.UintMax(uint64(ChangeReplicaCount))),
		Addresses: r.Strings(),
		Shard:     shard.ID(r.UintMax(math.MaxUint32)),
		Count:     int(r.UintMax(math.MaxInt32)),
		Merge:     r.Bool(),
		Force:     r.Bool(),
	}
}

// Declare is the log entry that gives a cluster its first replica count, from the settings of a member.
type Declare struct{ ReplicaCount int }

func (e Declare) apply(c *pendingConfig) Outcome {
	if c.ReplicaCount != 0 || c.setReplicaCount(e.ReplicaCount) != nil {
		return Outcome{}
	}
	return Outcome{Result: Done}
}

// Reconfigure is the operation that makes a change if Preview accepts it. The configuration at its entry counts, so the
// later of two concurrent requests is judged together with the earlier one. It needs release 0.7.0.
type Reconfigure struct {
	Change Change
	Seen   Observations
}

func (o Reconfigure) execute(c *pendingConfig) Outcome {
	plan, abruptly := observed{&c.Configuration, o.Seen}.judge(o.Change)
	if plan.Result == Done {
		c.begin(o.Change, o.Seen, abruptly)
	}
	return Outcome{Result: plan.Result}
}

// refusal is the reason why a change is declined.
type refusal struct {
	result Result
	text   string
}

func refuse(result Result, format string, args ...any) *refusal {
	return &refusal{result, fmt.Sprintf(format, args...)}
}

// refusalFor returns the refusal in the outcome of an operation on a member, or nil.
func refusalFor(address string, o Outcome) *refusal {
	if o.Result == Done || o.Result == Already {
		return nil
	}
	return refuse(o.Result, "%s: %s", address, o.Result)
}

// begin makes the immediate part of a change, and leaves the rest to the planner. If abruptly is set, members leave
// without draining. After a refusal, c must be discarded.
func (c *pendingConfig) begin(change Change, seen Observations, abruptly bool) *refusal {
	switch change.Kind {
	case RemoveMembers:
		return c.beginRemovals(change, seen, abruptly)
	case AddMembers:
		return c.addMembers(change, seen)
	case ChangeShardCount:
		return c.beginReshard(change.Count, seen)
	case ChangeReplicaCount:
		return c.setReplicaCount(change.Count)
	default:
		return nil
	}
}

func (c *pendingConfig) setReplicaCount(count int) *refusal {
	switch {
	case !c.Enables(release.ReplicaCounts):
		return refuse(Unsafe, "a replica count needs release 0.7.0 on all members; finish the upgrade first")
	case count < 1 || count > MaxReplicaCount:
		return refuse(Unsafe, "the replica count must be from 1 to %d, got %d", MaxReplicaCount, count)
	case count != c.ReplicaCount:
		c.ReplicaCount = count
		c.forgetVacancies()
		c.startEpoch()
	}
	return nil
}

func (c *pendingConfig) addMembers(change Change, seen Observations) *refusal {
	for _, address := range change.Addresses {
		Invite{Address: address}.execute(c)
		if c.Members[c.MemberAt(address)].Leaving {
			return refusalFor(address, Outcome{Result: Leaving})
		}
		if change.Shard == 0 {
			continue
		}
		add := AddMember{Address: address, Shard: change.Shard, Down: seen.Unavailable}
		if refused := refusalFor(address, add.execute(c)); refused != nil {
			return refused
		}
	}
	return nil
}

func (c *pendingConfig) beginRemovals(change Change, seen Observations, abruptly bool) *refusal {
	if change.Merge && c.ReplicaCount == 0 {
		return refuse(Unsafe, "merging shards needs a replica count; set one with kvnode shard replicas")
	}
	for _, address := range change.Addresses {
		i := c.MemberAt(address)
		if i < 0 {
			continue
		}
		switch m := &c.Members[i]; {
		case abruptly, m.Life == 0, change.Force && slices.Contains(seen.Silent, m.Life):
			if refused := refusalFor(address, c.removeMember(i, seen.Silent)); refused != nil {
				return refused
			}
		case !m.Draining && !m.Leaving:
			m.Draining = true
			c.startEpoch()
		}
	}
	if !change.Merge {
		return nil
	}
	count, unfit := observed{&c.Configuration, seen}.fillableShards()
	if count >= cmp.Or(c.Target, c.Layout).Count() {
		return nil
	}
	return c.beginReshard(count, Observations{Unavailable: append(unfit, seen.Unavailable...)})
}

// fillableShards returns the number of shards that the members which stay can fill, but at least 1. It also returns the
// spares that do not count, because they are silent, or in a region that has no replicas.
func (c observed) fillableShards() (count int, unfit []IncarnationID) {
	_, staying := c.reshardCandidates(nil)
	for _, s := range staying {
		isReplicaInRegion := func(m Member) bool { return m.Shard != 0 && m.Location.Region == s.member.Location.Region }
		if s.home == 0 && (c.isSilent(s.member) || !slices.ContainsFunc(c.Members, isReplicaInRegion)) {
			unfit = append(unfit, s.incarnation)
		}
	}
	return max(1, (len(staying)-len(unfit))/c.ReplicaCount), unfit
}

// AvailableAddresses returns the addresses of the members that have joined and are available, for StartReshard.Up.
func (c *Configuration) AvailableAddresses(seen Observations) (addresses []string) {
	cluster := observed{c, seen}
	for i := range c.Members {
		if m := &c.Members[i]; cluster.isUp(m) && !c.IsProxy(i) {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}

func (c *pendingConfig) beginReshard(count int, seen Observations) *refusal {
	reshard := StartReshard{Count: count, Up: c.AvailableAddresses(seen)}
	switch result := reshard.execute(c).Result; {
	case result == Done:
		return nil
	case result == Unsafe:
		return refuse(result, "shard %s has no quorum to hand over its keys; start its members first", c.stuckLog(reshard.Up).Shard)
	case result == TooFew && c.ReplicaCount > 0:
		up, _ := c.reshardCandidates(reshard.Up)
		return refuse(result, "too few members for %s with %s each: %d are up and not being removed; start more nodes, "+
			"or lower the replica count with kvnode shard replicas", counted(count, "shard"), counted(c.ReplicaCount, "replica"), len(up))
	default:
		return refuse(result, "%s", result)
	}
}
