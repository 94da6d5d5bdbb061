// Package view tracks the members of a cluster and their slots (Configuration), and which members are up (Detector).
//
// An incarnation is a node from an empty disk until it loses its data. Each shard that an incarnation is given is an
// Assignment with a new replica id. The node is first a learner, which copies the shard's data, and then an owner,
// which serves it. When the node gives up the shard, the assignment is closed, and the sequence number of its last
// write becomes its "final". Once all owners have these writes, the replica id retires and leaves all version vectors.
// If an incarnation ends, its assignments are dead, and their finals are determined in a "round" of reports from the
// other replicas.
//
// # Reading order
//
// The labels C1 to C5 refer to the rules in SPEC §10.
//
//	configuration.go           members and shards
//	assignment.go              which incarnation holds which slots, under which replica id
//	bootstrap.go               the first configuration
//	log_entry.go               the log entries that produce later configurations
//	apply_entry.go             the conditions and effects of invite, remove and add-member
//	removal.go                 when a shard log can do without a voter
//	entry_outcome.go           the results of entries
//	join_leave.go              incarnations that join, leave (C5) or are expelled
//	proxy.go                   incarnations that forward requests while the volumes of members are missing
//	interim.go                 the assignments that they get until the minimum release is 0.8.0 (C3b)
//	report_rounds.go           reports of nodes, and the last writes of closed replica ids (C1)
//	last_backup.go             the time of the last verified backup
//	losses.go                  the finals of dead replica ids after their retirement, and slots that had no owner
//	reshard.go                 placing members in a reshard; switching to the new layout (C3); rollback
//	location.go                zones and regions, and spreading each shard over them
//	host.go                    the same for the hosts of a zone
//	promote_retire.go          after every entry: learners become owners (C2), replica ids retire (C4)
//	shard_log.go               the log of each shard: its voters, its seal, and the upgrade that creates it
//	restore.go                 the parts of backups that members import, and whether they are complete
//	restore_messages.go        naming the missing parts
//	restore_encoding.go        the binary encoding of parts
//	awaited_reports.go         the reports that the configuration is waiting for
//	handover.go                when a leaving member may be removed
//	replacement.go             the entry that evicts a dead member
//	vacancies.go               replacements without a replica count, for the stored entries of earlier releases
//	observations.go            a node's knowledge of the members, on which the planner acts
//	planner.go                 the next safe step, or the reasons why there is none
//	planner_replicas.go        its rules for shards with too few or too many members
//	planner_removals.go        its rules for draining members
//	planner_evictions.go       its rules for overdue members
//	change.go                  the changes that operators request
//	preview.go                 running the planner to its end, and refusing unsafe changes
//	preview_progress.go        the progress that a preview assumes
//	failure_detector.go        when a silent member counts as down
//	configuration_encoding.go  the binary encoding of a configuration
//	change_messages.go         log messages about configuration changes
package view

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
)

// Member is a node that belongs to the cluster.
type Member struct {
	Address     string
	Location    Location
	Host        string        // its physical machine, or "" if unknown
	Life        IncarnationID // its incarnation; zero if it is invited but has not joined
	Joined      uint64        // index of the log entry that made it a member
	Leaving     bool          // it will be removed once it has handed over its data and has no vote
	Draining    bool          // it will be Leaving once other members have taken over its replica
	Restoring   bool          // the cluster was created from a snapshot, which this member has yet to import
	Unseated    bool          // it is Leaving, and no longer votes in the log
	Substituted bool          // a spare has joined its shard to take its place
	LastRequest uint64        // number of this incarnation's last administrative request
	LastOutcome Outcome       // outcome of that request

	Replica causal.ReplicaID // its replica id in Shard
	Shard   shard.ID         // zero if unassigned
}

// Retirement records the configuration epoch in which a replica id that makes no more writes was retired. From then on
// all replicas of its slots have its writes, and version vectors omit it.
type Retirement struct {
	Replica causal.ReplicaID
	Epoch   uint64
}

