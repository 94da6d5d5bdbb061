package httpnode

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

// Idempotency keys belong to the name of a client, so a retry may use another secret of that client.
func TestIdempotencyKeysAreScopedByClient(t *testing.T) {
	ada, rotated, bo := auth.NewSecret(), auth.NewSecret(), auth.NewSecret()
	list := fmt.Sprintf("ada %s read,write\nada %s read,write\nbo %s read,write b/\nanybody - read,write b/\n", auth.HashSecret(ada), auth.HashSecret(rotated), auth.HashSecret(bo))
	h := realNode(t, Config{Doors: Security{ClientsFile: writeTestFile(t, t.TempDir(), "clients", []byte(list))}}).Handler()
	for _, request := range [][3]string{
		{http.MethodPost, keyPathPrefix + "b/stock", `{"add":1}`},
		{http.MethodPut, keyPathPrefix + "b/name?w=1", `{"value":1}`},
		{http.MethodPost, listingPath, `{"changes":[{"key":"b/m","add":1},{"key":"b/n","add":1}]}`},
	} {
		for i, attempt := range []struct {
			secret   string
			replayed bool
		}{{"", false}, {ada, false}, {bo, false}, {rotated, true}, {bo, true}, {"", true}} {
			header := []string{idempotencyKeyHeader, "order-7"}
			if attempt.secret != "" {
				header = append(header, "Authorization", "Bearer "+attempt.secret)
			}
			if w := do(h, request[0], request[1], request[2], header...); w.Code >= 300 || (w.Header().Get(replayedHeader) != "") != attempt.replayed {
				t.Errorf("attempt %d of %s: %d %s, want replayed: %t", i, request, w.Code, w.Body, attempt.replayed)
			}
		}
	}
}

// A retry finds its record although the node has begun or ceased to authenticate clients since the first attempt.
func TestRetryAcrossChangeOfAuthentication(t *testing.T) {
	ada, bo, dir := auth.NewSecret(), auth.NewSecret(), t.TempDir()
	list := fmt.Sprintf("ada %s read,write\nbo %s read,write\n", auth.HashSecret(ada), auth.HashSecret(bo))
	secured := Security{ClientsFile: writeTestFile(t, t.TempDir(), "clients", []byte(list))}
	for round, security := range []Security{{}, secured, {}} {
		t.Run(fmt.Sprint("start ", round), func(t *testing.T) {
			log, err := disk.Open(dir, disk.Options{})
			if err != nil {
				t.Fatal(err)
			}
			h := realNode(t, Config{Log: log, Doors: security, SecurityDowngrade: DowngradeAllow}).Handler()
			add := func(secret string, id int, replayed bool) {
				t.Helper()
				w := do(h, http.MethodPost, keyX, `{"add":1}`, idempotencyKeyHeader, fmt.Sprint(id), "Authorization", "Bearer "+secret)
				if w.Code >= 300 || (w.Header().Get(replayedHeader) != "") != replayed {
					t.Errorf("write %d: %d %s, want replayed: %t", id, w.Code, w.Body, replayed)
				}
			}
			for id := range round + 1 {
				add(ada, id, id < round)
			}
			if security.ClientsFile != "" {
				add(bo, 0, false)
			}
		})
	}
}
