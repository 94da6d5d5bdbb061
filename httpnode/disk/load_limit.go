package disk

import "fmt"

// recordOverhead is a lower bound on the memory that a node needs for a record, besides the bytes of its value.
const recordOverhead = 80

// loadLimit keeps a starting node from loading more data than its memory limit can hold. A running node stops accepting
// values well below this bound, so it can restart with the same limit.
type loadLimit struct {
	maxMemory uint64 // 0 for none
	size      uint64 // estimated memory of the records so far
}

// add counts a record, and reports whether it may be loaded.
func (l *loadLimit) add(value []byte) bool {
	l.size += uint64(len(value)) + recordOverhead
	return l.fits()
}

func (l *loadLimit) fits() bool {
	reserved := max(l.maxMemory/8, min(l.maxMemory/4, 20<<20)) // for the program and its buffers
	return l.maxMemory == 0 || l.size <= l.maxMemory-reserved
}

// err returns the error for a data directory whose records do not fit.
func (l *loadLimit) err(dir string) error {
	return fmt.Errorf("disk: the data in %s takes %d MiB of memory, too much for the limit of %d MiB; "+
		"raise --max-memory, or the container's limit, to about %dMiB. The data is intact",
		dir, l.size>>20, l.maxMemory>>20, l.suggestedMiB())
}

// restoreErr is like err, for the records of a backup.
func (l *loadLimit) restoreErr() error {
	return fmt.Errorf("disk: the backup takes %d MiB of memory, too much for the limit of %d MiB; "+
		"raise --max-memory to about %dMiB, or divide the backup among the nodes of several shards with --part",
		l.size>>20, l.maxMemory>>20, l.suggestedMiB())
}

// suggestedMiB returns a limit that leaves room for garbage and write buffers, so that the node also accepts values.
func (l *loadLimit) suggestedMiB() uint64 { return 2*(l.size>>20) + 64 }
