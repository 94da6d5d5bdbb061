package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
)

const (
	soakShared  = 40 // keys that all sessions write and read
	soakOwned   = 8  // keys private to each session
	soakTimeout = 35 * time.Second

	// expirySlack is how far hybrid time may differ from the physical clock, which all nodes share.
	expirySlack = 100 * time.Millisecond
)

// soakSession is a client that carries its causal token from node to node. It tracks the values of its private keys.
type soakSession struct {
	soak   *soak
	number int
	random *rand.Rand
	node   int
	token  string
	writes int // count so far; makes each value unique
	owned  [soakOwned]ownKey
}

// ownKey is a key that only one session writes.
type ownKey struct {
	generation     int    // incremented to switch keys after an unknown outcome
	value          string // "" if the key is absent
	earliest, last time.Time
}

// soakResponse is the result of a request.
type soakResponse struct {
	status   int
	value    string
	outcome  checker.Outcome
	from, to time.Time
}

func newSoakSession(s *soak, number int) *soakSession {
	return &soakSession{soak: s, number: number, random: rand.New(rand.NewPCG(uint64(number), uint64(s.begin.UnixNano())))}
}

func (c *soakSession) run(over <-chan struct{}, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-over:
			return
		case <-ticker.C:
		}
		if c.random.IntN(4) == 0 {
			c.node = c.random.IntN(soakNodes)
		}
		switch key := c.random.IntN(soakShared); c.random.IntN(10) {
		case 0, 1:
			c.writeShared(key)
		case 2, 3, 4, 5:
			c.readShared(key)
		case 6, 7:
			c.writeOwned(&c.owned[key%soakOwned], key%soakOwned)
		default:
			c.readOwned(&c.owned[key%soakOwned], key%soakOwned)
		}
	}
}

// newValue returns a globally unique value.
func (c *soakSession) newValue() string {
	c.writes++
	return fmt.Sprintf("%d-%d", c.number, c.writes)
}

func (c *soakSession) writeShared(key int) {
	value, query := c.newValue(), ""
	if c.random.IntN(10) == 0 {
		query = "?w=majority"
	}
	c.record(checker.Write, key, value, c.do(http.MethodPut, fmt.Sprintf("shared-%d%s", key, query), fmt.Sprintf(`{"value":%q}`, value)))
}

func (c *soakSession) readShared(key int) {
	a := c.do(http.MethodGet, fmt.Sprintf("shared-%d", key), "")
	c.record(checker.Read, key, a.value, a)
}

// record adds an operation to the history.
func (c *soakSession) record(kind checker.Kind, key int, value string, a soakResponse) {
	s := c.soak
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shared++
	violated := s.stream.Violated()
	_ = s.stream.Add(checker.Operation{ // Close returns the error
		Session: c.number, Kind: kind, Key: fmt.Sprintf("shared-%d", key), Value: value, Version: value, Outcome: a.outcome,
		Invoked: int64(a.from.Sub(s.begin)), Returned: int64(a.to.Sub(s.begin)), Node: s.addresses[c.node],
	})
	if !violated && s.stream.Violated() {
		report, history := s.stream.Violation()
		fmt.Fprintf(s.log, "VIOLATION %v: ", time.Since(s.begin).Round(time.Millisecond))
		_ = report.Explain(s.log, history) // check prints it again
	}
}

func (c *soakSession) path(k *ownKey, i int) string {
	return fmt.Sprintf("own-%d-%d-%d", c.number, i, k.generation)
}

// writeOwned writes a private key with a time to live of some seconds, or deletes it.
func (c *soakSession) writeOwned(k *ownKey, i int) {
	if k.value != "" && c.random.IntN(3) == 0 {
		a := c.do(http.MethodDelete, c.path(k, i), "")
		c.expect(k, i, a, k.value)
		if a.outcome != checker.Failed {
			k.value = ""
		}
		c.forget(k, a)
		return
	}
	ttl := 1 + c.random.IntN(30)
	value := c.newValue()
	a := c.do(http.MethodPut, c.path(k, i), fmt.Sprintf(`{"value":%q,"ttl":%d}`, value, ttl))
	if life := time.Duration(ttl) * time.Second; a.outcome != checker.Failed {
		k.value, k.earliest, k.last = value, a.from.Add(life-expirySlack), a.to.Add(life+expirySlack)
	}
	c.forget(k, a)
}

