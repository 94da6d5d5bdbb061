package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Problem is a lasting fault that a node observes, and that an operator should look into.
type Problem struct {
	Kind   ProblemKind
	Member string   // the address of the other end of a link, or of the node that is slow, lags or is down
	Shard  shard.ID // for ProblemNoQuorum, ProblemFailingCommands, ProblemMissingReplica and ProblemVolumeMissing
	Text   string   // a description for the operator
}

// ProblemKind is the kind of a Problem.
type ProblemKind string

// The kinds of problem. A member from which nothing arrives by any route is down, which is not a problem of a link.
const (
	ProblemOneWayLink       ProblemKind = "one-way-link"      // the direct link to a member works in one direction only
	ProblemBrokenLink       ProblemKind = "broken-link"       // it works in neither, but other members relay the messages
	ProblemLossyLink        ProblemKind = "lossy-link"        // it loses or delays heartbeats
	ProblemSlowDisk         ProblemKind = "slow-disk"         // the syncs or reads of this node or of a neighbor are slow
	ProblemNoQuorum         ProblemKind = "no-quorum"         // this node cannot reach a quorum of its shard
	ProblemFailingCommands  ProblemKind = "failing-commands"  // all recent commands for a shard have failed at this node
	ProblemLag              ProblemKind = "lag"               // this node has long been missing writes that another replica has
	ProblemReplicasDiffered ProblemKind = "replicas-differed" // this node has repaired keys that differed from another replica
	ProblemUnreadableKeys   ProblemKind = "unreadable-keys"   // neither this node's disk nor another replica has some cold values

	ProblemRestoreIncomplete  ProblemKind = "restore-incomplete"  // parts of a backup are missing or unreadable, or two backups conflict
	ProblemReplacementBlocked ProblemKind = "replacement-blocked" // a member that has been down for Config.ReplaceAfter cannot be evicted
	ProblemMissingReplica     ProblemKind = "missing-replica"     // a shard has fewer members than the replica count
	ProblemRemovalBlocked     ProblemKind = "removal-blocked"     // the removal of a member was accepted, but cannot finish

	ProblemVolumeMissing  ProblemKind = "volume-missing"  // this node has no data, and may neither replace a member nor bootstrap a cluster
	ProblemVolumeOutdated ProblemKind = "volume-outdated" // its disk has lost writes, and no sibling is known to have more
	ProblemSecondCluster  ProblemKind = "second-cluster"  // it has taken writes in a new cluster, although it belongs to another
)

// problemTracker finds problems, and warns once they have lasted for a while.
type problemTracker struct {
	*placement
	lag      *lagTracker
	replacer *memberReplacer
	verifier *replicaVerifier
	imports  *backupImporter
	logs     *shardlog.Logs
	values   *loader.Loader

	open    []openProblem
	spare   []openProblem // reused by look
	failing []failingShard
}

// openProblem is a problem that was present at the last look.
type openProblem struct {
	problemSubject
	kind      ProblemKind   // may change while the subject stays the same
	describe  func() string // returns its text; most problems end before that is needed
	confirmAt time.Duration
	warned    []ProblemKind // empty until it is confirmed
}

// problemSubject is the link, disk or shard that has a problem.
type problemSubject struct {
	what   string // such as "the disk of "
	member string
	shard  shard.ID
}

func (s problemSubject) String() string {
	if s.shard == 0 {
		return s.what + s.member
	}
	return s.what + s.shard.String()
}

// failingShard describes the commands for a shard that have failed since the last one succeeded.
type failingShard struct {
	id          shard.ID
	count       int
	first, last time.Duration
}

// noteCommand records the result of a command for a shard.
func (t *problemTracker) noteCommand(id shard.ID, status Status) {
	at := slices.IndexFunc(t.failing, func(f failingShard) bool { return f.id == id })
	switch {
	case status == wire.StatusNoMajority || status == wire.StatusUnknown || status == wire.StatusShardDown:
		if at < 0 {
			at, t.failing = len(t.failing), append(t.failing, failingShard{id: id, first: t.mono})
		}
		t.failing[at].count, t.failing[at].last = t.failing[at].count+1, t.mono
	case at >= 0 && status.RevealsState():
		t.failing = slices.Delete(t.failing, at, at+1)
	}
}

