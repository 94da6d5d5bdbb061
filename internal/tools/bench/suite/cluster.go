package suite

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

const (
	keysPath     = "/key-value-store/"
	startTimeout = 20 * time.Second
	keyClients   = 32 // clients that withPopulatedCluster creates
)

// cluster is a set of running kvnode processes. It may also include a trivial HTTP server, whose throughput is the
// reference for the nodes' throughput.
type cluster struct {
	nodeproc.Cluster
	ctx      context.Context   // canceling it kills the processes
	record   string            // directory for recordings, or ""
	ceiling  *nodeproc.Process // nil if not started
	debug    string            // the first node's pprof address, or ""
	client   http.Client
	security credentials
	launch   nodeproc.Launcher
	releases []func() // of the reserved ports
}

// newCluster returns a cluster that has no nodes yet.
func newCluster(o options) *cluster {
	s := &cluster{
		Cluster:  nodeproc.Cluster{Program: o.kvnode, Env: append(os.Environ(), o.env...), Data: o.data},
		ctx:      o.ctx,
		record:   o.record,
		security: o.security,
		launch:   o.launch,
	}
	s.client.Timeout = time.Minute // some responses wait for a state transfer
	if o.security.tlsConfig != nil {
		s.client.Transport = &http.Transport{TLSClientConfig: o.security.tlsConfig}
	}
	return s
}

// reserveAddresses returns n addresses that stay reserved until the cluster stops.
func (s *cluster) reserveAddresses(n int) ([]string, error) {
	addresses, release, err := ports.Reserve(n)
	if err == nil {
		s.releases = append(s.releases, release)
	}
	return addresses, err
}

// startCluster starts a cluster and waits until it serves.
func startCluster(o options, nodes, shards int) (*cluster, error) {
	s := newCluster(o)
	addresses, err := s.reserveAddresses(nodes + 1)
	if err != nil {
		return nil, err
	}
	s.Addresses = addresses[:nodes]
	if o.profile != "" || o.heap {
		s.debug = addresses[nodes]
	}
	for i := 0; i < nodes && err == nil; i++ {
		err = s.startNode(i, "--shard-count", fmt.Sprint(shards))
	}
	if err == nil {
		err = s.waitUntilServing(s.Addresses...)
	}
	if err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// withCluster starts a cluster, calls fn with it, and stops the cluster.
func withCluster(o options, nodes, shards int, fn func(*cluster) error) error {
	s, err := startCluster(o, nodes, shards)
	if err != nil {
		return err
	}
	defer s.stop()
	return fn(s)
}

// withPopulatedCluster is like withCluster, but before calling fn it connects clients to all nodes, writes o.keys keys,
// and waits for them to replicate.
func withPopulatedCluster(o options, nodes, shards int, fn func(*cluster, *keyspace, []*rawClient) error) error {
	return withCluster(o, nodes, shards, func(s *cluster) error {
		var clients loadGenerator
		defer clients.close()
		for i := range keyClients {
			c, err := connect(s.Addresses[i%nodes], nil)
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

// startNode starts node i, with args as additional arguments.
func (s *cluster) startNode(i int, args ...string) error {
	args = append(args, "--log-level", "error")
	if s.security.dir != "" {
		args = append(args, "--certs-dir", s.security.dir)
	}
	if s.record != "" {
		args = append(args, "--record", filepath.Join(s.record, fmt.Sprint(i)))
	}
	if i == 0 && s.debug != "" {
		args = append(args, "--debug-address", s.debug)
	}
	return s.Start(s.ctx, i, nodeproc.Options{Args: args, Log: os.Stderr, Launch: s.launch})
}

// startTrivialHTTPServer starts the trivial HTTP server whose throughput is the reference for the nodes' throughput,
// and returns its address.
func (s *cluster) startTrivialHTTPServer() (address string, err error) {
	addresses, err := s.reserveAddresses(1)
	if err != nil {
		return "", err
	}
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	if s.ceiling, err = startServerProcess(s.ctx, nil, "", self, ceilingCommand, addresses[0]); err != nil {
		return "", err
	}
	return addresses[0], s.waitUntilServing(addresses[0])
}

// stop kills all processes of the cluster.
func (s *cluster) stop() {
	s.Kill()
	if s.ceiling != nil {
		s.ceiling.Kill()
	}
	s.client.CloseIdleConnections()
	for _, release := range s.releases {
		release()
	}
	s.releases = nil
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
