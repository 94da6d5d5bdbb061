package client_test

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// expiringNode accepts every write, and records its method and time to live. The cluster's clock is ahead of the
// client's by lead, and the node that writes is ahead of the cluster by skew.
type expiringNode struct {
	lead   time.Duration
	skew   time.Duration
	writes []string
}

func (n *expiringNode) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	now := time.Now().Add(n.lead)
	w.Header().Set("Date", now.UTC().Format(http.TimeFormat))
	if r.Method == http.MethodGet {
		return w.Result(), nil
	}
	var body struct{ TTL int }
	text, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(text, &body) // a deletion has no body
	n.writes = append(n.writes, r.Method+" "+strconv.Itoa(body.TTL))
	err := json.NewEncoder(w).Encode(map[string]any{"expires": now.Add(n.skew + time.Duration(body.TTL)*time.Second)})
	return w.Result(), err
}

func TestPutEntry(t *testing.T) {
	for _, test := range []struct {
		name       string
		left, skew time.Duration // left is 0 for an entry without an expiry time
		lead       time.Duration
		option     client.Option
		writes     []string
		stored     bool
		err        error
	}{
		{name: "permanent", writes: []string{"PUT 0"}, stored: true},
		{name: "time to live", option: client.TTL(5 * time.Second), writes: []string{"PUT 5"}, stored: true},
		{name: "expiry time", left: time.Minute, option: client.TTL(5 * time.Second), writes: []string{"PUT 60"}, stored: true},
		{name: "a second late", left: time.Minute, skew: time.Second, writes: []string{"PUT 60", "PUT 59"}, stored: true},
		{name: "clock skew", left: time.Minute, skew: time.Hour, writes: []string{"PUT 60"}, stored: true},
		{name: "fast client", left: time.Minute, lead: -time.Hour, writes: []string{"PUT 60"}, stored: true},
		{name: "slow client", left: -time.Second, lead: time.Hour, writes: []string{"DELETE 0"}},
		{name: "expired", left: -time.Second, option: client.TTL(5 * time.Second), writes: []string{"DELETE 0"}},
		{name: "condition", option: client.IfAbsent(), err: client.Invalid},
		{name: "idempotency key", left: time.Minute, option: client.IdempotencyKey("id"), err: client.Invalid},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := &expiringNode{lead: test.lead, skew: test.skew}
				store := open(t, client.Config{Nodes: []string{"a"}, Transport: node})
				entry := client.Entry{Key: "k", Value: json.RawMessage("1")}
				if test.left != 0 {
					entry.Expires = time.Now().Add(test.lead + test.left)
				}
				stored, err := store.PutEntry(t.Context(), entry, test.option)
				if stored != test.stored || !errors.Is(err, test.err) || !slices.Equal(node.writes, test.writes) {
					t.Errorf("got %t, %v after %q; want %t, %v after %q", stored, err, node.writes, test.stored, test.err, test.writes)
				}
			})
		})
	}
}
