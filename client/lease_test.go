package client_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

func TestLease(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.Start(t, 4, 2).Client(), t.Context()
	wantNotMet(t, errOf(store.Acquire(ctx, "taken", "ada", time.Hour, client.Check("job", client.IfExists()))), "job")
	wantErr(t, store.Put(ctx, "job", 1), nil)
	first, err := store.TryAcquire(ctx, "taken", "<ada>", time.Hour, client.Check("job", client.IfExists()))
	wantErr(t, err, nil)
	wantNotMet(t, errOf(store.TryAcquire(ctx, "taken", "bo", time.Hour)), "taken")

	count := func(n int, _ bool) (int, error) { return n + 1, nil }
	wantErr(t, store.Put(ctx, "put", 1, client.Holding(first)), nil)
	wantErr(t, errOf(client.Update(ctx, store, "put", count, client.Holding(first))), nil)
	if sum, err := store.Add(ctx, "sum", 3, client.Holding(first)); sum != 3 || err != nil {
		t.Errorf("0 + 3 = %d: %v", sum, err)
	}
	wantNotMet(t, store.Put(ctx, "put", 9, client.Holding(first), client.IfAbsent()), "put")
	wantErr(t, first.Context().Err(), nil)

	waiting := make(chan *client.Lease)
	go func() {
		next, err := store.Acquire(ctx, "taken", "bo", time.Hour)
		if err != nil {
			t.Error(err)
		}
		waiting <- next
	}()
	wantErr(t, first.Release(first.Context(), client.Delete("job")), nil)
	wantErr(t, context.Cause(first.Context()), client.ErrLeaseReleased)
	next := <-waiting
	if next.FencingToken() <= first.FencingToken() {
		t.Errorf("number %d follows %d", next.FencingToken(), first.FencingToken())
	}
	wantErr(t, first.Release(ctx), nil)
	wantNotMet(t, first.Release(ctx, client.Delete("put")), "taken")
	wantNotMet(t, store.Put(ctx, "put", 9, client.Holding(first)), "taken")
	wantNotMet(t, errOf(client.Update(ctx, store, "put", count, client.Holding(first))), "taken")

	wantNotMet(t, next.Release(ctx, client.Delete("job", client.IfExists()), client.Delete("put")), "job")
	wantValues(ctx, t, store, map[string]string{"taken": "", "job": "", "put": "2"})
}

// TestLeaseIsRenewed checks that a lease is renewed while its holder is alive, and can be acquired by another client
// afterwards.
func TestLeaseIsRenewed(t *testing.T) {
	t.Parallel()
	store, ctx := storetest.New(t).Client(), t.Context()
	life, die := context.WithCancel(ctx)
	defer die()
	var first *client.Lease
	var taken client.Entry
	poll.Until(t, "a renewal", func() bool {
		if first == nil || first.Context().Err() != nil { // a holder that stalls loses its lease
			var err error
			first, err = store.Acquire(life, "leader", map[string]string{"name": "<ada>"}, 3*time.Second)
			wantErr(t, err, nil)
			taken, _, err = store.GetEntry(ctx, "leader")
			wantErr(t, err, nil)
		}
		now, _, _ := store.GetEntry(ctx, "leader")
		return now.Expires.After(taken.Expires) && now.Tag() == taken.Tag()
	})
	die()
	next, err := store.Acquire(ctx, "leader", "bo", time.Hour)
	wantErr(t, err, nil)
	wantNotMet(t, store.Put(ctx, "x", 1, client.Holding(first)), "leader")

	wantErr(t, errOf(store.Delete(ctx, "leader", client.IfExists())), nil)
	wantNotMet(t, store.Put(ctx, "x", 1, client.Holding(next)), "leader")
	wantErr(t, context.Cause(next.Context()), client.ErrLeaseLost)
}

// TestLeaseEndsInTime delays each response. The ttl of 12 s must count from the start of the last successful request.
func TestLeaseEndsInTime(t *testing.T) {
	for _, test := range []struct {
		name     string
		taking   time.Duration
		renewals int64 // successful renewals, each taking a second
		then     int
		closes   bool
		ends     time.Duration
	}{
		{"never renewed", time.Second, 0, 503, false, 12 * time.Second},
		{"renewed at 4 s and 8 s", time.Second, 2, 503, false, 20 * time.Second},
		{"another one has it at 8 s", time.Second, 1, 412, false, 9 * time.Second},
		{"taken late, and renewed", 13 * time.Second, 1, 503, false, 25 * time.Second},
		{"taken late, and gone", 13 * time.Second, 0, 412, false, 14 * time.Second},
		{"the client is closed", time.Second, 9, 503, true, time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var renewals atomic.Int64
				store := open(t, client.Config{Nodes: []string{"a"}, Transport: handlerTransport(func(r *http.Request) (int, string) {
					switch {
					case r.Method == http.MethodGet:
						return 200, "{}"
					case r.Method == http.MethodPost:
						time.Sleep(test.taking)
						return 201, `{"value":{"number":7,"holder":1}}`
					case renewals.Add(1) <= test.renewals:
						time.Sleep(time.Second)
						return 200, "{}"
					case test.then == 412:
						time.Sleep(time.Second)
						return 412, `{"code":"not-met"}`
					}
					return 503, `{"code":"unavailable"}`
				})})
				begin := time.Now()
				lease, err := store.TryAcquire(t.Context(), "x", 1, 12*time.Second)
				if wantErr(t, err, nil); test.closes {
					store.Close()
				}
				<-lease.Context().Done()
				if wantErr(t, context.Cause(lease.Context()), client.ErrLeaseLost); time.Since(begin) != test.ends {
					t.Errorf("it ends after %v, want %v", time.Since(begin), test.ends)
				}
			})
		})
	}
}

func TestAcquireFailsAtUntrustedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		untrusted := []string{"untrusted"}
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: &writeRecorder{statuses: untrusted, lines: untrusted}})
		_, err := store.Acquire(ctx, "lease", "ada", time.Hour)
		if ctx.Err() != nil || !errors.As(err, new(*tls.CertificateVerificationError)) {
			t.Errorf("got %v, want the certificate error before the context ends", err)
		}
	})
}
