package checker

import (
	"fmt"
	"slices"
	"strings"
)

// Level is a consistency or isolation level that a history satisfies or violates. The package comment has the
// definitions. The zero value is CausalConvergence.
type Level uint8

// The levels.
const (
	CausalConvergence Level = iota // with transactions: transactional causal consistency
	LevelReadYourWrites
	LevelMonotonicReads
	LevelMonotonicWrites
	LevelWritesFollowReads
	PRAM
	Causal
	CausalMemory
	Linearizable // needs Options.Linearizer
	ReadCommitted
	ReadAtomic
	SnapshotIsolation  // ignores session order
	Serializable       // ignores session order
	StrictSerializable // needs times
	ReadUncommitted    // ignores session order
	RepeatableRead     // Adya's PL-2.99, which equals Serializable because histories have no predicate reads
	StrongSessionSnapshotIsolation
	StrongSessionSerializable
)

// Levels returns all levels. A level comes before those that imply it.
func Levels() []Level {
	return []Level{
		LevelReadYourWrites, LevelMonotonicReads, LevelMonotonicWrites, LevelWritesFollowReads,
		ReadUncommitted, ReadCommitted, ReadAtomic, PRAM, Causal, CausalConvergence, CausalMemory,
		SnapshotIsolation, StrongSessionSnapshotIsolation, RepeatableRead, Serializable, StrongSessionSerializable,
		StrictSerializable, Linearizable,
	}
}

// definition returns the name of the level, and the levels that it implies directly.
func (l Level) definition() (name string, implied []Level) {
	switch l {
	case LevelReadYourWrites:
		return "read your writes", nil
	case LevelMonotonicReads:
		return "monotonic reads", nil
	case LevelMonotonicWrites:
		return "monotonic writes", nil
	case LevelWritesFollowReads:
		return "writes follow reads", nil
	case ReadUncommitted:
		return "read uncommitted", nil
	case ReadCommitted:
		return "read committed", []Level{ReadUncommitted}
	case ReadAtomic:
		return "read atomic", []Level{ReadCommitted}
	case PRAM:
		return "PRAM", nil
	case Causal:
		return "causal", []Level{LevelReadYourWrites, LevelMonotonicWrites, LevelWritesFollowReads}
	case CausalConvergence:
		return "causal convergence", []Level{Causal, LevelMonotonicReads, ReadAtomic}
	case CausalMemory:
		return "causal memory", []Level{Causal, LevelMonotonicReads, PRAM}
	case SnapshotIsolation:
		return "snapshot isolation", []Level{ReadUncommitted}
	case StrongSessionSnapshotIsolation:
		return "strong session snapshot isolation", []Level{SnapshotIsolation, CausalConvergence}
	case RepeatableRead:
		return "repeatable read", []Level{SnapshotIsolation}
	case Serializable:
		return "serializable", []Level{RepeatableRead}
	case StrongSessionSerializable:
		return "strong session serializable", []Level{Serializable, StrongSessionSnapshotIsolation, CausalMemory}
	case StrictSerializable:
		return "strict serializable", []Level{StrongSessionSerializable}
	case Linearizable:
		return "linearizable", []Level{StrictSerializable}
	}
	return "unknown level", nil
}

// String returns the name of the level.
func (l Level) String() string {
	name, _ := l.definition()
	return name
}

// Implies reports whether every history that satisfies l also satisfies other.
func (l Level) Implies(other Level) bool {
	_, implied := l.definition()
	return l == other || slices.ContainsFunc(implied, func(next Level) bool { return next.Implies(other) })
}

// ParseLevel returns the level with the given name. It ignores case and accepts spaces, hyphens or underscores
// between words. It also accepts the abbreviations of the literature, such as CCv.
func ParseLevel(name string) (Level, error) {
	wanted := strings.ToLower(strings.NewReplacer("-", " ", "_", " ").Replace(strings.TrimSpace(name)))
	var names []string
	for _, l := range Levels() {
		if strings.EqualFold(l.String(), wanted) {
			return l, nil
		}
		names = append(names, strings.ToLower(strings.ReplaceAll(l.String(), " ", "-")))
	}
	if l, known := map[string]Level{
		"ryw": LevelReadYourWrites, "mr": LevelMonotonicReads, "mw": LevelMonotonicWrites,
		"wfr": LevelWritesFollowReads, "rc": ReadCommitted, "ra": ReadAtomic, "cc": Causal,
		"ccv": CausalConvergence, "tcc": CausalConvergence, "transactional causal": CausalConvergence,
		"cm": CausalMemory, "si": SnapshotIsolation, "linearizability": Linearizable,
	}[wanted]; known {
		return l, nil
	}
	return 0, fmt.Errorf("unknown level %.40q; the levels are %s", name, strings.Join(names, ", "))
}
