package harness

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
)

// AdminRules check that admin requests are linearizable. The configuration log is their order, and a response names
// the entry that decided its request, so no search is needed: each decision must be valid where it stands in the log,
// and the responses must match the decisions.
const AdminRules RuleGroup = "configuration/admin"

// ConfigurationRules check that only one cluster bootstraps, and that all members agree on its configuration.
const ConfigurationRules RuleGroup = "configuration"

// DurabilityRules check that a crash loses no state that a client or another node has seen.
const DurabilityRules RuleGroup = "durability"

// MembersRules check that nodes join, lose their disks and leave correctly, and that no write is discarded while a
// member still has it.
const MembersRules RuleGroup = "members"

// MessagesRules check that messages are truthful and limited in rate, and that only the intended incarnation acts on
// them.
const MessagesRules RuleGroup = "messages"

// OwnersRules check that slots move with all of their writes, and that no more slots move than necessary.
const OwnersRules RuleGroup = "owners"

// ReplicationRules check that every write has a unique dot and reaches all replicas, and that a node has the writes
// that its applied vector covers. Vectors are compared slot by slot, because a node may give up slots and forget
// retired replica ids.
const ReplicationRules RuleGroup = "replication"

// StopsRules check that a rolling restart, which waits for each node to be ready, loses no write and fails no plain
// request, even if it replaces all disks. Most of them apply only while the run is orderly; see rolling_restart.go.
const StopsRules RuleGroup = "stops"

// ConditionsRules check that the conditional writes of a key are linearizable.
const ConditionsRules RuleGroup = "conditions"

// ExpiryRules check that a key exists until it expires, even if one clock is wrong, and that a tombstone is collected
// only when no older write can reappear.
const ExpiryRules RuleGroup = "expiry"

// ListingsRules check a page as a read of every key in its range. A watcher's copy of the data is checked like a page
// with all keys.
const ListingsRules RuleGroup = "listings"

// QueriesRules check that a node's responses to cluster queries match its configuration, even during faults, and that
// it rejects tokens that the cluster did not issue.
const QueriesRules RuleGroup = "questions"

// RequestsRules check that each request gets one timely response at any node, and that a forwarded write executes once.
const RequestsRules RuleGroup = "requests"

// SessionsRules check that a session never reads older data than it has seen, and that responses and tokens are
// correct.
const SessionsRules RuleGroup = "sessions"

// BackupsRules check that a restore imports every key of a backup, unless the cluster has a newer write of that key.
const BackupsRules RuleGroup = "backups"

// groupOrder lists all groups in the order in which their rules are checked.
var groupOrder = []RuleGroup{
	BackupsRules, ConditionsRules, ConfigurationRules, AdminRules, DurabilityRules, ExpiryRules,
	ListingsRules, MembersRules, MessagesRules, OwnersRules, QueriesRules, ReplicationRules, RequestsRules, SessionsRules,
	StopsRules,
}

// lastRules names the rules that are checked after all groups, as existing capsules expect.
var lastRules = []string{
	"token.of_nobody_has_no_effect", "administration", "linearizability", "audit.key_counts_are_right", protocol.RuleName, "settled.nodes_say_what_is_so",
	"settled.voters_are_complete", "settled.values_are_equal", "recovery.serves",
}

// rank returns the key by which a RuleList is sorted.
func (r *Rule) rank() int {
	if at := slices.Index(lastRules, r.Name); at >= 0 {
		return len(groupOrder) + at
	}
	return slices.Index(groupOrder, r.Group)
}

// RuleList holds rules in the order in which they are checked. A run that violates several rules reports the first, and
// capsules record its name, so the order of existing rules must not change. Within a group, the node rules come first,
// then the write rules, and then those of the workload, each in order of initialization.
type RuleList []*Rule

// Define adds a rule to a group. Its result lets a package-level declaration call it.
func (l *RuleList) Define(group RuleGroup, r Rule) *Rule {
	r.Group = group
	*l = MergeRules(*l, RuleList{&r})
	return &r
}

// MergeRules returns the rules of several lists in the order in which they are checked.
func MergeRules(lists ...RuleList) RuleList {
	all := slices.Concat(lists...)
	slices.SortStableFunc(all, func(a, b *Rule) int { return cmp.Compare(a.rank(), b.rank()) })
	return all
}
