package load

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/test/api"
)

// Tracker is a client session that checks that no acknowledged write is lost. It is the only writer of its keys,
// so it knows which values they may have. An unacknowledged write may take effect at any time, even after later ones.
// Create one with NewTracker.
type Tracker struct {
	session      int
	padding      int
	token        string
	acknowledged int
	keys         [keysPerTracker]trackedKey
}

// trackedKey is a Tracker's state for one key. Values count up from 1; 0 means that there is no value.
type trackedKey struct {
	sent    int          // the last value that was sent
	known   int          // the last value that was acknowledged, or read
	unknown map[int]bool // unacknowledged values that have not been read yet
}

// keysPerTracker is the number of keys that each Tracker writes.
const keysPerTracker = 8

// NewTracker returns a tracker for the session with the given number, which must be unique within the cluster.
// Values are padded with padding extra bytes.
func NewTracker(session, padding int) *Tracker {
	l := &Tracker{session: session, padding: padding}
	for i := range l.keys {
		l.keys[i].unknown = map[int]bool{}
	}
	return l
}

func (w *Tracker) keyPath(key int) string {
	return fmt.Sprintf("/key-value-store/ledger-%d-%d", w.session, key)
}

// writeNextValue sends the next value of a key to a node. The node may be down, or the response may be lost.
func (w *Tracker) writeNextValue(c api.Client, url string, key int) (acknowledged bool) {
	e := &w.keys[key]
	e.sent++
	body := fmt.Sprintf(`{"value":"%d%*s","causal-metadata":"%s"}`, e.sent, w.padding, "", w.token)
	path := w.keyPath(key)
	if key%2 == 1 {
		path += "?w=1" // a second replica would hide a write that is acknowledged before it is durable
	}
	a, err := c.Send(url, "PUT", path, body)
	if err != nil || a.Status != 200 && a.Status != 201 {
		e.unknown[e.sent] = true
		return false
	}
	e.known = e.sent
	w.token = a.Token()
	return true
}

// checkRead checks the response to a GET of key. It returns an error unless the value is the last one that was
// acknowledged or read, or that of a write whose outcome is unknown.
func (w *Tracker) checkRead(resp api.Response, key int) error {
	e := &w.keys[key]
	text, _ := resp.Members["value"].(string)
	value, err := strconv.Atoi(strings.TrimRight(text, " "))
	switch {
	case resp.Status == 404 && e.known == 0:
		return nil
	case resp.Status != 200 || err != nil || value != e.known && !e.unknown[value]:
		return fmt.Errorf("GET %s returned the unexpected response %v; last value acknowledged or read: %d, last value sent: %d, unacknowledged values: %v",
			w.keyPath(key), resp, e.known, e.sent, e.unknown)
	}
	delete(e.unknown, value)
	e.known = value
	w.token = resp.Token()
	return nil
}

// Start writes and reads at random nodes until the group stops, or a response contradicts an earlier one. Nodes may be
// down. The other methods may be called once the group has stopped.
func (w *Tracker) Start(g *Group, c api.Client, urls []string) {
	random := rand.New(rand.NewPCG(uint64(w.session), 2))
	g.Repeat(0, func(int) error {
		url := urls[random.IntN(len(urls))]
		key := random.IntN(keysPerTracker)
		if random.IntN(2) == 0 {
			if w.writeNextValue(c, url, key) {
				w.acknowledged++
			}
			return nil
		}
		a, err := c.Send(url, "GET", w.keyPath(key), "", api.TokenHeader, w.token)
		isServed := err == nil && a.Status != 503
		if !isServed {
			return nil
		}
		if err := w.checkRead(a, key); err != nil {
			return fmt.Errorf("%s: %w", url, err)
		}
		return nil
	})
}

// Acknowledged returns the number of acknowledged writes.
func (w *Tracker) Acknowledged() int { return w.acknowledged }

// VerifyAllKeys reads every key at every node with the session's token. Every read must succeed.
func (w *Tracker) VerifyAllKeys(c api.Client, urls []string) (err error) {
	for _, url := range urls {
		for key := range keysPerTracker {
			a, failed := c.Send(url, "GET", w.keyPath(key), "", api.TokenHeader, w.token)
			if failed == nil {
				failed = w.checkRead(a, key)
			}
			if failed != nil {
				err = errors.Join(err, fmt.Errorf("verifying all keys at node %s: %w", url, failed))
			}
		}
	}
	return err
}
