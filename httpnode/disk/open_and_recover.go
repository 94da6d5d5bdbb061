package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
)

// Pebble keys that the log uses for its own purposes. They cannot collide with the keys of records, which begin with a
// nonzero byte.
var (
	positionKey = []byte{0} // holds the position of the last batch: 8 bytes, big-endian
	firstRecord = []byte{1}
	recordsEnd  = []byte{0xFF}
)

// Options configures Open and NewRestoreWriter. The zero value is ready to use.
type Options struct {
	// SetAside selects what happens if the stored data is corrupt. If it is true, the data is moved into a subdirectory
	// and the node starts empty. Otherwise loading the data fails.
	SetAside bool

	// MinFree is the free space, in bytes, below which the node accepts no new values. If 0, it is DefaultMinFree or a
	// twentieth of the file system, whichever is less. A value below DefaultMinFree shrinks Pebble's tables.
	MinFree uint64

	// MaxMemory is the memory limit of the process in bytes, or 0 for none. A low limit shrinks Pebble's memtables.
	// Restore fails if the records that it must return do not fit; see LimitResident.
	MaxMemory uint64

	Logger *slog.Logger // nil: discard
	FS     vfs.FS       // nil: the operating system's; others are for tests
}

// Log is the on-disk log of one node. It implements httpnode.Log. Create one with Open.
type Log struct {
	dir       string
	fs        vfs.FS
	logger    *slog.Logger
	setsAside bool
	filling   bool // the log belongs to a RestoreWriter
	minFree   uint64
	maxMemory uint64
	lock      io.Closer // the lock on the data directory

	watermark   *watermarkFile
	known       syncWatermark // contents of the watermark file when the log was opened
	store       *pebbleStore
	storeClosed bool // set by closeStore
	advanced    func(core.Position, error)
	observeSync func(time.Duration) // may be nil
	written     chan struct{}       // closed when the writer exits; nil before Start

	committing chan struct{}  // semaphore, held from the start of a commit until it is synced
	reading    sync.WaitGroup // open snapshots, checkCopies and withKeptCopies
	aside      setAsideState
	reclaim    reclaimer
	scrub      scrubber
	small      smallFiles

	background     sync.WaitGroup     // the reclaimer and the scrubber
	stopBackground context.CancelFunc // nil before Start

	turn        chan struct{} // semaphore that guards the next fields; see betweenCommits
	committed   core.Position
	unscanned   unscannedRecords
	uncopied    uncopiedKeys
	replacement *pebbleStore // nil unless a repair is building one; only the scrubber assigns it

	residentBytes uint64        // see LimitResident
	restored      atomic.Uint64 // records read by Restore
	lastProgress  time.Time     // when Restore last logged its progress

	mu            sync.Mutex
	work          sync.Cond     // signalled when there is work for the writer, or on close
	pending       commitGroup   // appended, but not yet taken by the writer
	end           core.Position // position of the last Append
	durable       core.Position
	closing       bool
	postponed     bool        // the records of the next Append may be written later
	wanted        bool        // the writer must commit the pending records now
	postponeTimer *time.Timer // calls Hurry after maxPostpone; nil before Start
}

// Open locks the data directory, creating it if necessary, and makes its files private. It does not modify a directory
// that it rejects. It returns ErrForeign, ErrPartial, ErrNewer, ErrInUse or an operating system error, with a message
// that suggests a remedy. The caller must close the log.
func Open(dir string, options Options) (*Log, error) {
	l := newLog(dir, options)
	if err := l.open(); err != nil {
		return nil, err
	}
	return l, nil
}

func newLog(dir string, options Options) *Log {
	l := &Log{
		dir:        dir,
		fs:         options.FS,
		logger:     options.Logger,
		setsAside:  options.SetAside,
		minFree:    options.MinFree,
		maxMemory:  options.MaxMemory,
		committing: make(chan struct{}, 1),
	}
	l.work.L = &l.mu
	l.reclaim.wanted = make(chan struct{}, 1)
	l.turn = make(chan struct{}, 1)
	if l.fs == nil {
		l.fs = privateFS{vfs.Default}
	}
	if l.logger == nil {
		l.logger = slog.New(slog.DiscardHandler)
	}
	l.logger = logbuf.NonBlocking(l.logger) // logging must block neither Pebble nor startup
	return l
}

func (l *Log) open() (err error) {
	if err := l.lockDirectory(); err != nil {
		return err
	}
	l.makeFilesPrivate()
	if l.watermark, l.known, err = openWatermark(l.fs, l.path(watermarkName)); err != nil {
		return errors.Join(l.wrapErrorForOperator(err), l.lock.Close())
	}
	return nil
}

