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

// addBench is a row in which clients add to one counter. Sequitur and Redis add on the server. etcd cannot, so its
// clients use compare-and-swap.
type addBench struct {
	clients int
	ids     bool
}

func (a addBench) setup(e *system) (roundFunc, error) {
	c := casBench{a.clients, 1}
	switch e.column {
	case colEtcd:
		return c.setup(e)
	case colRedis:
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
			conn.readResponse, counters[i] = readRedis, redisCounter{conn}
		}
		return c.newRound(counters, func() error { return nil })
	default:
		return c.atStore(e, a.counter)
	}
}

func (a addBench) counter(conn *client, path string) counter {
	return &adder{storeCounter: storeCounter{client: conn, path: path}, ids: a.ids, writer: newIdempotentWriter(conn)}
}

// adder is a counter that a node increments on the server.
type adder struct {
	storeCounter
	ids    bool
	writer *idempotentWriter
}

// read skips the request unless latest is set, because an addition does not need the current value.
func (a *adder) read(latest bool) (int, error) {
	if !latest {
		return 0, nil
	}
	return a.storeCounter.read(latest)
}

func (a *adder) increment() (bool, error) {
	const body = `{"add":1}`
	if a.ids {
		err := a.writer.post(a.path, body)
		return err == nil, err
	}
	if a.request == nil {
		a.request = rawRequest("POST", a.path, "", body)
	}
	err := a.writeError(a.do(a.request))
	return err == nil, err
}

// idempotentWriter sends writes with idempotency keys.
type idempotentWriter struct {
	*client
	name    string // prefix of its idempotency keys
	writes  int
	request []byte
}

func newIdempotentWriter(conn *client) *idempotentWriter {
	return &idempotentWriter{client: conn, name: rand.Text()}
}

// post retries a write until its outcome is known, so it never returns errUnknown.
func (p *idempotentWriter) post(path, body string) error {
	p.writes++
	p.request = fmt.Appendf(p.request[:0], "POST %s HTTP/1.1\r\nHost: n\r\nIdempotency-Key: %s%d\r\nContent-Length: %d\r\n\r\n%s",
		path, p.name, p.writes, len(body), body)
	err := p.writeError(p.do(p.request))
	if !errors.Is(err, errUnknown) {
		return err
	}
	_, err = pollUntil(time.Minute, "a write with an idempotency key has an unknown outcome", func() (bool, error) {
		err := p.do(p.request)
		if p.status == http.StatusServiceUnavailable {
			return false, nil
		}
		return true, err
	})
	return err
}

// writeError converts the error of a 503 response to errUnavailable or errUnknown.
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

// redisCounter is a counter in Redis.
type redisCounter struct{ *client }

const redisKey = "counter"

var redisIncrement = redisCommand("INCR", redisKey)

func (c redisCounter) create() error { return c.do(redisCommand("SET", redisKey, "0")) }

func (c redisCounter) read(latest bool) (int, error) {
	if !latest {
		return 0, nil
	}
	if err := c.do(redisCommand("GET", redisKey)); err != nil {
		return 0, err
	}
	return strconv.Atoi(string(c.body))
}

func (c redisCounter) increment() (bool, error) {
	err := c.do(redisIncrement)
	return err == nil, err
}
