package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestStatusWithEndpointsOfAnotherProgram checks that status prefers a node in ENDPOINTS to the local one, and that
// any other value neither fails the command nor reveals the secret.
func TestStatusWithEndpointsOfAnotherProgram(t *testing.T) {
	serve := func(handle http.HandlerFunc) string {
		server := httptest.NewServer(handle)
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	node := func(cluster string) string {
		return serve(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Bearer secret" {
				http.Error(w, `{"error":"Authentication required: send the header"}`, http.StatusUnauthorized)
				return
			}
			fmt.Fprintf(w, `{"address":%q,"serving":true,"cluster":%q}`, r.Host, cluster)
		})
	}
	local, remote := node("local"), node("remote")
	foreign := serve(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "" {
			t.Error("another program has received the secret")
		}
		http.Error(w, `{"error":"log in first"}`, http.StatusUnauthorized)
	})
	for _, test := range []struct {
		endpoints, own, flag string
		code                 int
		cluster              string
	}{
		{"", local, "", exitOK, "local"},
		{remote, local, "", exitOK, "remote"},
		{foreign + ",http://" + remote, local, "", exitOK, "remote"},
		{foreign, local, "", exitOK, "local"},
		{"health,metrics", local, "", exitOK, "local"},
		{"http://" + foreign + "/v1", local, "", exitOK, "local"},
		{"health,metrics", serve(http.NotFound), "", exitFailed, ""},
		{"", local, "--endpoints=" + serve(http.NotFound), exitFailed, ""},
		{"", local, "--endpoints=health", exitUsage, ""},
	} {
		variables := []string{"ENDPOINTS=" + test.endpoints, "SOCKET_ADDRESS=" + test.own, "CLIENT_SECRET=secret"}
		code, stdout, stderr := execute(t.Context(), variables, strings.Fields("status --json "+test.flag)...)
		warns := test.endpoints != "" && test.cluster == "local"
		if code != test.code || code == exitOK && !strings.Contains(stdout, `"cluster": "`+test.cluster) || strings.Contains(stderr, "warning:") != warns ||
			strings.Contains(stderr, "httpnode:") {
			t.Errorf("%+v: exit code %d\n%s%s", test, code, stdout, stderr)
		}
	}
}
