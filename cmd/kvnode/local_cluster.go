package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// maxLocalNodes is the maximum number of nodes for --local.
const maxLocalNodes = 128

type localClusterOptions struct{ nodes, port int }

// runLocalCluster runs a whole cluster until a signal arrives. Each node is a process with a data directory. With
// --in-memory, they all run in this process.
func runLocalCluster(cmd *cobra.Command, env environment, local localClusterOptions) error {
	ignoreHangups(env)
	settings := settingSource{cmd, env.getenv}
	if err := cmp.Or(settings.checkMistakes(env.variables), settings.checkNoSingleNodeSettings()); err != nil {
		return err
	}
	if local.nodes < 1 || local.nodes > maxLocalNodes {
		return usagef("--local must be between 1 and %d, got %d", maxLocalNodes, local.nodes)
	}
	if local.port < 1 || local.port+local.nodes-1 > 65535 {
		return usagef("--port is %d; the nodes need ports %d to %d, but valid ports are 1 to 65535", local.port, local.port, local.port+local.nodes-1)
	}
	if err := settings.ensureSecurityDir(); err != nil {
		return err
	}
	o, err := settings.readNodeOptions()
	if err == nil {
		err = settings.resolveDataDir(o, "")
	}
	if err != nil {
		return err
	}
	shared := &o.Config
	if shared.Logger, err = settings.newLogger(o, env.stderr, slog.LevelWarn); err != nil {
		return err
	}
	defer logbuf.Drain(shared.Logger)
	ctx, stop := cancelOnSignal(cmd.Context())
	defer stop()
	begin := time.Now()
	addresses := consecutiveLoopbackAddresses(local.port, local.nodes)
	if o.storage.dir != "" {
		return runNodesAsProcesses(ctx, settings, env, *shared, o.storage, addresses)
	}
	stopDebug, err := startPprofServer(o.debugAddress, shared.Logger)
	if err != nil {
		return err
	}
	defer stopDebug()
	setGCMemoryLimit(shared.MaxMemory, false)
	store, err := newLocalCluster(*shared, addresses)
	if err != nil {
		return err
	}
	store.startNodes(ctx)
	if store.waitReady(ctx) {
		text := settings.startupBanner(&shared.Doors, addresses, store.nodes[0].Shards(), "in memory", time.Since(begin))
		writeWithTimeout(func() { fmt.Fprint(env.stdout, text) })
	}
	return store.wait()
}

// checkNoSingleNodeSettings rejects the settings that a local cluster would ignore.
func (s settingSource) checkNoSingleNodeSettings() error {
	for _, flag := range []string{socketAddress, listenAddress, viewFlag} {
		value, name := s.lookup(flag)
		// The container image sets a LISTEN_ADDRESS without a port, which no node on the loopback uses.
		if _, _, err := net.SplitHostPort(value); err != nil && name == envVarName(listenAddress) {
			continue
		}
		if value != "" {
			return usagef("%s cannot be used with --local, which derives addresses from --port", name)
		}
	}
	value, name := s.lookup(recordRotate)
	if rotates, _ := strconv.ParseBool(value); rotates { // readNodeOptions rejects an invalid value
		return usagef("%s cannot be used with --local, whose nodes do not restart themselves", name)
	}
	return nil
}

// localNodeConfig returns the configuration of node i of a local cluster.
func localNodeConfig(config httpnode.Config, addresses []string, i int) httpnode.Config {
	config.Machine.Address, config.Machine.View, config.ListenAddress = addresses[i], addresses, ""
	return config
}

// localCluster is a cluster in one process. Each node has its own listener, and the nodes communicate over HTTP.
type localCluster struct {
	nodes []*httpnode.Node
	stop  []context.CancelFunc
	ended []chan error // the result of each node's Run
}