// Restore reads all stored records when the node starts, before anything in the database is modified. It returns
// ErrCorrupt, an operating system error, or an error if the records exceed Options.MaxMemory.
func (l *Log) Restore() ([]core.Record, core.Position, error) {
	if err := l.resumeSwitch(); err != nil {
		return nil, 0, l.dirError("cannot be written", err)
	}
	records, position, err := l.readRecords()
	if errors.Is(err, ErrCorrupt) && l.setsAside {
		records = nil
		position = 0
		err = l.discardDamagedStore(err)
	}
	l.end = position
	l.durable = position
	if err == nil {
		err = l.resumeSetAside()
	}
	if err == nil {
		err = l.wrapErrorForOperator(l.removeRepairLeftovers())
	}
	if err == nil && l.scrub.source != nil {
		err = l.keepCopies(records)
	}
	if err == nil {
		l.store, err = l.openStore(forWriting)
	}
	if err != nil {
		return nil, 0, err
	}
	return records, position, nil
}

func (l *Log) openStore(readOnly bool) (*pebbleStore, error) {
	s, err := openPebbleStore(l, storeName, readOnly)
	return s, l.wrapErrorForOperator(err)
}

// readRecords opens the database read-only, and returns all records and the log position after them. It returns
// ErrCorrupt if the database holds less data than the watermarkFile records as synced.
func (l *Log) readRecords() ([]core.Record, core.Position, error) {
	switch info, err := l.fs.Stat(l.path(storeName)); {
	case errors.Is(err, os.ErrNotExist) && l.known.position == 0:
		return nil, 0, nil
	case err != nil:
		return nil, 0, l.wrapErrorForOperator(err)
	case !info.IsDir():
		return nil, 0, l.wrapErrorForOperator(fmt.Errorf("%s is not a directory", l.path(storeName)))
	}
	if whole, err := l.known.isManifestIntact(l.fs, l.path(storeName)); err != nil || !whole {
		return nil, 0, l.wrapErrorForOperator(cmp.Or(err, fmt.Errorf("the manifest %s does not match its recorded length or checksum", l.known.manifest)))
	}
	s, err := l.openStore(forReading)
	switch {
	case errors.Is(err, pebble.ErrDBDoesNotExist) && l.known.position == 0:
		return nil, 0, l.checkNoDataWithoutManifest()
	case err != nil:
		return nil, 0, err
	}
	collector := &recordCollector{limit: loadLimit{maxMemory: l.maxMemory}, budget: l.residentBytes}
	position, err := s.readAllRecords(func(r core.Record) {
		collector.add(r)
		l.countRestoredRecord()
	})
	if err != nil {
		return nil, 0, l.wrapErrorForOperator(errors.Join(err, s.close()))
	}
	if !collector.limit.fits() { // not wrapped, which would report the data as corrupt
		return nil, 0, errors.Join(collector.limit.err(l.dir), s.close())
	}
	if position < l.known.position {
		err = fmt.Errorf("synced data is missing: the log ends at position %d, but was synced up to position %d", position, l.known.position)
	}
	return collector.records, position, l.wrapErrorForOperator(errors.Join(err, s.close()))
}

// checkNoDataWithoutManifest is called if Pebble's directory has no manifest and the watermarkFile shows that no data
// was ever synced. That is legitimate only if the first start crashed before Pebble had created the database. It
// therefore returns ErrCorrupt if any sstable or write-ahead log file has contents.
func (l *Log) checkNoDataWithoutManifest() error {
	names, err := l.fs.List(l.path(storeName))
	if err != nil {
		return l.wrapErrorForOperator(err)
	}
	for _, name := range names {
		if !strings.HasSuffix(name, ".sst") && !strings.HasSuffix(name, ".log") {
			continue
		}
		info, err := l.fs.Stat(l.fs.PathJoin(l.path(storeName), name))
		if err != nil {
			return l.wrapErrorForOperator(err)
		}
		if info.Size() > 0 { // Pebble creates its first log before the manifest is valid, but writes to it only afterwards
			return l.wrapErrorForOperator(fmt.Errorf("the Pebble database has the data file %s but no manifest file", name))
		}
	}
	return nil
}

// countRestoredRecord counts a restored record and periodically logs the progress.
func (l *Log) countRestoredRecord() {
	const often, interval = 1 << 12, 2 * time.Second
	n := l.restored.Add(1)
	if n%often != 0 {
		return
	}
	switch now := time.Now(); {
	case l.lastProgress.IsZero():
		l.lastProgress = now
	case now.Sub(l.lastProgress) >= interval:
		l.lastProgress = now
		l.logger.Info("loading stored data", "records", n)
	}
}

