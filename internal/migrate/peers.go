package migrate

import "github.com/sequitur-kv/sequitur/core/release"

// OldestPeer returns the oldest release that this one accepts as a peer, in a cluster with the given minimum release.
// Release 0.7.0 acts like an earlier one until its cluster is upgraded to 0.7.0, so it cannot be a peer before that.
func OldestPeer(minRelease release.Number) release.Number {
	if !minRelease.Enables(release.AllEntries) {
		return release.Current
	}
	return minRelease
}
