package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// Feature is a property of a history, such as containing transactions. Tests count features to measure their coverage.
type Feature string

// The features.
const (
	Plain             Feature = "plain" // only acknowledged reads and writes of distinct versions, each alone
	Exact             Feature = "exact"
	ReadsOfNothing    Feature = "reads of nothing"
	NamedDeletions    Feature = "deletions with a version"
	NamelessDeletions Feature = "deletions without a version"
	RepeatedVersions  Feature = "repeated versions"
	RepeatedAttempts  Feature = "repeated attempts"
	Choices           Feature = "reads that fit several writes"
	Swaps             Feature = "acknowledged swaps"
	UnknownSwaps      Feature = "unknown swaps"
	UnmetSwaps        Feature = "unmet swaps"
	UnknownOutcomes   Feature = "unknown outcomes"
	UnknownButRead    Feature = "unknown writes that fit a read"
	NamelessButRead   Feature = "writes without a version that fit a read"
	Failures          Feature = "failures"
	Transactions      Feature = "transactions"
	Interleaved       Feature = "interleaved transactions"
	OwnReads          Feature = "reads after a write in one transaction"
	Rewrites          Feature = "two writes of a key in one transaction"
	Tokens            Feature = "tokens that order"
	IdleTokens        Feature = "tokens that say nothing"
	Lists             Feature = "lists"
	ListsAndRegisters Feature = "lists beside other keys"
	ReadsAhead        Feature = "reads before their writes in the slice"
	Times             Feature = "times"
	NoTimes           Feature = "no times"
)

// AllFeatures returns all features.
func AllFeatures() FeatureSet {
	return FeatureSet{
		Plain, Exact, ReadsOfNothing, NamedDeletions, NamelessDeletions, RepeatedVersions, RepeatedAttempts,
		Choices, Swaps, UnknownSwaps, UnmetSwaps, UnknownOutcomes, UnknownButRead, NamelessButRead, Failures,
		Transactions, Interleaved, OwnReads, Rewrites, Tokens, IdleTokens, Lists, ListsAndRegisters,
		ReadsAhead, Times, NoTimes,
	}
}

// FeatureSet is a list of features without duplicates.
type FeatureSet []Feature

// Has reports whether the feature is in the set.
func (s FeatureSet) Has(f Feature) bool { return slices.Contains(s, f) }

func (s *FeatureSet) addIf(f Feature, present bool) {
	if present && !s.Has(f) {
		*s = append(*s, f)
	}
}

// Features returns the features of a history of at most MaxNodes nodes.
func Features(h checker.History) FeatureSet {
	var s FeatureSet
	plain, lists, registers := true, false, false
	for i := range h.Operations {
		op := &h.Operations[i]
		s.addOperationFeatures(op, h.Operations[:i])
		list := op.Kind == checker.Append || op.Kind == checker.ReadList
		lists, registers = lists || list, registers || !list
		plain = plain && op.Kind <= checker.Write && op.Outcome == checker.Acknowledged && op.After == ""
	}
	for _, t := range h.Transactions() {
		s.addIf(Transactions, len(t) > 1)
		s.addIf(Interleaved, t[len(t)-1]-t[0] >= len(t))
	}
	s.addNodeFeatures(newIndexedHistory(h))
	s.addIf(Plain, plain && !s.Has(Transactions) && !s.Has(RepeatedVersions))
	s.addIf(Exact, h.Exact)
	s.addIf(Lists, lists)
	s.addIf(ListsAndRegisters, lists && registers)
	s.addIf(NoTimes, !s.Has(Times))
	return s
}

func (s *FeatureSet) addOperationFeatures(op *checker.Operation, before []checker.Operation) {
	s.addIf(ReadsOfNothing, op.Kind == checker.Read && op.Version == "" && !isIgnoredOperation(op))
	s.addIf(NamedDeletions, op.Kind == checker.Delete && op.Version != "")
	s.addIf(NamelessDeletions, op.Kind == checker.Delete && op.Version == "")
	s.addIf(Swaps, op.Kind == checker.Swap && op.Outcome == checker.Acknowledged)
	s.addIf(UnknownSwaps, op.Kind == checker.Swap && op.Outcome == checker.Indeterminate)
	s.addIf(UnmetSwaps, op.Outcome == checker.Unmet)
	s.addIf(UnknownOutcomes, op.Outcome == checker.Indeterminate)
	s.addIf(Failures, op.Outcome == checker.Failed)
	s.addIf(Times, op.Returned != 0)
	for i := range before {
		other := &before[i]
		if op.Kind.Writes() && other.Kind.Writes() && op.Key == other.Key &&
			op.Version == other.Version && op.Version != "" {
			s.addIf(RepeatedVersions, true)
			s.addIf(RepeatedAttempts, op.Session == other.Session && other.Outcome == checker.Indeterminate)
		}
	}
}

func (s *FeatureSet) addNodeFeatures(h *indexedHistory) {
	for _, n := range h.nodes {
		s.addIf(Tokens, n.tokens != 0)
		for i, op := range n.operations {
			s.addIf(IdleTokens, op.After != "" && n.tokens == 0)
			if len(writesOf(n.operations[:i], op.Key)) > 0 {
				s.addIf(Rewrites, op.Kind.Writes())
				s.addIf(OwnReads, !op.Kind.Writes())
			}
			if op.Kind == checker.Read {
				s.addIf(NamelessButRead,
					h.writers(op.Key, h.matchingWriteFilter(op))&h.writers(op.Key, isUnversioned) != 0)
			}
		}
	}
	for _, r := range h.reads {
		s.addIf(Choices, len(r.fits) > 1)
		for _, w := range r.fits {
			s.addIf(UnknownButRead, singletonSet(w)&^h.acknowledged != 0)
			s.addIf(ReadsAhead, w > r.node)
		}
	}
}
