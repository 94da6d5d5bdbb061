package main

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
)

// jobs runs short-lived clients, which add to shared counters and close. Copies of their writes arrive afterwards, and
// the audit finds any that is applied. It then measures the idempotency records that the clients have left.
func (p *pattern) jobs(ctx context.Context, config remote.Store, until time.Time) {
	nodes := strings.Split(config.Nodes, ",")
	counters := []string{p.newKey("total"), p.newKey("total"), p.newKey("total")}
	var copies sync.WaitGroup
	concurrently(2, func(int) {
		for ; time.Now().Before(until); time.Sleep(rand.N(500 * time.Millisecond)) {
			transport := &copyingTransport{loggingTransport: newLoggingTransport(nil)}
			p.runJob(ctx, nodes, transport, counters)
			for _, r := range transport.applied {
				copies.Go(func() { sendLateCopy(r, nodes[rand.N(len(nodes))]) })
			}
		}
	})
	p.reply.RecordsMade = recordBytes(nodes)
	time.Sleep(remote.ReleaseTime)
	p.reply.RecordsLeft = recordBytes(nodes)
	copies.Wait()
}

func (p *pattern) runJob(ctx context.Context, nodes []string, transport *copyingTransport, counters []string) {
	defer transport.CloseIdleConnections()
	s, err := client.New(client.Config{Nodes: nodes, Transport: &unreliableTransport{RoundTripper: transport, maxDelay: time.Millisecond}})
	must(err)
	defer s.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for range 1 + rand.N(4) {
		order := rand.Perm(len(counters))
		key, other := counters[order[0]], counters[order[1]]
		if rand.N(3) == 0 {
			_, err = s.Write(ctx, client.Add(key, 1), client.Add(other, 1))
			p.record(other, err)
		} else {
			_, err = s.Add(ctx, key, 1)
		}
		p.record(key, err)
	}
}

// copyingTransport keeps the successful writes that have an idempotency key. Its client makes one call at a time.
type copyingTransport struct {
	loggingTransport
	applied []*http.Request
}

func (t *copyingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.loggingTransport.RoundTrip(r)
	if err == nil && response.StatusCode < http.StatusMultipleChoices && idempotencyKeyOf(r) != "" {
		kept := r.Clone(context.Background())
		kept.Body, err = r.GetBody()
		must(err)
		t.applied = append(t.applied, kept)
	}
	return response, err
}

// sendLateCopy sends a request again, before or after its record has been dropped. It omits the parameter until, which
// would reject most copies, but not at a node with a slow clock.
func sendLateCopy(r *http.Request, node string) {
	time.Sleep(rand.N(remote.ReleaseTime))
	r.URL = withoutUntil(r.URL)
	r.URL.Host = node
	if response, err := newPlainClient().Do(r); err == nil {
		response.Body.Close()
	}
}

// recordBytes returns the memory that idempotency records use at the nodes that respond.
func recordBytes(nodes []string) (total int) {
	for _, node := range nodes {
		request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+node+"/sequitur/status", nil)
		must(err)
		response, err := newPlainClient().Do(request)
		if err != nil {
			continue
		}
		var status struct {
			Bytes int `json:"idempotency-record-bytes"`
		}
		if json.NewDecoder(response.Body).Decode(&status) == nil {
			total += status.Bytes
		}
		response.Body.Close()
	}
	return total
}

// newPlainClient returns an HTTP client that opens a connection for each request.
func newPlainClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Second}
}
