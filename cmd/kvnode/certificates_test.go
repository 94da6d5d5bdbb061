//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

// TestCertificateOfOtherName starts a node whose certificate does not list its address. Commands that use the node's
// security directory reach it at once. Other clients reach it after a renewal, with their existing CA certificate.
func TestCertificateOfOtherName(t *testing.T) {
	t.Parallel()
	dir, other, address := filepath.Join(t.TempDir(), "certs"), filepath.Join(t.TempDir(), "certs"), loopbackAddresses(t, 1)[0]
	host, _, _ := strings.Cut(address, ":")
	want := func(code int, text string, args ...string) {
		t.Helper()
		got, out, said := runWithEnv(t, map[string]string{"SOCKET_ADDRESS": address}, args...)
		if got != code || !strings.Contains(out+said, text) {
			t.Fatalf("%q: exit code %d, want %d and %q\n%s%s", args, got, code, text, out, said)
		}
	}
	want(exitOK, "two labels", "certs", dir, "*.nodes")
	want(exitUsage, "not a host name", "certs", "--renew", dir, "a b")
	want(exitOK, "ca.key", "certs", other, host)
	start(t, "SOCKET_ADDRESS="+address, "CERTS_DIR="+dir)
	newClient(t).PollUntil(t, "http://"+address, "/readyz", isOK)
	want(exitOK, "", "healthcheck", "--certs-dir", dir)
	want(exitOK, "certificate-end", "status", "--json", "--certs-dir", dir)
	want(exitFailed, "certificate", "healthcheck", "--tls-ca", filepath.Join(dir, caName))

	client, _ := operatorTLSClient(t, dir)
	want(exitOK, "*.nodes "+host, "certs", "--renew", dir, host)
	client.PollUntil(t, "https://"+address, "/readyz", isOK)
	want(exitFailed, "unknown CA", "healthcheck", "--certs-dir", other)
	if err := os.Rename(filepath.Join(other, caKeyName), filepath.Join(dir, caKeyName)); err != nil {
		t.Fatal(err)
	}
	want(exitUsage, "not a CA certificate and its key", "certs", "--renew", dir)
	want(exitUsage, "no such file", "certs", "--renew", other)
}

// TestRefusedIsNotReady starts one of two nodes with a wrong secret. The other one stays ready.
func TestRefusedIsNotReady(t *testing.T) {
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 2, "SHARD_COUNT=1", "CLUSTER_SECRET="+auth.NewSecret())
	terminate(t, c.Nodes[1])
	c.start(t, 1, "CLUSTER_SECRET="+auth.NewSecret())
	c.untilView(t, 1, c.viewWithout(0))
	c.untilView(t, 0, c.viewWithout(1))
	for _, path := range []string{"/readyz", "/startupz"} {
		if a := c.request(t, 1, "GET", path, ""); a.Status != 503 || !strings.Contains(a.Text, "rejected by "+c.Addresses[0]) {
			t.Errorf("%s: %v", path, a)
		}
	}
	c.waitReady(t, 0)
	c.Nodes[0].Kill()
	c.waitReady(t, 1) // a peer that is down rejects no secret
}
