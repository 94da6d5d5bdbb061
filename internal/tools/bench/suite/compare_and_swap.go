package suite

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// compareAndSwapBench is the benchmark in which clients increment keys with conditional writes. The clients start out
// spread over the nodes of a durable cluster.
type compareAndSwapBench struct{ clients, keys int }

// counterClient reads and increments a key that holds a number, on behalf of one client.
type counterClient interface {
	// create creates the key with the value 0.
	create() error
	// read fetches the number from the client's node. If latest is true, the result must include all acknowledged
	// writes once the replicas have converged.
	read(latest bool) (int, error)
	// increment adds 1 and reports whether it succeeded. An implementation that uses compare-and-swap also remembers
	// the current number, whether or not it succeeded.
	increment() (bool, error)
}

// Errors of a write that do not abort the benchmark round. Writes that fail in these ways do not count towards
// throughput.
var (
	errUnavailable    = errors.New("the store is unavailable and did not apply the write")
	errOutcomeUnknown = errors.New("the outcome of the write is unknown; it may have been applied")
)

func (c compareAndSwapBench) setup(sys *systemUnderTest) (roundFunc, error) {
	if sys.column == colEtcd {
		var counters []counterClient
		members, err := sys.startEtcd()
		if err != nil {
			return nil, err
		}
		for i := range c.clients {
			counters = append(counters, &etcdCounter{member: members[i%replicas], key: c.keyForClient(i)})
		}
		return c.newRoundFunc(counters, func() error { return nil })
	}
	return c.setupSequitur(sys, func(conn *rawClient, path string) counterClient {
		conn.followsLeader = c.keys == c.clients // the reads of a shared key are causal, and go to any node
		return &sequiturCASCounter{rawClient: conn, path: path}
	})
}

func (c compareAndSwapBench) keyForClient(client int) string {
	return fmt.Sprintf("counter-%d", client%c.keys)
}

// setupSequitur starts a Sequitur cluster, creates each client's counter with counterAt, and returns the function that
// runs a round.
func (c compareAndSwapBench) setupSequitur(sys *systemUnderTest, counterAt func(conn *rawClient, path string) counterClient) (roundFunc, error) {
	var counters []counterClient
	s, err := sys.startCluster(replicas, 1, true)
	if err != nil {
		return nil, err
	}
	for i := range c.clients {
		conn, err := sys.connect(s.Addresses[i%replicas])
		if err != nil {
			return nil, err
		}
		counters = append(counters, counterAt(conn, keysPath+c.keyForClient(i)))
	}
	return c.newRoundFunc(counters, func() error {
		_, err := s.waitForConvergence()
		return err
	})
}

// newRoundFunc creates the keys and returns the function that runs a round. Client i uses key i modulo the number of
// keys. A round has two results: the successful increments per second, and the fairness, which is the number of
// successes of the least successful client divided by the mean.
func (c compareAndSwapBench) newRoundFunc(counters []counterClient, settle func() error) (roundFunc, error) {
	if err := load.Concurrently(c.keys, func(key int) error { return counters[key].create() }); err != nil {
		return nil, err
	}
	least, most := make([]int, c.keys), make([]int, c.keys) // bounds on each key's value
	verify := func() error {
		if err := settle(); err != nil {
			return err
		}
		return load.Concurrently(c.clients, func(i int) error {
			n, err := counters[i].read(true)
			if key := i % c.keys; err == nil && (n < least[key] || n > most[key]) {
				err = fmt.Errorf("a counter is %d, which does not match %d acknowledged increments and %d with an unknown outcome",
					n, least[key], most[key]-least[key])
			}
			return err
		})
	}
	return func(length time.Duration) (roundResult, error) {
		rejected := make([]int, c.clients)
		unknown := make([]int, c.clients)
		stale := make([]bool, c.clients)
		timely := load.Counts{Successes: make([]int, c.clients), Took: length}
		end := time.Now().Add(length)
		t, err := load.ForDuration(c.clients, length, func(i, _ int) (success bool, err error) {
			if stale[i] {
				_, err = counters[i].read(false)
			}
			if err == nil {
				success, err = counters[i].increment()
			}
			if success && time.Now().Before(end) { // later successes face less contention, so they do not count
				timely.Successes[i]++
			}
			stale[i] = err != nil || success && c.keys < c.clients // only a shared key must be read again
			if errors.Is(err, errOutcomeUnknown) {
				unknown[i]++
			} else if !errors.Is(err, errUnavailable) {
				return success, err
			}
			rejected[i]++
			return false, nil
		})
		if err != nil {
			return roundResult{}, err
		}
		fewest := float64(slices.Min(timely.Successes)*c.clients) / float64(max(1, timely.Total()))
		out := roundResult{values: []float64{timely.PerSecond(), fewest}, done: t.Total()}
		for i, n := range t.Successes {
			least[i%c.keys] += n
			most[i%c.keys] += n + unknown[i]
			out.rejected += rejected[i]
		}
		return out, verify()
	}, verify()
}

// sequiturCASCounter is a client's handle on a Sequitur key that it increments with compare-and-swap.
type sequiturCASCounter struct {
	*rawClient
	path    string
	known   int
	request []byte
}

// create creates the key with the value 0. It retries on status 503, because a node that has just started rejects
// conditional writes.
func (c *sequiturCASCounter) create() error {
	_, err := pollUntil(startTimeout, "the cluster does not accept conditional writes", func() (bool, error) {
		err := c.roundTripWithTimeout(rawRequest("PUT", c.path, "If-None-Match: *\r\n", `{"value":0}`))
		if c.status == http.StatusServiceUnavailable {
			return false, nil
		}
		if c.status == http.StatusPreconditionFailed { // an earlier attempt with an unknown outcome created the key
			return true, nil
		}
		return true, err
	})
	return err
}

func (c *sequiturCASCounter) read(bool) (int, error) {
	if err := c.roundTripWithTimeout(rawRequest("GET", c.path, "", "")); err != nil {
		return 0, err
	}
	err := c.parseValueFromResponse()
	return c.known, err
}

// parseValueFromResponse stores the number from the body of the last response in c.known.
func (c *sequiturCASCounter) parseValueFromResponse() (err error) {
	_, rest, _ := bytes.Cut(c.body, []byte(`"value":`))
	digits := rest[:max(0, bytes.IndexAny(rest, ",}"))]
	if c.known, err = strconv.Atoi(string(digits)); err != nil {
		return fmt.Errorf("the response does not contain an integer counter value: %s", c.body)
	}
	return nil
}

func (c *sequiturCASCounter) increment() (bool, error) {
	if len(c.tag) == 0 {
		return false, fmt.Errorf("no ETag in the response %s", c.body)
	}
	body := `{"value":` + strconv.Itoa(c.known+1) + `}`
	c.request = fmt.Appendf(c.request[:0], "PUT %s HTTP/1.1\r\nHost: n\r\nIf-Match: %s\r\nContent-Length: %d\r\n\r\n%s", c.path, c.tag, len(body), body)
	switch err := c.roundTripWithTimeout(c.request); {
	case err == nil:
		c.known++
		return true, nil
	case c.status == http.StatusPreconditionFailed:
		return false, c.parseValueFromResponse()
	default:
		return false, c.classifyWriteError(err)
	}
}
