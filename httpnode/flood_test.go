package httpnode

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// flood is a set of concurrent clients that send back-to-back requests to one node.
type flood struct {
	t       *testing.T
	node    *Node
	limit   core.Config // of the node's machine
	client  http.Client
	giveUp  context.CancelFunc
	clients sync.WaitGroup

	mu      sync.Mutex
	answers map[string]int // counts by status and, for errors, body
	refused int            // responses that report too many waiting requests
}

// startFlood sends total requests over the given number of connections. request returns the i-th one.
func startFlood(t *testing.T, network *faultnet.Network, node *Node, total, connections int, request func(i int) (method, key, body string)) *flood {
	ctx, giveUp := context.WithCancel(context.Background())
	f := &flood{t: t, node: node, limit: node.config.Machine, giveUp: giveUp, answers: map[string]int{}}
	f.client.Transport = &http.Transport{MaxIdleConnsPerHost: connections, DialContext: network.DialContext}
	t.Cleanup(f.end)
	var next atomic.Int64
	for range connections {
		f.clients.Go(func() {
			for i := next.Add(1) - 1; i < int64(total); i = next.Add(1) - 1 {
				method, key, body := request(int(i))
				f.send(ctx, method, key, body)
			}
		})
	}
	return f
}

// send sends one request. A transport error is acceptable only after the clients have been canceled.
func (f *flood) send(ctx context.Context, method, key, body string) {
	r, err := http.NewRequestWithContext(ctx, method, "http://"+f.node.Address()+keyPathPrefix+key, strings.NewReader(body))
	if err != nil {
		f.t.Error(err)
		return
	}
	w, err := f.client.Do(r)
	if err != nil {
		if ctx.Err() == nil {
			f.t.Error(err)
		}
		f.count("given up", false)
		return
	}
	defer w.Body.Close()
	text, err := io.ReadAll(w.Body)
	if err != nil {
		f.t.Error(err)
	}
	answer := fmt.Sprintf("%s %d", method, w.StatusCode)
	if w.StatusCode >= 500 {
		answer = fmt.Sprintf("%d %s %s", w.StatusCode, w.Header.Get("Retry-After"), text)
	}
	f.count(answer, answer == overloaded(method))
	f.checkBound()
}

// overloaded returns the rejection that SPEC.md documents: status, Retry-After and body.
func overloaded(method string) string {
	return `503 1 {"error":"Too many requests are waiting for their dependencies; try again later","code":"unavailable","message":"Error in ` + method + `"}`
}

func (f *flood) count(answer string, refused bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers[answer]++
	if refused {
		f.refused++
	}
}

// checkBound reports whether the waiting requests are within the limits.
func (f *flood) checkBound() bool {
	s := f.node.engine.snapshotStats()
	if s.Waiting > f.limit.MaxWaiting || s.WaitingBytes > f.limit.MaxWaitingBytes {
		f.t.Errorf("%d requests wait with %d bytes, at most %d may with %d", s.Waiting, s.WaitingBytes, f.limit.MaxWaiting, f.limit.MaxWaitingBytes)
		return false
	}
	return true
}

// until polls for a condition. It fails the test if too many requests are waiting meanwhile.
func (f *flood) until(what string, condition func() bool) {
	f.t.Helper()
	poll.Until(f.t, what, func() bool {
		if !f.checkBound() {
			f.t.FailNow()
		}
		return condition()
	})
}

func (f *flood) untilRefused(count int) {
	f.t.Helper()
	f.until(fmt.Sprintf("%d requests refused", count), func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.refused >= count
	})
}

// end cancels the remaining clients and waits for them to exit.
func (f *flood) end() {
	f.giveUp()
	f.clients.Wait()
	f.client.CloseIdleConnections()
}

// wantAll checks that every request completed: refused of them were rejected, and other accepts the rest.
func (f *flood) wantAll(total, refused int, other func(answer string) bool) {
	f.t.Helper()
	rest, unexpected := 0, 0
	for answer, count := range f.answers {
		if other(answer) {
			rest += count
		} else {
			unexpected += count
		}
	}
	if f.refused != refused || unexpected != refused || rest != total-refused {
		f.t.Errorf("%d requests refused, want %d of %d; %v", f.refused, refused, total, f.answers)
	}
}

// wantNothingLeft waits until nothing of the flood is left in the node.
func (f *flood) wantNothingLeft() {
	f.t.Helper()
	e := f.node.engine
	f.until("nothing waits", func() bool {
		s := e.snapshotStats()
		e.mu.Lock()
		defer e.mu.Unlock()
		return s.Waiting+s.WaitingBytes+s.Parked+s.Outstanding+len(e.calls) == 0
	})
}

