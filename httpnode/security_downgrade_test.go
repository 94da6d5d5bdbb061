package httpnode

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// TestSecurityDowngrade creates one node after another in the same directory.
func TestSecurityDowngrade(t *testing.T) {
	clients := writeTestFile(t, t.TempDir(), "clients", []byte("anybody - read\n"))
	peersOnly := Security{Secret: auth.NewSecret()}
	both := Security{Secret: peersOnly.Secret, ClientsFile: clients}
	fs := vfs.NewMem()
	for _, start := range []struct {
		name     string
		security Security
		policy   DowngradePolicy
		err      string
	}{
		{name: "invalid policy", policy: "report", err: "must be refuse or allow"},
		{name: "invalid secret", security: Security{Secret: "short"}, err: "secret"},
		{name: "optional", security: Security{Secret: "open"}},
		{name: "never secured", policy: DowngradeRefuse},
		{name: "secured", security: both},
		{name: "open", policy: DowngradeRefuse, err: "with peer authentication and client authentication,"},
		{name: "open by default", err: "with peer authentication and client authentication,"},
		{name: "one file missing", security: peersOnly, policy: DowngradeRefuse, err: "with client authentication,"},
		{name: "secured again", security: both, policy: DowngradeRefuse},
		{name: "intended", security: peersOnly, policy: DowngradeAllow},
		{name: "after the intended change", security: peersOnly, policy: DowngradeRefuse},
		{name: "the rest missing", policy: DowngradeRefuse, err: "with peer authentication,"},
	} {
		log, err := disk.Open("/data", disk.Options{FS: fs})
		if err != nil {
			t.Fatal(err)
		}
		var gotErr string
		n, err := New(Config{Machine: core.Config{Address: "node:1"}, Log: log, Doors: start.security, SecurityDowngrade: start.policy})
		if err != nil {
			gotErr = err.Error()
			err = log.Close()
		} else {
			err = n.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(gotErr, start.err) || (gotErr == "") != (start.err == "") {
			t.Errorf("%s: got the error %q, want %q", start.name, gotErr, start.err)
		}
	}
}
