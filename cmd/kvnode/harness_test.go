//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

var binary = sync.OnceValues(func() (string, error) {
	path := filepath.Join(scratch, "kvnode")
	return path, nodeproc.Build(path, buildFlags...)
})

// kvnodePath returns the path of the program, which the first call builds.
func kvnodePath(t *testing.T) string {
	t.Helper()
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// start runs kvnode in memory and outside a cluster, with these variables.
func start(t *testing.T, variables ...string) *nodeproc.Process {
	t.Helper()
	return startBy(t, nil, append(variables, "IN_MEMORY=true")...)
}

// startBy runs kvnode with exactly these variables, and with launch if that is not nil.
func startBy(t *testing.T, launch nodeproc.Launcher, variables ...string) *nodeproc.Process {
	t.Helper()
	command := exec.Command(kvnodePath(t))
	command.Env = append([]string{}, variables...) // nil would inherit the environment
	p, err := nodeproc.Start(command, launch)
	if err != nil {
		t.Fatal(err)
	}
	killAtEnd(t, p)
	return p
}

// withArgs returns a launcher that adds command-line arguments.
func withArgs(args []string) nodeproc.Launcher {
	return func(command *exec.Cmd) error {
		command.Args = append(command.Args, args...)
		return command.Start()
	}
}

// killAtEnd kills the process when the test ends, and checks its log.
func killAtEnd(t *testing.T, p *nodeproc.Process) {
	t.Cleanup(func() {
		p.Kill()
		if log := p.Log(); strings.Contains(log, "DATA RACE") || strings.Contains(log, "panic") {
			t.Errorf("log of a node:\n%s", log)
		}
	})
}

func sendSignal(t *testing.T, p *nodeproc.Process, signal os.Signal) {
	t.Helper()
	if err := p.Signal(signal); err != nil {
		t.Error(err)
	}
}

// terminate sends SIGTERM and expects exit code 0.
func terminate(t *testing.T, p *nodeproc.Process) {
	t.Helper()
	if err := p.Stop(syscall.SIGTERM); err != nil {
		t.Errorf("%v\n%s", err, p.Log())
	}
}

// wantExit waits until the process exits by itself, and checks its exit code and that its log has the texts.
func wantExit(t *testing.T, p *nodeproc.Process, code int, texts ...string) {
	t.Helper()
	if got, err := p.Wait(); err != nil || got != code || !containsAll(p.Log(), texts) {
		t.Fatalf("exit code %d (%v), want %d, and %q in:\n%s", got, err, code, texts, p.Log())
	}
}

// loopbackAddresses returns the addresses 127.0.1.1 to 127.0.1.n, all with the same reserved port.
func loopbackAddresses(t *testing.T, n int) []string {
	t.Helper()
	port := ports.Of(ports.For(t, 1)[0])
	addresses := make([]string, n)
	for i := range addresses {
		addresses[i] = fmt.Sprintf("127.0.1.%d:%s", i+1, port)
	}
	return addresses
}

// cluster is a cluster of kvnode processes, and a client for it.
type cluster struct {
	nodeproc.Cluster
	owner  *testing.T // the processes are killed when this test ends
	client api.Client
	launch nodeproc.Launcher
}

// newStoppedCluster returns a cluster whose nodes have not been started. Their data directories are under data, unless
// that is empty.
func newStoppedCluster(t *testing.T, data string, addresses []string, variables ...string) *cluster {
	t.Helper()
	return &cluster{
		Cluster: nodeproc.Cluster{
			Program:   kvnodePath(t),
			Addresses: addresses,
			View:      slices.Clone(addresses),
			Data:      data,
			Env:       variables,
		},
		owner:  t,
		client: newClient(t),
	}
}

// newCluster starts a cluster in memory, and waits until it is ready.
func newCluster(t *testing.T, nodes int, variables ...string) *cluster {
	t.Helper()
	return newClusterIn(t, "", nodes, variables...)
}

// newClusterIn is like newCluster, with data directories under data.
func newClusterIn(t *testing.T, data string, nodes int, variables ...string) *cluster {
	t.Helper()
	c := newStoppedCluster(t, data, loopbackAddresses(t, nodes), variables...)
	c.startAll(t)
	return c
}

func newClient(t *testing.T) api.Client {
	transport := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			time.Sleep(5 * time.Millisecond) // so that load generators do not spin while nodes are down
		}
		return conn, err
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return api.NewClient(context.Background(), transport)
}

