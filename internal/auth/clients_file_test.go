package auth

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadClients(t *testing.T) {
	hash := HashSecret("x")
	for text, problem := range map[string]string{
		"":                                          "",
		"# a comment\n\n":                           "",
		"a " + hash + " read":                       "",
		"\ufeffa\t" + hash + " read\r\n":            "",
		"a " + hash + " read,write b/ c%20":         "",
		"a " + hash:                                 "line 1: expected a name",
		"\na " + hash + " read, write":              `line 2: unknown permission ""`,
		"a " + hash + " Read":                       `unknown permission "Read"`,
		"a x read":                                  "not a secret hash",
		"a " + hash + "A read":                      "not a secret hash",
		"a " + hash + " read %":                     "not correctly URL-encoded",
		"a " + hash + " read,observe b/":            "only read and write",
		"a " + hash + " read\nb " + hash + " write": "line 2: the clients \"a\" and \"b\" have the same secret",
	} {
		_, err := ReadClients([]byte(text))
		if got := ""; err != nil && (problem == "" || !strings.Contains(err.Error(), problem)) || err == nil && problem != got {
			t.Errorf("%q: %v, want %q", text, err, problem)
		}
	}
}

// TestBadSecretsCostNoMore checks that looking up an unknown secret allocates no more than looking up a known one.
func TestBadSecretsCostNoMore(t *testing.T) {
	secret := NewSecret()
	var list strings.Builder
	for range 1000 {
		list.WriteString("other " + HashSecret(NewSecret()) + " read\n")
	}
	list.WriteString("a " + HashSecret(secret) + " read\n")
	clients, err := ReadClients([]byte(list.String()))
	if err != nil {
		t.Fatal(err)
	}
	if clients.Authenticate(secret) == nil || clients.Authenticate("") != nil || clients.Authenticate(secret+"x") != nil {
		t.Error("the wrong client is found")
	}
	cost := func(secret string) float64 { return testing.AllocsPerRun(100, func() { clients.Authenticate(secret) }) }
	if good := cost(secret); cost(NewSecret()) > good || cost(strings.Repeat("x", 30_000)) > good {
		t.Errorf("bad secrets allocate more than a good one, which does %v times", good)
	}
}

// BenchmarkAdmit measures the cost of authenticating a request.
func BenchmarkAdmit(b *testing.B) {
	secret := NewSecret()
	file := filepath.Join(b.TempDir(), "clients")
	if err := os.WriteFile(file, []byte("a "+HashSecret(secret)+" read app/\n"), 0o600); err != nil {
		b.Fatal(err)
	}
	g, err := New(Config{ClientsFile: file}, slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	for name, sent := range map[string]string{"good": secret, "bad": NewSecret()} {
		r, err := http.NewRequestWithContext(b.Context(), http.MethodGet, "/", nil)
		if err != nil {
			b.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+sent)
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, denied := g.Authorize(r, Read, "app/x"); (denied == nil) != (name == "good") {
					b.Fatal(denied)
				}
			}
		})
	}
}
