package api

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// A Ledger tracks the keys of one session, which is their only writer, and checks that no acknowledged write is lost.
// An unacknowledged write may take effect at any time, even after later ones. Create one with NewLedger.
type Ledger struct {
	session int
	padding int
	token   string
	keys    [LedgerKeys]entry
}

// entry is one key of a ledger. Values count up from 1; 0 stands for none.
type entry struct {
	sent    int          // the last value that was sent
	known   int          // the last value that was acknowledged, or read
	unknown map[int]bool // unacknowledged values that have not been read yet
}

// LedgerKeys is how many keys a session has.
const LedgerKeys = 8

// NewLedger returns the ledger of a session. Each session of a cluster needs a distinct number. Values are padded
// with padding extra bytes.
func NewLedger(session, padding int) *Ledger {
	l := &Ledger{session: session, padding: padding}
	for i := range l.keys {
		l.keys[i].unknown = map[int]bool{}
	}
	return l
}

func (l *Ledger) path(key int) string {
	return fmt.Sprintf("/key-value-store/ledger-%d-%d", l.session, key)
}

// write sends the next value of a key to a node. The node may be down, or the response may be lost.
func (l *Ledger) write(c Client, url string, key int) (acknowledged bool) {
	e := &l.keys[key]
	e.sent++
	body := fmt.Sprintf(`{"value":"%d%*s","causal-metadata":"%s"}`, e.sent, l.padding, "", l.token)
	a, err := c.Try(url, "PUT", l.path(key), body)
	if err != nil || a.Status != 200 && a.Status != 201 {
		e.unknown[e.sent] = true
		return false
	}
	e.known, l.token = e.sent, a.Token()
	return true
}

// read checks a response to a GET against the ledger.
func (l *Ledger) read(a Answer, key int) error {
	e := &l.keys[key]
	text, _ := a.Members["value"].(string)
	value, err := strconv.Atoi(strings.TrimRight(text, " "))
	switch {
	case a.Status == 404 && e.known == 0:
		return nil
	case a.Status != 200 || err != nil || value != e.known && !e.unknown[value]:
		return fmt.Errorf("%s is %v; last acknowledged or read: %d, last sent: %d, unacknowledged: %v", l.path(key), a, e.known, e.sent, e.unknown)
	}
	delete(e.unknown, value)
	e.known, l.token = value, a.Token()
	return nil
}

// Play writes and reads at random nodes until stop is closed. It returns an error if a response contradicts an
// earlier one. Nodes may be down.
func (l *Ledger) Play(c Client, urls []string, stop <-chan struct{}) (acknowledged int, err error) {
	random := rand.New(rand.NewPCG(uint64(l.session), 2))
	for {
		select {
		case <-stop:
			return acknowledged, nil
		default:
		}
		url, key := urls[random.IntN(len(urls))], random.IntN(LedgerKeys)
		if random.IntN(2) == 0 {
			if l.write(c, url, key) {
				acknowledged++
			}
			continue
		}
		a, err := c.Try(url, "GET", l.path(key), "", TokenHeader, l.token)
		if err != nil || a.Status == 503 {
			continue
		}
		if err := l.read(a, key); err != nil {
			return acknowledged, fmt.Errorf("%s: %w", url, err)
		}
	}
}

// Audit reads every key at every node with the session's token. Every read must succeed.
func (l *Ledger) Audit(c Client, urls []string) (err error) {
	for _, url := range urls {
		for key := range LedgerKeys {
			a, failed := c.Try(url, "GET", l.path(key), "", TokenHeader, l.token)
			if failed == nil {
				failed = l.read(a, key)
			}
			if failed != nil {
				err = errors.Join(err, fmt.Errorf("final check of %s: %w", url, failed))
			}
		}
	}
	return err
}
