package checker

import (
	"fmt"
	"io"
	"strings"
)

// Entry is a replica's state for one key: a version and its value, or a tombstone.
type Entry struct {
	Key     string
	Version string
	Value   string
	Stamp   Stamp // zero = unknown
	Deleted bool  // a tombstone; list it or leave it out on all replicas alike

	_ struct{}
}

// Replica is the content of one replica at the end of a run, when no messages are in flight.
type Replica struct {
	Name    string  // of the node, for explanations
	Shard   string  // replicas of the same shard must agree
	Entries []Entry // sorted by key, each key once

	_ struct{}
}

// ReplicaGroup is a group of replicas of one shard that have the same state for a key.
type ReplicaGroup struct {
	Present  bool     // if false, the key is absent and Entry is zero
	Entry    Entry    //
	Replicas []string // names, in the order given
}

// ReplicaDifference is a key for which the replicas of one shard have different states. Holdings groups the replicas by
// their state; it has two or more groups, in the order of their first replica.
type ReplicaDifference struct {
	Shard, Key string
	Holdings   []ReplicaGroup
}

// AgreementResult is the result of CheckAgreement. The zero value is undecided.
type AgreementResult struct {
	Status      Status
	Reason      string              // why it is Undecided
	Differences []ReplicaDifference // shard by shard in the order given, then by key

	_ struct{}
}

// OK reports whether the replicas agree. It is false for an undecided result.
func (a AgreementResult) OK() bool { return a.Status == Holds }

// CheckAgreement checks that the replicas of each shard hold the same keys, versions, stamps and values, as they must
// once no messages are in flight. The error wraps ErrMalformed.
func CheckAgreement(replicas []Replica) (AgreementResult, error) {
	if len(replicas) == 0 {
		return AgreementResult{Reason: "there are no replicas to compare; list the contents of all replicas"}, nil
	}
	for _, r := range replicas {
		for i := 1; i < len(r.Entries); i++ {
			if r.Entries[i-1].Key >= r.Entries[i].Key {
				return AgreementResult{Reason: "the contents are malformed"}, fmt.Errorf(
					"%w: replica %s: key %q follows %q; sort the entries by key and list each key once",
					ErrMalformed, r.Name, r.Entries[i].Key, r.Entries[i-1].Key)
			}
		}
	}
	result := AgreementResult{Status: Holds}
	done := make([]bool, len(replicas))
	for i := range replicas {
		if done[i] {
			continue
		}
		var shard []Replica
		for j := i; j < len(replicas); j++ {
			if replicas[j].Shard == replicas[i].Shard {
				done[j] = true
				shard = append(shard, replicas[j])
			}
		}
		result.Differences = append(result.Differences, findDifferences(shard)...)
	}
	if len(result.Differences) > 0 {
		result.Status = Violated
	}
	return result, nil
}

// findDifferences merges the sorted entries of a shard's replicas and returns the keys on which they differ.
func findDifferences(shard []Replica) []ReplicaDifference {
	var found []ReplicaDifference
	at := make([]int, len(shard))
	for {
		key, some := "", false
		for i, r := range shard {
			if at[i] < len(r.Entries) && (!some || r.Entries[at[i]].Key < key) {
				key, some = r.Entries[at[i]].Key, true
			}
		}
		if !some {
			return found
		}
		first, same := entryForKey(shard[0], at[0], key), true
		for i, r := range shard {
			same = same && equalEntries(first, entryForKey(r, at[i], key))
		}
		if !same {
			found = append(found, ReplicaDifference{Shard: shard[0].Shard, Key: key,
				Holdings: groupReplicasByEntry(shard, at, key)})
		}
		for i, r := range shard {
			if at[i] < len(r.Entries) && r.Entries[at[i]].Key == key {
				at[i]++
			}
		}
	}
}

// entryForKey returns r's entry for key, or nil. All entries before index at have smaller keys.
func entryForKey(r Replica, at int, key string) *Entry {
	if at < len(r.Entries) && r.Entries[at].Key == key {
		return &r.Entries[at]
	}
	return nil
}

// equalEntries reports whether two entries are equal. A nil entry stands for an absent key.
func equalEntries(a, b *Entry) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// groupReplicasByEntry groups the replicas by their state for key.
func groupReplicasByEntry(shard []Replica, at []int, key string) []ReplicaGroup {
	var groups []ReplicaGroup
	for i, r := range shard {
		group, entry := -1, entryForKey(r, at[i], key)
		for g := range groups {
			if groups[g].Present == (entry != nil) && (entry == nil || groups[g].Entry == *entry) {
				group = g
			}
		}
		if group < 0 {
			group = len(groups)
			groups = append(groups, ReplicaGroup{Present: entry != nil})
			if entry != nil {
				groups[group].Entry = *entry
			}
		}
		groups[group].Replicas = append(groups[group].Replicas, r.Name)
	}
	return groups
}

// Explain writes a description of the result: which keys differ, and on which replicas. It returns the writer's
// error, if any.
func (a AgreementResult) Explain(w io.Writer) error {
	var b strings.Builder
	switch a.Status {
	case Holds:
		b.WriteString("the replicas of every shard agree\n")
	case Undecided:
		b.WriteString("agreement of the replicas is undecided: " + a.Reason + "\n")
	case Violated:
		b.WriteString("replicas of one shard differ after quiescence: " + formatCount(len(a.Differences), "key") + "\n\n")
		for i, d := range a.Differences {
			if i == maxShown {
				fmt.Fprintf(&b, "  … and %d more\n", len(a.Differences)-i)
				break
			}
			d.explain(&b)
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (d ReplicaDifference) explain(b *strings.Builder) {
	b.WriteString("  ")
	if d.Shard != "" {
		b.WriteString("shard " + d.Shard + ", ")
	}
	b.WriteString("key " + truncateText(d.Key) + ":\n")
	for _, h := range d.Holdings {
		verb := "hold"
		if len(h.Replicas) == 1 {
			verb = "holds"
		}
		b.WriteString("    " + strings.Join(h.Replicas, ", ") + " " + verb + " " + h.describe() + "\n")
	}
}

func (h ReplicaGroup) describe() string {
	if !h.Present {
		return "nothing"
	}
	text := fmt.Sprintf("%q", truncateText(h.Entry.Value))
	if h.Entry.Deleted {
		text = "a tombstone"
	}
	text += " (version " + truncateText(h.Entry.Version)
	if !h.Entry.Stamp.IsZero() {
		text += ", stamp " + h.Entry.Stamp.String()
	}
	return text + ")"
}
