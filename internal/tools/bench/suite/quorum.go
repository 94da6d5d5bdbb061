package suite

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// quorumBench is the benchmark of requests that need a majority in both Sequitur and etcd: linearizable reads, or
// unconditional writes as the clients send them by default. The clients start out spread over the nodes of a durable
// cluster.
type quorumBench struct{ writes bool }

// quorumClient reads and writes plainValue on behalf of one client.
type quorumClient interface {
	read(key string) error
	write(key string) error
}

func (b quorumBench) setup(sys *systemUnderTest) (roundFunc, error) {
	connect := connectToSequiturQuorum
	if sys.column == colEtcd {
		connect = connectToEtcdQuorum
	}
	clients, err := connect(sys)
	if err != nil {
		return nil, err
	}
	keys := make([]string, keyCount)
	for i := range keys {
		keys[i] = "key-" + strconv.Itoa(i)
		if err := clients[0].write(keys[i]); err != nil {
			return nil, err
		}
	}
	request := quorumClient.read
	if b.writes {
		request = quorumClient.write
	}
	return func(length time.Duration) (roundResult, error) {
		t, err := load.ForDuration(len(clients), length, func(i, n int) (bool, error) {
			return true, request(clients[i], keys[(i*len(keys)/len(clients)+n)%len(keys)])
		})
		return roundResult{values: []float64{t.PerSecond()}, done: t.Total()}, err
	}, nil
}

func connectToSequiturQuorum(sys *systemUnderTest) (clients []quorumClient, err error) {
	s, err := sys.startCluster(replicas, 1, true)
	if err != nil {
		return nil, err
	}
	for i := range defaultClients {
		conn, err := sys.connect(s.Addresses[i%replicas])
		if err != nil {
			return nil, err
		}
		if i == 0 { // wait for a leader
			if err := (&sequiturCASCounter{rawClient: conn, path: keysPath + "ready"}).create(); err != nil {
				return nil, err
			}
		}
		conn.followsLeader = true
		hasDeadlines, err := s.acceptsDeadlines()
		if err != nil {
			return nil, err
		}
		clients = append(clients, &sequiturQuorumClient{rawClient: conn, hasDeadlines: hasDeadlines})
	}
	return clients, nil
}

// acceptsDeadlines reports whether the cluster offers its time, from which clients count the deadlines of their writes.
func (s *cluster) acceptsDeadlines() (bool, error) {
	request, err := http.NewRequestWithContext(s.ctx, http.MethodGet, "http://"+s.Addresses[0]+"/sequitur/nodes", nil)
	if err != nil {
		return false, err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return false, err
	}
	return response.Header.Get("Sequitur-Time") != "", response.Body.Close()
}

// sequiturQuorumClient sends the same requests as the Go client, including the session's token.
type sequiturQuorumClient struct {
	*rawClient
	stream       string    // of idempotency keys
	renewAt      time.Time // when it needs a new stream, if it states deadlines
	hasDeadlines bool
	calls        int
	request      []byte
}

func (c *sequiturQuorumClient) read(key string) error {
	c.request = fmt.Appendf(c.request[:0], "GET %s%s?quorum=true HTTP/1.1\r\nHost: n\r\nX-Causal-Metadata: %s\r\n\r\n", keysPath, key, c.token)
	return c.sendAndExpect(plainValue)
}

func (c *sequiturQuorumClient) write(key string) error {
	const body = `{"value":"` + plainValue + `"}`
	now := time.Now() // the nodes have the same clock
	c.renewStream(now)
	c.calls++
	c.request = fmt.Appendf(c.request[:0], "%s %s%s?until=", http.MethodPut, keysPath, key)
	c.request = now.Add(requestTimeout).UTC().AppendFormat(c.request, time.RFC3339Nano)
	c.request = append(c.request, " HTTP/1.1\r\nHost: n\r\n"...)
	if c.hasDeadlines {
		c.request = fmt.Appendf(c.request, "Sequitur-Deadline: %d\r\n", now.Add(requestTimeout).UnixMilli())
	}
	c.request = fmt.Appendf(c.request, "X-Causal-Metadata: %s\r\nIdempotency-Key: %s.%d\r\nContent-Length: %d\r\n\r\n%s",
		c.token, c.stream, c.calls, len(body), body)
	return c.sendAndExpect("successfully")
}

// renewStream starts a stream if there is none, or if the current one is in the second half of its minute.
func (c *sequiturQuorumClient) renewStream(now time.Time) {
	switch {
	case c.hasDeadlines && now.After(c.renewAt):
		c.stream = fmt.Sprintf("%s%s-%d", wire.StreamIDPrefix, rand.Text(), now.Add(time.Minute).UnixMilli())
		c.renewAt = now.Add(time.Minute / 2)
	case c.stream == "":
		c.stream = wire.StreamIDPrefix + rand.Text()
	}
}

// sendAndExpect sends c.request, and checks that a quorum has served it and that the response contains text.
func (c *sequiturQuorumClient) sendAndExpect(text string) error {
	err := c.roundTripWithTimeout(c.request)
	if err == nil && !(bytes.Contains(c.body, []byte(text)) && bytes.Contains(c.body, []byte(`"committed":true`))) {
		err = fmt.Errorf("the response %s is not committed, or does not contain %s", c.body, text)
	}
	return err
}

func connectToEtcdQuorum(sys *systemUnderTest) (clients []quorumClient, err error) {
	members, err := sys.startEtcd()
	for i := 0; i < defaultClients && err == nil; i++ {
		clients = append(clients, etcdQuorumClient{members[i%replicas]})
	}
	return clients, err
}

type etcdQuorumClient struct{ member etcdConnection }

func (c etcdQuorumClient) read(key string) error {
	v, err := c.member.get(key, false)
	if err == nil && v.Value != plainValue {
		err = fmt.Errorf("etcd has returned %q for %s", v.Value, key)
	}
	return err
}

func (c etcdQuorumClient) write(key string) error { return c.member.put(key, plainValue) }
