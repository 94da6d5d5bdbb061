package loader

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// version identifies a value and the record that holds it. The position distinguishes two writes of the same value,
// between which a read may have seen another.
type version struct {
	key      string
	position uint64
	size     int
	hash     uint64
}

func versionOf(v *store.Version, position uint64) version {
	return version{key: v.Key, position: position, size: v.ValueSize(), hash: v.ValueHash()}
}

// lookup returns the store's version of a key, or nil if that is no longer the given one.
func (l *Loader) lookup(want version) *store.Version {
	v, position := l.store.Lookup(want.key)
	if v == nil || v.Deleted || position != want.position || versionOf(v, position) != want {
		return nil
	}
	return v
}

func (l *Loader) isCold(want version) bool {
	v := l.lookup(want)
	return v != nil && v.IsCold()
}

type diskState uint8

const (
	diskIdle   diskState = iota
	diskQueued           // in lane.unread
	diskReading
	diskFailed
)

// A job is the search for one cold value. It runs while a wait or a repair needs the value. It is remembered for as
// long as its read is in flight, so that a record whose reads hang occupies only one reader.
type job struct {
	version
	disk diskState
	lane *lane // for diskQueued
	hung bool  // its read has outlasted a deadline

	index    int // in Loader.running, or -1
	waits    []*Wait
	repairs  bool          // it is part of the current round of repairs
	due      time.Duration // when to try the next source
	deadline time.Duration

	fetches []uint64             // ids of all its fetches
	asked   []view.IncarnationID // siblings that have had their turn in this round
	refused []view.IncarnationID // siblings that have failed in this round
}

func (j *job) isRunning() bool { return j.index >= 0 }

func (j *job) hasWaitOf(class Class) bool {
	return slices.ContainsFunc(j.waits, func(w *Wait) bool { return w.class.ofReads() == class })
}

// mayFetch reports whether this node itself needs the value.
func (j *job) mayFetch() bool { return j.repairs || j.hasWaitOf(Point) || j.hasWaitOf(Scan) }

// startJob returns the running job for a cold version.
func (l *Loader) startJob(v version, class Class) *job {
	j := l.jobs[v]
	if j == nil {
		j = &job{version: v, index: -1}
		l.jobs[v] = j
	}
	l.queueRead(j, class)
	if !j.isRunning() {
		j.index = len(l.running)
		l.running = append(l.running, j)
	} else if class == Sibling || j.mayFetch() { // otherwise the siblings have yet to get their time
		return j
	}
	patience := l.patienceFor(j)
	j.deadline = l.host.Now() + l.config.Timeout*(patience/l.config.Patience)
	if l.isDiskLate() {
		patience = 0
	}
	l.schedule(j, patience)
	return j
}

func (l *Loader) patienceFor(j *job) time.Duration {
	return l.config.Patience + time.Duration(j.size)*l.config.PerByte
}

func (l *Loader) schedule(j *job, delay time.Duration) {
	j.due = min(l.host.Now()+delay, j.deadline)
	l.due = min(l.due, j.due)
}

// stopJob stops j if it is running, and returns the waits that it had.
func (l *Loader) stopJob(j *job) []*Wait {
	if !j.isRunning() {
		return nil
	}
	last := len(l.running) - 1
	l.running[last].index = j.index
	l.running[j.index] = l.running[last]
	l.running = slices.Delete(l.running, last, last+1)
	if last == 0 {
		l.due = never
	}
	for _, id := range j.fetches {
		delete(l.fetches, id)
	}
	if j.repairs {
		l.damage.running--
	}
	l.unqueueRead(j)
	if j.disk != diskReading {
		delete(l.jobs, j.version)
	}
	waits := j.waits
	*j = job{version: j.version, disk: j.disk, hung: j.hung, index: -1}
	return waits
}

// finishJob ends a job whose value is resident, or whose key has changed.
func (l *Loader) finishJob(j *job) {
	for _, w := range l.stopJob(j) {
		w.missing--
		if w.missing == 0 {
			l.markReady(w)
		}
	}
}

// failJob ends a job whose value no source has delivered.
func (l *Loader) failJob(j *job) {
	for _, w := range l.stopJob(j) {
		l.fail(w, j.key)
	}
}

// install makes value resident if it is the one that j looks for, and reports whether it did.
func (l *Loader) install(j *job, value []byte) bool {
	return value != nil && l.isCold(j.version) && l.store.Warm(j.key, value, !j.hasWaitOf(Point))
}

func (l *Loader) retryDueJobs() {
	now := l.host.Now()
	if now < l.due {
		return
	}
	l.due = never
	for _, j := range slices.Clone(l.running) {
		switch {
		case !j.isRunning(): // its only wait has just failed
		case now < j.due:
			l.due = min(l.due, j.due)
		default:
			l.tryNextSibling(j, true)
		}
	}
}

// RestartTimeouts gives all sources their full time again, because the process was paused.
func (l *Loader) RestartTimeouts() {
	now := l.host.Now()
	for _, j := range l.running {
		j.deadline = max(j.deadline, now+l.config.Timeout)
		l.schedule(j, l.patienceFor(j))
	}
	for i := range l.reads {
		l.reads[i].since = now
	}
}
