//go:build linux

package main

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/auth"
)

// TestCommandsWithOnePrefix runs the commands with permissions for one prefix, with a secret and without. The two
// clusters share the anonymous session.
func TestCommandsWithOnePrefix(t *testing.T) {
	t.Parallel()
	secret, sessions := auth.NewSecret(), t.TempDir()
	clients := file(t, "clients", "app "+auth.HashSecret(secret)+" read,write app/\nanybody - read,write public/\nanybody - write inbox/\n")
	var addresses [2]string
	for i := range addresses {
		c := newStoppedCluster(t, "", loopbackAddresses(t, 1), "CLIENTS="+clients)
		c.start(t, 0)
		c.waitReady(t)
		addresses[i] = c.Addresses[0]
	}
	for _, user := range []struct{ address, secret, prefix, denial string }{
		{addresses[0], secret, "app/", "outside its allowed prefixes"},
		{addresses[0], "", "public/", secretHint},
		{addresses[1], "", "public/", secretHint},
	} {
		variables := map[string]string{"ENDPOINTS": user.address, "SESSION_DIR": sessions, "CLIENT_SECRET": user.secret}
		expand := strings.NewReplacer("P/", user.prefix, "URL", user.address).Replace
		for _, test := range [][2]string{
			{"list P/", ""},
			{"put P/a 1", "OK\n"},
			{"put inbox/a 1", "OK\n"},
			{"get P/a", "P/a\n1\n"},
			{"list P/", "P/a\n"},
			{"export URL --prefix P/", `{"key":"P/a","value":1}` + "\n"},
			{"delete P/ --prefix", "1\n"},
			{"import URL " + file(t, "lines", expand(`{"key":"P/b","value":2}`)), "*"},
		} {
			code, stdout, stderr := runWithEnv(t, variables, strings.Fields(expand(test[0]))...)
			if code != exitOK || test[1] != "*" && stdout != expand(test[1]) {
				t.Errorf("%s: exit code %d, %q %s", expand(test[0]), code, stdout, stderr)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		watched := ""
		output := outputFunc(func(text string) { watched += text; stop() })
		run(ctx, []string{"watch", user.prefix, "--prefix", "--initial"}, environment{getenv: func(name string) string { return variables[name] }, stdout: output, stderr: output})
		if stop(); watched != expand("PUT\nP/b\n2\n") {
			t.Errorf("watch %s printed %q", user.prefix, watched)
		}
		for _, args := range []string{"get private", "put private 1", "list", "watch private"} {
			if code, _, stderr := runWithEnv(t, variables, strings.Fields(args)...); code != exitFailed || !strings.Contains(stderr, user.denial) {
				t.Errorf("%s: exit code %d, %q; want %q", args, code, stderr, user.denial)
			}
		}
	}
	if dirs, err := os.ReadDir(sessions); len(dirs) != 2 {
		t.Errorf("want the session of app and the anonymous one, got %v: %v", dirs, err)
	}
}
