package suite

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// rawClient is a minimal HTTP or Redis client on a single connection. It is not safe for concurrent use.
type rawClient struct {
	conn         net.Conn
	reader       *bufio.Reader
	token        []byte                 // causal token of the last response; may be empty
	body         []byte                 // body of the last response
	tag          []byte                 // ETag of the last response
	status       int                    // HTTP status of the last response, or 0
	chunked      bool                   // the last body is chunked and has not been read
	readResponse func(*rawClient) error // reads a response; nil means HTTP

	followsLeader bool   // move to the node that a response names as the leader, as the Go client does
	address       string // of the node to which conn leads
	leader        []byte // the leader that the last response names; may be empty
}

// connect dials address. It uses TLS if tlsConfig is not nil.
func connect(address string, tlsConfig *tls.Config) (*rawClient, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	if tlsConfig != nil {
		conn = tls.Client(conn, tlsConfig)
	}
	return &rawClient{conn: conn, reader: bufio.NewReader(conn), address: address}, nil
}

// roundTrip sends a request and reads the response.
func (c *rawClient) roundTrip(request []byte) error {
	if _, err := c.conn.Write(request); err != nil {
		return err
	}
	if c.readResponse != nil {
		return c.readResponse(c)
	}
	return c.readHTTPResponse()
}

// roundTripWithTimeout is like roundTrip, but fails if the response takes longer than requestTimeout.
func (c *rawClient) roundTripWithTimeout(request []byte) error {
	c.status = 0
	if err := c.moveToLeader(); err != nil {
		return err
	}
	if err := c.conn.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	return c.roundTrip(request)
}

// moveToLeader replaces the connection if c follows the leader and the last response has named another node.
func (c *rawClient) moveToLeader() error {
	if !c.followsLeader || len(c.leader) == 0 || string(c.leader) == c.address {
		return nil
	}
	next, err := connect(string(c.leader), nil)
	if err != nil {
		return err
	}
	c.conn.Close()
	c.conn, c.reader, c.address = next.conn, next.reader, next.address
	return nil
}

var (
	statusPrefix = []byte("HTTP/1.1 ")
	chunkedLine  = []byte("Transfer-Encoding: chunked\r\n")
	tagPrefix    = []byte("ETag: ")
	lengthPrefix = []byte("Content-Length: ")
	tokenPrefix  = []byte("X-Causal-Metadata: ")
	leaderPrefix = []byte("Sequitur-Leader: ")
)

// readHTTPResponse reads an HTTP response. It parses as little as possible, to leave the CPU to the server. It returns
// a statusError for a status other than 2xx, and another error if there is no response.
func (c *rawClient) readHTTPResponse() error {
	line, err := c.reader.ReadSlice('\n')
	if err != nil {
		return err
	}
	status := 0
	if rest, ok := bytes.CutPrefix(line, statusPrefix); ok && len(rest) > 3 {
		status, _ = strconv.Atoi(string(rest[:3])) // 0 becomes a statusError too
	}
	length := 0
	c.token, c.tag, c.leader, c.chunked = c.token[:0], c.tag[:0], c.leader[:0], false
	for {
		if line, err = c.reader.ReadSlice('\n'); err != nil {
			return err
		}
		if len(line) <= 2 {
			break
		}
		if text, ok := bytes.CutPrefix(line, lengthPrefix); ok {
			if length, err = strconv.Atoi(string(bytes.TrimSpace(text))); err != nil {
				return err
			}
		} else if text, ok := bytes.CutPrefix(line, tokenPrefix); ok {
			c.token = append(c.token, bytes.TrimSpace(text)...)
		} else if text, ok := bytes.CutPrefix(line, leaderPrefix); ok {
			c.leader = append(c.leader, bytes.TrimSpace(text)...)
		} else if line[0] == 'E' && len(line) > len(tagPrefix) && bytes.EqualFold(line[:len(tagPrefix)], tagPrefix) {
			c.tag = append(c.tag, bytes.TrimSpace(line[len(tagPrefix):])...)
		} else if bytes.Equal(line, chunkedLine) {
			c.chunked = true
		}
	}
	c.body = slices.Grow(c.body[:0], length)[:length]
	if _, err = io.ReadFull(c.reader, c.body); err != nil {
		return err
	}
	if c.status = status; status/100 == 2 {
		return nil
	}
	return statusError("response " + strconv.Itoa(status) + ": " + string(bytes.TrimSpace(c.body)))
}

// statusError is the error for a response that arrived but reports a failure.
type statusError string

func (r statusError) Error() string { return string(r) }

// loadGenerator is a set of connections to one address that send requests in a loop.
type loadGenerator struct {
	clients []*rawClient
	want    []byte // every response body must contain it
}

func dialLoadGenerator(address string, connections int, tlsConfig *tls.Config) (*loadGenerator, error) {
	l := new(loadGenerator)
	for range connections {
		c, err := connect(address, tlsConfig)
		if err != nil {
			l.close()
			return nil, err
		}
		l.clients = append(l.clients, c)
	}
	return l, nil
}

func (l *loadGenerator) close() {
	for _, c := range l.clients {
		c.conn.Close()
	}
}

// measureRate sends the requests in a loop on every connection for the given duration, and returns the number of
// responses per second.
func (l *loadGenerator) measureRate(requests [][]byte, duration time.Duration) (float64, error) {
	t, err := l.countResponses(requests, duration)
	return t.PerSecond(), err
}

// countResponses is like measureRate, but returns the number of responses on each connection.
func (l *loadGenerator) countResponses(requests [][]byte, duration time.Duration) (load.Counts, error) {
	deadline := time.Now().Add(duration + requestTimeout)
	for _, c := range l.clients {
		if err := c.conn.SetDeadline(deadline); err != nil {
			return load.Counts{}, err
		}
	}
	return load.ForDuration(len(l.clients), duration, func(i, n int) (bool, error) {
		// Each connection starts at a different offset in requests, so that two connections rarely use the same key at
		// the same time.
		c := l.clients[i]
		next := i*len(requests)/len(l.clients) + n
		err := c.roundTrip(requests[next%len(requests)])
		if err == nil && !bytes.Contains(c.body, l.want) {
			err = fmt.Errorf("the response %q does not contain %s", c.body, l.want)
		}
		return true, err
	})
}

// rawRequest returns an encoded HTTP/1.1 request. header holds additional header lines, each ending in CRLF.
func rawRequest(method, path, header, body string) []byte {
	request := fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: n\r\n%s", method, path, header)
	if body != "" {
		request = fmt.Appendf(request, "Content-Length: %d\r\n", len(body))
	}
	return append(append(request, "\r\n"...), body...)
}
