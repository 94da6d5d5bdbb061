package clients

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// TestTypeScriptOnly runs the tests that are written in JavaScript. They get the address of a node, and the URL of a Go
// service with cookie middleware, which responds with the session that it was given.
func TestTypeScriptOnly(t *testing.T) {
	optIn(t)
	t.Parallel()
	dir := filepath.Dir(typeScript(t)[1])
	service := httptest.NewServer(client.CookieHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, client.SessionState(r.Context())) // the client may be gone
	})))
	t.Cleanup(service.Close)
	env := []string{"STORE_NODE=" + storetest.Start(t, 1, 1).Nodes[0].Address, "GO_SERVICE=" + service.URL, scenarios}
	for _, name := range []string{"values", "middleware", "calls", "policy"} {
		t.Run(name, func(t *testing.T) {
			script := name + "_test.mjs"
			runCommand(t, nil, "cp", "testdata/"+script, dir)
			runCommand(t, env, "node", filepath.Join(dir, script))
		})
	}
}