// newLocalCluster listens on every address before it creates any node, so that a port in use is detected while
// nothing is running.
func newLocalCluster(shared httpnode.Config, addresses []string) (*localCluster, error) {
	s := &localCluster{}
	shared.Stop.Together = true
	if err := localNodeConfig(shared, addresses, 0).Check(); err != nil {
		return nil, usageError{err}
	}
	listeners, err := listenOnAll(addresses)
	if err != nil {
		return nil, err
	}
	fail := func(err error) (*localCluster, error) {
		closeListeners(listeners)
		for _, node := range s.nodes {
			err = errors.Join(err, node.Close())
		}
		return nil, err
	}
	if len(addresses) > maxNodesOverTCP {
		pipes := make(pipeNetwork)
		for i := range listeners {
			listeners[i] = pipes.listen(listeners[i])
		}
		shared.Dialer = pipes
	}
	for i := range addresses {
		config := localNodeConfig(shared, addresses, i)
		config.Listener = listeners[i]
		node, err := httpnode.New(config)
		if err != nil {
			return fail(usageError{err})
		}
		s.nodes = append(s.nodes, node)
	}
	return s, nil
}

// listenOnAll returns a listener for each address, or none if one fails.
func listenOnAll(addresses []string) (listeners []net.Listener, err error) {
	for _, address := range addresses {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			closeListeners(listeners)
			return nil, fmt.Errorf("cannot listen on %s, try another --port: %w", address, err)
		}
		listeners = append(listeners, listener)
	}
	return listeners, nil
}

func closeListeners(listeners []net.Listener) {
	for _, listener := range listeners {
		listener.Close()
	}
}

// startNodes starts all nodes. They stop when ctx ends.
func (c *localCluster) startNodes(ctx context.Context) {
	for _, node := range c.nodes {
		ctx, stop := context.WithCancel(ctx)
		ended := make(chan error, 1)
		c.stop, c.ended = append(c.stop, stop), append(c.ended, ended)
		go func() { ended <- node.Run(ctx) }()
	}
}

// stopNode stops one node and waits for it.
func (c *localCluster) stopNode(i int) error {
	c.stop[i]()
	err := <-c.ended[i]
	c.ended[i] <- nil // the method wait receives from this channel again
	return err
}

// waitReady waits until every node is ready. It returns false if ctx is done or a node exits first.
func (c *localCluster) waitReady(ctx context.Context) bool {
	for i, node := range c.nodes {
		select {
		case <-node.Ready():
		case err := <-c.ended[i]:
			c.ended[i] <- err
			for _, stop := range c.stop {
				stop()
			}
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// wait waits for all nodes to exit. If one node fails, it stops the others rather than leave a partial local cluster
// running.
func (c *localCluster) wait() error {
	failed := make(chan error, len(c.nodes))
	for _, ended := range c.ended {
		go func() { failed <- <-ended }()
	}
	var all error
	for range c.nodes {
		if err := <-failed; err != nil {
			all = errors.Join(all, err)
			for _, stop := range c.stop {
				stop()
			}
		}
	}
	return all
}

// startupBanner returns the text that lists the nodes of a local cluster and shows example requests.
func (s settingSource) startupBanner(security *httpnode.Security, addresses []string, shards []httpnode.Shard, dataLocation string, startupTime time.Duration) string {
	w := new(strings.Builder)
	curl, scheme := s.curlCommand(security)
	first, last := addresses[0], addresses[max(0, len(addresses)-2)]
	fmt.Fprintf(w, "%s, %s, %s, ready in %.1f s           Ctrl-C stops all nodes\n",
		words.Counted(len(addresses), "node"), words.Counted(len(shards), "shard"), dataLocation, startupTime.Seconds())
	for _, shard := range shards {
		fmt.Fprintf(w, "  shard %-3s %s\n", shard.ID, strings.Join(shard.Members, "  "))
	}
	fmt.Fprintf(w, "try:\n  %s -X PUT -d '{\"value\":\"hello\",\"causal-metadata\":\"\"}' %s://%s/key-value-store/greeting\n", curl, scheme, first)
	fmt.Fprintf(w, "  %s %s://%s/key-value-store/greeting\n", curl, scheme, last)
	fmt.Fprintf(w, "or open %s://%s/ in a browser\n", scheme, first)
	return w.String()
}
