package sample

import (
	"cmp"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// Probability is a probability in millionths.
type Probability int

// Percent is a Probability of 1%.
const Percent Probability = 10_000

// Options describes the history to generate. If only Operations is set, the history has acknowledged reads and writes,
// and every write has a distinct version.
type Options struct {
	Seed       uint64
	Operations int
	Sessions   int // concurrent sessions; 0 = 10
	Keys       int // 0 = 1,000

	Replicas  int // at most one per session; 0 = 5. With 1 the history is linearizable
	Lag       int // the most operations that pass before a write arrives; 0 = 100
	Partition int // length of a partition in operations; one is active 10% of the time; 0 = 5,000; negative = none

	Writes    Probability // the share of operations that write; 0 = ½
	Deletions Probability // the share of writes that delete, without a version
	Swaps     Probability // the share of the other writes that are swaps; some that stand alone are unmet
	Values    int         // the number of distinct versions to choose from; 0 = all unique

	Transaction int         // the operations of a transaction; 0 = each stands alone
	Timeouts    Probability // the share of indeterminate transactions; a new session replaces the client
	Tokens      Probability // the share of transactions that get a token, and of those that use the latest

	// Lists makes all keys lists. An append requires its replica to have the previous append, so it fails if a network
	// partition prevents that.
	Lists      bool
	ListLength int // a new key replaces a list of so many elements; 0 = 32

	_ struct{}
}

func (o Options) withDefaults() Options {
	o.Sessions = cmp.Or(o.Sessions, 10)
	o.Keys = cmp.Or(o.Keys, 1000)
	o.Replicas = min(cmp.Or(o.Replicas, 5), o.Sessions)
	o.Lag = cmp.Or(o.Lag, 100)
	o.Partition = cmp.Or(o.Partition, 5000)
	o.Writes = cmp.Or(o.Writes, 50*Percent)
	o.ListLength = cmp.Or(o.ListLength, 32)
	return o
}

// Operations yields the history in the order in which the store ran it. Each read follows the write
// that it returned, and the operations of a transaction follow each other.
func Operations(o Options) iter.Seq[checker.Operation] {
	return func(yield func(checker.Operation) bool) {
		c := newWorkloadGenerator(o.withDefaults())
		for left := o.Operations; left > 0; {
			t := c.runTransaction(min(max(o.Transaction, 1), left))
			for _, op := range t {
				if !yield(op) {
					return
				}
			}
			left -= len(t)
		}
	}
}

// History returns all operations that Operations yields, as a history.
func History(o Options) checker.History {
	return checker.History{Operations: slices.AppendSeq(make([]checker.Operation, 0, o.Operations), Operations(o))}
}
