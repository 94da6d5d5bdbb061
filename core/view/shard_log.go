package view

import (
	"cmp"
	"slices"
	"sort"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// ShardLog describes the Raft log that orders the conditional writes, idempotent writes and transactions of a shard
// (SPEC §22). Its voters and slots never change. When the shard's owners or slots do, the log is closed and a successor
// is created.
//
// The log makes its writes under a replica id of its own, so it has an Assignment, without an incarnation. The stage is
// Serving or Closed. A closed log becomes Fixed when it reports its Seal. It is Dead once more than half of its voters
// have ended; like a dead replica, it then keeps only the writes that other nodes have applied.
type ShardLog struct {
	Assignment
	Voters []IncarnationID // sorted
	// After is an exclusive lower bound on the log's timestamps: the time of the last entry of an earlier log of its
	// slots. Once the log is sealed, it is the time of its own last entry.
	After hlc.Time
	// Upgraded marks a log that took over from release 0.4.0, where a single owner may hold a conditional write. Its
	// first entry therefore needs the writes of all voters.
	Upgraded bool
}

// Seal is the log entry which reports that a closed shard log has committed its last entry.
type Seal struct {
	Final causal.Dot // the log's replica id, and the id of that entry
	Time  hlc.Time   // the entry's time
}

// Upgrade is the log entry that raises the cluster's minimum release, and creates the shard logs. It is ignored if the
// epoch has changed, since a new member may run an older release, and while data is moving between nodes.
type Upgrade struct {
	Release release.Number
	Epoch   uint64   // in which the proposer saw that all members run Release
	Time    hlc.Time // the next Configuration.UpgradedAt
}

// HasShardLogs reports whether the cluster has shard logs. A cluster from release 0.4.0 has none until its upgrade.
func (c *Configuration) HasShardLogs() bool { return c.Enables(release.ShardLogs) }

// Log returns the shard log with the given replica id, or nil if there is none or it has retired.
func (c *Configuration) Log(id causal.ReplicaID) *ShardLog {
	i, ok := sort.Find(len(c.Logs), func(i int) int { return cmp.Compare(id, c.Logs[i].Replica) })
	if !ok {
		return nil
	}
	return &c.Logs[i]
}

// IsQuorum reports whether the voters of l for which agrees returns true may elect a leader or commit an entry. agrees
// gets an index into l.Voters. A quorum is a majority or, if exactly half of the voters have ended, all the others.
func (c *Configuration) IsQuorum(l *ShardLog, agrees func(voter int) bool) bool {
	count, ended := 0, 0
	for i, voter := range l.Voters {
		if c.HasEnded(voter) {
			ended++
		} else if agrees(i) {
			count++
		}
	}
	return 2*count > len(l.Voters) || count == ended && count+ended == len(l.Voters)
}

// Writers yields the assignment of every unretired replica id, first for nodes and then for shard logs.
func (c *Configuration) Writers(yield func(*Assignment) bool) {
	for i := range c.Assignments {
		if !yield(&c.Assignments[i]) {
			return
		}
	}
	for i := range c.Logs {
		if !yield(&c.Logs[i].Assignment) {
			return
		}
	}
}

func (e Upgrade) apply(c *pendingConfig) Outcome {
	if e.Release <= c.MinRelease || !e.Release.Enables(release.ShardLogs) || e.Epoch != c.Epoch || !c.settled {
		return Outcome{}
	}
	hadLogs := c.HasShardLogs()
	c.MinRelease = e.Release
	c.UpgradedAt = e.Time
	c.startEpoch()
	c.replaceShardLogs()
	for i := range c.Logs {
		c.Logs[i].Upgraded = c.Logs[i].Upgraded || !hadLogs
	}
	return Outcome{Result: Done}
}

func (e Seal) apply(c *pendingConfig) Outcome {
	l := c.Log(e.Final.Replica)
	if l == nil || l.Stage != Closed || l.Fixed || l.Dead || e.Final.Seq == 0 {
		return Outcome{}
	}
	l.Fixed, l.Finals, c.changed = true, []FinalSeqInSlots{{Slots: l.Slots, Seq: e.Final.Seq}}, true
	for i := range c.Logs {
		if later := &c.Logs[i]; later.Replica >= l.Replica && later.Slots.Intersects(&l.Slots) {
			later.After = max(later.After, e.Time)
		}
	}
	return Outcome{Result: Done}
}

// replaceShardLogs closes each log whose voters or slots no longer match its shard, and creates a log for each shard
// that has owners but no open log. It reports whether it changed anything.
func (c *pendingConfig) replaceShardLogs() (changed bool) {
	if !c.HasShardLogs() || !c.startsEpoch { // owners and slots change only with the epoch
		return false
	}
	owners := make([][]IncarnationID, c.Layout.Count()+1) // by shard id
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Serving {
			owners[a.Shard] = append(owners[a.Shard], a.Life)
			slices.Sort(owners[a.Shard])
		}
	}
	for i := range c.Logs {
		switch l := &c.Logs[i]; {
		case l.Stage == Closed:
		case int(l.Shard) < len(owners) && slices.Equal(l.Voters, owners[l.Shard]) && l.Slots == c.Layout.SlotsOf(l.Shard):
			owners[l.Shard] = nil
		default:
			c.closeAssignment(&l.Assignment)
			changed = true
		}
	}
	for id, voters := range owners {
		if voters != nil {
			c.createShardLog(shard.ID(id), voters)
			changed = true
		}
	}
	return changed
}

func (c *pendingConfig) createShardLog(id shard.ID, voters []IncarnationID) {
	l := ShardLog{Voters: voters, Assignment: Assignment{
		Replica: c.NextReplica, Shard: id, Slots: c.Layout.SlotsOf(id), Born: c.nextEpoch, Stage: Serving,
	}}
	for i := range c.Logs {
		if earlier := &c.Logs[i]; earlier.Slots.Intersects(&l.Slots) {
			l.After = max(l.After, earlier.After)
		}
	}
	c.NextReplica++
	c.Logs = append(c.Logs, l)
}

// endLogsWithoutQuorum marks the shard logs as dead that have lost more than half of their voters. That includes a
// sealed log, since the lost voters may have been the only ones with its last entries.
func (c *pendingConfig) endLogsWithoutQuorum() {
	for i := range c.Logs {
		if l := &c.Logs[i]; !l.Dead && !c.IsQuorum(l, func(int) bool { return true }) {
			l.Stage, l.Dead, l.Fixed, l.Finals, l.Round = Closed, true, false, nil, c.nextEpoch
		}
	}
}

func appendShardLog(buf []byte, l *ShardLog) []byte {
	buf = appendIncarnations(appendAssignment(buf, &l.Assignment), l.Voters)
	return codec.AppendBool(codec.AppendUint(buf, uint64(l.After)), l.Upgraded)
}

func readShardLog(r *codec.Reader) ShardLog {
	l := ShardLog{Assignment: readAssignment(r), Voters: readIncarnations(r), After: hlc.Time(r.Uint()), Upgraded: r.Bool()}
	if l.Life != 0 || len(l.Voters) == 0 || l.Shard == 0 || l.Stage != Serving && l.Stage != Closed || l.Fixed && !l.Dead && len(l.Finals) != 1 {
		r.Fail()
	}
	return l
}
