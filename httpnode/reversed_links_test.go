package httpnode

import (
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fastpath"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// TestReversedLinks blocks all connections from a node, or all those to it. Writes must still reach every replica, and
// the links must be reported until they are repaired.
func TestReversedLinks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		deaf   bool
		secret string
	}{"mute": {}, "deaf": {deaf: true}, "mute with a secret": {secret: auth.NewSecret()}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes, _ := faultyCluster(t, func(config *Config) { config.Doors.Secret = c.secret })
				var links [][2]*faultyNode
				for _, other := range nodes[1:] {
					link := [2]*faultyNode{nodes[0], other}
					if c.deaf {
						slices.Reverse(link[:])
					}
					poll.Until(t, "a message on the link", func() bool { return link[1].memberSoftwareVersion(link[0].Address()) != "" })
					link[0].cutLinkTo(link[1])
					links = append(links, link)
				}
				for _, n := range nodes { // the write is acknowledged before any node has noticed the fault
					if w := do(n.Handler(), "PUT", keyPathPrefix+n.Address()+"?w=1", `{"value":1}`); w.Code != http.StatusCreated {
						t.Fatalf("a plain write: %d %s", w.Code, w.Body)
					}
				}
				for _, n := range nodes {
					for _, writer := range nodes {
						poll.Until(t, "the write of "+writer.Address()+" at "+n.Address(), func() bool {
							return do(n.Handler(), "GET", keyPathPrefix+writer.Address(), "").Code == http.StatusOK
						})
					}
					poll.Until(t, "a command at "+n.Address(), n.command)
				}
				poll.Until(t, "the report of a reversed link", func() bool {
					return slices.ContainsFunc(links, func(link [2]*faultyNode) bool {
						return slices.ContainsFunc(link[0].Status().Problems, func(p ProblemStatus) bool {
							return p.Kind == core.ProblemOneWayLink && strings.HasSuffix(p.Text, link[1].Address()+" has opened")
						})
					})
				})
				nodes[0].net.Heal()
				for _, n := range nodes {
					poll.Until(t, "the recovery of "+n.Address(), func() bool { return len(n.Status().Problems) == 0 })
					poll.Until(t, "a command at "+n.Address(), n.command)
				}
			})
		})
	}
}

// TestOfferedConnCanBeReset checks that the transport can reach the socket of an accepted connection. It must discard
// the unsent data of a connection that it abandons, or a write could arrive minutes late.
func TestOfferedConnCanBeReset(t *testing.T) {
	guard, err := auth.New(auth.Config{Secret: "open"}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		if _, ok := auth.NetConn(conn).(interface{ SetLinger(int) error }); !ok {
			t.Errorf("the innermost connection is a %T", auth.NetConn(conn))
		}
		_, _ = conn.Write([]byte("HTTP/1.1 204 No Content\r\n\r\n"))
	})}
	defer server.Close()
	listener := listen(t)
	fast := fastpath.Attach(server, mayUseFastPath)
	go func() {
		_ = fast.Serve(&limitListener{Listener: listener, limit: 1, guard: guard, logger: slog.New(slog.DiscardHandler)})
	}()
	if _, err := httpStatus(http.DefaultClient, "GET", "http://"+listener.Addr().String(), "", ""); err != nil {
		t.Fatal(err)
	}
}
