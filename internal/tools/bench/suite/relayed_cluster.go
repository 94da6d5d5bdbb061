package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/relay"
)

// regionLink is the link to another region in the rows about state transfer.
var regionLink = relay.Shape{RoundTrip: 80 * time.Millisecond, Rate: 100e6 / 8}

// transferTimeout limits each wait in the rows about state transfer, so that a transfer that never ends fails its row.
const transferTimeout = 90 * time.Second

// scaled applies -scale to a number of keys.
func (sys *systemUnderTest) scaled(keys int) int {
	return max(keyClients, int(float64(keys)*sys.scale))
}

// newRelayNetwork returns a network that ends with the benchmark.
func (sys *systemUnderTest) newRelayNetwork() *relay.Network {
	ctx, cancel := context.WithCancel(sys.ctx)
	sys.onCleanup(cancel)
	return relay.New(ctx)
}

// relayedCluster is a cluster whose nodes reach each other through a relay network. Clients connect to them directly.
type relayedCluster struct {
	*cluster
	sys      *systemUnderTest
	network  *relay.Network
	profiles []string // the debug address of each node
}

// newRelayedCluster returns a cluster with one node at each of the given sites. It does not start them.
func (sys *systemUnderTest) newRelayedCluster(durable bool, sites ...int) (s *relayedCluster, err error) {
	s = &relayedCluster{
		cluster: newCluster(options{ctx: sys.ctx, kvnode: sys.kvnode, env: sys.env}),
		sys:     sys,
		network: sys.newRelayNetwork(),
	}
	s.client.Timeout = transferTimeout
	if durable {
		if s.Data, err = os.MkdirTemp(sys.scratch, "cluster"); err != nil {
			return nil, err
		}
	}
	sys.onCleanup(s.stop)
	return s, s.addNodes(sites...)
}

// addNodes chooses the addresses of further nodes.
func (s *relayedCluster) addNodes(sites ...int) error {
	addresses, err := s.reserveAddresses(2 * len(sites))
	if err != nil {
		return err
	}
	for i, site := range sites {
		advertised, err := s.network.AddServer(addresses[2*i], site)
		if err != nil {
			return err
		}
		s.Addresses = append(s.Addresses, addresses[2*i])
		s.profiles = append(s.profiles, addresses[2*i+1])
		s.Advertised = append(s.Advertised, advertised)
	}
	return nil
}

// start starts node i.
func (s *relayedCluster) start(i int, args ...string) error {
	return s.startNode(i, append(args, "--debug-address", s.profiles[i])...)
}

// startAll starts all nodes as a new cluster.
func (s *relayedCluster) startAll(shards int) error {
	for i := range s.Addresses {
		if err := s.start(i, "--shard-count", fmt.Sprint(shards)); err != nil {
			return err
		}
	}
	return nil
}

// startPopulatedCluster starts a cluster of one shard, and writes all keys at its first node. It returns the clients of
// that node.
func (sys *systemUnderTest) startPopulatedCluster(keys *keyspace, durable bool, sites ...int) (s *relayedCluster, clients []*rawClient, err error) {
	if s, err = sys.newRelayedCluster(durable, sites...); err != nil {
		return nil, nil, err
	}
	if err = s.startAll(1); err != nil {
		return nil, nil, err
	}
	if err = s.waitForKeys(0); err != nil {
		return nil, nil, err
	}
	if clients, err = s.connectClients(0); err != nil {
		return nil, nil, err
	}
	if err = keys.writeAllKeys(clients); err != nil {
		return nil, nil, err
	}
	return s, clients, s.waitForKeys(len(keys.writes))
}

// connectClients opens keyClients connections to node i.
func (s *relayedCluster) connectClients(i int) (clients []*rawClient, err error) {
	clients = make([]*rawClient, keyClients)
	for n := 0; n < len(clients) && err == nil; n++ {
		clients[n], err = s.sys.connect(s.Addresses[i])
	}
	return clients, err
}

// wipe kills node i and deletes its data.
func (s *relayedCluster) wipe(i int) error {
	s.Nodes[i].Kill()
	return os.RemoveAll(s.DataDir(i))
}

// waitUntilNil is [poll.Wait] with transferTimeout.
func waitUntilNil(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, transferTimeout, fmt.Errorf("after %v", transferTimeout))
	defer cancel()
	return poll.Wait(ctx, check)
}

// readyStatus returns the status of node i, or an error unless that node is ready and serves a shard.
func (s *relayedCluster) readyStatus(i int) (nodeStatus, error) {
	st, err := s.fetchStatus(s.Addresses[i])
	if err == nil && (st.Unready != "" || !st.isServingShard(s.Advertised[i])) {
		err = fmt.Errorf("node %d has %d keys, and is not ready to serve a shard: %s", i+1, st.Keys, st.Unready)
	}
	return st, err
}

// waitForKeys waits until all nodes are ready, the replicas of each shard have applied the same writes, and the shards
// hold the given number of keys.
func (s *relayedCluster) waitForKeys(keys int) error {
	return waitUntilNil(s.ctx, func() error {
		for i := len(s.Nodes) - 1; i >= 0; i-- { // the last node is usually the one that lags
			if _, err := s.readyStatus(i); err != nil {
				return err
			}
		}
		if ok, err := s.hasConverged(); !ok {
			return cmp.Or(err, errors.New("the replicas have not converged"))
		}
		return s.checkKeyCount(keys)
	})
}

// checkValues returns an error unless node i has the last value of every key.
func (s *relayedCluster) checkValues(i int, keys *keyspace) error {
	clients, err := s.connectClients(i)
	if err != nil {
		return err
	}
	lost, err := keys.countLostKeys(clients, [][]byte{nil}, os.Stderr)
	if err == nil && lost > 0 {
		err = fmt.Errorf("node %d lacks the last value of %d keys", i+1, lost)
	}
	return err
}

// overwriteWhileCut overwrites all keys while the sites are cut off from each other.
func (s *relayedCluster) overwriteWhileCut(keys *keyspace, clients []*rawClient) error {
	s.network.Disconnect()
	return keys.overwriteAllKeys(clients)
}
