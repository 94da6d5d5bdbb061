package suite

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
)

// faultInterval is how long the soak test waits after one fault ends before it injects the next.
const faultInterval = 5 * time.Second

// soakOperator injects faults and runs administrative operations, one at a time.
type soakOperator struct {
	cluster *soakCluster
	record  *soakRecord
	kvnode  string // the program under test
	shifted shiftedKvnode
	shards  int
}

// soakFault is a kind of fault or administrative operation. It affects one node, and no node loses the only copy of a
// write, so every shard keeps its quorum and its data.
type soakFault struct {
	kind   string
	leader bool // the node is the leader of a shard; otherwise it is any node

	// plan chooses the details for node i. It returns their description, and the function that injects the fault and
	// repairs it.
	plan func(o *soakOperator, i int) (details string, act func() error)
}

// selectSoakFaults returns the faults whose kind contains one of the comma-separated texts in only.
func selectSoakFaults(only string) ([]soakFault, error) {
	const deaf, mute, some, all = true, false, true, false
	var kinds []string
	faults := slices.DeleteFunc([]soakFault{
		{"deaf leader", true, oneWayLinks(deaf, all)},
		{"mute leader", true, oneWayLinks(mute, all)},
		{"partly deaf leader", true, oneWayLinks(deaf, some)},
		{"partly mute leader", true, oneWayLinks(mute, some)},
		{"deaf node", false, oneWayLinks(deaf, all)},
		{"mute node", false, oneWayLinks(mute, all)},
		{"slow disk of a leader", true, (*soakOperator).slowDisk},
		{"slow disk", false, (*soakOperator).slowDisk},
		{"frozen leader", true, (*soakOperator).freeze},
		{"frozen node", false, (*soakOperator).freeze},
		{"killed leader", true, (*soakOperator).kill},
		{"killed node", false, (*soakOperator).kill},
		{wrongClockFault, false, (*soakOperator).wrongClock},
		{"missing volume", false, withoutDetails((*soakOperator).startWithoutVolume)},
		{"restart", false, withoutDetails((*soakOperator).restart)},
		{"replacement", false, withoutDetails((*soakOperator).replace)},
		{"reshard", false, (*soakOperator).reshard},
		{"backup", false, withoutDetails((*soakOperator).downloadBackup)},
	}, func(f soakFault) bool {
		kinds = append(kinds, f.kind)
		return !slices.ContainsFunc(strings.Split(only, ","), func(text string) bool { return strings.Contains(f.kind, text) })
	})
	if len(faults) == 0 {
		return nil, fmt.Errorf("-only %q matches none of the faults: %s", only, strings.Join(kinds, ", "))
	}
	return faults, nil
}

func withoutDetails(act func(*soakOperator, int) error) func(*soakOperator, int) (string, func() error) {
	return func(o *soakOperator, i int) (string, func() error) {
		return "", func() error { return act(o, i) }
	}
}

// injectFaults injects all faults in a random order, again and again until end.
func (o *soakOperator) injectFaults(faults []soakFault, end time.Time) error {
	for {
		for _, n := range rand.Perm(len(faults)) {
			load.Sleep(o.cluster.ctx, min(faultInterval, time.Until(end)))
			if err := o.cluster.ctx.Err(); err != nil || !time.Now().Before(end) {
				return err
			}
			if err := o.inject(faults[n]); err != nil {
				return err
			}
		}
	}
}

func (o *soakOperator) inject(f soakFault) (err error) {
	i := rand.IntN(soakNodes)
	if f.leader {
		if i, err = o.cluster.findLeader(i); err != nil {
			return err
		}
	}
	details, act := f.plan(o, i)
	return o.step(f.kind, fmt.Sprintf("%s: node %d%s", f.kind, i+1, details), act)
}

// step records a fault, which lasts until act has returned and the cluster is healthy.
func (o *soakOperator) step(kind, name string, act func() error) error {
	return o.record.during(kind, name, func() error {
		if err := act(); err != nil {
			return err
		}
		return o.cluster.waitUntilHealthy()
	})
}

// lastingFaultDuration returns how long a bad link or a slow disk lasts. One in four outlasts the 30 s for which a
// client retries, so that a call cannot succeed by merely waiting for the repair.
func lastingFaultDuration() time.Duration {
	if rand.IntN(4) == 0 {
		return 40 * time.Second
	}
	return 3*time.Second + rand.N(12*time.Second)
}