// start starts node i. The variables override those of the cluster.
func (c *cluster) start(t *testing.T, i int, variables ...string) {
	t.Helper()
	// The context of a test ends before its cleanups, which may still need the node.
	if err := c.Start(context.Background(), i, nodeproc.Options{Env: variables, Launch: c.launch}); err != nil {
		t.Fatal(err)
	}
	killAtEnd(c.owner, c.Nodes[i])
}

// startAll starts all nodes, and waits until they are ready and see each other.
func (c *cluster) startAll(t *testing.T) {
	t.Helper()
	for i := range c.Addresses {
		c.start(t, i)
	}
	c.waitReady(t)
	c.waitServing(t)
}

// waitReady waits until the given nodes are ready, or without arguments all nodes.
func (c *cluster) waitReady(t *testing.T, nodes ...int) {
	t.Helper()
	if err := c.WaitReady(t.Context(), nodes...); err != nil {
		t.Fatal(err)
	}
}

// waitServing waits until all nodes see each other.
func (c *cluster) waitServing(t *testing.T) {
	t.Helper()
	for i := range c.Addresses {
		c.untilView(t, i, strings.Join(c.Addresses, ","))
	}
}

// url returns the base URL of node i.
func (c *cluster) url(i int) string { return "http://" + c.Addresses[i] }

func (c *cluster) urls() (all []string) {
	for i := range c.Addresses {
		all = append(all, c.url(i))
	}
	return all
}

// try sends a request to node i.
func (c *cluster) try(i int, method, path, body string, header ...string) (api.Response, error) {
	return c.client.Send(c.url(i), method, path, body, header...)
}

// request is like try, but fails the test on an error.
func (c *cluster) request(t *testing.T, i int, method, path, body string, header ...string) api.Response {
	t.Helper()
	return c.client.MustSend(t, c.url(i), method, path, body, header...)
}

// retry is like request, but repeats the request after a 503, which a busy machine can cause at any time. It does not
// repeat a POST that may have taken effect, unless it has an idempotency key.
func (c *cluster) retry(t *testing.T, i int, method, path, body string, header ...string) api.Response {
	t.Helper()
	idempotent := method != http.MethodPost || slices.Contains(header, "Idempotency-Key")
	return c.resend(t, idempotent, i, method, path, body, header...)
}

// resend is like retry, but the caller decides whether the request may take effect twice.
func (c *cluster) resend(t *testing.T, idempotent bool, i int, method, path, body string, header ...string) (r api.Response) {
	t.Helper()
	poll.UntilNil(t, fmt.Sprintf("%s %.100s at node %d", method, path, i+1), func() error {
		r = c.request(t, i, method, path, body, header...)
		if r.Status == http.StatusServiceUnavailable && (idempotent || r.Members["code"] == "unavailable") {
			return fmt.Errorf("the response is %v", r)
		}
		return nil
	})
	return r
}

// write is like retry, but fails the test unless the request succeeds. It is for the writes that set up a test.
func (c *cluster) write(t *testing.T, i int, method, path, body string, header ...string) api.Response {
	t.Helper()
	r := c.retry(t, i, method, path, body, header...)
	alreadyDeleted := method == http.MethodDelete && r.Status == http.StatusNotFound // perhaps by an earlier attempt
	if r.Status/100 != 2 && !alreadyDeleted {
		t.Fatalf("%s %.100s: %v", method, path, r)
	}
	return r
}

// want sends a request to node i, and checks the response with api.Response.Check.
func (c *cluster) want(t *testing.T, i int, method, path, body string, status int, members string) {
	t.Helper()
	if a := c.request(t, i, method, path, body); a.Check(status, members) != nil {
		t.Errorf("%s %s %.200s at node %d:\ngot  %v\n%v", method, path, body, i+1, a, a.Check(status, members))
	}
}

// until polls path at node i until ok returns true.
func (c *cluster) until(t *testing.T, i int, path string, ok func(api.Response) bool) {
	t.Helper()
	c.client.PollUntil(t, c.url(i), path, ok)
}

func isOK(r api.Response) bool { return r.Status == http.StatusOK }
