package loader

import (
	"cmp"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
)

// recordCost is added to the size of each value that is being read, since even a small one takes a block from the disk.
const recordCost = 8 << 10

// read is a request to the disk.
type read struct {
	id    uint64
	since time.Duration

	jobs []*job
	lane *lane
	cost int

	done func(values [][]byte) // for LoadRecords, in place of the three fields above
}

// LoadRecords reads raw records, and passes their values to done, with nil for an unreadable one. The caller must check
// the values, and limit their size.
func (l *Loader) LoadRecords(keys [][]byte, done func(values [][]byte)) {
	l.host.ReadRecords(l.addRead(read{done: done}), keys)
}

func (l *Loader) addRead(r read) uint64 {
	l.lastRead++
	r.id = l.lastRead
	r.since = l.host.Now()
	l.reads = append(l.reads, r)
	return r.id
}

// queueRead queues the read of j, unless it has had one in this round. A point read takes it out of the queue of a
// scan.
func (l *Loader) queueRead(j *job, class Class) {
	lane := &l.lanes[class]
	if class == Point && j.lane != lane {
		l.unqueueRead(j)
	}
	if j.disk == diskIdle {
		j.disk = diskQueued
		j.lane = lane
		lane.unread = append(lane.unread, j)
	}
}

func (l *Loader) unqueueRead(j *job) {
	if j.disk == diskQueued {
		i := slices.Index(j.lane.unread, j)
		j.lane.unread = slices.Delete(j.lane.unread, i, i+1)
		j.disk = diskIdle
	}
}

// startReads starts the queued reads of a lane, as far as they fit.
func (l *Loader) startReads(n *lane) {
	if len(n.unread) > 0 {
		l.discountOverdueRead(n)
	}
	hasNext := func() bool { return len(n.unread) > 0 && l.fits(n.reading, n.unread[0].size+recordCost) }
	for hasNext() {
		r := read{lane: n}
		var keys []string
		for hasNext() && len(keys) < l.config.Batch {
			j := n.unread[0]
			n.unread[0] = nil
			n.unread = n.unread[1:]
			j.disk = diskReading
			keys = append(keys, j.key)
			r.jobs = append(r.jobs, j)
			r.cost += j.size + recordCost
			n.reading += j.size + recordCost
		}
		l.host.ReadValues(l.addRead(r), keys)
	}
}

// discountOverdueRead stops counting the oldest read of a lane once it is overdue, so that one hung record does not block
// the others. Later reads still count, which bounds the memory and the threads that a hung disk takes.
func (l *Loader) discountOverdueRead(n *lane) {
	i := slices.IndexFunc(l.reads, func(r read) bool { return r.lane == n })
	if i >= 0 && l.isOverdue(&l.reads[i]) {
		n.reading -= l.reads[i].cost
		l.reads[i].cost = 0
	}
}

func (l *Loader) isOverdue(r *read) bool { return l.host.Now()-r.since >= l.config.Patience }

// ReceiveRead handles the result of a read: one value for each key, or nil if the disk has not delivered it.
func (l *Loader) ReceiveRead(id uint64, values [][]byte) {
	i, ok := slices.BinarySearchFunc(l.reads, id, func(r read, id uint64) int { return cmp.Compare(r.id, id) })
	if !ok {
		return
	}
	r := l.reads[i]
	l.reads = slices.Delete(l.reads, i, i+1)
	if r.done != nil {
		r.done(values)
		return
	}
	r.lane.reading -= r.cost
	for i, j := range r.jobs {
		var value []byte
		if i < len(values) {
			value = values[i]
		}
		l.receiveValue(j, value)
	}
}

func (l *Loader) receiveValue(j *job, value []byte) {
	j.disk = diskIdle
	if !j.isRunning() {
		delete(l.jobs, j.version)
	}
	switch {
	case l.install(j, value), len(value) == j.size && xxhash.Sum64(value) == j.hash: // a sibling may have been faster
		l.damage.resolve(j.version)
		l.finishJob(j)
	case l.lookup(j.version) == nil: // the read is outdated
		l.finishJob(j)
	default:
		l.handleFailedRead(j)
	}
}

func (l *Loader) handleFailedRead(j *job) {
	j.disk = diskFailed
	l.damage.add(j.version)
	for _, w := range slices.Clone(j.waits) {
		if w.class == Sibling {
			l.fail(w, j.key)
		}
	}
	if j.isRunning() {
		l.tryNextSibling(j, false)
	}
}

// isDiskLate reports whether a read is overdue. New jobs then fetch from a sibling at once.
func (l *Loader) isDiskLate() bool {
	return len(l.reads) > 0 && l.isOverdue(&l.reads[0])
}

// ReadProgress returns the id of the latest read, and the id up to which all reads have ended. Ids increase.
func (l *Loader) ReadProgress() (started, ended uint64) {
	if len(l.reads) == 0 {
		return l.lastRead, l.lastRead
	}
	return l.lastRead, l.reads[0].id - 1
}
