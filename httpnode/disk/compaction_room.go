package disk

import (
	"errors"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A compaction writes its output before it deletes its input. It must not take the last of the disk meanwhile, because
// a failed write of the write-ahead log is fatal.

// errNoRoomToCompact aborts a compaction. Pebble deletes its output, and tries again later.
var errNoRoomToCompact = errors.New("too little free space to finish a compaction")

// compactionCategory is the category with which Pebble creates the output of a compaction.
const compactionCategory vfs.DiskWriteCategory = "pebble-compaction"

// tablesInMinFree is the least number of tables that fit into the minimum free space. A compaction rewrites about a
// dozen tables, so smaller reserves need smaller tables.
const tablesInMinFree = 16

// spareTables is the space that compactions leave free, in tables: one for the write-ahead log, and one for a flush.
const spareTables = 2

// compactionRoom limits the disk space that compactions use.
type compactionRoom struct {
	fs        vfs.FS
	dir       string
	tableSize uint64
	borrowed  atomic.Uint64 // bytes that the running compaction has written
	aborts    atomic.Bool   // compactions are aborted, because Pebble waits for them when it opens or closes
}

// free returns the free bytes of the file system, if it reports them.
func (r *compactionRoom) free() (bytes uint64, known bool) {
	usage, err := r.fs.GetDiskUsage(r.dir)
	return usage.AvailBytes, err == nil && usage.TotalBytes > 0
}

// hasRoomFor reports whether the given number of tables may fit on the disk.
func (r *compactionRoom) hasRoomFor(tables uint64) bool {
	free, known := r.free()
	return !known || free >= tables*r.tableSize
}

// compactionOutput is a table that a compaction writes.
type compactionOutput struct {
	vfs.File
	room *compactionRoom
}

// Write measures the free space eight times per table.
func (f compactionOutput) Write(p []byte) (int, error) {
	if f.room.aborts.Load() {
		return 0, ErrClosed
	}
	size := uint64(len(p))
	interval := f.room.tableSize / 8
	if total := f.room.borrowed.Add(size); total%interval < size && !f.room.hasRoomFor(spareTables) {
		return 0, errNoRoomToCompact
	}
	return f.File.Write(p)
}
