package suite

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// counterAddBench is the benchmark in which many clients increment one counter. Sequitur and Redis do the addition on
// the server. etcd cannot, so its clients use compare-and-swap. With idempotency keys, an addition in Sequitur waits
// for a majority, and so does one in Redis.
type counterAddBench struct {
	clients            int
	useIdempotencyKeys bool
}

func (a counterAddBench) setup(sys *systemUnderTest) (roundFunc, error) {
	c := compareAndSwapBench{a.clients, 1}
	switch sys.column {
	case colEtcd:
		return c.setup(sys)
	case colRedis:
		primary, err := sys.startReplicatedRedis(true)
		if err != nil {
			return nil, err
		}
		counters := make([]counterClient, a.clients)
		for i := range counters {
			conn, err := sys.connect(primary.address)
			if err != nil {
				return nil, err
			}
			conn.readResponse, counters[i] = readRedisReply, redisCounter{conn, a.useIdempotencyKeys}
		}
		return c.newRoundFunc(counters, primary.waitForReplicas)
	default:
		return c.setupSequitur(sys, a.newCounter)
	}
}

func (a counterAddBench) newCounter(conn *rawClient, path string) counterClient {
	return &serverSideCounter{sequiturCASCounter: sequiturCASCounter{rawClient: conn, path: path}, useIdempotencyKeys: a.useIdempotencyKeys, writer: newIdempotentWriter(conn)}
}

// serverSideCounter is a client's handle on a Sequitur counter that the node increments, without compare-and-swap.
type serverSideCounter struct {
	sequiturCASCounter
	useIdempotencyKeys bool
	writer             *idempotentWriter
}

// read returns the value of the counter if latest is true. Otherwise it returns 0 without sending a request, because an
// addition does not need the current value.
func (a *serverSideCounter) read(latest bool) (int, error) {
	if !latest {
		return 0, nil
	}
	return a.sequiturCASCounter.read(latest)
}

func (a *serverSideCounter) increment() (bool, error) {
	const body = `{"add":1}`
	if a.useIdempotencyKeys {
		err := a.writer.post(a.path, body)
		return err == nil, err
	}
	if a.request == nil {
		a.request = rawRequest("POST", a.path+"?w=1", "", body)
	}
	err := a.classifyWriteError(a.roundTripWithTimeout(a.request))
	return err == nil, err
}

// idempotentWriter sends writes with idempotency keys.
type idempotentWriter struct {
	*rawClient
	name    string // prefix of its idempotency keys
	writes  int
	request []byte
}

func newIdempotentWriter(conn *rawClient) *idempotentWriter {
	return &idempotentWriter{rawClient: conn, name: rand.Text()}
}

// post sends a POST with an idempotency key, and retries it until its outcome is known. It therefore never returns
// errOutcomeUnknown.
func (p *idempotentWriter) post(path, body string) error {
	p.writes++
	p.request = fmt.Appendf(p.request[:0], "POST %s HTTP/1.1\r\nHost: n\r\nIdempotency-Key: %s%d\r\nContent-Length: %d\r\n\r\n%s",
		path, p.name, p.writes, len(body), body)
	err := p.classifyWriteError(p.roundTripWithTimeout(p.request))
	if !errors.Is(err, errOutcomeUnknown) {
		return err
	}
	_, err = pollUntil(time.Minute, "a write with an idempotency key has an unknown outcome", func() (bool, error) {
		err := p.roundTripWithTimeout(p.request)
		if p.status == http.StatusServiceUnavailable {
			return false, nil
		}
		return true, err
	})
	return err
}

// classifyWriteError converts the error of a 503 response to errUnavailable or errOutcomeUnknown.
func (c *rawClient) classifyWriteError(err error) error {
	switch {
	case c.status != http.StatusServiceUnavailable:
		return err
	case bytes.Contains(c.body, []byte(`"code":"unavailable"`)):
		return errUnavailable
	default:
		return errOutcomeUnknown
	}
}

// redisCounter is a counter in Redis.
type redisCounter struct {
	*rawClient
	waitsForMajority bool
}

const redisKey = "counter"

var (
	redisIncrement = encodeRedisCommand("INCR", redisKey)
	// The two commands are pipelined. Without a timeout, WAIT responds only once enough replicas have the write.
	redisIncrementAndWait = slices.Concat(redisIncrement, encodeRedisCommand("WAIT", strconv.Itoa(replicas/2), "0"))
)

func (c redisCounter) create() error {
	return c.roundTripWithTimeout(encodeRedisCommand("SET", redisKey, "0"))
}

func (c redisCounter) read(latest bool) (int, error) {
	if !latest {
		return 0, nil
	}
	if err := c.roundTripWithTimeout(encodeRedisCommand("GET", redisKey)); err != nil {
		return 0, err
	}
	return strconv.Atoi(string(c.body))
}

func (c redisCounter) increment() (bool, error) {
	if !c.waitsForMajority {
		err := c.roundTripWithTimeout(redisIncrement)
		return err == nil, err
	}
	err := c.roundTripWithTimeout(redisIncrementAndWait)
	if err == nil {
		err = readRedisReply(c.rawClient)
	}
	return err == nil, err
}
