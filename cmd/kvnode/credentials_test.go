//go:build linux

package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestClientRejectsAmbiguousGrants(t *testing.T) {
	for _, flags := range [][]string{
		{"--prefix="}, {"--prefix=a", "--prefix="}, {"--permissions=read write"}, {"--permissions=read\twrite"}, {"--permissions=", "--prefix=write"},
	} {
		command(t, exitUsage, append([]string{"client", "x"}, flags...)...)
	}
}

func TestClientSecretPrecedence(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	for variable, flag := range map[string]string{
		"CLIENT_SECRET=wrong": "--client-secret-file=" + file(t, "secret", "right"),
		"CLIENT_SECRET=right": "--certs-dir=" + filepath.Dir(file(t, clientSecretName, "wrong")),
	} {
		if code, _, stderr := execute(t.Context(), []string{variable}, "healthcheck", server.Listener.Addr().String(), flag); code != exitOK {
			t.Errorf("%s %s: %s", variable, flag, stderr)
		}
	}
}

func TestCertsValidatesHosts(t *testing.T) {
	for _, host := range []string{"node1:8085", "[::1]", "127.0.0.1:1", "fe80::1%eth0", "a..b", "a.*.b", "*", ""} {
		command(t, exitUsage, "certs", t.TempDir(), host)
	}
	command(t, exitOK, "certs", t.TempDir(), "Node_1", "::1", "127.0.0.1", "*.a-b.example")
}

func TestFailedCertsLeavesNoFiles(t *testing.T) {
	for _, name := range []string{clusterSecretName, certName, caKeyName} {
		dir := filepath.Dir(file(t, name, "existing"))
		command(t, exitUsage, "certs", dir, "node1")
		if entries, err := os.ReadDir(dir); len(entries) != 1 || entries[0].Name() != name {
			t.Errorf("the directory has %v, %v; want only %s", entries, err, name)
		}
	}
}
