//go:build !js && !wasip1

package program

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Disk says what a loss of power leaves of a disk.
type Disk uint8

const (
	// Ext4 is a Linux file system with a journal and its default options: what goes wrong on it goes
	// wrong on the machines of others. See promise.go.
	Ext4 Disk = iota
	// POSIX keeps what the standard promises and no more: what goes wrong on it may go wrong on some
	// other file system.
	POSIX
)

// String is the name of the disk in a story.
func (k Disk) String() string {
	if k == POSIX {
		return "posix"
	}
	return "ext4"
}

// disk is the file system of a machine as its processes see it. What of it survives a
// loss of power is in the log of the node: records that a sync appends, see record.go.
// So a disk that is slow, full, fails or lies is that of package netsim.
type disk struct {
	kind   Disk
	root   *inode
	inodes map[uint64]*inode
	last   uint64 // the highest number of an inode
	// journal has the changes of names and lengths that are not in the log yet, the first one with the
	// number logged. The oldest one was made at the time since.
	journal    []journalEntry
	logged     int
	since      netsim.Time
	now        netsim.Time
	mediaWrite mediaWrite
	dirtyFiles []*inode // files with data that the log does not have, the oldest first
}

// mediaWrite is what becomes of a part of a file that is written to the disk: where it gets to, and how
// it is there. No data: it does not get there.
type mediaWrite func(i *inode, at int, data []byte) (number uint64, to int, written []byte)

// journalEntry is one of names, or of the length of a file.
type journalEntry struct {
	record []byte
	// directories are those whose names change, the second one zero if there is only one. A change of
	// a length has none.
	directories [2]*inode
	file        *inode
	attrsOnly   bool   // it is about neither names nor what is in the file
	what        string // "the removal of log", for who asks what is lost
}

// inode is a file or a directory.
type inode struct {
	attributes
	number    uint64
	entries   map[string]*inode // of a directory; nil: it is a file
	target    string            // of a symbolic link
	device    descriptor        // what to open in its place; nil: it is a file
	links     int               // how many names it has
	parent    *inode            // where the last one of them is
	name      string            // that one
	lastEntry int               // the number of the last change in the journal that is about it
	modified  int64             // when the file, or what is in the directory, changed last, by the clock of the machine
	changed   int64             // likewise, its mode and its names included
	length    int
	data      []byte    // the rest of length reads as zeros: programs ask for much room in advance
	source    *treeFile // whose data it has: not its own
	// size is the length that the log gives the file, with the journal, and dirty what was written since.
	size       int
	dirty      pages
	truncated  bool        // it was emptied, and nobody has closed it since
	grownSize  int         // the length up to which it grew without a new page: the journal has it before the data is written
	grownAt    netsim.Time // since when it is larger than size
	dirtySince netsim.Time // when the first of it was written

	locks      []*openFile // who has locked it
	exclusive  bool        // as the only one
	rangeLocks []rangeLock // that are locked
}

// pageSize is what is written at once, or not at all.
const pageSize = 4096

// pages is a set of pages by their number, in order.
type pages []int

func (p *pages) add(from, to int) {
	for page := from / pageSize; page*pageSize < to; page++ {
		if at, found := slices.BinarySearch(*p, page); !found {
			*p = slices.Insert(*p, at, page)
		}
	}
}

func (i *inode) dir() bool { return i.entries != nil }

// newDisk is what a log says of a disk.
func newDisk(kind Disk, tree *Tree, records [][]byte) *disk {
	root := &inode{attributes: attributes{mode: modeAll &^ defaultUmask}, entries: map[string]*inode{}}
	d := &disk{kind: kind, root: root, inodes: map[uint64]*inode{0: root}, mediaWrite: exactWrite}
	d.addTree(tree)
	for _, record := range records {
		d.apply(record)
	}
	return d
}

// keepTimes takes the times of files over from the disk before a loss of power.
func (d *disk) keepTimes(before *disk) {
	for number, i := range d.inodes {
		if was := before.inodes[number]; was != nil {
			i.modified, i.changed = was.modified, was.changed
		}
	}
}

