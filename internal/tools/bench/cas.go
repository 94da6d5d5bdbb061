package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"
)

// casBench is a row in which clients increment keys with conditional writes (compare-and-swap). The clients are
// spread over the nodes of a durable cluster.
type casBench struct{ clients, keys int }

// counter is one client's view of a key that holds a number.
type counter interface {
	// create writes 0.
	create() error
	// read fetches the number from the client's node. If latest is set, it must see all acknowledged writes once the
	// system has settled.
	read(latest bool) (int, error)
	// increment adds 1 and reports whether it succeeded. A conditional counter learns the current number either way.
	increment() (bool, error)
}

// Errors that do not abort a round. Such requests do not count towards throughput.
var (
	errUnavailable = errors.New("the write was not applied")
	errUnknown     = errors.New("the write may have been applied")
)

func (c casBench) setup(e *system) (roundFunc, error) {
	if e.column == colEtcd {
		var counters []counter
		members, err := e.startEtcd()
		if err != nil {
			return nil, err
		}
		for i := range c.clients {
			counters = append(counters, &etcdCounter{member: members[i%replicas], key: c.key(i)})
		}
		return c.newRound(counters, func() error { return nil })
	}
	return c.atStore(e, func(conn *client, path string) counter { return &storeCounter{client: conn, path: path} })
}

func (c casBench) key(client int) string { return fmt.Sprintf("counter-%d", client%c.keys) }

// atStore starts a cluster and creates each client's counter with counterAt.
func (c casBench) atStore(e *system, counterAt func(conn *client, path string) counter) (roundFunc, error) {
	var counters []counter
	s, err := e.startCluster(replicas, 1, true)
	if err != nil {
		return nil, err
	}
	for i := range c.clients {
		conn, err := e.connect(s.addresses[i%replicas])
		if err != nil {
			return nil, err
		}
		counters = append(counters, counterAt(conn, keysPath+c.key(i)))
	}
	return c.newRound(counters, func() error {
		_, err := s.settle()
		return err
	})
}

// newRound creates the keys and returns the function that runs a round. Counter i uses key i modulo the number of
// keys. The results are successes per second, and the fewest successes of any client relative to the mean.
func (c casBench) newRound(counters []counter, settle func() error) (roundFunc, error) {
	if err := parallel(c.keys, func(key int) error { return counters[key].create() }); err != nil {
		return nil, err
	}
	least, most := make([]int, c.keys), make([]int, c.keys) // bounds on each key's value
	verify := func() error {
		if err := settle(); err != nil {
			return err
		}
		return parallel(c.clients, func(i int) error {
			n, err := counters[i].read(true)
			if key := i % c.keys; err == nil && (n < least[key] || n > most[key]) {
				err = fmt.Errorf("a counter is %d after %d successes, and %d writes of unknown outcome", n, least[key], most[key]-least[key])
			}
			return err
		})
	}
	return func(length time.Duration) (outcome, error) {
		rejected, unknown, stale := make([]int, c.clients), make([]int, c.clients), make([]bool, c.clients)
		timely, end := tally{make([]int, c.clients), length}, time.Now().Add(length)
		t, err := repeat(c.clients, length, func(i, _ int) (success bool, err error) {
			if stale[i] {
				_, err = counters[i].read(false)
			}
			if err == nil {
				success, err = counters[i].increment()
			}
			if success && time.Now().Before(end) { // after the end there is less contention
				timely.successes[i]++
			}
			stale[i] = err != nil || success && c.keys < c.clients // an unshared key needs no read
			if errors.Is(err, errUnknown) {
				unknown[i]++
			} else if !errors.Is(err, errUnavailable) {
				return success, err
			}
			rejected[i]++
			return false, nil
		})
		if err != nil {
			return outcome{}, err
		}
		fewest := float64(slices.Min(timely.successes)*c.clients) / float64(max(1, timely.sum()))
		out := outcome{values: []float64{timely.rate(), fewest}, done: t.sum()}
		for i, n := range t.successes {
			least[i%c.keys] += n
			most[i%c.keys] += n + unknown[i]
			out.rejected += rejected[i]
		}
		return out, verify()
	}, verify()
}

// storeCounter is a counter on a Sequitur node.
type storeCounter struct {
	*client
	path    string
	known   int
	request []byte
}

// create retries on 503, because a node that has just started rejects conditional writes.
func (c *storeCounter) create() error {
	_, err := pollUntil(startTimeout, "the cluster does not accept conditional writes", func() (bool, error) {
		err := c.do(rawRequest("PUT", c.path, "If-None-Match: *\r\n", `{"value":0}`))
		if c.status == http.StatusServiceUnavailable {
			return false, nil
		}
		if c.status == http.StatusPreconditionFailed { // an attempt with an unknown outcome created it
			return true, nil
		}
		return true, err
	})
	return err
}

func (c *storeCounter) read(bool) (int, error) {
	if err := c.do(rawRequest("GET", c.path, "", "")); err != nil {
		return 0, err
	}
	err := c.learn()
	return c.known, err
}

// learn parses the number from the last response.
func (c *storeCounter) learn() (err error) {
	_, rest, _ := bytes.Cut(c.body, []byte(`"value":`))
	digits := rest[:max(0, bytes.IndexAny(rest, ",}"))]
	if c.known, err = strconv.Atoi(string(digits)); err != nil {
		return fmt.Errorf("no number in the response %s", c.body)
	}
	return nil
}

func (c *storeCounter) increment() (bool, error) {
	if len(c.tag) == 0 {
		return false, fmt.Errorf("no ETag in the response %s", c.body)
	}
	body := `{"value":` + strconv.Itoa(c.known+1) + `}`
	c.request = fmt.Appendf(c.request[:0], "PUT %s HTTP/1.1\r\nHost: n\r\nIf-Match: %s\r\nContent-Length: %d\r\n\r\n%s", c.path, c.tag, len(body), body)
	switch err := c.do(c.request); {
	case err == nil:
		c.known++
		return true, nil
	case c.status == http.StatusPreconditionFailed:
		return false, c.learn()
	default:
		return false, c.writeError(err)
	}
}
