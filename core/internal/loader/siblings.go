package loader

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/view"
)

// fetch is a request to a sibling.
type fetch struct {
	job     *job
	sibling view.IncarnationID
}

// tryNextSibling continues a running job after a source has failed, or has timed out if isDue. The siblings take turns.
// Only a timeout begins another round, which limits the rate of fetches and reads.
func (l *Loader) tryNextSibling(j *job, isDue bool) {
	if !l.isCold(j.version) {
		l.finishJob(j)
		return
	}
	siblings := l.siblingsFor(j)
	// Requests for a key whose read hangs must not occupy their lane until each has timed out.
	hasNoSource := len(siblings) == 0 && (j.disk == diskFailed || j.hung)
	if l.host.Now() >= j.deadline || hasNoSource {
		j.hung = j.disk == diskReading
		l.markAbandoned(j.version)
		l.failJob(j)
		return
	}
	next := slices.IndexFunc(siblings, func(s view.IncarnationID) bool { return !slices.Contains(j.asked, s) })
	if next < 0 && !isDue {
		return
	}
	l.schedule(j, l.patienceFor(j))
	if len(siblings) == 0 {
		return
	}
	if next < 0 {
		l.beginRound(j)
		siblings = l.siblingsFor(j)
		next = 0
	}
	id := l.host.Fetch(siblings[next], j.key)
	l.fetches[id] = fetch{job: j, sibling: siblings[next]}
	j.fetches = append(j.fetches, id)
	j.asked = append(j.asked, siblings[next])
}

// beginRound gives every source another turn, including those that have failed: they may have recovered since.
func (l *Loader) beginRound(j *job) {
	j.asked = nil
	j.refused = nil
	if j.disk != diskFailed {
		return
	}
	j.disk = diskIdle
	if j.hasWaitOf(Point) {
		l.queueRead(j, Point)
	} else {
		l.queueRead(j, Scan)
	}
}

// siblingsFor returns the siblings that j may query. There are none if it only serves other siblings: two nodes that lack
// a value would query each other forever.
func (l *Loader) siblingsFor(j *job) []view.IncarnationID {
	if !j.mayFetch() {
		return nil
	}
	return slices.DeleteFunc(l.host.Siblings(j.key), func(s view.IncarnationID) bool { return slices.Contains(j.refused, s) })
}

// ReceiveFetch handles a sibling's reply, and reports whether a job was waiting for it. refused means that the sibling
// cannot read the key either. A sibling with another value, or none, is queried again until the timeout, because
// replication is likely to change the key on one side.
func (l *Loader) ReceiveFetch(id uint64, value []byte, refused bool) bool {
	f, ok := l.fetches[id]
	if !ok {
		return false
	}
	delete(l.fetches, id)
	j := f.job
	if l.install(j, value) {
		l.rewriteIfDamaged(j.version)
		l.finishJob(j)
		return true
	}
	if refused || l.damage.isAbandoned(j.version) {
		j.refused = append(j.refused, f.sibling)
	}
	l.tryNextSibling(j, false)
	return true
}