func (c *soakSession) readOwned(k *ownKey, i int) {
	a := c.do(http.MethodGet, c.path(k, i), "")
	c.expect(k, i, a, a.value)
}

// forget switches to a new key if the outcome of a write is unknown.
func (c *soakSession) forget(k *ownKey, a soakResponse) {
	if a.outcome == checker.Indeterminate {
		*k = ownKey{generation: k.generation + 1}
	}
}

// expect checks a response against the value and expiry time that the session last wrote.
func (c *soakSession) expect(k *ownKey, i int, a soakResponse, found string) {
	c.soak.mu.Lock()
	c.soak.owned++
	c.soak.mu.Unlock()
	switch {
	case a.outcome != checker.Acknowledged:
	case a.status == http.StatusNotFound && k.value != "" && a.to.Before(k.earliest):
		c.soak.reportViolation("session %d read nothing from %s at %s, %v before %s expires", c.number, c.soak.addresses[c.node], c.path(k, i), k.earliest.Sub(a.to), k.value)
	case a.status != http.StatusNotFound && found != k.value:
		c.soak.reportViolation("session %d read %q from %s at %s, but had written %q", c.number, found, c.soak.addresses[c.node], c.path(k, i), k.value)
	case a.status != http.StatusNotFound && a.from.After(k.last):
		c.soak.reportViolation("session %d read %q from %s at %s, %v after it expired", c.number, found, c.soak.addresses[c.node], c.path(k, i), a.from.Sub(k.last))
	}
}

// do sends a request for a key and saves the token of the response.
func (c *soakSession) do(method, key, body string) (a soakResponse) {
	a.from = time.Now()
	a.status, a.value, a.outcome = c.exchange(method, key, body)
	a.to = time.Now()
	c.soak.mu.Lock()
	defer c.soak.mu.Unlock()
	c.soak.recordRequest(method != http.MethodGet, a.to.Sub(a.from), a.outcome)
	return a
}

func (c *soakSession) exchange(method, key, body string) (status int, value string, outcome checker.Outcome) {
	ctx, cancel := context.WithTimeout(context.Background(), soakTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.soak.addresses[c.node]+keysPath+key, strings.NewReader(body))
	if err != nil {
		c.soak.reportViolation("%v", err)
		return 0, "", checker.Failed
	}
	if c.token != "" {
		request.Header.Set("X-Causal-Metadata", c.token)
	}
	response, err := c.soak.client.Do(request)
	if err != nil {
		if refused := new(net.OpError); errors.As(err, &refused) && refused.Op == "dial" {
			return 0, "", checker.Failed
		}
		return 0, "", checker.Indeterminate
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return 0, "", checker.Indeterminate
	case response.StatusCode < 300 || response.StatusCode == http.StatusNotFound:
	case response.StatusCode == http.StatusServiceUnavailable && response.Header.Get("Retry-After") != "":
		return response.StatusCode, "", checker.Failed
	case response.StatusCode == http.StatusServiceUnavailable:
		return response.StatusCode, "", checker.Indeterminate
	default:
		c.soak.reportViolation("%s %s at %s: %d %s", method, key, c.soak.addresses[c.node], response.StatusCode, bytes.TrimSpace(text))
		return response.StatusCode, "", checker.Indeterminate
	}
	var found struct{ Value string }
	if json.Unmarshal(text, &found) != nil {
		c.soak.reportViolation("%s %s at %s: invalid JSON: %s", method, key, c.soak.addresses[c.node], text)
	}
	c.token = response.Header.Get("X-Causal-Metadata")
	return response.StatusCode, found.Value, checker.Acknowledged
}
