//go:build linux

package browser

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

var tabCount = flag.Int("tabs", 20, "how many tabs TestTabs opens; more than six need HTTP/2")

// TestTabs opens many tabs that count and watch a key, on a secured node and behind each proxy, during a rolling
// restart and a restore from backup. No tab may see an older value, and every stream must resume.
func TestTabs(t *testing.T) {
	kvnode := program(t)
	t.Run("closed", func(t *testing.T) {
		s := newSite(t, kvnode, true)
		s.start(0, 1, 2)
		useTabs(s, "https://"+s.Addresses[0], strings.TrimSpace(s.read("certs/client-secret")))
	})
	behindProxies(t, kvnode, func(s *site) {
		s.start(0, 1, 2)
		useTabs(s, "https://"+s.front, "")
	})
}

// program builds kvnode.
func program(t *testing.T) string {
	skipUnlessRequested(t)
	kvnode := filepath.Join(t.TempDir(), "kvnode")
	if err := nodeproc.Build(kvnode); err != nil {
		t.Fatal(err)
	}
	return kvnode
}

// behindProxies runs a test with each proxy. The test must start the nodes.
func behindProxies(t *testing.T, kvnode string, test func(*site)) {
	for _, proxy := range []string{"nginx", "apache2", "haproxy"} {
		t.Run(proxy, func(t *testing.T) {
			if _, err := exec.LookPath(proxy); err != nil {
				t.Skip("not in PATH (Debian: apt-get install nginx apache2-bin haproxy)")
			}
			s := newSite(t, kvnode, false)
			s.proxy(proxy)
			test(s)
		})
	}
}

// useClient uses package client to update keys whose paths a proxy might normalize, and to write the keys that the
// tabs use.
func useClient(s *site, url, secret string) {
	there := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(url, "https://"))
	}
	store, err := client.New(client.Config{Nodes: []string{url}, Secret: secret, Transport: &http.Transport{TLSClientConfig: s.tlsConfig(), DialContext: there}})
	s.must(err)
	defer store.Close()
	ctx, keys := s.t.Context(), []string{"a/../b", "a//b", "a/b c%2F?ü"}
	for _, key := range slices.Concat(keys, keys) {
		_, err := client.Update(ctx, store, key, func(old string, _ bool) (string, error) { return old + strings.Repeat("x", 1000), nil })
		s.must(err)
	}
	all, err := store.Snapshot(ctx, "")
	if !slices.EqualFunc(all, keys, func(e client.Entry, key string) bool { return e.Key == key && len(e.Value) == 2002 }) {
		s.t.Errorf("the store has %.20q: %v", all, err)
	}
	s.must(store.PutAll(ctx, map[string]any{"constant": 1, "count": map[string]int{"n": 0}}, client.WaitForAllReplicas()))
}

func useTabs(s *site, url, secret string) {
	s.untilReady(url)
	useClient(s, url, secret)
	page, err := os.ReadFile("testdata/tab.js")
	s.must(err)
	pair, err := tls.X509KeyPair([]byte(s.read("site.pem")), []byte(s.read("site.pem")))
	s.must(err)
	key := sha256.Sum256(pair.Leaf.RawSubjectPublicKeyInfo) // trusting the key this way keeps the browser's cache enabled
	b := launch(s.t, 200, 200, "--process-per-site", "--disable-background-timer-throttling",
		"--ignore-certificate-errors-spki-list="+base64.StdEncoding.EncodeToString(key[:]))
	tabs := make([]string, *tabCount)
	for i := range tabs {
		tabs[i] = b.newTab()
		b.call("Page.navigate", map[string]any{"url": url + "/healthz"}, nil)
		poll.Until(s.t, "a page", func() bool {
			return eval[bool](b, `location.protocol === "https:" && document.readyState === "complete"`)
		})
		eval[any](b, fmt.Sprintf("%s; secret = %q; follow()", page, secret))
	}
	inAll := func(condition string) {
		s.t.Helper()
		for _, b.session = range tabs {
			poll.Until(s.t, condition, func() bool { return eval[bool](b, "wrong.length > 0 || "+condition) })
			if wrong := eval[[]string](b, "wrong"); len(wrong) > 0 {
				s.t.Fatalf("before %s: %q", condition, wrong)
			}
		}
	}
	n := 0
	count := func() {
		s.t.Helper()
		n, b.session = n+1, tabs[0]
		eval[any](b, fmt.Sprintf("count(%d)", n))
		inAll(fmt.Sprintf("told === %d && read().then(() => true)", n))
	}
	count()
	for i := range s.Addresses {
		s.stop(i)
		if i > 0 || !s.secured { // otherwise the tabs' only node is down
			count()
		}
		s.start(i)
		count()
	}

	s.command("backup", s.Addresses[0], "backup")
	s.stop(0, 1, 2)
	inAll("(failures = 0) === 0")
	inAll("failures > 0") // each tab has sent a request while all nodes were down
	s.must(os.RemoveAll(s.Data))
	s.command("restore", "backup", "--data-dir", s.DataDir(0))
	s.start(0, 1, 2)
	count()
}

// TestProxiesWriteOnce uses fake nodes that accept a write and drop the connection before responding. No proxy may
// retry the write.
func TestProxiesWriteOnce(t *testing.T) {
	behindProxies(t, program(t), func(s *site) {
		var writes atomic.Int32
		for i := range s.Addresses {
			listener, err := net.Listen("tcp", s.Addresses[i])
			s.must(err)
			server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if _, err := io.ReadAll(r.Body); err == nil && r.Method != http.MethodGet {
					writes.Add(1)
					panic(http.ErrAbortHandler)
				}
			})}
			go func() { _ = server.Serve(listener) }() // runs until Close
			defer server.Close()
		}
		httpClient := http.Client{Transport: &http.Transport{TLSClientConfig: s.tlsConfig(), DisableKeepAlives: true}}
		for _, method := range []string{"PUT", "DELETE"} {
			for range 6 { // leave idle connections to the nodes
				s.untilReady("https://" + s.front)
			}
			r, err := http.NewRequest(method, "https://"+s.front+"/key-value-store/x", strings.NewReader(map[string]string{"PUT": "{}"}[method]))
			s.must(err)
			if answer, err := httpClient.Do(r); err == nil {
				answer.Body.Close()
			}
			if n := writes.Swap(0); n != 1 {
				s.t.Errorf("a %s came %d times", method, n)
			}
		}
	})
}
