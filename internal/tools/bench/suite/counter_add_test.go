//go:build !js && !wasip1

package suite

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// TestAdditionsAreExact tests a server that applies its first addition but responds with an error.
func TestAdditionsAreExact(t *testing.T) {
	for name, test := range map[string]struct {
		keepsIDs   bool
		code, want string
	}{
		"honest":            {true, "unknown", ""},
		"forgets the id":    {false, "unknown", "a counter is"},
		"refuses, and adds": {true, "unavailable", "a counter is"},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			n, known := 0, map[string]bool{}
			e, address := serve(t, func(w http.ResponseWriter, r *http.Request) {
				mu.Lock()
				defer mu.Unlock()
				if id := r.Header.Get("Idempotency-Key"); r.Method == http.MethodPost && !known[id] {
					known[id] = test.keepsIDs
					if n++; n == 1 {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
				}
				fmt.Fprintf(w, `{"code":%q,"value":%d}`, test.code, n)
			})
			var counters []counterClient
			for range 4 {
				conn, err := e.connect(address)
				if err != nil {
					t.Fatal(err)
				}
				counters = append(counters, counterAddBench{useIdempotencyKeys: true}.newCounter(conn, "/n"))
			}
			next, err := compareAndSwapBench{clients: 4, keys: 1}.newRoundFunc(counters, func() error { return nil })
			if err != nil {
				t.Fatal(err)
			}
			_, err = next(e.roundTime)
			expect(t, err, test.want)
		})
	}
}

func TestTransfersMustBeMade(t *testing.T) {
	for made, want := range map[int]string{2: "", 1: "the acknowledged transfers should leave", 0: "the acknowledged transfers should leave"} {
		balances := map[string]int{"a": openingBalance, "b": openingBalance}
		var mu sync.Mutex
		e, address := serve(t, func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			var body struct {
				Changes []struct {
					Key string
					Add int
				}
			}
			if json.NewDecoder(r.Body).Decode(&body) == nil {
				for _, change := range body.Changes[:made] {
					balances[change.Key] += change.Add
				}
			}
			fmt.Fprintf(w, `{"entries":[{"key":"a","value":%d},{"key":"b","value":%d}]}`, balances["a"], balances["b"])
		})
		b := transferBench{shards: [2][]*account{{{key: "a"}}, {{key: "b"}}}}
		for _, accounts := range b.shards {
			accounts[0].balance.Store(openingBalance)
		}
		conn, err := e.connect(address)
		if err == nil {
			_, err = b.tryRandomTransfer(newIdempotentWriter(conn))
		}
		if err != nil {
			t.Fatal(err)
		}
		expect(t, b.verifyBalances(&cluster{ctx: e.ctx, Cluster: nodeproc.Cluster{Addresses: []string{address}}}), want)
	}
}
