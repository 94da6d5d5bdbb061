//go:build linux

package main

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

func TestRemovedFlagsAndCommands(t *testing.T) {
	t.Chdir(t.TempDir())
	for args, want := range map[string]string{
		"--doors a":               "the flag --doors has been removed; use --certs-dir",
		"--doors=":                "the flag --doors has been removed; use --certs-dir",
		"--certs-dir a --doors a": "the flag --doors has been removed; use --certs-dir",
		"status --doors a":        "the flag --doors has been removed; use --certs-dir",
		"--doors a member list":   "the flag --doors has been removed; use --certs-dir",
		"--repeat-window 1h":      "the flag --repeat-window has been removed; use --idempotency-window",
		"--record-hidden":         "the flag --record-hidden has been removed; use --record-redact",
		"--record-again=false":    "the flag --record-again has been removed; use --record-rotate",
		"client a --may read":     "the flag --may has been removed; use --permissions",
		"client a --under x":      "the flag --under has been removed; use --prefix",
		"doors certs node1":       "the command doors has been removed; use kvnode certs",
		"doors --renew certs":     "the command doors has been removed; use kvnode certs",
		"status --may read":       "unknown flag: --may",
		"status --windows":        "unknown flag: --windows",
	} {
		code, _, stderr := runWithEnv(t, nil, strings.Fields(args)...)
		if code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("kvnode %s: exit code %d, %q; want %d, %q", args, code, stderr, exitUsage, want)
		}
	}
}

func TestRemovedVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, test := range []struct{ args, removed, successor string }{
		{"--in-memory", "DOORS", "CERTS_DIR"},
		{"--in-memory --certs-dir=", "DOORS", "CERTS_DIR"},
		{"--local 1", "DOORS", "CERTS_DIR"},
		{"healthcheck", "DOORS", "CERTS_DIR"},
		{"get key", "DOORS", "CERTS_DIR"},
		{"member list", "DOORS", "CERTS_DIR"},
		{"--in-memory", "REPEAT_WINDOW", "IDEMPOTENCY_WINDOW"},
		{"--in-memory", "RECORD_HIDDEN", "RECORD_REDACT"},
		{"--in-memory", "RECORD_AGAIN", "RECORD_ROTATE"},
	} {
		want := "the variable " + test.removed + " has been removed; unset it, and use " + test.successor
		for _, successorValue := range []string{"", "1"} {
			variables := map[string]string{test.removed: "1", test.successor: successorValue}
			code, _, stderr := runWithEnv(t, variables, strings.Fields(test.args)...)
			if code != exitUsage || !strings.Contains(stderr, want) {
				t.Errorf("%v kvnode %s: exit code %d, %q; want %d, %q", variables, test.args, code, stderr, exitUsage, want)
			}
		}
	}
}

// TestHarmlessRemovedVariables checks that a command accepts a removed variable that is empty, or that it never read.
func TestHarmlessRemovedVariables(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer node.Close()
	for _, test := range []struct{ args, name, value string }{
		{"healthcheck " + node.URL, "DOORS", ""},
		{"healthcheck " + node.URL, "DOORS", ` "" `},
		{"healthcheck " + node.URL, "REPEAT_WINDOW", "1h"},
		{"version", "DOORS", "certs"},
		{"--version", "DOORS", "certs"},
		{"client a", "MAY", "read"},
		{"client a", "UNDER", "x"},
	} {
		code, _, stderr := runWithEnv(t, map[string]string{test.name: test.value}, strings.Fields(test.args)...)
		if code != exitOK {
			t.Errorf("%s=%q kvnode %s: exit code %d: %s", test.name, test.value, test.args, code, stderr)
		}
	}
}

// TestCertsDirOfAnotherProgram checks that only an empty flag makes kvnode ignore the variable.
func TestCertsDirOfAnotherProgram(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer node.Close()
	variables := map[string]string{
		"CERTS_DIR":      filepath.Join(t.TempDir(), "missing"),
		"SOCKET_ADDRESS": node.Listener.Addr().String(),
	}
	for _, args := range []string{"healthcheck", "--in-memory"} {
		if code, _, stderr := runWithEnv(t, variables, args); code != exitUsage || !strings.Contains(stderr, "pass --certs-dir=DIR, or --certs-dir= to use no TLS") {
			t.Errorf("%s: exit code %d: %s", args, code, stderr)
		}
	}
	if code, _, stderr := runWithEnv(t, variables, "healthcheck", "--certs-dir="); code != exitOK {
		t.Errorf("with an empty flag: exit code %d: %s", code, stderr)
	}
}
