package clients

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
)

const tokenHeader = "X-Causal-Metadata"

// strictProxy is a load balancer that rejects lines over 8 KiB, as nginx does by default. It permits only the keys under app/.
type strictProxy struct {
	t   *testing.T
	url string
	// padding is appended to every token that a client receives, and removed from requests. A client cannot prune padded tokens,
	// so a few nodes put it in the position that it has in a large cluster: only a node can shorten its session.
	padding string

	mu    sync.Mutex
	nodes []*storetest.Node
	turn  int
	sent  []string // the tokens of each request on keys

	reject atomic.Pointer[func(*http.Request) int]           // returns a status, or 0 to let the request pass
	onPut  atomic.Pointer[func(r *http.Request, tok string)] // is called with the token of each successful PUT, before the response
}

func newStrictProxy(t *testing.T, store *storetest.Store, padding string) *strictProxy {
	t.Helper()
	p := &strictProxy{t: t, padding: padding, nodes: store.Nodes}
	upstream := &http.Transport{MaxConnsPerHost: 8, MaxIdleConnsPerHost: 8}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := p.check(r); status != 0 {
			w.WriteHeader(status)
			return
		}
		response, err := upstream.RoundTrip(p.forward(r))
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		p.respond(w, r, response)
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		upstream.CloseIdleConnections()
	})
	p.url = server.URL
	return p
}

// check returns the status with which the proxy itself responds, or 0.
func (p *strictProxy) check(r *http.Request) int {
	const maxLine = 8 << 10
	if n := max(len(r.RequestURI), len(strings.Join(r.Header[tokenHeader], ",")), len(r.Header.Get("Last-Event-ID"))); n > maxLine {
		p.t.Errorf("%s %.40s has a line of %d bytes", r.Method, r.RequestURI, n)
		return http.StatusBadRequest
	}
	switch r.URL.Path {
	case "/healthz":
		return http.StatusOK
	case "/readyz":
		return http.StatusForbidden
	}
	key, onKey := strings.CutPrefix(r.URL.Path, "/key-value-store/")
	if onKey && !strings.HasPrefix(key, "app/") {
		return http.StatusForbidden
	}
	if reject := p.reject.Load(); reject != nil && strings.HasPrefix(r.URL.Path, "/key-value-store") {
		return (*reject)(r)
	}
	return 0
}

// forward returns the request for the next node, and records its tokens.
func (p *strictProxy) forward(r *http.Request) *http.Request {
	body, _ := io.ReadAll(r.Body) // the node rejects a truncated body
	var fields struct {
		Tokens string `json:"causal-metadata"`
	}
	_ = json.Unmarshal(body, &fields) // most requests have no body
	p.mu.Lock()
	defer p.mu.Unlock()
	mergesTokens := strings.HasSuffix(r.URL.Path, ".sequitur-merge") // such requests follow a call, and may stop at any batch
	if strings.HasPrefix(r.URL.Path, "/key-value-store") && !mergesTokens {
		p.sent = append(p.sent, cmp.Or(fields.Tokens, strings.Join(r.Header[tokenHeader], ",")))
	}
	p.turn++
	out := r.Clone(r.Context())
	out.RequestURI, out.URL.Scheme, out.URL.Host = "", "http", p.nodes[p.turn%len(p.nodes)].Address
	out.Header.Del("Accept-Encoding")
	if query := out.URL.Query(); query.Has("until") { // on a busy machine, writes wait here for longer than that
		query.Del("until")
		out.URL.RawQuery = query.Encode()
	}
	for i, text := range out.Header[tokenHeader] {
		out.Header[tokenHeader][i] = p.unpad(text)
	}
	body = []byte(p.unpad(string(body)))
	out.Body, out.ContentLength = http.NoBody, int64(len(body))
	if len(body) > 0 {
		out.Body = io.NopCloser(bytes.NewReader(body))
	}
	return out
}

func (p *strictProxy) respond(w http.ResponseWriter, r *http.Request, response *http.Response) {
	maps.Copy(w.Header(), response.Header)
	w.Header().Del("Content-Length")
	if r.Header.Get("Accept") == "text/event-stream" {
		w.WriteHeader(response.StatusCode)
		_, _ = io.Copy(flushing{w}, response.Body) // until the client leaves
		return
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	if token := response.Header.Get(tokenHeader); token != "" {
		body = bytes.ReplaceAll(body, []byte(token+`"`), []byte(token+p.padding+`"`))
		if onPut := p.onPut.Load(); onPut != nil && r.Method == http.MethodPut && response.StatusCode < http.StatusMultipleChoices {
			(*onPut)(r, token)
		}
	}
	w.WriteHeader(response.StatusCode)
	w.Write(body)
}

type flushing struct{ http.ResponseWriter }

func (f flushing) Write(text []byte) (int, error) {
	defer f.ResponseWriter.(http.Flusher).Flush()
	return f.ResponseWriter.Write(text)
}

func (p *strictProxy) unpad(text string) string { return strings.ReplaceAll(text, p.padding, "") }

// routeTo sends all later requests to one node.
func (p *strictProxy) routeTo(node *storetest.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.nodes = []*storetest.Node{node}
}

func (p *strictProxy) lastSent() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent[len(p.sent)-1]
}

// union decodes a list of tokens, and merges them as a node does.
func (p *strictProxy) union(tokens string) (all causal.Context) {
	p.t.Helper()
	for token := range strings.FieldsFuncSeq(p.unpad(tokens), func(r rune) bool { return r == ',' }) {
		raw, err := base64.RawURLEncoding.DecodeString(token)
		must(p.t, err)
		r := codec.NewReader(raw[9 : len(raw)-8])
		all.Merge(causal.ReadContext(&r, nil))
		must(p.t, r.Close())
	}
	return all
}

// wantCovers fails the test unless the list of tokens got covers the list want.
func (p *strictProxy) wantCovers(what, got, want string) {
	p.t.Helper()
	if g, w := p.union(got), p.union(want); g.Epoch < w.Epoch || g.Clock < w.Clock || !g.Vector.CoversAll(w.Vector) {
		p.t.Fatalf("%s covers %+v, want at least %+v", what, g, w)
	}
}
