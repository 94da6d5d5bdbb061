package suite

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	keysPath     = "/key-value-store/"
	startTimeout = 20 * time.Second
	keyClients   = 32 // clients that withPopulatedCluster creates
)

// cluster is a set of running kvnode processes. It may also include a trivial HTTP server, whose throughput is the
// reference for the nodes' throughput.
type cluster struct {
	ctx       context.Context // canceling it kills the processes
	kvnode    string
	env       []string // additional environment variables of the nodes
	data      string   // data directory, or "" for in-memory nodes
	record    string   // directory for recordings, or ""
	addresses []string // addresses of the nodes
	relays    []string // the addresses at which peers reach the nodes, if those differ
	nodes     []*exec.Cmd
	ceiling   *exec.Cmd // nil if not started
	debug     string    // the first node's pprof address, or ""
	client    http.Client
	security  credentials
}

// startCluster starts a cluster and waits until it serves.
func startCluster(o options, nodes, shards int) (*cluster, error) {
	addresses, err := freeAddresses(nodes + 1)
	if err != nil {
		return nil, err
	}
	s := &cluster{ctx: o.ctx, kvnode: o.kvnode, env: o.env, data: o.data, record: o.record, security: o.security, addresses: addresses[:nodes]}
	s.client.Timeout = time.Minute // some responses wait for a state transfer
	if o.security.tlsConfig != nil {
		s.client.Transport = &http.Transport{TLSClientConfig: o.security.tlsConfig}
	}
	if o.profile != "" || o.heap {
		s.debug = addresses[nodes]
	}
	for i := range nodes {
		node, err := s.startNode(i, "--shard-count", fmt.Sprint(shards))
		if err != nil {
			return nil, errors.Join(err, s.stop())
		}
		s.nodes = append(s.nodes, node)
	}
	if err := s.waitUntilServing(s.addresses...); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

// withCluster starts a cluster, calls fn with it, and stops the cluster.
func withCluster(o options, nodes, shards int, fn func(*cluster) error) error {
	s, err := startCluster(o, nodes, shards)
	if err != nil {
		return err
	}
	err = fn(s)
	return cmp.Or(s.stop(), err)
}

// withPopulatedCluster is like withCluster, but before calling fn it connects clients to all nodes, writes o.keys keys,
// and waits for them to replicate.
func withPopulatedCluster(o options, nodes, shards int, fn func(*cluster, *keyspace, []*rawClient) error) error {
	return withCluster(o, nodes, shards, func(s *cluster) error {
		var clients loadGenerator
		defer clients.close()
		for i := range keyClients {
			c, err := connect(s.addresses[i%nodes], nil)
			if err != nil {
				return err
			}
			clients.clients = append(clients.clients, c)
		}
		keys := newKeyspace(o.keys)
		if err := keys.writeAllKeys(clients.clients); err != nil {
			return err
		}
		if _, err := s.waitForConvergence(); err != nil {
			return err
		}
		return fn(s, keys, clients.clients)
	})
}

// startNode starts the process of the node at s.addresses[i], with args as additional arguments.
func (s *cluster) startNode(i int, args ...string) (*exec.Cmd, error) {
	return startServerProcess(s.ctx, s.env, s.kvnode, s.nodeArgs(i, append(args, "--log-level", "error")...)...)
}

// nodeArgs appends the arguments of the node at s.addresses[i] to args.
func (s *cluster) nodeArgs(i int, args ...string) []string {
	view := s.addresses
	if s.relays != nil {
		view, args = s.relays, append(args, "--listen-address", s.addresses[i])
	}
	args = append(args, "--socket-address", view[i], "--view", strings.Join(view, ","))
	if s.data == "" {
		args = append(args, "--in-memory")
	} else {
		args = append(args, "--data-dir", s.dataDir(i))
	}
	if s.security.dir != "" {
		args = append(args, "--doors", s.security.dir) // the older name of --certs-dir, which earlier releases also accept
	}
	if s.record != "" {
		args = append(args, "--record", filepath.Join(s.record, fmt.Sprint(i)))
	}
	if i == 0 && s.debug != "" {
		args = append(args, "--debug-address", s.debug)
	}
	return args
}

func (s *cluster) dataDir(i int) string { return filepath.Join(s.data, fmt.Sprint(i)) }

// startTrivialHTTPServer starts the trivial HTTP server whose throughput is the reference for the nodes' throughput,
// and returns its address.
func (s *cluster) startTrivialHTTPServer() (address string, err error) {
	addresses, err := freeAddresses(1)
	if err != nil {
		return "", err
	}
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	if s.ceiling, err = startServerProcess(s.ctx, nil, self, ceilingCommand, addresses[0]); err != nil {
		return "", err
	}
	return addresses[0], s.waitUntilServing(addresses[0])
}

// stop kills all processes of the cluster.
func (s *cluster) stop() (err error) {
	for _, p := range append(s.nodes, s.ceiling) {
		if p != nil {
			err = errors.Join(err, killProcess(p))
		}
	}
	s.client.CloseIdleConnections()
	return err
}

// signalAndWait sends a signal to node i and waits for it to exit. A graceful shutdown must succeed.
func (s *cluster) signalAndWait(i int, signal os.Signal) error {
	if err := s.nodes[i].Process.Signal(signal); err != nil {
		return err
	}
	if err := s.nodes[i].Wait(); err != nil && signal != os.Kill {
		return fmt.Errorf("stopping node %d: %w", i+1, err)
	}
	return nil
}

// waitUntilServing blocks until all addresses serve requests.
func (s *cluster) waitUntilServing(addresses ...string) error {
	for _, address := range addresses {
		if _, err := pollUntil(startTimeout, address+" is not serving", func() (bool, error) {
			status, _, err := s.sendRequest(http.MethodGet, address, keysPath+"x", "")
			return err == nil && status < http.StatusInternalServerError, s.ctx.Err()
		}); err != nil {
			return err
		}
	}
	return nil
}

// sendRequest sends one HTTP request to address, and returns the status and body of the response.
func (s *cluster) sendRequest(method, address, path, body string) (status int, text []byte, err error) {
	scheme := "http://"
	if s.security.tlsConfig != nil && address != s.debug {
		scheme = "https://"
	}
	request, err := http.NewRequestWithContext(s.ctx, method, scheme+address+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	if name, value, ok := strings.Cut(strings.TrimSpace(s.security.header), ": "); ok {
		request.Header.Set(name, value)
	}
	response, err := s.client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	text, err = io.ReadAll(response.Body)
	return response.StatusCode, bytes.TrimSpace(text), err
}

// requestJSON sends a request and returns an error unless the status is 2xx. If into is not nil, the JSON body of the
// response is decoded into it.
func (s *cluster) requestJSON(into any, method, address, path, body string) error {
	status, text, err := s.sendRequest(method, address, path, body)
	if err == nil && (status/100 != 2 || into != nil && json.Unmarshal(text, into) != nil) {
		err = fmt.Errorf("%d %.200s", status, text)
	}
	if err != nil {
		return fmt.Errorf("%s %s at %s: %w", method, path, address, err)
	}
	return nil
}

// freeAddresses returns n unused addresses on 127.0.0.1.
func freeAddresses(n int) ([]string, error) {
	addresses, release, err := reserveAddresses(n)
	if err == nil {
		release()
	}
	return addresses, err
}

// reserveAddresses is like freeAddresses, but keeps the addresses in use until release is called.
func reserveAddresses(n int) (addresses []string, release func(), err error) {
	var listeners []net.Listener
	release = func() {
		for _, listener := range listeners {
			listener.Close()
		}
	}
	for range n {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			release()
			return nil, nil, err
		}
		listeners, addresses = append(listeners, listener), append(addresses, listener.Addr().String())
	}
	return addresses, release, nil
}
