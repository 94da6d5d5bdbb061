package disk

import "github.com/cockroachdb/pebble/v2/vfs"

// A sync of a file that has grown must also write the file system's metadata, which takes at least one more access to
// the disk. Pebble avoids that by recycling its log files, but a node with few writes takes hours to fill the first
// ones. So a file that has to grow for a small group is extended with zeros, which the next groups overwrite. Recovery
// treats the zeros like the old contents of a recycled file.

const (
	zeroedBytes = 64 << 10
	// maxZeroedGroup is the size of the largest group after which zeros are written. Larger groups would use them up too
	// soon to repay writing everything twice.
	maxZeroedGroup = zeroedBytes / 4
)

var zeros [zeroedBytes]byte

// walTail tracks the end of the data in a file of the write-ahead log.
type walTail struct {
	written int64 // end of Pebble's data
	synced  int64 // the same, at the last sync
	size    int64 // of the file, at the last sync
}

// prepareSync is called before each sync of f. It appends zeros if a small group has made the file grow.
func (t *walTail) prepareSync(f vfs.File) {
	if t.written > t.size {
		t.size = t.written
		if t.written-t.synced <= maxZeroedGroup {
			n, _ := f.WriteAt(zeros[:], t.written) // the zeros are optional, and the sync reports a broken disk
			t.size += int64(n)
		}
	}
	t.synced = t.written
}