// look compares the current problems with those of the last heartbeat interval.
func (t *problemTracker) look() {
	before := t.open
	t.open, t.spare = t.spare[:0], before
	t.findProblemsOfMembers()
	t.findProblemsOfShards()
	t.findIncompleteRestores()
	t.findUnreadableImports()
	t.findProblemsOfReplacements()
	t.findRepairs()
	t.findUnreadableKeys()
	if t.lag.lasting {
		t.add(problemSubject{what: "the lag of ", member: t.config.Address}, ProblemLag, 0, t.lag.describe())
	}
	for i := range t.open {
		p := &t.open[i]
		for j := range before {
			if b := &before[j]; b.problemSubject == p.problemSubject {
				p.confirmAt = b.confirmAt
				p.warned = b.warned
				b.warned = nil
				break
			}
		}
		isNews := len(p.warned) == 0 || p.kind != ProblemLossyLink && !slices.Contains(p.warned, p.kind)
		if isNews && t.mono >= p.confirmAt {
			p.warned = append(p.warned, p.kind)
			t.out.Warnings = append(t.out.Warnings, p.describe())
		}
	}
	for i := range before {
		if len(before[i].warned) > 0 {
			t.log("the problem with %s is no longer observed", before[i].problemSubject)
		}
	}
}

func (t *problemTracker) add(subject problemSubject, kind ProblemKind, patience time.Duration, describe func() string) {
	t.open = append(t.open, openProblem{problemSubject: subject, kind: kind, describe: describe, confirmAt: t.mono + patience})
}

func (t *problemTracker) findProblemsOfMembers() {
	for member := range t.configuration.Members {
		if t.monitor.HasSlowDisk(member) {
			address := t.addressOf(member)
			latency := t.monitor.Report(member).SyncLatency
			t.add(problemSubject{what: "the disk of ", member: address}, ProblemSlowDisk, t.config.HeartbeatInterval, func() string {
				operations := "syncs"
				if t.values.IsActive() {
					operations = "syncs or reads"
				}
				return fmt.Sprintf("the disk of %s is slow: its %s take %v or more", address, operations, latency)
			})
		}
		if in, out := t.monitor.Link(member); max(in, out) != wire.LinkGood && t.monitor.IsInContact(member) {
			t.addBadLink(member, in, out)
		}
	}
}

// addBadLink adds the problem of the direct link to a member.
func (t *problemTracker) addBadLink(member int, in, out wire.LinkQuality) {
	kind, format := ProblemLossyLink, "heartbeats from %s to %s are lost or late: the link is lossy, or the sender stalls"
	switch {
	case min(in, out) == wire.LinkSilent:
		kind, format = ProblemBrokenLink, "the link between %s and %s is down"
	case max(in, out) == wire.LinkSilent:
		kind, format = ProblemOneWayLink, "the link from %s to %s is down, although the opposite direction works"
	}
	c, route := t.configuration, t.routeTo(member)
	t.add(problemSubject{what: "the link with ", member: t.addressOf(member)}, kind, t.config.SuspectAfter, func() string {
		from, to := t.config.Address, c.Members[member].Address
		if in > out {
			from, to = to, from
		}
		return fmt.Sprintf(format, from, to) + describeRoute(c, route)
	})
}

func describeRoute(c *view.Configuration, route *wire.Route) string {
	if route == nil {
		return ""
	}
	var relays []string
	for _, id := range route.Via {
		relays = append(relays, c.Members[c.MemberOf(id)].Address)
	}
	return "; messages are relayed by " + strings.Join(relays, " and ")
}

func (t *problemTracker) findProblemsOfShards() {
	if p, ok := t.awaitedVolume(); ok {
		t.add(problemSubject{what: "the volumes of shard ", shard: p.Shard}, p.Kind, 0, func() string { return p.Text })
	}
	if l := t.logs.Open(); l != nil && !t.logs.IsQuorumAvailable(l.ShardLog) {
		id := l.Shard
		unavailable := t.unavailableVoters(l.ShardLog)
		t.add(problemSubject{what: "the quorum of shard ", shard: id}, ProblemNoQuorum, t.config.HeartbeatInterval, func() string {
			return fmt.Sprintf("%s has no quorum of shard %s, and serves only plain requests for it; unavailable: %s",
				t.config.Address, id, unavailable)
		})
	}
	t.failing = slices.DeleteFunc(t.failing, func(f failingShard) bool { return t.mono-f.last > 2*t.config.ForwardTimeout })
	for _, f := range t.failing {
		if span := f.last - f.first; span >= t.config.SuspectAfter {
			t.add(problemSubject{what: "the commands of shard ", shard: f.id}, ProblemFailingCommands, 0, func() string {
				return fmt.Sprintf("the last %d commands for shard %s have failed at %s, over %v",
					f.count, f.id, t.config.Address, span.Round(time.Second))
			})
		}
	}
}

