package httpnode

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// nodeWithOperator returns a node, and the Authorization headers of an operator and of three applications.
func nodeWithOperator(t *testing.T) (n *Node, operator string, apps []string) {
	var file []byte
	for i, permissions := range []string{"read,write," + auth.Administer.String(), "read,write", "read,write", "read,write"} {
		secret := auth.NewSecret()
		file = fmt.Appendf(file, "client%d %s %s\n", i, auth.HashSecret(secret), permissions)
		apps = append(apps, "Bearer "+secret)
	}
	doors := Security{ClientsFile: writeTestFile(t, t.TempDir(), "clients", file), Secret: auth.NewSecret()}
	return realNode(t, Config{Doors: doors}), apps[0], apps[1:]
}

// unreadResponse is the response to a client that does not read until done is closed.
type unreadResponse struct {
	http.ResponseWriter
	done <-chan struct{}
}

func (w unreadResponse) Write([]byte) (int, error) {
	<-w.done
	return 0, io.ErrClosedPipe
}

func TestSlowReadersDoNotBlockOtherClients(t *testing.T) {
	for path, limit := range map[string]int{snapshotPath: maxConcurrentSnapshots, listingPath: maxConcurrentPages} {
		synctest.Test(t, func(t *testing.T) {
			n, operator, apps := nodeWithOperator(t)
			for range limit {
				r := httptest.NewRequest("GET", path, nil)
				r.Header.Set("Authorization", apps[0])
				go n.Handler().ServeHTTP(unreadResponse{httptest.NewRecorder(), t.Context().Done()}, r)
			}
			time.Sleep(time.Second)
			for client, want := range map[string]int{apps[0]: 503, apps[1]: 200, operator: 200} {
				if w := do(n.Handler(), "GET", path, "", "Authorization", client); w.Code != want {
					t.Errorf("%s: status %d, want %d", path, w.Code, want)
				}
			}
		})
	}
}

func TestOnlyOperatorsExceedTwiceTheLimit(t *testing.T) {
	n, operator, apps := nodeWithOperator(t)
	s := newClientSemaphore(1, n.guard)
	for i, client := range []string{apps[0], apps[0], apps[1], apps[2], operator, operator} {
		r := httptest.NewRequest("GET", backupPath, nil)
		r.Header.Set("Authorization", client)
		if _, ok := s.tryAcquire(r); ok != (i%2 == 0) {
			t.Errorf("request %d is admitted: %t", i, ok)
		}
	}
}

func TestExhaustedBudgetsDoNotBlockOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, operator, apps := nodeWithOperator(t)
		b := &n.clients.memoryBudgets
		b.bodies.Limit = 1 << 20
		b.bodies.TryAcquire(new(int64), b.bodies.Limit)
		b.decoded.TryAcquire(new(int64), b.decoded.Limit)
		b.responses.TryAcquire(new(int64), b.responses.Limit)
		body := `{"value":` + strings.Repeat("1", 100_000) + `}`
		for _, client := range []string{operator, apps[0], operator} {
			put := do(n.Handler(), "PUT", keyX, body, "Authorization", client).Code
			read := do(n.Handler(), "GET", listingPath+"?key=x", "", "Authorization", client).Code
			if want := client == operator; (put < 300) != want || (read < 300) != want {
				t.Errorf("operator: %t; the write got %d, and the read %d", want, put, read)
			}
		}
	})
}

func TestSlowConnectionsDoNotBlockOperator(t *testing.T) {
	const limit, spares = 16, 2
	n, address := serveNode(t, nil, Config{MaxConnections: limit})
	var silent []*client
	for range limit + spares + 1 {
		silent = append(silent, connect(t, address))
	}
	silent[limit].wantResponse(t, 503, tooManyConnections)
	for path, want := range map[string]int{healthPath: 200, statusPath: 200, "/key-value-store-view": 200, keyX: 503, listingPath: 503} {
		c := connect(t, address)
		c.send("GET " + path + " HTTP/1.1\r\nHost: n\r\n\r\n")
		c.wantResponse(t, want, "")
	}
	for range spares + 1 { // a peer keeps its connection, but leaves the spare ones to others
		c := connect(t, address)
		c.send("POST " + peers.Path + " HTTP/1.1\r\nHost: n\r\nContent-Length: 0\r\n\r\n")
		if r, err := http.ReadResponse(c.reader, nil); err != nil || r.StatusCode != http.StatusNoContent || r.Close {
			t.Fatalf("a peer got %+v, %v", r, err)
		}
	}
	for _, c := range silent {
		c.Close()
	}
	l := n.listener.Load()
	poll.Until(t, "only the peers to remain", func() bool { return l.open.Load() == spares+1 && l.spares.count.Load() == 0 })
}
