package suite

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
	soakSharedKeys  = 40 // keys that all sessions write and read
	soakPrivateKeys = 8  // keys private to each session
	soakTimeout     = 35 * time.Second

	// expirySlack is the tolerance for expiry times: how far the nodes' hybrid logical clocks may differ from the
	// physical clock, which they all share.
	expirySlack = 100 * time.Millisecond
)

// soakSession is a client of the soak test. It sends requests to random nodes, each with the causal token of the
// previous response, and tracks the expected values of the keys that only it writes.
type soakSession struct {
	soak   *soakTest
	number int
	random *rand.Rand
	node   int
	token  string
	writes int // count so far; makes each value unique
	owned  [soakPrivateKeys]privateKeyState
}

// privateKeyState is the expected state of a key that only one session writes.
type privateKeyState struct {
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

func newSoakSession(s *soakTest, number int) *soakSession {
	return &soakSession{soak: s, number: number, random: rand.New(rand.NewPCG(uint64(number), uint64(s.begin.UnixNano())))}
}

func (c *soakSession) run(stop <-chan struct{}, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		if c.random.IntN(4) == 0 {
			c.node = c.random.IntN(soakNodes)
		}
		switch key := c.random.IntN(soakSharedKeys); c.random.IntN(10) {
		case 0, 1:
			c.writeSharedKey(key)
		case 2, 3, 4, 5:
			c.readSharedKey(key)
		case 6, 7:
			c.writePrivateKey(&c.owned[key%soakPrivateKeys], key%soakPrivateKeys)
		default:
			c.readPrivateKey(&c.owned[key%soakPrivateKeys], key%soakPrivateKeys)
		}
	}
}

// newValue returns a globally unique value.
func (c *soakSession) newValue() string {
	c.writes++
	return fmt.Sprintf("%d-%d", c.number, c.writes)
}

func (c *soakSession) writeSharedKey(key int) {
	value, query := c.newValue(), ""
	if c.random.IntN(10) == 0 {
		query = "?w=majority"
	}
	c.addToHistory(checker.Write, key, value, c.sendTimedRequest(http.MethodPut, fmt.Sprintf("shared-%d%s", key, query), fmt.Sprintf(`{"value":%q}`, value)))
}

func (c *soakSession) readSharedKey(key int) soakResponse {
	a := c.sendTimedRequest(http.MethodGet, fmt.Sprintf("shared-%d", key), "")
	c.addToHistory(checker.Read, key, a.value, a)
	return a
}

// addToHistory passes a read or write of a shared key to the consistency checker, and prints a violation as soon as the
// checker finds one.
func (c *soakSession) addToHistory(kind checker.Kind, key int, value string, resp soakResponse) {
	s := c.soak
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shared++
	violated := s.stream.Violated()
	_ = s.stream.Add(checker.Operation{ // Close returns the error
		Session: c.number, Kind: kind, Key: fmt.Sprintf("shared-%d", key), Value: value, Version: value, Outcome: resp.outcome,
		Invoked: int64(resp.from.Sub(s.begin)), Returned: int64(resp.to.Sub(s.begin)), Node: s.addresses[c.node],
	})
	if !violated && s.stream.Violated() {
		report, history := s.stream.Violation()
		fmt.Fprintf(s.log, "VIOLATION %v: ", time.Since(s.begin).Round(time.Millisecond))
		_ = report.Explain(s.log, history) // reportVerdict prints the violation again
	}
}

func (c *soakSession) privateKeyName(k *privateKeyState, i int) string {
	return fmt.Sprintf("own-%d-%d-%d", c.number, i, k.generation)
}

// writePrivateKey either deletes a key that only this session uses, or writes it with a random TTL of 1 to 30 seconds.
func (c *soakSession) writePrivateKey(k *privateKeyState, i int) {
	if k.value != "" && c.random.IntN(3) == 0 {
		a := c.sendTimedRequest(http.MethodDelete, c.privateKeyName(k, i), "")
		c.checkPrivateKeyResponse(k, i, a, k.value)
		if a.outcome != checker.Failed {
			k.value = ""
		}
		c.abandonKeyIfOutcomeUnknown(k, a)
		return
	}
	ttl := 1 + c.random.IntN(30)
	value := c.newValue()
	a := c.sendTimedRequest(http.MethodPut, c.privateKeyName(k, i), fmt.Sprintf(`{"value":%q,"ttl":%d}`, value, ttl))
	if life := time.Duration(ttl) * time.Second; a.outcome != checker.Failed {
		k.value, k.earliest, k.last = value, a.from.Add(life-expirySlack), a.to.Add(life+expirySlack)
	}
	c.abandonKeyIfOutcomeUnknown(k, a)
}

func (c *soakSession) readPrivateKey(k *privateKeyState, i int) {
	a := c.sendTimedRequest(http.MethodGet, c.privateKeyName(k, i), "")
	c.checkPrivateKeyResponse(k, i, a, a.value)
}

// abandonKeyIfOutcomeUnknown switches the session to a new key if the outcome of a write is unknown, because the value
// of the old key can then no longer be predicted.
func (c *soakSession) abandonKeyIfOutcomeUnknown(k *privateKeyState, resp soakResponse) {
	if resp.outcome == checker.Indeterminate {
		*k = privateKeyState{generation: k.generation + 1}
	}
}

// checkPrivateKeyResponse checks a response against the value and expiry time that the session last wrote.
func (c *soakSession) checkPrivateKeyResponse(k *privateKeyState, i int, resp soakResponse, found string) {
	c.soak.mu.Lock()
	c.soak.owned++
	c.soak.mu.Unlock()
	switch {
	case resp.outcome != checker.Acknowledged:
	case resp.status == http.StatusNotFound && k.value != "" && resp.to.Before(k.earliest):
		c.soak.reportViolation("session %d read nothing from %s at %s, %v before %s expires", c.number, c.soak.addresses[c.node], c.privateKeyName(k, i), k.earliest.Sub(resp.to), k.value)
	case resp.status != http.StatusNotFound && found != k.value:
		c.soak.reportViolation("session %d read %q from %s at %s, but had written %q", c.number, found, c.soak.addresses[c.node], c.privateKeyName(k, i), k.value)
	case resp.status != http.StatusNotFound && resp.from.After(k.last):
		c.soak.reportViolation("session %d read %q from %s at %s, %v after it expired", c.number, found, c.soak.addresses[c.node], c.privateKeyName(k, i), resp.from.Sub(k.last))
	}
}

// sendTimedRequest sends a request for a key, records its latency, and saves the causal token of the response.
func (c *soakSession) sendTimedRequest(method, key, body string) (resp soakResponse) {
	resp.from = time.Now()
	resp.status, resp.value, resp.outcome = c.sendRequest(method, key, body)
	resp.to = time.Now()
	c.soak.mu.Lock()
	defer c.soak.mu.Unlock()
	c.soak.recordRequest(method != http.MethodGet, resp.to.Sub(resp.from), resp.outcome)
	return resp
}

func (c *soakSession) sendRequest(method, key, body string) (status int, value string, outcome checker.Outcome) {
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
