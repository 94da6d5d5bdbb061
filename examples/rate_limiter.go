package examples

import (
	"context"
	"errors"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// RateLimiter admits at most Limit requests of each user per Window, across all processes that share the store. A
// user's window starts with the first request after the previous window has ended.
type RateLimiter struct {
	Store  *client.Store
	Limit  int64
	Window time.Duration // rounded up to whole seconds
}

// Quota is the result of [RateLimiter.Allow].
type Quota struct {
	Allowed   bool
	Remaining int64     // requests left in this window
	Reset     time.Time // the end of this window
}

// Allow counts one request of a user, unless that would exceed the limit. It needs a quorum, so during a network
// partition only the majority side admits requests.
func (l RateLimiter) Allow(ctx context.Context, user string) (Quota, error) {
	key := "requests/" + user
	results, err := l.Store.Write(ctx, client.Add(key, 1, client.AtMost(l.Limit), client.TTL(l.Window)))
	if denied, ok := errors.AsType[*client.Error](err); ok && denied.Code == client.NotMet {
		return Quota{Reset: denied.Expires}, nil
	}
	if err != nil {
		return Quota{}, err
	}
	return Quota{Allowed: true, Remaining: l.Limit - results[key].Count, Reset: results[key].Expires}, nil
}