// Configuration describes the members of a cluster and the slots that they own. It is immutable: Apply derives a new
// one from an entry of the configuration log.
type Configuration struct {
	Cluster     token.ClusterID
	Secret      token.Secret
	Index       uint64          // index of the last entry that changed anything; bootstrap is entry 1
	Epoch       uint64          // incremented by each entry that changes members or assignments
	Members     []Member        // sorted by address; see IsProxy
	Ended       []IncarnationID // sorted incarnations of former members, which never return
	Layout      *shard.Layout
	Target      *shard.Layout // the target layout while a reshard is Copying; otherwise nil
	Reshard     Reshard
	Assignments []Assignment       // unretired assignments, sorted by replica id
	Retirements []Retirement       // sorted by replica id
	NextReplica causal.ReplicaID   // the next replica id to assign
	Reports     []ReportedProgress // sorted by the member's incarnation
	Rounds      uint64             // how often the last surviving write of a dead replica id has been determined
	MinRelease  release.Number     // the oldest release that a member may run; zero in a cluster of release 0.4.0
	UpgradedAt  hlc.Time           // when the cluster left release 0.4.0; zero if a later release created it
	Logs        []ShardLog         // unretired shard logs, sorted by replica id
	Evicted     []IncarnationID    // the sorted incarnations of Ended whose nodes rejoin without an invitation
	Vacancies   []Vacancy          // oldest first

	ReplicaCount int // the number of owners that the planner keeps for each shard; zero if there is none

	LastBackup hlc.Time // when the last backup began that was stored and verified; zero if there is none

	restores      []restore // in the order of their first reports
	awaitsRestore bool      // the cluster serves no keys until all restores are complete or accepted

	losses lossHistory

	// Derived from the fields above.
	Tokens token.Codec
	Shards []Shard // in order of id, starting at 1

	first     causal.ReplicaID // lowest unretired replica id
	byReplica []*Assignment    // indexed from first; nil if retired
	settled   bool             // all assignments and logs are Serving
}

// Enables reports whether the cluster may use f. A nil configuration enables nothing.
func (c *Configuration) Enables(f release.Feature) bool { return c != nil && c.MinRelease.Enables(f) }

// AwaitsUpgrade reports whether the cluster comes from a release before 0.7.0, and has yet to commit the entry Upgrade.
// Until then, its log ignores the entries that the earlier release did not know.
func (c *Configuration) AwaitsUpgrade() bool { return !c.Enables(release.AllEntries) }

// maxReplicaTableSize limits the length of Configuration.byReplica. Replica ids beyond it are found by binary search.
const maxReplicaTableSize = 1 << 14

// Shard describes one shard of a configuration.
type Shard struct {
	ID       shard.ID
	Slots    shard.Set
	Members  []int              // its owners and learners, as ascending indexes into Configuration.Members
	Serving  []int              // the owners among Members
	Replicas []causal.ReplicaID // every unretired replica id of a node that was assigned any of its slots
}

// computeDerivedFields computes all derived fields except Tokens, which never changes.
func (c *Configuration) computeDerivedFields() {
	c.buildReplicaTable()
	slots := c.Layout.Shards()
	c.Shards = make([]Shard, len(slots))
	for i := range c.Shards {
		s := &c.Shards[i]
		s.ID = shard.ID(i + 1)
		s.Slots = slots[i]
		for k := range c.Assignments {
			if a := &c.Assignments[k]; a.Slots.Intersects(&s.Slots) {
				s.Replicas = append(s.Replicas, a.Replica)
			}
		}
	}
	for i := range c.Members {
		m := &c.Members[i]
		m.Replica = 0
		m.Shard = 0
		a := c.currentAssignment(m.Life)
		if a == nil {
			continue
		}
		m.Replica = a.Replica
		m.Shard = a.Shard
		s := &c.Shards[a.Shard-1]
		s.Members = append(s.Members, i)
		if a.Stage == Serving {
			s.Serving = append(s.Serving, i)
		}
	}
}

// buildReplicaTable builds the table of assignments by replica id.
func (c *Configuration) buildReplicaTable() {
	c.first, c.byReplica, c.settled = c.NextReplica, nil, true
	for a := range c.Writers {
		c.first = min(c.first, a.Replica)
		c.settled = c.settled && a.Stage == Serving
	}
	c.byReplica = make([]*Assignment, min(c.NextReplica-c.first, maxReplicaTableSize))
	for a := range c.Writers {
		if at := a.Replica - c.first; int64(at) < int64(len(c.byReplica)) {
			c.byReplica[at] = a
		}
	}
}