// TestFloodOfUncovered floods a node with requests that depend on a write that only its unreachable sibling has. The
// partition heals at the end.
func TestFloodOfUncovered(t *testing.T) {
	const total, valueSize = 800, 16 << 10
	tests := []struct {
		name       string
		machine    core.Config
		writesOnly bool // all of the same size
		holds      int  // requests that can wait
	}{
		{"count", core.Config{MaxWaiting: 60, MaxWaitingBytes: 1 << 20}, false, 60},
		{"bytes", core.Config{MaxWaiting: 1000, MaxWaitingBytes: 512 << 10}, true, 31},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test.machine.DependencyWait, test.machine.RetryInterval = time.Minute, 50*time.Millisecond
				s := startInMemory(t, 2, Config{Machine: test.machine})
				nodes := s.Nodes()
				s.Net.Partition(nodes[0].Address())
				token := tokenOf(t, do(nodes[0].Handler(), "PUT", keyPathPrefix+"known", `{"value":1}`))
				value := strings.Repeat("v", valueSize)
				f := startFlood(t, s.Net, nodes[1], total, test.holds+20, func(i int) (method, key, body string) {
					switch i % 3 * boolToInt(!test.writesOnly) {
					case 1:
						return "GET", "known", `{"causal-metadata":"` + token + `"}`
					case 2:
						return "DELETE", "unknown", `{"causal-metadata":"` + token + `"}`
					default:
						return "PUT", fmt.Sprint("written-", i), `{"value":"` + value + `","causal-metadata":"` + token + `"}`
					}
				})
				f.untilRefused(total / 4)
				early := inUse()
				f.untilRefused(total - test.holds)
				if grown := inUse() - early; grown > 4<<20 {
					t.Errorf("the node grew by %d bytes while it refused requests with %d", grown, total*valueSize)
				}
				if got := nodes[1].engine.snapshotStats(); got.Waiting != test.holds || got.Parked != test.holds {
					t.Errorf("%d requests wait, %d of them for dependencies; want %d", got.Waiting, got.Parked, test.holds)
				}
				wantMetrics(t, nodes[1], fmt.Sprintf("waiting_requests %d", test.holds),
					fmt.Sprintf(`situations_total{name="%s"} %d`, core.ProbeOverloaded, total-test.holds))
				s.Net.Heal()
				f.clients.Wait()
				f.wantAll(total, total-test.holds, func(answer string) bool {
					return answer == "GET 200" || answer == "PUT 201" || answer == "DELETE 404"
				})
				f.wantNothingLeft()
			})
		})
	}
}

// TestFloodOfUnsatisfied is like TestFloodOfUncovered, but the requests time out before the partition heals.
func TestFloodOfUnsatisfied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total = 1000
		s := startInMemory(t, 2, Config{Machine: core.Config{MaxWaiting: 50, MaxWaitingBytes: 1 << 20, DependencyWait: 200 * time.Millisecond}})
		nodes := s.Nodes()
		s.Net.Partition(nodes[0].Address())
		token := tokenOf(t, do(nodes[0].Handler(), "PUT", keyPathPrefix+"known", `{"value":1}`))
		f := startFlood(t, s.Net, nodes[1], total, 80, func(i int) (method, key, body string) {
			if i%2 == 0 {
				return "GET", "known", `{"causal-metadata":"` + token + `"}`
			}
			return "PUT", fmt.Sprint("written-", i), `{"value":1,"causal-metadata":"` + token + `"}`
		})
		f.untilRefused(1)
		f.clients.Wait()
		if f.refused > total-50 {
			t.Errorf("%d requests refused: fewer than 50 waited", f.refused)
		}
		f.wantAll(total, f.refused, func(answer string) bool {
			return strings.HasPrefix(answer, `503 1 {"error":"Causal dependencies not satisfied; try again later",`)
		})
		f.wantNothingLeft()
	})
}