// findIncompleteRestores adds ProblemRestoreIncomplete if the configuration has it.
func (t *problemTracker) findIncompleteRestores() {
	c := t.configuration
	ids := c.IncompleteRestores()
	if len(ids) == 0 {
		return
	}
	format, patience := restoreIntoRunningCluster, time.Duration(0)
	if c.AwaitsRestore() {
		format, patience = restoreIntoNewCluster, t.config.SuspectAfter // the initial members report one after another
	}
	if c.HasLostImports() {
		format = restoreWithLostImports
	}
	t.add(problemSubject{what: "the restore"}, ProblemRestoreIncomplete, patience, func() string {
		return fmt.Sprintf(format, c.DescribeIncompleteRestores(), strings.Join(ids, ","))
	})
}

func (t *problemTracker) findUnreadableImports() {
	text := t.imports.describeUnreadable()
	if text != "" {
		t.add(problemSubject{what: "the backup at ", member: t.config.Address}, ProblemRestoreIncomplete, 0, func() string { return text })
	}
}

const (
	restoreIntoNewCluster = "the cluster serves no keys, because its restore is incomplete: %s. For one node at a time that has a wrong part " +
		"or none: stop it, empty its data directory, run kvnode restore there with a missing part, and start it again. " +
		"To serve the data as it is, restart any node with ACCEPT_PARTIAL_RESTORE=%s"
	restoreWithLostImports = "the cluster serves no keys, because its restore is incomplete: %s. Stop all nodes, empty their data " +
		"directories, and restore again. To serve the data as it is, restart any node with ACCEPT_PARTIAL_RESTORE=%s"
	restoreIntoRunningCluster = "a restore is incomplete: %s. Run kvnode restore for each missing part, and let a new node join from that " +
		"directory. To do without them, restart any node with ACCEPT_PARTIAL_RESTORE=%s"
)

// findProblemsOfReplacements adds the planner's obstacles, at the leader of the configuration log, and a
// Config.ReplaceAfter that has no effect.
func (t *problemTracker) findProblemsOfReplacements() {
	r := t.replacer
	patience := t.config.SuspectAfter + t.config.HeartbeatInterval // longer than a poll
	if t.config.ReplaceAfter > 0 && t.config.ReplicaCount == 0 && !r.isEnabled() {
		t.add(problemSubject{what: "the settings of ", member: t.config.Address}, ProblemReplacementBlocked, patience, func() string {
			return t.config.Address + " has --replace-after, but the cluster has no replica count; set one with kvnode shard replicas"
		})
	}
	if !r.isInCharge() {
		return
	}
	for _, o := range r.plan(r.overdue()).Obstacles {
		subject := problemSubject{member: o.Member, shard: o.Shard}
		switch o.Kind {
		case view.ShortShard:
			subject.what = "the missing replica of shard "
		case view.BlockedEviction:
			subject.what = "the replacement of "
		case view.BlockedRemoval:
			subject.what = "the removal of "
			if t.configuration.Members[t.configuration.MemberAt(o.Member)].Draining {
				o.Text += ". To cancel the removal, use kvnode member add"
			}
		}
		t.add(subject, ProblemKind(o.Kind), patience, func() string { return o.Text })
	}
}

// findUnreadableKeys adds the problem of values that no source has delivered. Its text names no key, because clients
// that may not read the key can see it.
func (t *problemTracker) findUnreadableKeys() {
	count := t.values.UnreadableCount()
	if count == 0 {
		return
	}
	t.add(problemSubject{what: "the values of ", member: t.config.Address}, ProblemUnreadableKeys, 0, func() string {
		return fmt.Sprintf("%s cannot read %s from its disk or from another replica; start the replicas that are down, "+
			"or else overwrite or delete the keys, which its log names",
			t.config.Address, formatCount(count, "value"))
	})
}

// findRepairs adds the problem of recent repairs.
func (t *problemTracker) findRepairs() {
	count := t.verifier.unreviewed
	if count == 0 || t.mono-t.verifier.repairedAt >= repairReportedFor {
		return
	}
	t.add(problemSubject{what: "the data of ", member: t.config.Address}, ProblemReplicasDiffered, 0, func() string {
		return fmt.Sprintf("%s differed from another replica, and has repaired %s: a disk of its shard has lost data or was rolled back; run kvnode verify",
			t.config.Address, formatCount(int(count), "key"))
	})
}
