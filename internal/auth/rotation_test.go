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
	authority, err := NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := authority.Issue("node1")
	c := Config{CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"), CAFile: filepath.Join(dir, "ca")}
	if err := errors.Join(err, os.WriteFile(c.CertFile, cert, 0o600), os.WriteFile(c.KeyFile, key, 0o600), os.WriteFile(c.CAFile, authority.PEM, 0o600)); err != nil {
		t.Fatal(err)
	}
	return c
}

func newLoggedDoor(t *testing.T, config Config) (*Door, *strings.Builder) {
	t.Helper()
	logged := new(strings.Builder)
	d, err := New(config, slog.New(slog.NewTextHandler(logged, nil)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d, logged
}

func TestWarnsDailyBeforeExpiry(t *testing.T) {
	d, logged := newLoggedDoor(t, writeCertFiles(t, t.TempDir()))
	if time.Until(d.Expires()) > 825*day {
		t.Errorf("systems of Apple refuse a certificate that ends at %v", d.Expires())
	}
	for now := time.Now(); now.Before(d.Expires().Add(2 * day)); now = now.Add(time.Hour) {
		d.warnExpiry(now)
	}
	if text := logged.String(); strings.Count(text, "level=WARN") != 23 || strings.Count(text, "level=ERROR") != 9 {
		t.Errorf("want 23 days of warnings, then 9 of errors:\n%s", text)
	}
}

func TestAuthorityIsReplaced(t *testing.T) {
	dir := t.TempDir()
	d, _ := newLoggedDoor(t, writeCertFiles(t, dir))
	conn := connectPeers(t, d, d)
	if conn.lastValid = conn.lastValid.Add(-gracePeriod); !conn.IsPeer() {
		t.Error("a peer with a certificate is turned away")
	}
	writeCertFiles(t, dir)
	d.reload()
	if conn.lastValid = conn.lastValid.Add(-gracePeriod); conn.IsPeer() {
		t.Error("a peer keeps its connection, though its authority is not trusted any more")
	}
}

func TestAuditIsRotated(t *testing.T) {
	dir := t.TempDir()
	config := Config{ClientsFile: filepath.Join(dir, "clients"), AuditFile: filepath.Join(dir, "audit")}
	if err := os.WriteFile(config.ClientsFile, []byte("anybody - read\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d, logged := newLoggedDoor(t, config)
	for _, name := range []string{"first", "second"} {
		d.Audit(d.logger, "node1", &Entry{Client: name})
		rotated := filepath.Join(dir, name)
		if err := os.Rename(config.AuditFile, rotated); err != nil {
			t.Fatal(err)
		}
		if text, _ := os.ReadFile(rotated); !strings.Contains(string(text), name) {
			t.Errorf("the %s file has %q", name, text)
		}
	}
	d.Announce(d.logger, true)
	if text := logged.String(); strings.Count(text, "new file") != 1 || !strings.Contains(text, "and peers do not") {
		t.Errorf("the log has to tell of one rotation, and of the open door of peers:\n%s", text)
	}
}
