package volume

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

var lagRule = Rule{
	Name: "volume.lag_shrinks",
	Description: "While the cluster is healthy, the data that a node is missing or has yet to import shrinks by at least a " +
		"third of one link's capacity minus the clients' writes. It is gone before the writers stop.",
}

// lagPeriod is the time over which the rule averages.
const lagPeriod = 3 * second / 2

// lagSample is the lag of a node at one time.
type lagSample struct {
	at      netsim.Time
	bytes   int
	written int // by all clients until then
}

// lagHistory holds the samples of one process, back to the beginning of the last period.
type lagHistory []lagSample

// newestVersions returns, by key, the newest version on the disks of the nodes that should hold it.
func (r *run) newestVersions() []*stored {
	newest := make([]*stored, len(r.keys.names))
	for _, n := range r.nodes {
		for key, s := range n.disk.versions {
			if s != nil && n.holds(key) && newest[key].isOlderThan(s) {
				newest[key] = s
			}
		}
	}
	return newest
}

// isMissing reports whether the node should hold a key, and has neither the version s nor a newer one. A node needs
// no record for a key that is gone, since it may have collected the tombstone.
func (n *node) isMissing(key int, s *stored) bool {
	if s == nil || !n.holds(key) || !n.disk.versions[key].isOlderThan(s) {
		return false
	}
	return n.disk.versions[key] != nil || !s.Deleted && !s.ExpiredBy(n.run.clockAt(n.run.world.Now()))
}

// measureLags returns, by node, the size of the versions that it is missing. The versions must be old enough to have
// arrived in the normal way. For a node that restores a backup, it is the keys left to import plus the largest lag of
// any node, since imports wait for the slowest replica.
func (r *run) measureLags(versions []*stored) []int {
	lags := make([]int, len(r.nodes))
	for i, n := range r.nodes {
		for key, s := range versions {
			if n.isMissing(key, s) {
				lags[i] += s.bytes
			}
		}
	}
	largest := slices.Max(lags)
	for i, n := range r.nodes {
		if n.disk.importBytes > 0 {
			lags[i] = n.disk.importBytes + largest
		}
	}
	return lags
}

// negligibleLag returns the lag that the rule ignores, because single writes may wait for a lock or a dependency.
func (r *run) negligibleLag() int { return r.scale.keys * r.scale.valueBytes / 50 }

// checkLag records a node's lag, and returns an error if that has shrunk too little in the last period.
func (n *node) checkLag(bytes int) error {
	r := n.run
	now := lagSample{at: r.world.Now(), bytes: bytes, written: r.written}
	for n.lag = append(n.lag, now); len(n.lag) > 1 && n.lag[1].at <= now.at-lagPeriod; {
		n.lag = n.lag[1:]
	}
	then := n.lag[0]
	if bytes <= r.negligibleLag() {
		n.lag = lagHistory{now} // a later lag is a new one, and gets a whole period
		return nil
	}
	if now.at >= r.Settled && r.isHealthySince(r.ChaosEnd+r.scale.recoveryTime()) {
		return fmt.Errorf("still lags by %s when the writers stop", kib(bytes))
	}
	if now.at-then.at < lagPeriod || !r.isHealthySince(then.at) || n.avoidedLinkSince(then.at) {
		return nil
	}
	spare := int(netsim.Time(r.scale.bandwidth)*(now.at-then.at)/second) - (now.written - then.written)
	if spare > 0 && then.bytes-bytes < spare/3 {
		return fmt.Errorf("lags by %s, and lagged by %s at %v, although a link could have carried %s besides the clients' writes since then",
			kib(bytes), kib(then.bytes), then.at, kib(spare))
	}
	return nil
}

// lossMemory is for how many heartbeat intervals nodes may avoid a link that has lost heartbeats (SPEC §4).
const lossMemory = 24

// avoidedLinkSince reports whether the node has received relayed messages since the given time, because of a recent
// fault. They share the links of the relay with its own traffic, so the capacity of the direct link says nothing.
func (n *node) avoidedLinkSince(since netsim.Time) bool {
	return n.relayedAt >= since && !n.run.isHealthySince(n.relayedAt-lossMemory*netsim.Time(n.run.scale.config.HeartbeatInterval))
}