// addToJournal puts a change into the journal.
func (d *disk) addToJournal(c journalEntry) {
	if len(d.journal) == 0 {
		d.since = d.now
	}
	d.journal = append(d.journal, c)
	for _, i := range []*inode{c.directories[0], c.directories[1], c.file} {
		if i != nil {
			i.lastEntry = d.logged + len(d.journal)
		}
	}
}

// create makes a file or a directory.
func (d *disk) create(in *inode, name string, dir bool, mode uint32) *inode {
	if dir {
		return d.make(location{parent: in, name: name}, typeDirectory, mode, "")
	}
	return d.make(location{parent: in, name: name}, typeFile, mode, "")
}

// symlink makes a file that leads to a path.
func (d *disk) symlink(at location, target string) *inode {
	return d.make(at, typeLink, modeAll, target)
}

func (d *disk) make(at location, kind byte, mode uint32, target string) *inode {
	number := d.last + 1
	record := encodeCreate(at.parent.number, at.name, number, kind, mode, target)
	d.apply(record)
	made := d.inodes[number]
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{at.parent}, file: made, what: "the new " + made.kindName() + " " + made.path()})
	return made
}

// link gives a file one more name.
func (d *disk) link(i *inode, at location) {
	record := encodeLink(at.parent.number, at.name, i.number)
	d.apply(record)
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{at.parent}, file: nil, what: "the new name " + at.path()})
}

// path is where a file is, or was last, for people.
func (i *inode) path() string {
	path := i.name
	for in := i.parent; in != nil && in.parent != nil; in = in.parent {
		path = in.name + "/" + path
	}
	return printable(path)
}

// kindName says what an inode is.
func (i *inode) kindName() string {
	switch {
	case i.dir():
		return "directory"
	case i.target != "":
		return "link"
	}
	return "file"
}

// remove takes a name away, and rename gives another one.
func (d *disk) remove(at location) {
	record := encodeRemove(at.parent.number, at.name)
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{at.parent}, file: at.inode, what: "the removal of " + at.inode.path()})
	d.apply(record)
}

func (d *disk) rename(from, to location) {
	record := encodeRename(from.parent.number, from.name, to.parent.number, to.name)
	d.apply(record)
	if to.inode != nil {
		record = d.withData(record, from.inode)
	}
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{from.parent, to.parent}, file: from.inode, what: "the new name of " + from.inode.path()})
}

// write puts data into a file, which grows if it has to.
func (d *disk) write(i *inode, data []byte, at int) {
	if len(i.dirty) == 0 {
		i.dirtySince = d.now
		if !slices.Contains(d.dirtyFiles, i) { // it may have been cut since
			d.dirtyFiles = append(d.dirtyFiles, i)
		}
	}
	i.write(data, at)
	if end := at + len(data); end <= (i.size+pageSize-1)/pageSize*pageSize {
		if i.grownSize <= i.size {
			i.grownAt = d.now
		}
		i.grownSize = max(i.grownSize, end)
	}
}

func (i *inode) write(data []byte, at int) {
	i.copyOnWrite()
	end := at + len(data)
	if end > i.length {
		i.dirty.add(i.length, end)
		i.length = end
	}
	if end > len(i.data) {
		i.data = slices.Grow(i.data, end-len(i.data))
		clear(i.data[len(i.data):end])
		i.data = i.data[:end]
	}
	copy(i.data[at:], data)
	i.dirty.add(at, end)
}

// resize cuts a file or lets it grow, before anything is written there.
func (d *disk) resize(i *inode, size int) {
	if size == i.length {
		return
	}
	i.truncated = size == 0
	d.addToJournal(journalEntry{record: encodeResize(i.number, size), directories: [2]*inode{}, file: i, what: "the new length of " + i.path()})
	i.resize(size)
	i.size, i.grownSize = size, size
}

func (i *inode) resize(size int) {
	grows := size > i.length
	if i.length = size; grows {
		return
	}
	i.data = i.data[:min(size, len(i.data))]
	at, _ := slices.BinarySearch(i.dirty, (size+pageSize-1)/pageSize)
	i.dirty = i.dirty[:at]
}

// slice is what a file has between two places of it.
func (i *inode) slice(from, to int) []byte {
	if to <= len(i.data) {
		return i.data[from:to]
	}
	part := make([]byte, to-from)
	copy(part, i.data[min(from, len(i.data)):])
	return part
}
