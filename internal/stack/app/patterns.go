package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

// callTimeout limits each call of a pattern. It leaves time to retry a command after a lost response.
const callTimeout = 5 * time.Second

// ledger holds the keys that the patterns have written.
type ledger struct {
	keys atomic.Int64 // how many have been used

	mu       sync.Mutex        // also guards the replies of the patterns
	expected map[string]bounds // by key
}

// pattern is one run of a remote.Pattern: a concurrent use of the client that the oracle cannot follow.
type pattern struct {
	*ledger
	reply remote.Reply
}

// bounds is the range of the values that a number may have. An absent key counts as zero.
type bounds struct{ least, most int }

// runPattern runs the pattern of a call.
func (l *ledger) runPattern(call *remote.Call) *remote.Reply {
	ctx, until := client.WithConsistency(context.Background(), call.Consistency), time.Now().Add(call.Timeout)
	p := &pattern{ledger: l}
	switch call.Pattern {
	case remote.Lock:
		p.lock(ctx, call.Store, until)
	case remote.Queue:
		p.queue(ctx, call.Store, until)
	case remote.Claim:
		p.claim(ctx, call.Store, until)
	case remote.Count:
		p.count(ctx, call.Store, until)
	case remote.Jobs:
		p.jobs(ctx, call.Store, until)
	case remote.FanOut:
		p.fanOut(ctx, call.Store)
	case remote.Audit:
		if err := p.audit(call.Store, until); err != nil {
			p.reply.Code, p.reply.Error = client.Unavailable, err.Error()
		}
	}
	return &p.reply
}

func (p *pattern) newKey(purpose string) string { return fmt.Sprint(purpose, "-", p.keys.Add(1)) }

func (p *pattern) fail(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reply.Violation = cmp.Or(p.reply.Violation, fmt.Sprintf(format, args...))
}

