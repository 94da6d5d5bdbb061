//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

const transactionsPath = "/key-value-store-keys"

// upgradeLoad runs clients during an upgrade. Plain requests must succeed. Requests that need a quorum may get 503,
// and are retried until they succeed, so that their effects can be counted exactly.
type upgradeLoad struct {
	*mixedCluster
	t       *testing.T
	clients *load.Group
	turn    atomic.Int64 // selects the next node

	pairs                    [6]accountPair
	plain, added, conditions *load.Client
	rounds                   *load.Client // of the default client

	mu      sync.Mutex
	longest time.Duration // of the calls of retry
}

// accountPair is the state of one client that makes transfers.
type accountPair struct {
	keys  [2]string // in shards 1 and 2
	moved *load.Client
}

func newUpgradeLoad(t *testing.T, m *mixedCluster) *upgradeLoad {
	l := &upgradeLoad{mixedCluster: m, t: t, clients: load.For(t)}
	for i := range l.pairs {
		keys := &l.pairs[i].keys
		keys[0], keys[1] = keysIn(t, m.cluster, fmt.Sprint("account-", i, "-"))
		for _, key := range keys {
			m.do(t, 0, "PUT", keysPath+key+"?w=all", `"value":0,`, 200)
		}
	}
	return l
}

// send sends a request to the next node that is not being restarted.
func (l *upgradeLoad) send(method, path, body string, header ...string) (api.Response, error) {
	for {
		i := int(l.turn.Add(1)) % len(l.Addresses)
		if l.restarting[i].TryRLock() {
			defer l.restarting[i].RUnlock()
			return l.try(i, method, path, body, header...)
		}
	}
}

// retry sends a request until it gets a response other than 503, or the test ends.
func (l *upgradeLoad) retry(method, path, body string, header ...string) (a api.Response) {
	ctx, cancel := context.WithTimeout(l.t.Context(), poll.Timeout)
	defer cancel()
	defer l.measure(time.Now())
	_ = poll.Wait(ctx, func() (err error) { // the caller rejects the last response
		if a, err = l.send(method, path, body, header...); a.Status == 503 {
			return errors.New(a.Text)
		}
		return err
	})
	return a
}

// measure records the duration of a request, including its retries.
func (l *upgradeLoad) measure(start time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.longest = max(l.longest, time.Since(start))
}

// repeat starts a client that calls operation until it fails.
func (l *upgradeLoad) repeat(operation func(n int) error) *load.Client {
	return l.clients.Repeat(5*time.Millisecond, operation)
}

// startPlainClient starts a session that writes a key and reads it back, and reads the keys of the transfers.
func (l *upgradeLoad) startPlainClient() {
	session := load.Session{Send: l.send}
	l.plain = l.repeat(func(n int) error {
		if err := session.WriteAndRead(fmt.Sprint("plain-", n%16), n, 200, 201); err != nil {
			return err
		}
		_, err := session.Read(l.pairs[n/2%len(l.pairs)].keys[n%2])
		return err
	})
}

func (l *upgradeLoad) add(n int) api.Response {
	return l.retry("POST", keysPath+"sum", `{"add":1}`, "Idempotency-Key", fmt.Sprint("add-", n))
}

// transfer moves 1 from the first account to the second. The order of the changes alternates.
func (l *upgradeLoad) transfer(p *accountPair, n int) api.Response {
	changes := [2]string{fmt.Sprintf(`{"key":%q,"add":-1}`, p.keys[0]), fmt.Sprintf(`{"key":%q,"add":1}`, p.keys[1])}
	return l.retry("POST", transactionsPath, fmt.Sprintf(`{"changes":[%s,%s]}`, changes[n%2], changes[1-n%2]), "Idempotency-Key", fmt.Sprint("transfer-", n))
}

// startQuorumClients starts the clients for idempotent additions, transfers between shards and conditional writes. It
// returns when all have made progress.
func (l *upgradeLoad) startQuorumClients() {
	want := func(what string, a api.Response, ok bool) error {
		if !ok {
			return fmt.Errorf("%s: %v", what, a)
		}
		return nil
	}
	l.added = l.repeat(func(n int) error {
		a := l.add(n)
		return want("addition", a, a.Members["value"] == float64(n+1))
	})
	for i := range l.pairs {
		p := &l.pairs[i]
		p.moved = l.repeat(func(n int) error {
			a := l.transfer(p, n)
			return want("transfer", a, a.Status == 200)
		})
	}
	l.conditions = l.repeat(func(n int) error {
		key := fmt.Sprint(keysPath, "once-", n)
		if a := l.retry("PUT", key, `{"value":1}`, "If-None-Match", "*", "Idempotency-Key", "first"); a.Status != 201 {
			return want("first conditional write", a, false)
		}
		a := l.retry("PUT", key, `{"value":2}`, "If-None-Match", "*")
		return want("second conditional write", a, a.Status == 412)
	})
	l.awaitQuorumClients()
}

func (l *upgradeLoad) awaitQuorumClients() {
	l.t.Helper()
	l.awaitProgress(l.added, l.conditions)
	for i := range l.pairs {
		l.awaitProgress(l.pairs[i].moved)
	}
}

// awaitProgress waits until each of the clients has completed a few more operations.
func (l *upgradeLoad) awaitProgress(clients ...*load.Client) {
	l.t.Helper()
	load.Await(l.t, 10, clients...)
}

// finish stops the clients, retries their first operations, and checks the sums at every node.
func (l *upgradeLoad) finish() {
	l.t.Helper()
	l.awaitQuorumClients()
	l.clients.Stop()
	for n := range 10 {
		for _, a := range []api.Response{l.add(n), l.transfer(&l.pairs[0], n)} {
			if a.Header.Get("Idempotent-Replayed") != "true" {
				l.t.Errorf("operation %d from before the upgrade was not recognized: %v", n, a)
			}
		}
	}
	sums := map[string]int{"sum": l.added.Completed()}
	for i := range l.pairs {
		p := &l.pairs[i]
		sums[p.keys[0]], sums[p.keys[1]] = -p.moved.Completed(), p.moved.Completed()
	}
	for key, sum := range sums {
		a := l.retry("POST", keysPath+key, `{"add":0}`, "Idempotency-Key", "total") // its token covers all additions
		for i := range l.Addresses {
			if got := l.request(l.t, i, "GET", keysPath+key, "", api.TokenHeader, a.Token()); got.Members["value"] != float64(sum) {
				l.t.Errorf("%s at node %d: %v, want %d", key, i+1, got, sum)
			}
		}
	}
}
