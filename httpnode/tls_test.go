package httpnode

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// tlsClient returns a client that trusts only the given CA. Unless keep is set, it opens a new connection for each
// request.
func tlsClient(t testing.TB, authority []byte, keep bool) *http.Client {
	t.Helper()
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		t.Fatal("no certificate")
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: !keep, MaxIdleConnsPerHost: 100}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: 20 * time.Second}
}

func issueCert(t testing.TB) (authority *auth.CA, cert, key []byte) {
	t.Helper()
	authority, err := auth.NewCA()
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err = authority.Issue("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	return authority, cert, key
}

func writeTestFile(t testing.TB, dir, name string, text []byte) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestCertificateReloads replaces a node's certificate under load. No request may fail, and new connections must get
// the new certificate. An invalid file is logged and ignored.
func TestCertificateReloads(t *testing.T) {
	tier.Slow(t)
	dir := t.TempDir()
	first, cert, key := issueCert(t)
	second, nextCert, nextKey := issueCert(t)
	var logged lockedBuffer
	security := Security{CertFile: writeTestFile(t, dir, "cert", cert), KeyFile: writeTestFile(t, dir, "key", key)}
	_, address := serveNode(t, nil, Config{Doors: security, Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	url := "https://" + address + keyPathPrefix + "a"

	both := bytes.Join([][]byte{first.PEM, second.PEM}, nil)
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var served atomic.Int64
	for i := range 8 {
		client := tlsClient(t, both, i%2 == 0)
		clients.Go(func() {
			for ctx.Err() == nil {
				if status, err := httpStatus(client, http.MethodPut, url, `{"value":1}`, ""); err != nil || status/100 != 2 {
					t.Errorf("%d, %v", status, err)
					return
				}
				served.Add(1)
				time.Sleep(20 * time.Millisecond) // handshakes would otherwise saturate the CPU until the files are reloaded
			}
		})
	}
	old, fresh := tlsClient(t, first.PEM, false), tlsClient(t, second.PEM, false)
	reached := func(client *http.Client) bool {
		status, err := httpStatus(client, http.MethodGet, url, "", "")
		return err == nil && status != 0
	}
	poll.Until(t, "the first certificate", func() bool { return reached(old) && served.Load() > 100 })

	writeTestFile(t, dir, "cert", []byte("-----BEGIN CERTIFICATE-----\nbroken"))
	poll.Until(t, "a complaint", func() bool { return strings.Contains(logged.String(), "keeping the previous one") })
	if !reached(old) {
		t.Error("an invalid file made the node reject clients")
	}
	writeTestFile(t, dir, "cert", nextCert) // one file at a time, as an operator would
	writeTestFile(t, dir, "key", nextKey)
	poll.Until(t, "the second certificate", func() bool { return reached(fresh) })
	if reached(old) {
		t.Error("the first certificate is still shown")
	}
	before := served.Load()
	poll.Until(t, "more requests", func() bool { return served.Load() > before+100 })
	cancel()
	clients.Wait()
}

// httpStatus sends a request with an optional client secret, and returns the status of the response.
func httpStatus(client *http.Client, method, url, body, secret string) (int, error) {
	request, err := http.NewRequestWithContext(context.Background(), method, url, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	if secret != "" {
		request.Header.Set("Authorization", "Bearer "+secret)
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var text bytes.Buffer
	if _, err := text.ReadFrom(response.Body); err != nil {
		return 0, err
	}
	if response.StatusCode >= 500 {
		return response.StatusCode, fmt.Errorf("%s", &text)
	}
	return response.StatusCode, nil
}

// lockedBuffer is a buffer that is safe for concurrent use.
type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}
