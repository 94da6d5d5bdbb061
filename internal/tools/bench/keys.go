package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync/atomic"
	"time"
)

// keyspace tracks the expected value of every key in the cluster.
type keyspace struct {
	writes []uint32 // overwrites per key; only the key's owning session updates it
	shards []uint8  // per key, the shard in the last response
}

func newKeyspace(keys int) *keyspace {
	return &keyspace{writes: make([]uint32, keys), shards: make([]uint8, keys)}
}

func keyPath(key int) string { return fmt.Sprintf("%skey-%d", keysPath, key) }

// valueOf returns a JSON value that identifies the key and the write.
func valueOf(key int, write uint32) string { return fmt.Sprintf(`"%d-%d"`, key, write) }

func (k *keyspace) put(key int, write uint32, token []byte) []byte {
	return rawRequest("PUT", keyPath(key), tokenHeader(token), `{"value":`+valueOf(key, write)+`}`)
}

func (k *keyspace) get(key int, token []byte) []byte {
	return rawRequest("GET", keyPath(key), tokenHeader(token), "")
}

func tokenHeader(token []byte) string {
	if len(token) == 0 {
		return ""
	}
	return string(tokenPrefix) + string(token) + "\r\n"
}

// holds reports whether a response body contains the last value written to key.
func (k *keyspace) holds(key int, body []byte) bool {
	return bytes.Contains(body, []byte(`"value":`+valueOf(key, k.writes[key])))
}

// recordShard records which shard served a key.
func (k *keyspace) recordShard(key int, body []byte) {
	if _, rest, ok := bytes.Cut(body, []byte(`"shard-id":"`)); ok {
		id, _, _ := bytes.Cut(rest, []byte(`"`))
		n, _ := strconv.Atoi(string(id))
		k.shards[key] = uint8(n)
	}
}

const (
	pipelined      = 64               // pipelining depth outside of measurements
	requestTimeout = 30 * time.Second // for one response
)

// each sends one request per key; client i handles the keys that equal i modulo the number of clients. It calls
// handle with every response or error, and stops if handle returns an error.
func (k *keyspace) each(clients []*client, request func(key int) []byte, handle func(key int, c *client, err error) error) error {
	return parallel(len(clients), func(i int) (err error) {
		for first := i; first < len(k.writes) && err == nil; first += pipelined * len(clients) {
			last := min(len(k.writes), first+pipelined*len(clients))
			err = k.batch(clients[i], first, last, len(clients), request, handle)
		}
		return err
	})
}

// batch pipelines the requests for every step-th key in [first, last).
func (k *keyspace) batch(c *client, first, last, step int, request func(key int) []byte, handle func(key int, c *client, err error) error) error {
	var requests []byte
	for key := first; key < last; key += step {
		requests = append(requests, request(key)...)
	}
	if err := c.conn.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	if _, err := c.conn.Write(requests); err != nil {
		return err
	}
	for key := first; key < last; key += step {
		err := c.read()
		k.recordShard(key, c.body)
		if err := handle(key, c, err); err != nil {
			return err
		}
	}
	return nil
}

// load writes every key once.
func (k *keyspace) load(clients []*client) error {
	put := func(key int) []byte { return k.put(key, 0, nil) }
	return k.each(clients, put, func(_ int, _ *client, err error) error { return err })
}

// countLost reads every key with the token of its last writer, and counts the keys whose value is wrong. It prints
// the first few.
func (k *keyspace) countLost(clients []*client, tokens [][]byte, w io.Writer) (int, error) {
	var count atomic.Int64
	get := func(key int) []byte { return k.get(key, tokens[key%len(tokens)]) }
	err := k.each(clients, get, func(key int, c *client, err error) error {
		if err != nil && !errors.As(err, new(statusError)) {
			return err
		}
		if err != nil || !k.holds(key, c.body) {
			if count.Add(1) <= maxPrinted {
				fmt.Fprintf(w, "key-%d is lost: want %s, got %q, %v\n", key, valueOf(key, k.writes[key]), c.body, err)
			}
		}
		return nil
	})
	return int(count.Load()), err
}

// maxPrinted bounds how many failures of one kind are printed.
const maxPrinted = 5
