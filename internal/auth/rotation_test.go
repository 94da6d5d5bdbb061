package auth

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// These tests cover state that changes while a node runs: certificate expiry, CA replacement and audit log rotation.

// writeCertFiles creates a new CA, and writes its certificate and a node's certificate and key to dir.
func writeCertFiles(t *testing.T, dir string) Config {
	t.Helper()
	ca, err := NewCA()
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := ca.Issue("node1")
	c := Config{CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"), CAFile: filepath.Join(dir, "ca")}
	if err := errors.Join(err, os.WriteFile(c.CertFile, cert, 0o600), os.WriteFile(c.KeyFile, key, 0o600), os.WriteFile(c.CAFile, ca.PEM, 0o600)); err != nil {
		t.Fatal(err)
	}
	return c
}

func newLoggedDoor(t *testing.T, config Config) (*Guard, *strings.Builder) {
	t.Helper()
	logged := new(strings.Builder)
	g, err := New(config, slog.New(slog.NewTextHandler(logged, nil)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.Close)
	return g, logged
}

func TestWarnsDailyBeforeExpiry(t *testing.T) {
	g, logged := newLoggedDoor(t, writeCertFiles(t, t.TempDir()))
	if time.Until(g.CertificateExpiry()) > 825*day {
		t.Errorf("Apple systems reject a certificate that expires at %v", g.CertificateExpiry())
	}
	for now := time.Now(); now.Before(g.CertificateExpiry().Add(2 * day)); now = now.Add(time.Hour) {
		g.logCertificateExpiry(now)
	}
	if text := logged.String(); strings.Count(text, "level=WARN") != 23 || strings.Count(text, "level=ERROR") != 9 {
		t.Errorf("want 23 days of warnings, then 9 of errors:\n%s", text)
	}
}

func TestCAIsReplaced(t *testing.T) {
	dir := t.TempDir()
	g, _ := newLoggedDoor(t, writeCertFiles(t, dir))
	conn := connectPeers(t, g, g)
	if conn.lastValid = conn.lastValid.Add(-gracePeriod); !conn.AcceptsPeerMessages() {
		t.Error("a peer with a certificate is turned away")
	}
	writeCertFiles(t, dir)
	g.reload()
	if conn.lastValid = conn.lastValid.Add(-gracePeriod); conn.AcceptsPeerMessages() {
		t.Error("a peer keeps its connection, though its authority is not trusted any more")
	}
}

func TestAuditIsRotated(t *testing.T) {
	dir := t.TempDir()
	config := Config{ClientsFile: filepath.Join(dir, "clients"), AuditFile: filepath.Join(dir, "audit")}
	if err := os.WriteFile(config.ClientsFile, []byte("anybody - read\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	g, logged := newLoggedDoor(t, config)
	for _, name := range []string{"first", "second"} {
		g.WriteAuditEntry(g.logger, "node1", &AuditEntry{Client: name})
		rotated := filepath.Join(dir, name)
		if err := os.Rename(config.AuditFile, rotated); err != nil {
			t.Fatal(err)
		}
		if text, _ := os.ReadFile(rotated); !strings.Contains(string(text), name) {
			t.Errorf("the %s file has %q", name, text)
		}
	}
	g.LogConfig(g.logger, true)
	if text := logged.String(); strings.Count(text, "new file") != 1 || !strings.Contains(text, "but peers are not") {
		t.Errorf("want log lines for one rotation and for unauthenticated peers:\n%s", text)
	}
}