// TestFloodOfForwarded floods a node with requests for a key of an unreachable shard, until the clients disconnect.
func TestFloodOfForwarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total, holds = 1000, 40
		s := startInMemory(t, 4, Config{Machine: core.Config{
			ShardCount: 2, MaxWaiting: holds, MaxWaitingBytes: 1 << 20, ForwardTimeout: time.Minute, SuspectAfter: time.Minute,
		}})
		nodes := s.Nodes()
		node := nodes[0]
		foreign, _ := foreignKey(t, node)
		s.Net.Partition(node.Address())
		f := startFlood(t, s.Net, node, total, holds+20, func(i int) (method, key, body string) {
			if i%2 == 0 {
				return "GET", foreign, ""
			}
			return "PUT", foreign, `{"value":"` + strings.Repeat("v", 4<<10) + `"}`
		})
		f.untilRefused(total - holds)
		if got := node.engine.snapshotStats(); got.Waiting != holds || got.Outstanding < holds || got.Parked != 0 {
			t.Errorf("%+v; want %d requests to wait for another shard", got.Stats, holds)
		}
		f.end()
		f.wantAll(total, total-holds, func(answer string) bool { return answer == "given up" })
		f.wantNothingLeft()
		s.Net.Heal()
		if w := do(node.Handler(), "GET", keyPathPrefix+foreign, ""); w.Code != 200 {
			t.Errorf("GET afterwards: %d %s", w.Code, w.Body)
		}
	})
}

// foreignKey writes a key that is not in the shard of n, and returns the key and its shard.
func foreignKey(t *testing.T, n *Node) (key, shard string) {
	t.Helper()
	for i := range 100 {
		key = fmt.Sprint("key-", i)
		w := do(n.Handler(), "PUT", keyPathPrefix+key, `{"value":1}`)
		var answer struct {
			Shard string `json:"shard-id"`
		}
		if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || w.Code >= 300 {
			t.Fatal(w.Code, w.Body, err)
		}
		if answer.Shard != n.Status().Shard {
			return key, answer.Shard
		}
	}
	t.Fatal("all keys live in one shard")
	return "", ""
}

// TestFloodAtOwner has two nodes forward writes that no owner can apply yet, because each owner lacks a write of the
// other. An owner's limit is lower than that of the two senders combined.
func TestFloodAtOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total, holds = 400, 30
		s := startInMemory(t, 4, Config{Machine: core.Config{
			ShardCount: 2, MaxWaiting: holds, MaxWaitingBytes: 1 << 20, ForwardTimeout: time.Minute, SuspectAfter: time.Minute,
			DependencyWait: time.Minute, RetryInterval: 50 * time.Millisecond,
			HeartbeatInterval: 15 * time.Second, // or the owners would notice the cut, and relay their messages around it
		}})
		nodes := s.Nodes()
		key, shard := foreignKey(t, nodes[0])
		var owners, senders []*Node
		for _, n := range nodes {
			if n.Status().Shard == shard {
				owners = append(owners, n)
			} else {
				senders = append(senders, n)
			}
		}
		held := faultnet.Link{Held: true}
		s.Net.SetLink(owners[0].Address(), owners[1].Address(), held)
		s.Net.SetLink(owners[1].Address(), owners[0].Address(), held)
		var tokens []string
		for i, owner := range owners {
			tokens = append(tokens, tokenOf(t, do(owner.Handler(), "PUT", keyPathPrefix+key+"?w=1", fmt.Sprintf(`{"value":%d}`, i))))
		}
		body := `{"value":"` + strings.Repeat("v", 4<<10) + `","causal-metadata":"` + strings.Join(tokens, ",") + `"}`
		var floods []*flood
		for _, n := range senders {
			floods = append(floods, startFlood(t, s.Net, n, total, holds+20, func(int) (method, _, _ string) { return "PUT", key, body }))
		}
		refused := func() (count int) {
			for _, f := range floods {
				f.mu.Lock()
				count += f.refused
				f.mu.Unlock()
			}
			return count
		}
		// A request may wait at both owners, if its sender has found the first one slow.
		fullest := func() int {
			return max(owners[0].engine.snapshotStats().Parked, owners[1].engine.snapshotStats().Parked)
		}
		floods[0].until("a full owner", func() bool { return fullest() >= holds })
		time.Sleep(time.Second) // the other requests are refused meanwhile
		synctest.Wait()
		waiting := senders[0].engine.snapshotStats().Waiting + senders[1].engine.snapshotStats().Waiting
		if fullest() != holds || waiting < holds || refused()+waiting != 2*total {
			t.Errorf("%d requests wait at an owner, want %d; of %d requests, %d wait and %d are refused",
				fullest(), holds, 2*total, waiting, refused())
		}
		s.Net.Heal()
		answers := 0
		for _, f := range floods {
			f.clients.Wait()
			answers += f.answers["PUT 200"]
			f.wantAll(total, f.refused, func(answer string) bool { return answer == "PUT 200" })
			f.wantNothingLeft()
		}
		if answers != waiting {
			t.Errorf("%d writes succeeded, want %d", answers, waiting)
		}
	})
}
