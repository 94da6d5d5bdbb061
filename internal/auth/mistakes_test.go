package auth

import (
	"bytes"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// startGuard returns a Guard that has made its checks at startup, and that reloads only when the test does so.
func startGuard(t *testing.T, config Config) (*Guard, *bytes.Buffer) {
	t.Helper()
	logged := new(bytes.Buffer)
	g, err := New(config, slog.New(slog.NewTextHandler(logged, &slog.HandlerOptions{Level: slog.LevelWarn})))
	if err != nil {
		t.Fatal(err)
	}
	g.StartReloading()
	g.Close()
	return g, logged
}

func writeFile(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestHasPlaceholder(t *testing.T) {
	for _, text := range []string{
		"${SECRET}", "open ${secret:-none}", "x${A}y", "$(POD_SECRET)", "$(cat /run/secret)", "$(</run/secret)", "$SECRET\n", "%SECRET%",
		"{{ .Values.secret }}", "${{ secrets.CLUSTER }}", "${var.secret}",
	} {
		if !HasPlaceholder(text) {
			t.Errorf("%q is not recognized", text)
		}
	}
	for _, text := range []string{"", NewSecret(), "pa$$word", "$2b$12$R9hcIPz0gi", "a${7#k}", "k$(x&!)", "50%OFF%", "$Kx9fQ2"} {
		if HasPlaceholder(text) {
			t.Errorf("%q counts as a placeholder", text)
		}
	}
}

func TestUnexpandedSecret(t *testing.T) {
	const reference = "${THE_SECRET_OF_THE_CLUSTER}"
	file := filepath.Join(t.TempDir(), "secret")
	writeFile(t, file, []byte(NewSecret()))
	g, logged := startGuard(t, Config{SecretFile: file})
	writeFile(t, file, []byte(NewSecret()+" "+reference))
	for range 4 {
		g.reload()
	}
	if !strings.Contains(logged.String(), "unexpanded") || g.Fault() == "" {
		t.Errorf("after a reload, the fault is %q, and the log has %q", g.Fault(), logged)
	}
	for _, secret := range []string{reference, "$(cat secret)"} {
		_, err := New(Config{Secret: secret}, g.logger)
		if err == nil || !strings.Contains(err.Error(), "unexpanded") || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", secret, err)
		}
	}
}

func TestCertificateThatPeersReject(t *testing.T) {
	cas, certs, keys := map[rune][]byte{}, map[byte][]byte{}, map[byte][]byte{}
	for _, name := range "ab" {
		ca, err := NewCA()
		if err != nil {
			t.Fatal(err)
		}
		if certs[byte(name)], keys[byte(name)], err = ca.Issue("node1"); err != nil {
			t.Fatal(err)
		}
		cas[name] = ca.PEM
	}
	const untrusted, newCA = "not valid under the cluster's CA", "until they have its new CA"
	// Each step is the issuer of the certificate, a colon and the trusted CAs. The node starts at the first step, and
	// reloads once after each of the others.
	for _, test := range []struct{ steps, secret, want string }{
		{"a:a a:a", "", ""},
		{"b:a", "", untrusted},
		{"b:a b:a b:a", "certificates " + NewSecret(), untrusted},
		{"b:a b:a", NewSecret(), ""}, // peers never see the certificate
		{"a:a b:a b:a b:a", "", untrusted},
		{"a:a a:b a:b", "", untrusted},
		{"a:a b:b b:b b:b", "", newCA},
		{"a:a a:ab a:ab b:ab b:ab b:b b:b", "", ""},
		{"a:ab a:b b:b b:b", "", ""}, // the files are written one after the other
		{"b:a b:ab b:ab", "", untrusted},
	} {
		dir := t.TempDir()
		config := Config{Secret: test.secret, CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"), CAFile: filepath.Join(dir, "ca")}
		var g *Guard
		var logged *bytes.Buffer
		for step := range strings.FieldsSeq(test.steps) {
			var trusted []byte
			for _, name := range step[2:] {
				trusted = slices.Concat(trusted, cas[name])
			}
			writeFile(t, config.CertFile, certs[step[0]])
			writeFile(t, config.KeyFile, keys[step[0]])
			writeFile(t, config.CAFile, trusted)
			if g == nil {
				g, logged = startGuard(t, config)
			} else {
				g.reload()
			}
		}
		if text := logged.String(); strings.Count(text, "level=ERROR") != min(1, len(test.want)) || !strings.Contains(text, test.want) {
			t.Errorf("%s: the log has %q, want %q", test.steps, text, test.want)
		}
		if isRejected := test.want == untrusted && test.steps != "b:a b:ab b:ab"; (g.Fault() != "") != isRejected {
			t.Errorf("%s: the fault is %q", test.steps, g.Fault())
		}
		if test.steps == "a:a a:a" {
			g.checked = nil
			if g.logMistakes(time.Now().Add(-day)); !strings.Contains(logged.String(), "not yet valid") {
				t.Errorf("with a certificate from the future, the log has %q", logged)
			}
			if g.logMistakes(time.Now().Add(-day)); g.Fault() == "" {
				t.Error("a certificate from the future is not a fault")
			}
			if g.reload(); g.Fault() != "" {
				t.Errorf("after the certificate has become valid, the fault is %q", g.Fault())
			}
		}
	}
}

func TestRenewalOverdue(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		age, left time.Duration
		want      bool
	}{{800 * day, 15 * day, false}, {800 * day, 13 * day, true}, {16 * time.Hour, 8 * time.Hour, false}, {22 * time.Hour, 2 * time.Hour, true}, {day, -time.Second, true}} {
		g, server := new(Guard), new(serverTLS)
		server.certificate.Leaf = &x509.Certificate{NotBefore: now.Add(-test.age), NotAfter: now.Add(test.left)}
		if g.current.Store(&loadedConfig{server: server}); g.IsRenewalOverdue(now) != test.want {
			t.Errorf("at the age of %v, with %v left: want %t", test.age, test.left, test.want)
		}
	}
}

func TestLineEndsOfClients(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\r"} {
		lines := []string{"# clients", "a " + HashSecret("a") + " read", "", "b " + HashSecret("b") + " write b/", ""}
		c, err := ReadClients([]byte(strings.Join(lines, end)))
		if err != nil || c.Len() != 2 || !c.Authenticate("a").HasPermission(Read, "") || c.Authenticate("b").HasPermission(Write, "a") {
			t.Errorf("%q: %+v, %v", end, c, err)
		}
		if _, err := ReadClients([]byte(strings.Join(lines, end) + "c")); err == nil || !strings.HasPrefix(err.Error(), "line 5:") {
			t.Errorf("%q: %v, want an error in line 5", end, err)
		}
	}
}

// TestCRWithinLine starts with a file in which CR separates fields, as release 0.5.0 allowed.
func TestCRWithinLine(t *testing.T) {
	file := filepath.Join(t.TempDir(), "clients")
	writeFile(t, file, []byte("a "+HashSecret("a")+" read\rapp/\n"))
	g, logged := startGuard(t, Config{ClientsFile: file})
	before := g.current.Load()
	if a := before.clients.Authenticate("a"); !a.HasPermission(Read, "app/") || a.HasPermission(Read, "") || !strings.Contains(logged.String(), "line 2") {
		t.Errorf("the client is %+v, and the log has %q", a, logged)
	}
	writeFile(t, file, []byte("# clients\ra "+HashSecret("a")+" raed\r"))
	if g.reload(); g.current.Load() != before {
		t.Error("a reload accepted an invalid file")
	}
}
