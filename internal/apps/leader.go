package apps

import (
	"context"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// Election chooses one leader at a time. Only the leader writes the journal, even if an earlier one still believes that it leads.
type Election struct {
	Store *client.Store
	Lease time.Duration // for how long nobody leads after a leader has died
}

// Term is a line of the journal: how many decisions a leader has made.
type Term struct {
	Number    int64
	Decisions int
}

// Campaign waits until the candidate leads. It leads until it releases the lease, or the lease's context ends.
func (e Election) Campaign(ctx context.Context, candidate string) (*client.Lease, error) {
	return e.Store.Acquire(ctx, "leader", candidate, e.Lease)
}

// Decide counts a decision in the journal. The error is client.NotMet if the lease has ended.
func (e Election) Decide(ctx context.Context, lease *client.Lease) error {
	_, err := client.Update(ctx, e.Store, "journal", func(terms []Term, _ bool) ([]Term, error) {
		if len(terms) == 0 || terms[len(terms)-1].Number != lease.Number() {
			terms = append(terms, Term{Number: lease.Number()})
		}
		terms[len(terms)-1].Decisions++
		return terms, nil
	}, client.Holding(lease))
	return err
}

// Journal returns the terms in the order in which they were written.
func (e Election) Journal(ctx context.Context) (terms []Term, err error) {
	_, err = e.Store.Get(ctx, "journal", &terms)
	return terms, err
}
