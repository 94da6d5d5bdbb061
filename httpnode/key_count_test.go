package httpnode

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// TestPrefixReaderLearnsNoKeyCount checks the responses that count keys: a snapshot's header, and the progress of
// loading and restoring.
func TestPrefixReaderLearnsNoKeyCount(t *testing.T) {
	secret := auth.NewSecret()
	owner := []string{"Authorization", "Bearer " + secret}
	clients := "owner " + auth.HashSecret(secret) + " read,write,observe\nanybody - read public/\n"
	security := Security{ClientsFile: writeTestFile(t, t.TempDir(), "clients", []byte(clients))}

	synctest.Test(t, func(t *testing.T) {
		n := realNode(t, Config{Doors: security})
		for _, key := range []string{"public/a", "private/a", "private/b"} {
			do(n.Handler(), "PUT", keyPathPrefix+key, `{"value":1}`, owner...)
		}
		expected := func(query string, header ...string) uint64 {
			r, err := backup.NewReader(do(n.Handler(), "GET", snapshotPath+query, "", header...).Body)
			if err != nil {
				t.Fatal(err)
			}
			return r.Header.Expected
		}
		if some, all := expected("?prefix=public/"), expected("", owner...); some != 0 || all != 3 {
			t.Errorf("snapshots announce %d keys under a prefix and %d in total, want 0 and 3", some, all)
		}
	})

	loading, err := New(Config{Machine: core.Config{Address: testAddress}, Log: slowLog{}, Doors: security})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = loading.Close() }() // it has never started
	restoring := fakeNode(t, &fakeMachine{configuration: bootstrapConfig(1, testAddress, "a:1", "b:1"), figures: core.Stats{Restored: 7, ToRestore: 9}}, Config{Doors: security})
	for n, paths := range map[*Node][]string{
		loading:   {readyPath, startupPath, keyPathPrefix + "public/a", listingPath + "?prefix=public/", snapshotPath + "?prefix=public/"},
		restoring: {readyPath},
	} {
		for _, path := range paths {
			if w := do(n.Handler(), "GET", path, ""); w.Code != 503 || strings.ContainsAny(w.Body.String(), "0123456789") {
				t.Errorf("%s: got %d %s, want 503 without a number", path, w.Code, w.Body)
			}
		}
	}
	if w := do(restoring.Handler(), "GET", statusPath, "", owner...); !strings.Contains(w.Body.String(), "7 of 9 keys") {
		t.Errorf("the status lacks the progress: %s", w.Body)
	}
}
