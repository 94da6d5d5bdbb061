package httpnode

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// BenchmarkServe compares GET and PUT on one node with a ceiling: a handler behind the same router and server that
// returns a constant of the same size. The metric "of-ceiling" is the node's throughput as a fraction of the
// ceiling's. The two run in alternating rounds, so that background noise affects both equally. The load generator
// shares the CPUs with them.
func BenchmarkServe(b *testing.B) {
	n := realNode(b, Config{})
	if w := do(n.Handler(), "PUT", "/key-value-store/key", `{"value":"0123456789"}`); w.Code != http.StatusCreated {
		b.Fatal(w.Body)
	}
	router := httprouter.New()
	body := do(n.Handler(), "GET", "/key-value-store/key", "").Body.Bytes()
	constant := func(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) {
		w.Header().Set("Content-Type", "application/json")
		if _, err := w.Write(body); err != nil {
			b.Error(err)
		}
	}
	router.GET(keyPathPrefix+"*key", constant)
	get := rawRequest("GET", "/key-value-store/key", "")
	put := rawRequest("PUT", "/key-value-store/key", `{"value":"0123456789","causal-metadata":""}`)
	b.Run("get", func(b *testing.B) { compare(b, n.Handler(), get, router, get) })
	b.Run("put", func(b *testing.B) { compare(b, n.Handler(), put, router, get) })
}

// compare sends b.N requests each to handler and ceiling, in alternating rounds.
func compare(b *testing.B, handler http.Handler, request []byte, ceiling http.Handler, constant []byte) {
	const turns = 20
	own, other := newBenchClients(b, handler, request), newBenchClients(b, ceiling, constant)
	each := b.N/turns + 1
	var took, ceilingTook time.Duration
	for range turns {
		ceilingTook += other.send(b, each)
		took += own.send(b, each)
	}
	b.ReportMetric(float64(took.Nanoseconds())/float64(turns*each), "ns/op")
	b.ReportMetric(float64(turns*each)/took.Seconds(), "req/s")
	b.ReportMetric(float64(ceilingTook)/float64(took), "of-ceiling")
}

// benchClients is a server and a set of connections that repeatedly send it one request.
type benchClients struct {
	request     []byte
	connections []net.Conn
	readers     []*bufio.Reader
}

func newBenchClients(b *testing.B, handler http.Handler, request []byte) *benchClients {
	const connections = 32
	server := httptest.NewServer(handler)
	b.Cleanup(server.Close)
	l := &benchClients{request: request}
	for range connections {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { conn.Close() })
		l.connections, l.readers = append(l.connections, conn), append(l.readers, bufio.NewReader(conn))
	}
	return l
}

// send sends n requests, spread over the connections.
func (l *benchClients) send(b *testing.B, n int) time.Duration {
	begin := time.Now()
	err := load.ForEach(len(l.connections), n, func(client, _ int) error {
		if _, err := l.connections[client].Write(l.request); err != nil {
			return err
		}
		return skipResponse(l.readers[client])
	})
	if err != nil {
		b.Fatal(err)
	}
	return time.Since(begin)
}

func rawRequest(method, path, body string) []byte {
	return fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: n\r\nContent-Length: %d\r\n\r\n%s", method, path, len(body), body)
}

// skipResponse reads just enough of a response to find its end, so that most of the time is the
// server's.
func skipResponse(r *bufio.Reader) error {
	line, err := r.ReadSlice('\n')
	if err != nil {
		return err
	}
	if !strings.HasPrefix(string(line), "HTTP/1.1 20") {
		return fmt.Errorf("response %q", line)
	}
	length := 0
	for {
		if line, err = r.ReadSlice('\n'); err != nil {
			return err
		}
		if len(line) <= 2 {
			_, err = r.Discard(length)
			return err
		}
		if text, ok := strings.CutPrefix(string(line), "Content-Length: "); ok {
			if length, err = strconv.Atoi(strings.TrimSpace(text)); err != nil {
				return err
			}
		}
	}
}

// BenchmarkHandler measures the handler without the network.
func BenchmarkHandler(b *testing.B) {
	n := realNode(b, Config{})
	h := n.Handler()
	const value = `{"value":"0123456789","causal-metadata":""}`
	ids := 0
	for _, test := range []struct{ name, method, key, body string }{
		{"put", "PUT", "key", value}, {"get", "GET", "key", ""},
		{"put-id", "PUT", "key?w=1", value}, {"add-id", "POST", "counter", `{"add":1}`},
	} {
		b.Run(test.name, func(b *testing.B) {
			b.ReportAllocs()
			body := strings.NewReader(test.body)
			r := httptest.NewRequest(test.method, keyPathPrefix+test.key, io.NopCloser(body))
			r.ContentLength = int64(len(test.body))
			w := &discardWriter{header: http.Header{}}
			hasID := strings.HasSuffix(test.name, "-id")
			for b.Loop() {
				if ids++; hasID {
					r.Header.Set(idempotencyKeyHeader, strconv.Itoa(ids))
				}
				body.Reset(test.body)
				clear(w.header)
				h.ServeHTTP(w, r)
			}
			if w.status >= 300 {
				b.Fatal(w.status)
			}
		})
	}
}

type discardWriter struct {
	header http.Header
	status int
}

func (w *discardWriter) Header() http.Header         { return w.header }
func (w *discardWriter) WriteHeader(status int)      { w.status = status }
func (w *discardWriter) Write(p []byte) (int, error) { return len(p), nil }

// BenchmarkReplicated writes to one node of a three-node shard, all in one process.
func BenchmarkReplicated(b *testing.B) {
	nodes := serveCluster(b, 3, Config{}).Nodes()
	b.Run("put", func(b *testing.B) {
		l := newBenchClients(b, nodes[0].Handler(), rawRequest("PUT", "/key-value-store/key", `{"value":"0123456789","causal-metadata":""}`))
		b.ResetTimer()
		took := l.send(b, b.N)
		b.ReportMetric(float64(b.N)/took.Seconds(), "req/s")
	})
}
