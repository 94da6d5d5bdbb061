package peers

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/release"
)

// A node whose release is below the cluster's minimum would skip the configuration changes that it cannot decode, and
// so diverge from the others. The transport exchanges no messages with it, so that it counts as down. Its requests are
// rejected with a reason, which both nodes log.

// SetMinRelease sets the oldest release that a peer may run. Those before release.OldestPeer are never accepted.
func (t *Transport) SetMinRelease(n release.Number) { t.minRelease.Store(uint32(n)) }

func (t *Transport) oldestAccepted() release.Number {
	return max(release.OldestPeer, release.Number(t.minRelease.Load()))
}

func (t *Transport) isOutdated(n release.Number) bool { return n < t.oldestAccepted() }

// isRejected reports whether p, which may be nil, is known to run an outdated release. The caller holds the mutex.
func (t *Transport) isRejected(p *peer) bool {
	return p != nil && p.contacted && t.isOutdated(p.release)
}

// outdatedError is the reason for rejecting a peer whose release is too old.
type outdatedError struct{ runs, needs release.Number }

func (e *outdatedError) Error() string {
	runs := e.runs.String()
	if e.runs == 0 { // it sends no ReleaseHeader
		runs = "0.3.0 or earlier"
	}
	return fmt.Sprintf("a node of release %s cannot be a member of this cluster, which needs %v or later; "+
		"stop all nodes of earlier releases, and start them with %v", runs, e.needs, release.Current)
}
