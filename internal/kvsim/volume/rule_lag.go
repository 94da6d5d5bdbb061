package volume

import (
	"fmt"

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

// measureLag returns the size of the versions that the node is missing and of the keys left to import. The
// versions must be old enough to have arrived in the normal way.
func (n *node) measureLag(versions []*stored) int {
	bytes := n.disk.importBytes
	for key, s := range versions {
		if n.isMissing(key, s) {
			bytes += s.bytes
		}
	}
	return bytes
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
		return nil
	}
	if now.at >= r.Settled && r.isHealthySince(r.ChaosEnd+r.scale.recoveryTime()) {
		return fmt.Errorf("still lags by %s when the writers stop", kib(bytes))
	}
	if now.at-then.at < lagPeriod || !r.isHealthySince(then.at) {
		return nil
	}
	spare := int(netsim.Time(r.scale.bandwidth)*(now.at-then.at)/second) - (now.written - then.written)
	if spare > 0 && then.bytes-bytes < spare/3 {
		return fmt.Errorf("lags by %s, and lagged by %s at %v, although a link could have carried %s besides the clients' writes since then",
			kib(bytes), kib(then.bytes), then.at, kib(spare))
	}
	return nil
}
