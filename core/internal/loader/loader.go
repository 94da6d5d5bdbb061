package loader

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

const never = time.Duration(math.MaxInt64)

// Config is the configuration of a Loader.
type Config struct {
	Bytes int // limit for each Class on pinned values, and separately on reads in flight; one wait or read may exceed it
	Batch int // records in one read, or in one round of repairs

	Patience time.Duration // how long a source has to deliver a value before the next is tried as well
	Timeout  time.Duration // how long all sources together have
	PerByte  time.Duration // extends Patience for large values, and Timeout in proportion
	Retry    time.Duration // pause after a round of repairs without success
}

// Host is the node of a Loader. Its methods must not call the Loader.
type Host interface {
	// Now returns the monotonic time.
	Now() time.Duration
	// ReadValues starts to read the values of keys from the disk. The result goes to Loader.ReceiveRead.
	ReadValues(id uint64, keys []string)
	// ReadRecords is like ReadValues, for the keys of Loader.LoadRecords.
	ReadRecords(id uint64, keys [][]byte)
	// Siblings returns the other replicas of key that are up, the best first, in a new slice.
	Siblings(key string) []view.IncarnationID
	// Fetch requests the value of key from a sibling. It returns a unique id for Loader.ReceiveFetch.
	Fetch(sibling view.IncarnationID, key string) uint64
	// Rewrite persists the resident version of key again, and reports whether that was possible.
	Rewrite(key string) bool
	// ReportUnreadable is called once when the disk and the siblings have all failed to deliver the value of key.
	ReportUnreadable(key string)
}

// Class is a kind of work. Each has its own queue and limits, so that none starves another.
type Class uint8

// The classes of work.
const (
	Point   Class = iota // a request for certain keys
	Scan                 // a listing, transfer or comparison, whose values are ejected first
	Sibling              // a sibling's fetch, which never causes another fetch
	Command              // like Point, but its pins may wait for other nodes, which must not delay plain reads
	classes
)

// ofReads returns the class under which the values of c are read.
func (c Class) ofReads() Class {
	if c == Command {
		return Point
	}
	return c
}

// lane is the state of one Class.
type lane struct {
	queue   []*Wait // not yet admitted, by ticket
	pinned  int     // bytes of the admitted waits
	unread  []*job  // waiting for room among the reads
	reading int     // cost of the reads in flight; see discountOverdueRead
}

// Loader loads the cold values of one store.
type Loader struct {
	config Config
	store  *store.Store
	host   Host
	active bool

	needed     []string // see Need
	lacks      bool     // one of them is cold
	lanes      [classes]lane
	lastTicket uint64
	waits      int            // not yet released
	pins       map[string]int // number of admitted waits by key
	ready      []*Wait        // to be resumed

	jobs     map[version]*job
	running  []*job
	due      time.Duration // no running job is due earlier
	reads    []read        // in flight, by id
	lastRead uint64
	fetches  map[uint64]fetch

	damage damage
}

// New returns an inactive Loader for s. If it replaces the Loader old, it ignores the results of that one's reads.
func New(config Config, s *store.Store, host Host, old *Loader) *Loader {
	l := &Loader{
		config:  config,
		store:   s,
		host:    host,
		pins:    make(map[string]int),
		jobs:    make(map[version]*job),
		due:     never,
		fetches: make(map[uint64]fetch),
		damage:  damage{byKey: make(map[string]*damagedRecord)},
	}
	if old != nil {
		l.lastRead = old.lastRead
	}
	return l
}

// Activate must be called before the store can have a cold value.
func (l *Loader) Activate() { l.active = true }

// IsActive reports whether values can be cold. If not, work need not name its values.
func (l *Loader) IsActive() bool { return l.active }

// Advance does the work that is due, and resumes the waits that have ended. It reports whether there were any, and
// must then be called again before values are ejected.
func (l *Loader) Advance() (resumed bool) { return !l.isIdle() && l.advance() }

func (l *Loader) isIdle() bool { return l.waits == 0 && len(l.ready) == 0 && len(l.damage.queue) == 0 }

func (l *Loader) advance() bool {
	if len(l.running) > 0 {
		l.retryDueJobs()
	}
	l.startRepairs()
	for class := range l.lanes {
		l.admitWaits(&l.lanes[class])
		l.startReads(&l.lanes[Class(class).ofReads()])
	}
	return l.resumeWaits()
}

// NextWakeTime returns the time at which Advance must be called.
func (l *Loader) NextWakeTime() time.Duration {
	if l.isIdle() {
		return never
	}
	for class := range l.lanes {
		n := &l.lanes[class]
		if len(n.queue) > 0 && l.fits(n.pinned, n.queue[0].bytes) {
			return 0
		}
	}
	return min(l.due, l.damage.nextRoundTime())
}

// Stats describes the work of a Loader.
type Stats struct {
	Waits      int // not yet released
	PinnedKeys int
	Reads      int // in flight
	Damaged    int // records that the disk has failed to deliver, and that are not known to be repaired or replaced
}

// Stats returns the current figures.
func (l *Loader) Stats() Stats {
	return Stats{Waits: l.waits, PinnedKeys: len(l.pins), Reads: len(l.reads), Damaged: len(l.damage.queue)}
}
