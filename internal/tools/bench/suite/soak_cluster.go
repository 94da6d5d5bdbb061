package suite

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/relay"
)

// The size of the cluster in the soak test. Reshards alternate between soakShards and one more, so every shard has at
// least three replicas, and one in each region.
const (
	soakNodes   = 9
	soakRegions = 3
	soakShards  = 2
)

// soakCluster is the cluster of the soak test. Node i is alone at site i of the network, in region i%soakRegions. Peers
// and clients reach it through its relay, and the operator directly.
type soakCluster struct {
	*cluster
	network    *relay.Network
	logs       string // directory with a log file for each node
	earlier    string // the program before the upgrade; it gets no memory limit, since it may need all data in memory
	pids       [soakNodes]atomic.Int64
	syncDelays [soakNodes]atomic.Int64 // added to each sync of a node, in nanoseconds
}

// soakStatus holds the fields of GET /sequitur/status that the soak test uses.
type soakStatus struct {
	Release    string
	MinRelease string   `json:"min-release"`
	WaitsFor   []string `json:"upgrade-waits-for"`
	Leads      bool     `json:"shard-leader"`
	Unready    string
	Reshard    struct{ Phase string }
	Members    []struct {
		Address, State string
		Up             bool
	}
}

func regionName(region int) string { return fmt.Sprintf("region-%c", 'a'+region) }

// newSoakCluster returns a cluster that ends with ctx. It does not start the nodes.
func newSoakCluster(ctx context.Context, data, logs string) (*soakCluster, error) {
	c := &soakCluster{cluster: newCluster(options{ctx: ctx, data: data}), network: relay.New(ctx), logs: logs}
	c.network.Connect(relay.Shape{RoundTrip: regionLink.RoundTrip, Regions: soakRegions})
	var err error
	if c.Addresses, err = c.reserveAddresses(soakNodes); err != nil {
		return nil, err
	}
	for i, address := range c.Addresses {
		advertised, err := c.network.AddServer(address, i)
		if err != nil {
			c.stop()
			return nil, err
		}
		c.Advertised = append(c.Advertised, advertised)
	}
	return c, nil
}

// bootstrap starts all nodes with the program kvnode, and waits until the cluster is healthy.
func (c *soakCluster) bootstrap(kvnode string) error {
	for i := range soakNodes {
		if err := c.start(i, kvnode, "--shard-count", fmt.Sprint(soakShards)); err != nil {
			return err
		}
	}
	return c.waitUntilHealthy()
}

// start starts node i with the program kvnode.
func (c *soakCluster) start(i int, kvnode string, args ...string) error {
	log, err := os.OpenFile(filepath.Join(c.logs, fmt.Sprintf("node%d.log", i+1)), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	if kvnode != c.earlier {
		args = append(args, "--max-memory", fmt.Sprint(soakMemoryMiB<<20))
	}
	err = c.Start(c.ctx, i, nodeproc.Options{
		Program: kvnode,
		Args:    append(args, "--region", regionName(i%soakRegions)),
		Log:     log,
		Launch:  func(node *exec.Cmd) error { return startWithSyncDelay(node, &c.syncDelays[i]) },
	})
	if err != nil {
		return err
	}
	c.pids[i].Store(int64(c.Nodes[i].PID()))
	return nil
}

// restart stops node i with a signal, and starts it with the program kvnode after downtime.
func (c *soakCluster) restart(i int, signal os.Signal, downtime time.Duration, kvnode string) error {
	if err := c.Nodes[i].Stop(signal); err != nil {
		return err
	}
	load.Sleep(c.ctx, downtime)
	return c.start(i, kvnode)
}

func (c *soakCluster) status(i int) (st soakStatus, err error) {
	err = c.requestJSON(&st, http.MethodGet, c.Addresses[i], "/sequitur/status", "")
	return st, err
}

// waitFor is [poll.Wait] with [poll.Timeout].
func (c *soakCluster) waitFor(check func() error) error {
	ctx, cancel := context.WithTimeoutCause(c.ctx, poll.Timeout, fmt.Errorf("after %v", poll.Timeout))
	defer cancel()
	return poll.Wait(ctx, check)
}

// waitForAll waits until check returns nil for the status of every node.
func (c *soakCluster) waitForAll(check func(soakStatus) error) error {
	return c.waitFor(func() error {
		for i := range soakNodes {
			st, err := c.status(i)
			if err == nil {
				err = check(st)
			}
			if err != nil {
				return fmt.Errorf("node %d: %w", i+1, err)
			}
		}
		return nil
	})
}

// waitUntilHealthy waits until every node is ready, and reports that all nodes are up and serve a shard.
func (c *soakCluster) waitUntilHealthy() error {
	return c.waitForAll(func(st soakStatus) error {
		if st.Unready != "" || st.Reshard.Phase != "idle" || len(st.Members) != soakNodes {
			return fmt.Errorf("it has %d members, the phase of its reshard is %s, and its reason for not being ready is %q", len(st.Members), st.Reshard.Phase, st.Unready)
		}
		for _, m := range st.Members {
			if !m.Up || m.State != "serving" {
				return fmt.Errorf("its member %s is %s (up: %t)", m.Address, m.State, m.Up)
			}
		}
		return nil
	})
}

// findLeader returns the first node from i on that leads a shard.
func (c *soakCluster) findLeader(i int) (int, error) {
	err := c.waitFor(func() error {
		for range soakNodes {
			if st, err := c.status(i); err != nil || st.Leads {
				return err
			}
			i = (i + 1) % soakNodes
		}
		return fmt.Errorf("none of the %d nodes leads a shard", soakNodes)
	})
	return i, err
}
