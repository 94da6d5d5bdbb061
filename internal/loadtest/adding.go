package main

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// adding is a row in which clients add to one counter. The store and Redis add by themselves. etcd
// cannot, so its clients compare and swap.
type adding struct {
	clients int
	ids     bool
}

func (a adding) enter(e *entrant) (turn, error) {
	c := counting{a.clients, 1}
	switch e.column {
	case ofEtcd:
		return c.enter(e)
	case ofRedis:
		_, address, err := e.startRedis(true)
		if err != nil {
			return nil, err
		}
		counters := make([]counter, a.clients)
		for i := range counters {
			conn, err := e.connect(address)
			if err != nil {
				return nil, err
			}
			conn.answer, counters[i] = readRedis, redisCounter{conn}
		}
		return c.among(counters, func() error { return nil })
	default:
		return c.atStore(e, a.counter)
	}
}

func (a adding) counter(conn *client, path string) counter {
	return &adder{storeCounter: storeCounter{client: conn, path: path}, ids: a.ids, poster: newPoster(conn)}
}

// adder is a counter to which a node adds.
type adder struct {
	storeCounter
	ids    bool
	poster *poster
}

// read has nothing to do before an addition.
func (a *adder) read(latest bool) (int, error) {
	if !latest {
		return 0, nil
	}
	return a.storeCounter.read(latest)
}

func (a *adder) increment() (bool, error) {
	const body = `{"add":1}`
	if a.ids {
		err := a.poster.once(a.path, body)
		return err == nil, err
	}
	if a.request == nil {
		a.request = rawRequest("POST", a.path, "", body)
	}
	err := a.writeError(a.ask(a.request))
	return err == nil, err
}

// poster sends writes with ids.
type poster struct {
	*client
	name    string // begins its ids
	writes  int
	request []byte
}

func newPoster(conn *client) *poster { return &poster{client: conn, name: rand.Text()} }

// once repeats a write until its outcome is known. So the error is never errUnknown.
func (p *poster) once(path, body string) error {
	p.writes++
	p.request = fmt.Appendf(p.request[:0], "POST %s HTTP/1.1\r\nHost: n\r\nIdempotency-Key: %s%d\r\nContent-Length: %d\r\n\r\n%s",
		path, p.name, p.writes, len(body), body)
	err := p.writeError(p.ask(p.request))
	if !errors.Is(err, errUnknown) {
		return err
	}
	_, err = within(time.Minute, "the outcome of a write with an id is unknown", func() (bool, error) {
		err := p.ask(p.request)
		if p.status == http.StatusServiceUnavailable {
			return false, nil
		}
		return true, err
	})
	return err
}

// writeError makes errUnavailable or errUnknown of the error of a 503.
func (c *client) writeError(err error) error {
	switch {
	case c.status != http.StatusServiceUnavailable:
		return err
	case bytes.Contains(c.body, []byte(`"code":"unavailable"`)):
		return errUnavailable
	default:
		return errUnknown
	}
}

// redisCounter is a counter at Redis.
type redisCounter struct{ *client }

const redisKey = "counter"

var redisIncrement = redisCommand("INCR", redisKey)

func (c redisCounter) create() error { return c.ask(redisCommand("SET", redisKey, "0")) }

func (c redisCounter) read(latest bool) (int, error) {
	if !latest {
		return 0, nil
	}
	if err := c.ask(redisCommand("GET", redisKey)); err != nil {
		return 0, err
	}
	return strconv.Atoi(string(c.body))
}

func (c redisCounter) increment() (bool, error) {
	err := c.ask(redisIncrement)
	return err == nil, err
}
