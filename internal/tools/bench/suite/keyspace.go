package suite

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// keyspace tracks the expected value of every key in the cluster.
type keyspace struct {
	writes []uint32 // how often each key was overwritten; only the session that writes a key updates its count
	shards []uint8  // the shard that last served each key

	valueSize int // values are padded to this many bytes
}

func newKeyspace(keys int) *keyspace {
	return &keyspace{writes: make([]uint32, keys), shards: make([]uint8, keys)}
}

func keyName(key int) string { return "key-" + strconv.Itoa(key) }

func keyPath(key int) string { return keysPath + keyName(key) }

// valueForWrite returns the JSON value to store in a key, given the sequence number of the write. The value contains
// both numbers, so a read shows which write it returned.
func valueForWrite(key int, write uint32) string { return fmt.Sprintf(`"%d-%d"`, key, write) }

// value is valueForWrite with padding.
func (k *keyspace) value(key int, write uint32) string {
	value := valueForWrite(key, write)
	missing := k.valueSize - len(value)
	if missing <= 0 {
		return value
	}
	padding := load.Padding(key, write, missing-1)
	return value[:len(value)-1] + " " + padding + `"`
}

// sizeOfKeys returns the bytes of the names and values of the keys in [from, to).
func (k *keyspace) sizeOfKeys(from, to int) (size float64) {
	for key := from; key < to; key++ {
		size += float64(len(keyName(key)) + max(k.valueSize, len(valueForWrite(key, 0))))
	}
	return size
}

func (k *keyspace) putRequest(key int, write uint32, token []byte) []byte {
	return rawRequest("PUT", keyPath(key), tokenHeaderLine(token), `{"value":`+k.value(key, write)+`}`)
}

func (k *keyspace) getRequest(key int, token []byte) []byte {
	return rawRequest("GET", keyPath(key), tokenHeaderLine(token), "")
}

func tokenHeaderLine(token []byte) string {
	if len(token) == 0 {
		return ""
	}
	return string(tokenPrefix) + string(token) + "\r\n"
}

// hasLatestValue reports whether a response body contains the last value written to key.
func (k *keyspace) hasLatestValue(key int, body []byte) bool {
	return bytes.Contains(body, []byte(`"value":`+k.value(key, k.writes[key])))
}

// recordShard records which shard holds key, according to the shard-id field of a response body.
func (k *keyspace) recordShard(key int, body []byte) {
	if _, rest, ok := bytes.Cut(body, []byte(`"shard-id":"`)); ok {
		id, _, _ := bytes.Cut(rest, []byte(`"`))
		n, _ := strconv.Atoi(string(id))
		k.shards[key] = uint8(n)
	}
}

const (
	pipelineDepth  = 64               // requests in flight per connection while keys are loaded or verified
	requestTimeout = 30 * time.Second // for one response
)

// requestEveryKey sends one request for each key. With n clients, client i handles the keys i, i+n, i+2n and so on. It
// calls handle with every response or error, and stops if handle returns an error.
func (k *keyspace) requestEveryKey(clients []*rawClient, request func(key int) []byte, handle func(key int, c *rawClient, err error) error) error {
	return load.Concurrently(len(clients), func(i int) (err error) {
		for first := i; first < len(k.writes) && err == nil; first += pipelineDepth * len(clients) {
			last := min(len(k.writes), first+pipelineDepth*len(clients))
			err = k.sendPipelinedBatch(clients[i], first, last, len(clients), request, handle)
		}
		return err
	})
}

// sendPipelinedBatch sends the requests for the keys first, first+step, and so on below last, without waiting for
// responses in between. It then passes each response to handle.
func (k *keyspace) sendPipelinedBatch(c *rawClient, first, last, step int, request func(key int) []byte, handle func(key int, c *rawClient, err error) error) error {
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
		err := c.readHTTPResponse()
		k.recordShard(key, c.body)
		if err := handle(key, c, err); err != nil {
			return err
		}
	}
	return nil
}

// writeAllKeys writes every key once.
func (k *keyspace) writeAllKeys(clients []*rawClient) error {
	put := func(key int) []byte { return k.putRequest(key, 0, nil) }
	return k.requestEveryKey(clients, put, func(_ int, _ *rawClient, err error) error { return err })
}

// transactionKeys is the largest number of keys in a transaction.
const transactionKeys = 128

// writeAllKeysInBatches is a faster writeAllKeys for a cluster of one shard. It uses transactions, and adds the JSON
// fields that extra returns to each write.
func (k *keyspace) writeAllKeysInBatches(clients []*rawClient, extra func() string) error {
	return load.Concurrently(len(clients), func(i int) (err error) {
		for first := i * transactionKeys; first < len(k.writes) && err == nil; first += len(clients) * transactionKeys {
			var changes []string
			for key, fields := first, extra(); key < min(first+transactionKeys, len(k.writes)); key++ {
				changes = append(changes, `{"key":"`+keyName(key)+`","value":`+k.value(key, 0)+fields+"}")
			}
			body := `{"changes":[` + strings.Join(changes, ",") + "]}"
			err = clients[i].roundTripWithTimeout(rawRequest("POST", "/key-value-store-keys?quorum=true", "", body))
		}
		return err
	})
}

// overwriteAllKeys gives every key a new value.
func (k *keyspace) overwriteAllKeys(clients []*rawClient) error {
	put := func(key int) []byte { k.writes[key]++; return k.putRequest(key, k.writes[key], nil) }
	return k.requestEveryKey(clients, put, func(_ int, _ *rawClient, err error) error { return err })
}

// countLostKeys reads every key and returns the number of keys that do not have the value last written. Each read
// carries the causal token of the key's last writer. The first few lost keys are printed to w.
func (k *keyspace) countLostKeys(clients []*rawClient, tokens [][]byte, w io.Writer) (int, error) {
	var count atomic.Int64
	get := func(key int) []byte { return k.getRequest(key, tokens[key%len(tokens)]) }
	err := k.requestEveryKey(clients, get, func(key int, c *rawClient, err error) error {
		if err != nil && !errors.As(err, new(statusError)) {
			return err
		}
		if err != nil || !k.hasLatestValue(key, c.body) {
			if count.Add(1) <= maxPrintedFailures {
				fmt.Fprintf(w, "key-%d is lost: want %s, got %q, %v\n", key, valueForWrite(key, k.writes[key]), c.body, err)
			}
		}
		return nil
	})
	return int(count.Load()), err
}

// maxPrintedFailures bounds how many failures of one kind are printed.
const maxPrintedFailures = 5