// currentAssignment returns the shard assignment of a node in the current slot layout, or nil if it has none or is
// giving it up.
func (c *Configuration) currentAssignment(incarnation IncarnationID) *Assignment {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == incarnation && a.Stage <= Serving && !a.Target {
			return a
		}
	}
	return nil
}

// AllReplicasServing reports whether every replica is serving its shard, so that no data is being copied or handed
// over.
func (c *Configuration) AllReplicasServing() bool { return c.settled }

// MemberAt returns the index of the member with the given address, or -1. It never returns a proxy.
func (c *Configuration) MemberAt(address string) int {
	i, ok := c.searchMember(address)
	if !ok {
		return -1
	}
	return i
}

// searchMember returns the index at which address is or would be inserted in Members.
func (c *Configuration) searchMember(address string) (at int, ok bool) {
	return sort.Find(len(c.Members), func(i int) int { return strings.Compare(address, c.Members[i].Address) })
}

// MemberOf returns the index of the member with the given incarnation, or -1. An invited member has no incarnation,
// and is never found.
func (c *Configuration) MemberOf(incarnation IncarnationID) int {
	if incarnation == 0 {
		return -1
	}
	for i := range c.Members {
		if c.Members[i].Life == incarnation {
			return i
		}
	}
	return -1
}

// Shard returns the shard with the given id, or nil.
func (c *Configuration) Shard(id shard.ID) *Shard {
	if id == 0 || int(id) > len(c.Shards) {
		return nil
	}
	return &c.Shards[id-1]
}

// Assignment returns the assignment of a replica id, or nil if the id is unknown or retired. The assignment of a shard
// log has no incarnation.
func (c *Configuration) Assignment(replica causal.ReplicaID) *Assignment {
	if i := uint64(replica) - uint64(c.first); i < uint64(len(c.byReplica)) { // wraps around if replica is below first
		return c.byReplica[i]
	}
	return c.searchAssignment(replica) // beyond the table, or retired
}

// searchAssignment returns the assignment of a replica id by binary search, or nil. Unlike Assignment, it also works in
// a pendingConfig, whose lookup table is out of date.
func (c *Configuration) searchAssignment(replica causal.ReplicaID) *Assignment {
	i, ok := sort.Find(len(c.Assignments), func(i int) int { return cmp.Compare(replica, c.Assignments[i].Replica) })
	if ok {
		return &c.Assignments[i]
	}
	if l := c.Log(replica); l != nil {
		return &l.Assignment
	}
	return nil
}

// AssignmentsOf returns the assignments of an incarnation, sorted by replica id.
func (c *Configuration) AssignmentsOf(incarnation IncarnationID) []*Assignment {
	var own []*Assignment
	for i := range c.Assignments {
		if c.Assignments[i].Life == incarnation {
			own = append(own, &c.Assignments[i])
		}
	}
	return own
}

// slotsWhere returns the slots of all assignments for which matches returns true.
func (c *Configuration) slotsWhere(matches func(*Assignment) bool) (slots shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; matches(a) {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

// Retired reports whether a replica id had retired at the given epoch. Causal contexts of that epoch omit such an id.
func (c *Configuration) Retired(replica causal.ReplicaID, epoch uint64) bool {
	i, ok := slices.BinarySearchFunc(c.Retirements, replica, compareRetirement)
	return ok && c.Retirements[i].Epoch <= epoch
}

// compareRetirement compares the replica id of r with replica, for a binary search.
func compareRetirement(r Retirement, replica causal.ReplicaID) int {
	return cmp.Compare(r.Replica, replica)
}

// RemoveRetiredReplicas removes the replica ids that had retired at epoch from vector, in place, and returns the
// result. The result is the same on all nodes that have reached that epoch.
func (c *Configuration) RemoveRetiredReplicas(vector causal.Vector, epoch uint64) causal.Vector {
	if len(c.Retirements) == 0 {
		return vector
	}
	return slices.DeleteFunc(vector, func(dot causal.Dot) bool { return c.Retired(dot.Replica, epoch) })
}
