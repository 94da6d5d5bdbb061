package httpnode

import (
	"net/http"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

func TestPermissionsOfKeysInURL(t *testing.T) {
	secret := auth.NewSecret()
	line := "app " + auth.HashSecret(secret)
	file := writeTestFile(t, t.TempDir(), "clients", []byte(line+" read a/ b/\n"+line+" write w/\nanybody - read public/\n"))
	var asked []core.Request
	machine := respondingMachine(core.Response{Status: wire.StatusShardDown}, &asked)
	h := fakeNode(t, machine, Config{Doors: Security{ClientsFile: file}}).Handler()
	const allowed = http.StatusServiceUnavailable // the machine's response
	for _, test := range []struct {
		query, accept string
		want          int
	}{
		{"key=a/1&key=a/2", "", allowed},
		{"key=a/1&key=b/1", "", allowed},
		{"key=public/1&key=b/1", "", allowed},
		{"key=a/1&key=w/1", "", http.StatusForbidden},
		{"key=w/1&key=a/1", "", http.StatusForbidden},
		{"key=a/1&key=b/1&key=a", "", http.StatusForbidden},
		{"key=a/1&key=", "", http.StatusForbidden},
		{"key=a/1&prefix=w/", "", http.StatusBadRequest},
		{"key=a/1&prefix=w/", "text/event-stream", http.StatusBadRequest},
	} {
		asked = nil
		w := do(h, "GET", listingPath+"?"+test.query, "", "Authorization", "Bearer "+secret, "Accept", test.accept)
		if w.Code != test.want || (len(asked) > 0) != (test.want == allowed) {
			t.Errorf("%s: got %d %s after %d requests, want %d", test.query, w.Code, w.Body, len(asked), test.want)
		}
	}
	if w := do(h, "GET", listingPath+"?key=public/1&key=a/1", ""); w.Code != http.StatusUnauthorized {
		t.Errorf("a read without a secret got %d %s, want 401", w.Code, w.Body)
	}
}
