package auth

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestBrokenFiles corrupts each file in turn. The previous configuration must stay in effect, the error must be
// logged once, and the repaired file must be loaded.
func TestBrokenFiles(t *testing.T) {
	ca, err := NewCA()
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := ca.Issue("node1")
	if err != nil {
		t.Fatal(err)
	}
	dir, secret := t.TempDir(), NewSecret()
	config := Config{
		SecretFile: filepath.Join(dir, "secret"), CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"),
		CAFile: filepath.Join(dir, "ca"), ClientsFile: filepath.Join(dir, "clients"),
	}
	write := func(path string, text []byte) {
		t.Helper()
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files := map[string][]byte{
		config.SecretFile: []byte("certificates " + secret), config.CertFile: cert, config.KeyFile: key, config.CAFile: ca.PEM,
		config.ClientsFile: []byte("a " + HashSecret(secret) + " read\n"),
	}
	for path, text := range files {
		write(path, text)
	}
	var logged bytes.Buffer
	g, err := New(config, slog.New(slog.NewTextHandler(&logged, nil)))
	if err != nil {
		t.Fatal(err)
	}
	for path, whole := range files {
		for name, broken := range map[string][]byte{"empty": nil, "cut": whole[:10], "gone": {0}} {
			if write(path, broken); name == "gone" {
				if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
			}
			logged.Reset()
			before := g.current.Load()
			for range 5 {
				g.reload()
			}
			if g.current.Load() != before {
				t.Errorf("%s: what is %s is in force", path, name)
			}
			if said := logged.String(); strings.Count(said, "\n") != 1 || !strings.Contains(said, "keeping the previous one") || strings.Contains(said, secret) {
				t.Errorf("%s is %s, and the log says\n%s", path, name, said)
			}
			write(path, append(whole, '\n')) // different bytes, same meaning
			if g.reload(); g.current.Load() == before {
				t.Errorf("%s is whole, and not taken", path)
			}
			write(path, whole)
			g.reload()
		}
	}
}

// TestPartialUpdate rewrites a certificate and then its key, each empty at first, and reloads after every step. No error
// may be logged.
func TestPartialUpdate(t *testing.T) {
	var certs, keys [2][]byte
	for i := range certs {
		ca, err := NewCA()
		if err != nil {
			t.Fatal(err)
		}
		if certs[i], keys[i], err = ca.Issue("node1"); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	config := Config{CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key")}
	var logged bytes.Buffer
	var g *Guard
	for i := range certs {
		for path, text := range map[string][]byte{config.CertFile: certs[i], config.KeyFile: keys[i]} {
			for _, written := range [][]byte{nil, text} {
				if err := os.WriteFile(path, written, 0o600); err != nil {
					t.Fatal(err)
				}
				if g != nil {
					g.reload()
				}
			}
		}
		if g == nil {
			var err error
			if g, err = New(config, slog.New(slog.NewTextHandler(&logged, nil))); err != nil {
				t.Fatal(err)
			}
		}
	}
	if said := logged.String(); strings.Contains(said, "keeping the previous one") || !strings.Contains(said, "security configuration reloaded") {
		t.Errorf("the log says\n%s", said)
	}
}

// TestWindowsFiles checks that byte order marks and CRLF line endings do not change the meaning of the files.
func TestWindowsFiles(t *testing.T) {
	ca, err := NewCA()
	if err != nil {
		t.Fatal(err)
	}
	cert, key, err := ca.Issue("node1")
	if err != nil {
		t.Fatal(err)
	}
	secret := NewSecret()
	var doors [2]*Guard
	for i := range doors {
		dir := t.TempDir()
		file := func(name, text string) string {
			if i == 1 {
				text = "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
			}
			path := filepath.Join(dir, name)
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return path
		}
		doors[i], err = New(Config{
			SecretFile: file("secret", secret+" certificates\n"), CertFile: file("cert", string(cert)), KeyFile: file("key", string(key)),
			CAFile: file("ca", string(ca.PEM)), ClientsFile: file("clients", "a "+HashSecret(secret)+" read\n"),
		}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
	}
	plain, marked := doors[0].current.Load(), doors[1].current.Load()
	if want, got := plain.peers.credentials[0].protocol, marked.peers.credentials[0].protocol; got != want {
		t.Errorf("the secret is another one: %s, not %s", got, want)
	}
	if marked.clients.Authenticate(secret) == nil {
		t.Error("the client is not known")
	}
}
