package fastpath

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// script is a connection whose client sends fixed segments and then closes its sending side.
type script struct {
	net.Conn
	mu        sync.Mutex
	segments  [][]byte
	responses bytes.Buffer
	closed    chan struct{}
}

func (s *script) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.segments) > 0 && len(s.segments[0]) == 0 {
		s.segments = s.segments[1:]
	}
	if len(s.segments) == 0 {
		return 0, io.EOF
	}
	n := copy(p, s.segments[0])
	s.segments[0] = s.segments[0][n:]
	return n, nil
}

func (s *script) Write(p []byte) (int, error)    { return s.responses.Write(p) }
func (s *script) Close() error                   { close(s.closed); return nil }
func (*script) LocalAddr() net.Addr              { return &net.TCPAddr{Port: 1} }
func (*script) RemoteAddr() net.Addr             { return &net.TCPAddr{Port: 2} }
func (*script) SetReadDeadline(time.Time) error  { return nil }
func (*script) SetWriteDeadline(time.Time) error { return nil }

// oneConnListener is a listener with one connection.
type oneConnListener struct {
	net.Listener
	conn net.Conn
}

func (o *oneConnListener) Accept() (conn net.Conn, err error) {
	if conn, o.conn = o.conn, nil; conn == nil {
		err = net.ErrClosed
	}
	return conn, err
}

func (*oneConnListener) Close() error { return nil }

// echo responds with a dump of the request. Query parameters vary the response.
func echo(w http.ResponseWriter, r *http.Request) {
	how := r.URL.Query()
	var content []byte
	var err error
	if !how.Has("unread") {
		content, err = io.ReadAll(r.Body)
	}
	text := fmt.Sprintf("%q %#v %q %q %d.%d %q %q %d %q %v %v %q %v %q %v %v", r.Method, *r.URL, r.RequestURI, r.Proto, r.ProtoMajor, r.ProtoMinor,
		r.Host, r.Header, r.ContentLength, r.TransferEncoding, r.Close, r.Trailer, r.RemoteAddr, r.Context().Value(http.LocalAddrContextKey),
		content, err, r.Body == http.NoBody)
	if how.Has("long") {
		text += strings.Repeat("long", maxCopied)
	}
	w.Header()["X-Said"], w.Header()["A-First"] = how["say"], []string{"1"}
	if !how.Has("untyped") {
		w.Header().Set("Content-Type", "text/x-echo")
	}
	if len(text) > 1024 {
		w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	}
	if how.Has("close") {
		w.Header().Set("Connection", "close")
	}
	if how.Has("panic") {
		panic("asked for")
	}
	if how.Has("silent") {
		w.Header().Del("Content-Length")
		return
	}
	if status, _ := strconv.Atoi(how.Get("status")); status >= 200 && http.StatusText(status) != "" {
		w.WriteHeader(status)
		w.Header().Set("X-Late", "1")
	}
	fmt.Fprint(w, text[:10])
	fmt.Fprint(w, text[10:])
}

var date = regexp.MustCompile(`\r\nDate: \w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT\r\n`)

// play sends segments to a server. It returns the server's output and the number of requests that took the fast path.
func play(segments []string, attached bool) (answers string, short int) {
	s := &script{closed: make(chan struct{})}
	for _, segment := range segments {
		s.segments = append(s.segments, []byte(segment))
	}
	server := &http.Server{ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug), IdleTimeout: time.Minute, ReadHeaderTimeout: time.Minute}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, ok := w.(*responseWriter); ok {
			short++
		}
		echo(w, r)
	})
	serve := server.Serve
	if attached {
		serve = Attach(server, isKeyRequest).Serve
	}
	_ = serve(&oneConnListener{conn: s}) // returns net.ErrClosed
	<-s.closed
	return date.ReplaceAllString(s.responses.String(), "\r\nDate: now\r\n"), short
}

const plainGet = "GET /k/a HTTP/1.1\r\nHost: h\r\n\r\n"