// Restored returns the number of records that Restore has read so far. It may be called concurrently with Restore.
func (l *Log) Restored() uint64 { return l.restored.Load() }

// discardDamagedStore moves the corrupt database into a subdirectory, so that an empty one takes its place.
func (l *Log) discardDamagedStore(damage error) error {
	aside, err := l.moveStoreAside()
	if err != nil {
		return errors.Join(damage, err)
	}
	l.logger.Warn("corrupt data moved aside; the node starts empty", "directory", aside, "damage", damage)
	return l.wrapErrorForOperator(l.watermark.clear())
}

// Replace is called if the state machine finds that the records loaded from disk are corrupt. If Options.SetAside is
// set, it moves the store aside and opens an empty one. Otherwise it returns ErrCorrupt. It may also return an
// operating system error.
func (l *Log) Replace(damage error) error {
	damage = l.wrapErrorForOperator(damage)
	if !l.setsAside {
		return damage
	}
	err := l.store.close()
	l.store = nil
	if err = errors.Join(err, l.discardDamagedStore(damage)); err != nil {
		return err
	}
	l.end = 0
	l.durable = 0
	clear(l.unscanned)
	l.store, err = l.openStore(forWriting)
	return err
}

// Start starts the goroutine that writes and syncs appended records. The log calls advanced with each new durable
// position, or with an error if writing fails.
func (l *Log) Start(advanced func(core.Position, error)) {
	l.advanced = advanced
	l.committed = l.durable
	l.written = make(chan struct{})
	l.postponeTimer = time.AfterFunc(maxPostpone, l.Hurry)
	go l.runCommitLoop()
	go l.reportFailure()
	ctx, stop := context.WithCancel(context.Background())
	l.stopBackground = stop
	l.background.Go(func() { l.runReclaimLoop(ctx) })
	if l.scrub.source != nil {
		l.background.Go(func() { l.runScrubLoop(ctx) })
	}
}

// DefaultMinFree is the default of Options.MinFree on a large disk. It leaves room for deletions, and for the
// compactions that free their space.
const DefaultMinFree = 256 << 20 // bytes

// Space returns the free bytes of the file system and the minimum that must stay free. Near that minimum, it starts
// to free the space of deleted values in the background. It may block.
func (l *Log) Space() (free, minFree uint64, err error) {
	usage, err := l.fs.GetDiskUsage(l.dir)
	if err != nil {
		return 0, 0, fmt.Errorf("disk: cannot get the disk usage of %s: %w", l.dir, err)
	}
	if usage.TotalBytes == 0 { // for example ramfs and some network file systems
		return 0, 0, fmt.Errorf("disk: the file system of %s does not report its size", l.dir)
	}
	if free, minFree = usage.AvailBytes, l.minFreeOf(usage); free >= minFree/4 {
		free += l.store.room.borrowed.Load() // the compaction returns that space, whether or not it succeeds
	}
	if free/5*4 <= minFree {
		l.reclaim.request()
	}
	if l.store.isOutOfSpace() {
		free = 0
	}
	if free < minFree {
		l.warnIfCopiesFillDisk()
	}
	return free, minFree, nil
}

func (l *Log) minFreeOf(usage vfs.DiskUsage) uint64 {
	return cmp.Or(l.minFree, min(DefaultMinFree, usage.TotalBytes/20))
}

// reportFailure reports a fatal database error to the callback that was passed to Start. It runs in its own goroutine,
// because Pebble may hold its locks when it detects the error.
func (l *Log) reportFailure() {
	select {
	case <-l.store.failed:
	case <-l.written:
	}
	if err := l.store.err(); err != nil {
		l.advanced(0, l.wrapErrorForOperator(cmp.Or(l.store.checkDirectory(), err))) // a removal can cause any other error
	}
}

// Close writes all appended records and releases the log's resources.
func (l *Log) Close() error {
	defer logbuf.Drain(l.logger)
	err := l.closeStore()
	if errors.Is(err, errReadHangs) { // Pebble may still be compacting, so the directory must stay locked
		return err
	}
	return errors.Join(err, l.watermark.close(), l.lock.Close())
}

// closeStore writes all appended records and closes the store, if it is open.
func (l *Log) closeStore() error {
	l.mu.Lock()
	l.closing = true
	l.work.Signal()
	l.mu.Unlock()
	if l.store == nil || l.storeClosed {
		return nil
	}
	l.storeClosed = true
	if l.stopBackground != nil {
		l.stopBackground()
	}
	_ = l.store.runUntilFatalError(func() error { // reportFailure reports the error
		if l.written != nil {
			<-l.written
		}
		l.reading.Wait()
		l.background.Wait()
		return nil
	})
	return l.store.close()
}
