package client

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// longPollHedgeDelay is how long a waiter waits for a node before it also tries the next one. A node holds the request
// for about a second.
const longPollHedgeDelay = 2 * time.Second

// longPollTimeout replaces Config.Patience for a waiter, because that may be too short to reach a second node.
const longPollTimeout = 30 * time.Second

// Acquire is like [Store.TryAcquire], but waits while another client holds the lease or the cluster is unavailable,
// until ctx ends. Waiters get the lease in order of arrival.
func (s *Store) Acquire(ctx context.Context, key string, holder any, ttl time.Duration, parts ...Part) (*Lease, error) {
	if w := newAcquisition(key, holder, ttl, parts); w.err != nil {
		return nil, w.err
	}
	for ticket := ""; ; {
		var l *Lease
		var err error
		if ticket, err = s.awaitTurn(ctx, key, ticket); err == nil {
			l, err = s.TryAcquire(ctx, key, holder, ttl, parts...)
		}
		failed, _ := keyOfFailedCondition(err)
		transient := errors.Is(err, Unavailable) && !isUntrusted(err) ||
			errors.Is(err, Unknown) && len(parts) == 0 // if the lease was acquired after all, TryAcquire releases it
		if failed != key && !transient || ctx.Err() != nil {
			if err != nil && ticket != "" {
				go s.leaveQueue(key, ticket)
			}
			return l, err
		}
		if transient {
			sleepContext(ctx, policy.MinBackoff)
		}
	}
}

// awaitTurn waits until the lease at key is free and the caller is first in line, or until ctx ends. It takes and
// returns the ticket that keeps the caller's place, which is empty at first. It fails only if retrying cannot
// help, and leaves the end of ctx for the acquisition to report.
func (s *Store) awaitTurn(ctx context.Context, key, ticket string) (string, error) {
	for pause := policy.MinBackoff; ctx.Err() == nil; {
		resp, err := s.sendToQueue(ctx, key, "wait", ticket)
		switch {
		case err == nil && resp.Ready:
			return resp.Ticket, nil
		case err == nil && resp.Ticket != "":
			ticket = resp.Ticket
			continue
		case errors.Is(err, Invalid), errors.Is(err, Denied), isUntrusted(err):
			return ticket, err
		}
		sleepContext(ctx, pause/2+rand.N(pause/2))
		pause = min(2*pause, policy.MaxBackoff/2)
	}
	return ticket, nil
}

// leaveQueue lets the next waiter proceed at once.
func (s *Store) leaveQueue(key, ticket string) {
	ctx, cancel := context.WithTimeout(s.ctx, time.Second)
	defer cancel()
	_, _ = s.sendToQueue(ctx, key, "leave", ticket) // a waiter that fails to leave is soon skipped anyway
}

func (s *Store) sendToQueue(ctx context.Context, key, action, ticket string) (*nodeResponse, error) {
	r := newSingleKeyRequest(http.MethodPost, key)
	r.longPoll = true
	r.needsQuorum = true
	r.body, _ = json.Marshal(map[string]string{action: ticket}) // strings always encode
	return s.callWithFailover(withLeaseSession(ctx), r)
}
