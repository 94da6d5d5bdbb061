package httpnode

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestRollingSecretRotation secures a six-node cluster and then rotates its secret, one node at a time. No request
// may fail.
func TestRollingSecretRotation(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	var logged lockedBuffer
	logger := slog.New(slog.NewTextHandler(&logged, nil))
	dialer := new(recordingDialer)
	file := strconv.Itoa
	nodes := inproc.Start(t, faultnet.Loopback(t), 6, func(at inproc.Place) (*Node, error) {
		return nodeOnSockets(t, at, Config{
			Machine: core.Config{ShardCount: 2},
			Dialer:  dialer,
			Logger:  logger,
			Doors:   Security{SecretFile: writeTestFile(t, dir, file(at.Index), []byte("open"))},
		}), nil
	}).Nodes()
	background := load.For(t)
	clients := startClients(t, background, nodes)
	first, second := auth.NewSecret(), auth.NewSecret()
	for turn, words := range []string{"open " + first, first, first + " " + second, second} {
		for i := range nodes {
			writeTestFile(t, dir, file(i), []byte(words))
			poll.Until(t, "the file to be read", func() bool {
				return strings.Count(logged.String(), "security configuration reloaded") == turn*len(nodes)+i+1
			})
			load.Await(t, 100/len(clients)+1, clients...)
		}
	}
	old := dialer.connections()
	poll.Until(t, "every connection to be replaced", func() bool { return len(old) > 0 && !slices.ContainsFunc(old, isOpen) })
	load.Await(t, 100/len(clients)+1, clients...)
	background.Stop()
	if text := logged.String(); strings.Contains(text, "rejects") || strings.Contains(text, "peer authentication failed") || strings.Contains(text, "is down") {
		t.Errorf("the log says\n%s", text)
	}
}

// recordingDialer records the connections that it makes.
type recordingDialer struct {
	mu    sync.Mutex
	conns []*net.TCPConn
}

func (d *recordingDialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.conns = append(d.conns, conn.(*net.TCPConn))
	}
	return conn, err
}

func (d *recordingDialer) connections() []*net.TCPConn {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.conns)
}

// isOpen reports whether this end of conn is still open, by setting an option to its default.
func isOpen(conn *net.TCPConn) bool { return conn.SetNoDelay(true) == nil }

// startClients starts a client for each node. Every request must succeed.
func startClients(t *testing.T, group *load.Group, nodes []*Node) (clients []*load.Client) {
	for i, n := range nodes {
		client := &http.Client{Transport: &http.Transport{}, Timeout: 40 * time.Second}
		t.Cleanup(client.CloseIdleConnections)
		clients = append(clients, group.Repeat(10*time.Millisecond, func(k int) error {
			method, path := http.MethodPut, keyPathPrefix+"load-"+string(rune('a'+(k+i)%26))
			if k%3 == 0 {
				path += "?w=majority"
			} else if k%3 == 1 && k > 100 {
				method = http.MethodGet
			}
			status, err := httpStatus(client, method, "http://"+n.Address()+path, bodyFor(method), "")
			if err == nil && status/100 != 2 {
				return fmt.Errorf("%s %s at %s: status %d", method, path, n.Address(), status)
			}
			return err
		}))
	}
	return clients
}
