package httpnode

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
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
	load := startLoad(t, nodes)
	first, second := auth.NewSecret(), auth.NewSecret()
	for turn, words := range []string{"open " + first, first, first + " " + second, second} {
		for i := range nodes {
			writeTestFile(t, dir, file(i), []byte(words))
			poll.Until(t, "the file to be read", func() bool {
				return strings.Count(logged.String(), "security configuration reloaded") == turn*len(nodes)+i+1
			})
			load.waitForMore(t)
		}
	}
	old := dialer.connections()
	poll.Until(t, "every connection to be replaced", func() bool { return len(old) > 0 && !slices.ContainsFunc(old, isOpen) })
	load.waitForMore(t)
	load.stop()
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

// clientLoad is background client traffic in which every request must succeed.
type clientLoad struct {
	done atomic.Int64
	stop func()
}

func startLoad(t *testing.T, nodes []*Node) *clientLoad {
	l := new(clientLoad)
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	l.stop = func() {
		cancel()
		clients.Wait()
	}
	t.Cleanup(l.stop)
	for i, n := range nodes {
		client := &http.Client{Transport: &http.Transport{}, Timeout: 40 * time.Second}
		clients.Go(func() {
			defer client.CloseIdleConnections()
			for k := 0; ctx.Err() == nil; k++ {
				method, path := http.MethodPut, keyPathPrefix+"load-"+string(rune('a'+(k+i)%26))
				if k%3 == 0 {
					path += "?w=majority"
				} else if k%3 == 1 && k > 100 {
					method = http.MethodGet
				}
				if status, err := httpStatus(client, method, "http://"+n.Address()+path, `{"value":1}`, ""); err != nil || status/100 != 2 {
					t.Errorf("%s %s at %s: %d, %v", method, path, n.Address(), status, err)
					return
				}
				l.done.Add(1)
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	return l
}

// waitForMore waits until more requests have completed.
func (l *clientLoad) waitForMore(t *testing.T) {
	t.Helper()
	before := l.done.Load()
	poll.Until(t, "more requests", func() bool { return l.done.Load() > before+100 })
}
