package examples

import (
	"context"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// Election elects one leader at a time. Only the current leader can write to a shared journal of decisions, even if an
// earlier leader still believes that it leads.
type Election struct {
	Store *client.Store
	Lease time.Duration // time to live of the leader's lease: how long it takes to replace a dead leader
}

// Term is the journal entry of one leader: the fencing token of its lease, and the number of decisions that it made.
type Term struct {
	Number    int64
	Decisions int
}

// Campaign blocks until the candidate is the leader. It stays the leader until it releases the lease or the lease's
// context is done.
func (e Election) Campaign(ctx context.Context, candidate string) (*client.Lease, error) {
	return e.Store.Acquire(ctx, "leader", candidate, e.Lease)
}

// Decide increments the current leader's count of decisions in the journal. It returns client.NotMet if the lease has
// ended.
func (e Election) Decide(ctx context.Context, lease *client.Lease) error {
	_, err := client.Update(ctx, e.Store, "journal", func(terms []Term, _ bool) ([]Term, error) {
		if len(terms) == 0 || terms[len(terms)-1].Number != lease.FencingToken() {
			terms = append(terms, Term{Number: lease.FencingToken()})
		}
		terms[len(terms)-1].Decisions++
		return terms, nil
	}, client.Holding(lease))
	return err
}

// Journal returns the journal's entries, one per term of a leader, in the order in which they were written.
func (e Election) Journal(ctx context.Context) (terms []Term, err error) {
	_, err = e.Store.Get(ctx, "journal", &terms)
	return terms, err
}