// oneWayLinks returns the plan of a fault that blocks the connections to a node if deaf is set, and otherwise those
// from it. It affects some or all of its peers, and no clients.
func oneWayLinks(deaf, some bool) func(*soakOperator, int) (string, func() error) {
	return func(o *soakOperator, i int) (string, func() error) {
		peers := slices.DeleteFunc(rand.Perm(soakNodes), func(peer int) bool { return peer == i })
		details := ""
		if some {
			peers = peers[:1+rand.IntN(len(peers)-1)]
			slices.Sort(peers)
			details = ", to nodes"
			for _, peer := range peers {
				details += fmt.Sprint(" ", peer+1)
			}
		}
		return details, func() error {
			defer o.cluster.network.Unblock()
			for _, peer := range peers {
				if deaf {
					o.cluster.network.Block(peer, i)
				} else {
					o.cluster.network.Block(i, peer)
				}
			}
			load.Sleep(o.cluster.ctx, lastingFaultDuration())
			return nil
		}
	}
}

func (o *soakOperator) slowDisk(i int) (string, func() error) {
	delay := 200 * time.Millisecond << rand.IntN(5)
	return fmt.Sprintf(", %v per sync", delay), func() error {
		o.cluster.syncDelays[i].Store(int64(delay))
		defer o.cluster.syncDelays[i].Store(0)
		load.Sleep(o.cluster.ctx, lastingFaultDuration())
		return nil
	}
}

func randomDowntime() time.Duration { return rand.N(6 * time.Second).Round(100 * time.Millisecond) }

func (o *soakOperator) freeze(i int) (string, func() error) {
	downtime := randomDowntime()
	return fmt.Sprintf(", for %v", downtime), func() error {
		process := o.cluster.Nodes[i]
		if err := process.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		load.Sleep(o.cluster.ctx, downtime)
		return process.Signal(syscall.SIGCONT)
	}
}

func (o *soakOperator) kill(i int) (string, func() error) {
	downtime := randomDowntime()
	return fmt.Sprintf(", for %v", downtime), func() error { return o.cluster.restart(i, os.Kill, downtime, o.kvnode) }
}

func (o *soakOperator) restart(i int) error {
	return o.cluster.restart(i, syscall.SIGTERM, 0, o.kvnode)
}

// startWithoutVolume restarts node i in an empty directory. Once it has copied its shard, the outdated volume returns.
func (o *soakOperator) startWithoutVolume(i int) error {
	c := o.cluster
	dir := c.DataDir(i)
	volume := dir + "-unmounted"
	unmount := func() error { return os.Rename(dir, volume) }
	mount := func() error { return errors.Join(os.RemoveAll(dir), os.Rename(volume, dir)) }
	for _, change := range []func() error{unmount, mount} {
		if err := c.Nodes[i].Stop(syscall.SIGTERM); err != nil {
			return err
		}
		if err := change(); err != nil {
			return err
		}
		if err := c.start(i, o.kvnode); err != nil {
			return err
		}
		load.Sleep(c.ctx, faultInterval) // the cluster looks healthy until the nodes have noticed the change
		if err := c.waitUntilHealthy(); err != nil {
			return err
		}
	}
	return nil
}

// replace removes node i from the cluster's membership, and starts a node with an empty disk in its place.
func (o *soakOperator) replace(i int) error {
	c := o.cluster
	other := (i + 1) % soakNodes
	body := fmt.Sprintf(`{"socket-address":%q}`, c.Advertised[i])
	if err := o.changeMembership(other, http.MethodDelete, "/key-value-store-view", body); err != nil {
		return err
	}
	if err := c.Nodes[i].Stop(syscall.SIGTERM); err != nil {
		return err
	}
	if err := os.RemoveAll(c.DataDir(i)); err != nil {
		return err
	}
	if err := c.start(i, o.kvnode); err != nil {
		return err
	}
	if _, err := c.waitUntilClusterMember(c.Addresses[other], c.Advertised[i]); err != nil {
		return err
	}
	return o.requestReshard(other) // the new node has no shard yet
}

func (o *soakOperator) reshard(i int) (string, func() error) {
	o.shards = 2*soakShards + 1 - o.shards
	return fmt.Sprintf(", to %d shards", o.shards), func() error { return o.requestReshard(i) }
}

// requestReshard asks node i for o.shards shards. If that is the current number, the shards are only rebalanced.
func (o *soakOperator) requestReshard(i int) error {
	return o.changeMembership(i, http.MethodPut, shardPath+"reshard", fmt.Sprintf(`{"shard-count":%d}`, o.shards))
}

// changeMembership sends a request to node i, and retries while the previous change is in progress.
func (o *soakOperator) changeMembership(i int, method, path, body string) error {
	return o.cluster.waitFor(func() error { return o.cluster.requestJSON(nil, method, o.cluster.Addresses[i], path, body) })
}

func (o *soakOperator) downloadBackup(i int) (err error) {
	response, err := o.cluster.client.Get("http://" + o.cluster.Addresses[i] + "/sequitur/backup")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, response.Body.Close()) }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
