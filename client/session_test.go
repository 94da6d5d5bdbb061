package client_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/token"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// tokenIssuer creates and merges the tokens of one cluster, with the code that nodes use.
type tokenIssuer struct{ token.Codec }

func newTokenIssuer(cluster token.ClusterID) tokenIssuer {
	return tokenIssuer{token.NewCodec(cluster, token.Secret{1})}
}

func (m tokenIssuer) token(c causal.Context) string {
	text, _ := m.Append(nil, nil, c)
	return string(text)
}

// union merges the tokens that belong to the cluster into one.
func (m tokenIssuer) union(tokens ...string) string {
	var all causal.Context
	for _, text := range strings.Split(strings.Join(tokens, ","), ",") {
		_, _, _ = m.Merge(&all, text, nil, nil) // fails for a token of another cluster
	}
	return m.token(all)
}

// write returns the token of the nth of many concurrent writes, in a cluster whose replicas have all been read before.
func (m tokenIssuer) write(n, replicas int) string {
	c := causal.Context{Epoch: 1, Clock: hlc.Time(1<<60 + n)}
	for replica := range replicas {
		c.Vector = c.Vector.Raise(causal.Dot{Replica: causal.ReplicaID(replica + 1), Seq: 1000})
	}
	c.Vector[n%replicas].Seq += uint64(n + 1)
	return m.token(c)
}

// TestStateWithLineEnding continues a session whose state was saved as a line of a file.
func TestStateWithLineEnding(t *testing.T) {
	state := newTokenIssuer(1).write(0, 3)
	if got := client.SessionState(client.WithSession(t.Context(), state+"\r\n")); got != state {
		t.Errorf("the session is %q, want %q", got, state)
	}
}

// TestPruning checks that a session preserves the union of each cluster's tokens and keeps no redundant token.
func TestPruning(t *testing.T) {
	const opaque = "a-token-in-another-format"
	stores := []tokenIssuer{newTokenIssuer(1), newTokenIssuer(2)}
	rapid.Check(t, func(t *rapid.T) {
		tokens := []string{opaque}
		for range rapid.IntRange(0, 30).Draw(t, "tokens") {
			c := causal.Context{Epoch: rapid.Uint64Range(1, 3).Draw(t, "epoch"), Clock: hlc.Time(1<<60 + rapid.Uint64Range(0, 3).Draw(t, "clock"))}
			for _, replica := range []causal.ReplicaID{1, 2, 3, 300} {
				c.Vector = c.Vector.Raise(causal.Dot{Replica: replica, Seq: 50 * rapid.Uint64Range(0, 4).Draw(t, "seq")})
			}
			tokens = append(tokens, rapid.SampledFrom(stores).Draw(t, "store").token(c))
		}
		unions := func(tokens []string) [2]string {
			return [2]string{stores[0].union(tokens...), stores[1].union(tokens...)}
		}
		kept := strings.Split(client.SessionState(client.WithSession(context.Background(), tokens...)), ",")
		if unions(kept) != unions(tokens) || kept[0] != opaque {
			t.Fatalf("%q does not cover %q", kept, tokens)
		}
		for i := 1; i < len(kept); i++ {
			if unions(slices.Delete(slices.Clone(kept), i, i+1)) == unions(tokens) {
				t.Fatalf("token %d of %q is redundant", i, kept)
			}
		}
	})
}

// TestTransportBurst makes 1,000 concurrent calls to a service that writes. The next call must carry a short header that covers them all.
// With 100 replicas pruning is not enough, and the store that the session used last has to merge the tokens.
func TestTransportBurst(t *testing.T) { synctest.Test(t, testTransportBurst) } // the merge has a timeout

func testTransportBurst(t *testing.T) {
	const calls = 1000
	for _, replicas := range []int{6, 100} {
		m := newTokenIssuer(1)
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: handlerTransport(func(r *http.Request) (int, string) {
			return 200, fmt.Sprintf(`{"committed":true,"causal-metadata":%q}`, m.union(m.write(0, replicas), r.Header.Get("X-Causal-Metadata")))
		})})
		ctx := client.WithSession(t.Context())
		if _, err := store.Get(ctx, "x", nil); err != nil {
			t.Fatal(err)
		}
		call := func(service roundTripper) {
			response, err := client.Transport{Base: service}.RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
			if err != nil {
				t.Error(err)
				return
			}
			response.Body.Close()
		}
		written := make([]string, calls)
		var arrived, done sync.WaitGroup
		arrived.Add(calls)
		for n := range calls {
			written[n] = m.write(n, replicas)
			done.Go(func() {
				call(func(*http.Request) string {
					arrived.Done()
					arrived.Wait()
					return written[n]
				})
			})
		}
		done.Wait()
		call(func(r *http.Request) string {
			if sent := r.Header.Get("X-Causal-Metadata"); len(sent) > 4096 || m.union(sent) != m.union(written...) {
				t.Errorf("%d replicas: the header has %d bytes and covers %s, want at most 4096 and %s", replicas, len(sent), m.union(sent), m.union(written...))
			}
			return ""
		})
	}
}

// roundTripper is a service that returns the tokens of its response.
type roundTripper func(*http.Request) string

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"X-Causal-Metadata": {f(r)}}, Body: http.NoBody}, nil
}

// TestFirstCallWithForeignToken starts a new client with tokens of three clusters. The only request that the cluster
// accepts must carry the session's token.
func TestFirstCallWithForeignToken(t *testing.T) {
	own := newTokenIssuer(1).write(0, 1)
	for name, call := range map[string]func(context.Context, *client.Store) error{
		"write": func(ctx context.Context, s *client.Store) error { return s.Put(ctx, "x", 1) },
		"read":  func(ctx context.Context, s *client.Store) error { _, err := s.Get(ctx, "x", nil); return err },
	} {
		accepted := make(chan string, 10)
		store := open(t, client.Config{Nodes: []string{"a"}, Transport: handlerTransport(func(r *http.Request) (int, string) {
			sent := r.Header.Get("X-Causal-Metadata")
			if sent != "" && sent != own {
				return 400, strings.TrimPrefix(foreignToken, "400 ")
			}
			if r.URL.Path == "/key-value-store/x" {
				accepted <- sent
			}
			return 200, fmt.Sprintf(`{"committed":true,"causal-metadata":%q}`, own)
		})})
		if err := call(client.WithSession(t.Context(), newTokenIssuer(2).write(0, 1), own, newTokenIssuer(3).write(0, 1)), store); err != nil {
			t.Fatal(err)
		}
		if sent := <-accepted; sent != own {
			t.Errorf("the %s carried %q, want %q", name, sent, own)
		}
	}
}

// BenchmarkImport imports an unpruned session of 10,000 concurrent writes.
func BenchmarkImport(b *testing.B) {
	m, tokens := newTokenIssuer(1), make([]string, 10000)
	for n := range tokens {
		tokens[n] = m.write(n, 6)
	}
	saved := strings.Join(tokens, ",")
	for b.Loop() {
		client.WithSession(b.Context(), saved)
	}
}
