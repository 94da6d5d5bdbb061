//go:build linux

package browsertest

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
)

// TestTabs has 20 tabs count and follow a key, at a closed node and behind each proxy, while the nodes are
// restarted in turns and the store is restored from a backup. No tab goes back in time, and each stream goes on.
func TestTabs(t *testing.T) {
	if testing.Short() {
		t.Skip("a browser takes its time")
	}
	kvnode := filepath.Join(t.TempDir(), "kvnode")
	if out, err := exec.Command("go", "build", "-o", kvnode, "../../cmd/kvnode").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Run("closed", func(t *testing.T) {
		s := newSite(t, kvnode, true)
		useTabs(s, "https://"+s.address(0), strings.TrimSpace(s.read("doors/client-secret")))
	})
	for _, proxy := range []string{"nginx", "apache2", "haproxy"} {
		t.Run(proxy, func(t *testing.T) {
			if _, err := exec.LookPath(proxy); err != nil {
				t.Skip("not in PATH (Debian: apt-get install nginx apache2-bin haproxy)")
			}
			s := newSite(t, kvnode, false)
			s.proxy(proxy)
			useTabs(s, "https://"+s.address(-1), "")
		})
	}
}

// useClient has package client update keys that a proxy might tidy up, and write those of the tabs.
func useClient(s *site, url, secret string) {
	there := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(url, "https://"))
	}
	store, err := client.New(client.Config{Nodes: []string{url}, Secret: secret, Transport: &http.Transport{TLSClientConfig: s.trust(), DialContext: there}})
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
	s.must(store.PutAll(ctx, map[string]any{"constant": 1, "count": map[string]int{"n": 0}}, client.OnAll()))
}

func useTabs(s *site, url, secret string) {
	useClient(s, url, secret)
	page, err := os.ReadFile("testdata/tab.js")
	s.must(err)
	pair, err := tls.X509KeyPair([]byte(s.read("site.pem")), []byte(s.read("site.pem")))
	s.must(err)
	key := sha256.Sum256(pair.Leaf.RawSubjectPublicKeyInfo) // trusted so, the site gets the browser's cache, too
	b := launch(s.t, 200, 200, "--process-per-site", "--disable-background-timer-throttling",
		"--ignore-certificate-errors-spki-list="+base64.StdEncoding.EncodeToString(key[:]))
	tabs := make([]string, 20)
	for i := range tabs {
		tabs[i] = b.newTab()
		b.call("Page.navigate", map[string]any{"url": url + "/healthz"}, nil)
		s.until("a page", func() bool {
			return ask[bool](b, `location.protocol === "https:" && document.readyState === "complete"`)
		})
		ask[any](b, fmt.Sprintf("%s; secret = %q; follow()", page, secret))
	}
	inAll := func(condition string) {
		s.t.Helper()
		for _, b.session = range tabs {
			s.until(condition, func() bool { return ask[bool](b, "wrong.length > 0 || "+condition) })
			if wrong := ask[[]string](b, "wrong"); len(wrong) > 0 {
				s.t.Fatalf("before %s: %q", condition, wrong)
			}
		}
	}
	n := 0
	count := func() {
		s.t.Helper()
		n, b.session = n+1, tabs[0]
		ask[any](b, fmt.Sprintf("count(%d)", n))
		inAll(fmt.Sprintf("told === %d && read().then(() => true)", n))
	}
	count()
	for i, stop := range s.stops {
		if stop(); i > 0 || !s.closed { // else the tabs have no node
			count()
		}
		s.start(i)
		count()
	}

	for i := range s.stops {
		s.command("backup", s.address(i), fmt.Sprint("backup", i))
	}
	for _, stop := range s.stops {
		stop()
	}
	inAll("(failures = 0) === 0")
	inAll("failures > 0") // each has asked while no node was there
	s.must(os.RemoveAll(filepath.Join(s.dir, "data")))
	for i := range s.stops {
		s.command("restore", fmt.Sprint("backup", i), "--data-dir", fmt.Sprint("data/", i))
	}
	s.start(0, 1, 2)
	count()
}