const (
	plainPost = "POST /k/a HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}"
	otherPost = "POST /other HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}"
)

// wantSame checks that the responses are byte for byte those of plain net/http.
func wantSame(t interface{ Fatalf(string, ...any) }, segments []string) (short int) {
	want, _ := play(segments, false)
	got, short := play(segments, true)
	if got != want {
		t.Fatalf("%.2000q is answered with\n%.3000q\nand by net/http with\n%.3000q", segments, got, want)
	}
	return short
}

// requests maps each request to the number of requests that take the fast path when it is sent between two pairs of
// plain ones: 4 if it takes the fast path itself, 3 if it is delegated, and 1 if the connection is handed off or
// closed.
var requests = map[string]int{
	plainGet: 4,
	"PUT /k/%2F/../%C3%A9?w=1&say=a%0Ab%20 HTTP/1.1\r\nhost: [::1]:80\r\ncontent-length: 02\r\nX:\ta é \r\nx: \r\n\r\n{}": 4,
	"DELETE /k/a?unread HTTP/1.1\r\nHost:\r\nConnection: Keep-Alive\r\nContent-Length: 3\r\n\r\nGET":                      4,
	"PUT /k/#? HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n":                                                          4,
	"GET /k//a/../b.c? HTTP/1.1\r\nHost: h\r\n\r\n":                                                                       4,
	"GET /k/a??x=#%? HTTP/1.1\r\nHost: h\r\n\r\n":                                                                         4,
	"GET /k/a?status=304 HTTP/1.1\r\nHost: h\r\n\r\n":                                                                     4,
	"GET /k/a?status=204&long HTTP/1.1\r\nHost: h\r\n\r\n":                                                                4,
	"GET /k/a?status=503&long&untyped HTTP/1.1\r\nHost: h\r\n\r\n":                                                        4,
	"GET /k/a?silent HTTP/1.1\r\nHost: h\r\n\r\n":                                                                         4,
	plainPost: 4,
	"GET /k/a?close HTTP/1.1\r\nHost: h\r\n\r\n": 2,
	"GET /k/a?panic HTTP/1.1\r\nHost: h\r\n\r\n": 2,

	"GET /other HTTP/1.1\r\nHost: h\r\n\r\n":                   3,
	otherPost:                                                  3,
	"HEAD /k/a HTTP/1.1\r\nHost: h\r\n\r\n":                    3,
	"GET /k/a HTTP/1.1\r\nHost: h\r\nPragma: no-cache\r\n\r\n": 3,
	"GET /k/a HTTP/1.1\r\nHost: h%20\r\n\r\n":                  3,
	"PUT /k/a HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n{}":                 3,
	"PUT /k/a HTTP/1.1\r\nHost: h\r\nContent-Length: 6000\r\n\r\n" + strings.Repeat(plainGet, 200):        3,
	"PUT /k/a?unread HTTP/1.1\r\nHost: h\r\nContent-Length: 6000\r\n\r\n" + strings.Repeat(plainGet, 200): 3,

	"GET /k/a HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n":                                 1,
	"GET /k/a HTTP/1.1\r\n\r\n":                                                                 1,
	"GET /k/a HTTP/1.1\r\nHost: h\r\nHost: h\r\n\r\n":                                           1,
	"GET /k/a HTTP/1.1\r\nHost: h h\r\n\r\n":                                                    1,
	"GET /k/%zz HTTP/1.1\r\nHost: h\r\n\r\n":                                                    1,
	"GET /k/a b HTTP/1.1\r\nHost: h\r\n\r\n":                                                    1,
	"GET /k/a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n":                                       1,
	"GET /k/a HTTP/1.1\nHost: h\n\n":                                                            1,
	"GET /k/a HTTP/1.1\r\nHost: h\n\r\n" + plainGet:                                             1,
	"GET /k/a HTTP/1.1\r\nHost: h\r\nX: a\r\n b\r\n\r\n":                                        1,
	"GET /k/a HTTP/1.1\r\nHost: h\r\nX: \x00\r\n\r\n":                                           1,
	"GET /k/a HTTP/1.1\r\nHost: h\r\nX: " + strings.Repeat("x", maxInspectedBytes) + "\r\n\r\n": 1,
	"\r\n" + plainGet: 1,
	"POST /k/a HTTP/1.1\r\nHost: h\r\n\r\n\r\n":                                                                  1,
	"PUT /k/a HTTP/1.1\r\nHost: h\r\nContent-Length : 31\r\n\r\n" + plainGet:                                     1,
	"PUT /k/a HTTP/1.1\r\nHost: h\r\nContent-Length: +2\r\n\r\n{}":                                               1,
	"PUT /k/a HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\nContent-Length: 33\r\n\r\n{}" + plainGet:               1,
	"PUT /k/a HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n0\r\n\r\n": 1,
}

func TestWhichServerResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for request, want := range requests {
			if short := wantSame(t, []string{plainGet, plainGet, request, plainGet, plainGet}); short != want {
				t.Errorf("%.200q: %d requests take the fast path, want %d", request, short, want)
			}
		}
	})
}

// TestEmptyLinesAfterPost checks that empty lines are skipped only after a POST, whichever side served the earlier
// requests.
func TestEmptyLinesAfterPost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kinds := []string{plainGet, plainPost, otherPost}
		for _, first := range kinds {
			for _, second := range kinds {
				for _, lines := range []string{"\n", "\r\n", "\r\n\r\n", "\r\n\r\n\r\n"} {
					wantSame(t, []string{plainGet, first, second, lines + plainGet, plainGet})
					wantSame(t, []string{plainGet, first, second, lines, plainGet, plainGet})
				}
			}
		}
	})
}

// cutInto splits text into segments of the given sizes and a final one with the rest.
func cutInto(text string, sizes []byte) (segments []string) {
	for _, size := range sizes {
		n := min(len(text), int(size))
		segments, text = append(segments, text[:n]), text[n:]
	}
	return append(segments, text)
}

// TestSameAsServer corrupts, pipelines and splits requests at random, and compares the responses with those of
// net/http.
func TestSameAsServer(t *testing.T) {
	known := slices.Sorted(maps.Keys(requests))
	pieces := []string{"", "\r", "\n", "\r\n", " ", "\t", ":", "%", "?", "0", "\x7f", "\xff", "Content-Length: 1\r\n", "Trailer: X\r\n"}
	rapid.Check(t, func(t *rapid.T) {
		segments := []string{plainGet}
		for range rapid.IntRange(1, 6).Draw(t, "requests") {
			text := rapid.OneOf(rapid.Just(plainGet), rapid.SampledFrom(known)).Draw(t, "request")
			if rapid.IntRange(0, 3).Draw(t, "damaged") == 3 {
				at := rapid.IntRange(0, min(len(text)-1, 120)).Draw(t, "at")
				text = text[:at] + rapid.SampledFrom(pieces).Draw(t, "piece") + text[at+rapid.IntRange(0, 1).Draw(t, "lost"):]
			}
			parts := cutInto(text, rapid.SliceOfN(rapid.Byte(), 0, 1).Draw(t, "cuts"))
			if rapid.Bool().Draw(t, "pipelined") {
				segments[len(segments)-1] += parts[0]
				parts = parts[1:]
			}
			segments = append(segments, parts...)
		}
		rapid.SyncTest(t, func(t *rapid.T) { wantSame(t, segments) })
	})
}

func FuzzSameAsServer(f *testing.F) {
	for request := range requests {
		if len(request) < maxInspectedBytes {
			f.Add(request+plainGet, []byte{byte(len(request))})
		}
	}
	f.Fuzz(func(t *testing.T, text string, sizes []byte) {
		synctest.Test(t, func(t *testing.T) { wantSame(t, append([]string{plainGet, plainGet}, cutInto(text, sizes)...)) })
	})
}