// succeeded counts a successful call, and reports whether it is one. All calls of the patterns are valid.
func (p *pattern) succeeded(err error) bool {
	if errors.Is(err, client.Invalid) || errors.Is(err, client.Denied) {
		p.fail("a valid call has failed: %v", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.reply.Successes++
	}
	return err == nil
}

// record notes the result of a write that adds one to a key, or sets a new key to one.
func (p *pattern) record(key string, err error) {
	succeeded := p.succeeded(err)
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.expected[key]
	if succeeded {
		b.least++
	}
	if succeeded || errors.Is(err, client.Unknown) {
		b.most++
	}
	p.expected[key] = b
}

// newUnreliableClient returns a client whose responses are delayed and lost; see unreliableTransport.
func newUnreliableClient(config remote.Store, maxDelay, outage time.Duration) *client.Store {
	transport := &unreliableTransport{RoundTripper: newLoggingTransport(nil), maxDelay: maxDelay, outage: outage}
	s, err := client.New(client.Config{Nodes: strings.Split(config.Nodes, ","), Transport: transport, Patience: callTimeout})
	must(err)
	return s
}

// concurrently calls f in n goroutines, and waits for them.
func concurrently(n int, f func(i int)) {
	var group sync.WaitGroup
	for i := range n {
		group.Go(func() { f(i) })
	}
	group.Wait()
}

// lock lets two clients compete for a lease, and requires that they never both believe that they hold it. The first has
// a good connection, and releases the lease at once. The second keeps it until it loses it.
func (p *pattern) lock(ctx context.Context, config remote.Store, until time.Time) {
	const ttl = 2 * time.Second
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	key := p.newKey("lock")
	var holder atomic.Pointer[client.Lease]
	concurrently(2, func(i int) {
		maxDelay, outage := time.Millisecond, time.Duration(0)
		if i > 0 {
			maxDelay, outage = ttl/2, ttl
		}
		s := newUnreliableClient(config, maxDelay, outage)
		defer s.Close()
		for ; ctx.Err() == nil; time.Sleep(150 * time.Millisecond) {
			lease, err := s.TryAcquire(client.WithSession(ctx), key, i, ttl)
			if !p.succeeded(err) || lease.Context().Err() != nil {
				continue
			}
			if other := holder.Swap(lease); other != nil && other.Context().Err() == nil {
				p.fail("two clients hold %s, with the fencing tokens %d and %d", key, other.FencingToken(), lease.FencingToken())
			}
			if i > 0 {
				<-lease.Context().Done()
			}
			_ = lease.Release(ctx) // if this fails, the lease expires
		}
	})
}

var errClaimed = errors.New("claimed by another")

// claim lets clients race to create a key each, provided that none of the keys exists. At most one may succeed. Each
// then increments a shared number with Update.
func (p *pattern) claim(ctx context.Context, config remote.Store, until time.Time) {
	s := newUnreliableClient(config, 20*time.Millisecond, 0)
	defer s.Close()
	for attempts := p.newKey("claims"); time.Now().Before(until); {
		keys := []string{p.newKey("claim"), p.newKey("claim"), p.newKey("claim")}
		var winners atomic.Int32
		concurrently(len(keys), func(i int) {
			ctx := client.WithSession(ctx)
			_, err := s.Transact(ctx, keys, func(read map[string]client.Entry) ([]client.Part, error) {
				if len(read) > 0 {
					return nil, errClaimed
				}
				return []client.Part{client.Put(keys[i], 1)}, nil
			})
			if p.record(keys[i], err); err == nil && winners.Add(1) > 1 {
				p.fail("two transactions have found all of %v absent, and have each created one", keys)
			}
			_, err = client.Update(ctx, s, attempts, func(n int, _ bool) (int, error) { return n + 1, nil })
			p.record(attempts, err)
		})
	}
}

// count lets sessions add to their own counters without a pause.
func (p *pattern) count(ctx context.Context, config remote.Store, until time.Time) {
	s := newUnreliableClient(config, time.Millisecond, 0)
	defer s.Close()
	concurrently(6, func(int) {
		ctx, key := client.WithSession(ctx), p.newKey("counter")
		for time.Now().Before(until) {
			_, err := s.Add(ctx, key, 1)
			p.record(key, err)
		}
	})
}

// fanOut lets sessions write several keys at once, which together exceed a replication message. Every node must then
// show these writes to the session. Meanwhile an older key is read, so that responses with other tokens interleave.
func (p *pattern) fanOut(ctx context.Context, config remote.Store) {
	s := newUnreliableClient(config, 20*time.Millisecond, 0)
	defer s.Close()
	transport := newLoggingTransport(nil)
	defer transport.CloseIdleConnections()
	old := p.newKey("item")
	p.record(old, s.Put(client.WithSession(ctx), old, 1))
	for node := range strings.SplitSeq(config.Nodes, ",") {
		go func() {
			for until := time.Now().Add(20 * time.Millisecond); time.Now().Before(until); {
				_, _ = readAt(transport, node, old, "") // only the node's work matters
			}
		}()
	}
	concurrently(4, func(int) {
		ctx, written := client.WithSession(ctx), make([]string, 1+rand.N(4))
		concurrently(len(written), func(i int) {
			key := p.newKey("item")
			err := s.Put(ctx, key, strings.Repeat("x", rand.N(24<<10)))
			if p.record(key, err); err == nil {
				written[i] = key
			}
		})
		written = slices.DeleteFunc(written, func(key string) bool { return key == "" })
		nodes := strings.Split(config.Nodes, ",")
		concurrently(len(nodes)*len(written), func(i int) {
			node, key := nodes[i%len(nodes)], written[i/len(nodes)]
			switch value, err := readAt(transport, node, key, client.SessionState(ctx)); {
			case errors.Is(err, errBadRequest):
				p.fail("%s rejects the tokens of the session that has written %s", node, key)
			case p.succeeded(err) && value == 0:
				p.fail("a session has written %s, but does not find it at %s", key, node)
			}
		})
	})
}

// audit checks the keys that the patterns have written, at every node.
func (p *pattern) audit(config remote.Store, until time.Time) error {
	p.mu.Lock()
	expected := maps.Clone(p.expected)
	p.mu.Unlock()
	transport := newLoggingTransport(nil)
	defer transport.CloseIdleConnections()
	for node := range strings.SplitSeq(config.Nodes, ",") {
		for _, key := range slices.Sorted(maps.Keys(expected)) {
			value, err := readAt(transport, node, key, "")
			if err != nil || time.Now().After(until) {
				return cmp.Or(err, context.DeadlineExceeded)
			}
			if b := expected[key]; value < b.least || value > b.most {
				p.fail("%s is %d at %s, after %d acknowledged writes and %d with an unknown outcome", key, value, node, b.least, b.most-b.least)
			}
		}
	}
	return nil
}

var errBadRequest = errors.New("the node has rejected a read as invalid")

// readAt reads a number at one node, without the client's failover. Any other value counts as one.
func readAt(transport http.RoundTripper, node, key, session string) (int, error) {
	request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+node+"/key-value-store/"+key, nil)
	must(err)
	if session != "" {
		request.Header.Set("X-Causal-Metadata", session)
	}
	response, err := (&http.Client{Transport: transport, Timeout: callTimeout}).Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var body struct{ Value any }
	switch err := json.NewDecoder(response.Body).Decode(&body); {
	case response.StatusCode == http.StatusNotFound:
		return 0, nil
	case response.StatusCode == http.StatusBadRequest:
		return 0, errBadRequest
	case response.StatusCode != http.StatusOK || err != nil:
		return 0, cmp.Or(err, fmt.Errorf("reading %s at %s: status %d", key, node, response.StatusCode))
	}
	if number, ok := body.Value.(float64); ok {
		return int(number), nil
	}
	return 1, nil
}
