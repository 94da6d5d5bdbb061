//go:build linux

package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestImportAndExportWithoutQuorum runs both commands with each setting while two of three nodes are down.
func TestImportAndExportWithoutQuorum(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 3)
	input := func(prefix string) string {
		return file(t, "input", `{"key":"`+prefix+`/a","value":1}`+"\n"+`{"key":"`+prefix+`/b","value":2,"ttl":600}`)
	}
	if _, stderr := command(t, exitOK, "import", c.url(0), input("before")); stderr != "" {
		t.Errorf("with a quorum, import printed %q", stderr)
	}
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	c.until(t, 0, "/readyz", func(r api.Response) bool { return r.Members["warning"] != nil })

	code, _, stderr := execute(t.Context(), nil, "import", c.url(0), input("strong"), "--timeout=2s")
	if code != exitFailed || !strings.Contains(stderr, "use --consistency available") || !strings.Contains(stderr, "resume with --from-line 1") {
		t.Errorf("strong: exit code %d, %s", code, stderr)
	}
	if _, stderr := command(t, exitOK, "import", c.url(0), input("available"), "--consistency=available"); stderr != "" {
		t.Errorf("available: import printed %q", stderr)
	}
	stdout, stderr := command(t, exitOK, "export", c.url(0), "--consistency=available")
	if strings.Contains(stdout, "strong/") || strings.Count(stdout, "available/") != 2 {
		t.Errorf("the cluster has these keys:\n%s", stdout)
	}
	if !strings.Contains(stderr, "acknowledged writes may be missing") {
		t.Errorf("export printed %q", stderr)
	}
}

// TestStrongExportRejectsStaleSnapshot exports from a server whose snapshot is marked as stale.
func TestStrongExportRejectsStaleSnapshot(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if snapshot, err := backup.NewWriter(w, backup.Header{Stale: "shard 1 has no quorum"}); err == nil {
			_ = snapshot.Close()
		}
	}))
	defer server.Close()
	command(t, exitOK, "export", server.URL, "--consistency=available")

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	printed := ""
	output := outputFunc(func(text string) { printed += text; stop() }) // do not wait for the retries
	code := run(ctx, []string{"export", server.URL}, environment{getenv: func(string) string { return "" }, stdout: output, stderr: output})
	if code != exitFailed || !strings.Contains(printed, "shard 1 has no quorum; pass --consistency available") {
		t.Errorf("exit code %d, %s", code, printed)
	}
}
