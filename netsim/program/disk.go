//go:build !js && !wasip1

package program

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// FileSystemModel selects how a simulated file system behaves, which determines the data that survives a power loss.
type FileSystemModel uint8

const (
	// Ext4 models Linux's journaling file system with its default options, so failures on it also happen on users'
	// machines. See durability.go.
	Ext4 FileSystemModel = iota
	// POSIX models a file system that guarantees only what the POSIX standard requires. A failure under this model may
	// happen on a real file system other than ext4.
	POSIX
)

// String returns the name of the file system model, as it appears in failure traces.
func (k FileSystemModel) String() string {
	if k == POSIX {
		return "posix"
	}
	return "ext4"
}

// disk is a host's file system as its processes see it. Its durable state is the node's netsim log, to which each sync
// appends records (see disk_record.go). The disk faults of package netsim therefore apply to it: a disk can be slow, be
// full, fail, or lose acknowledged writes.
type disk struct {
	kind      FileSystemModel
	root      *inode
	inodes    map[uint64]*inode
	lastInode uint64 // the highest inode number
	// journal holds the metadata changes (file names and lengths) that are not yet in the node's durable log. logged is
	// the sequence number of the first journal entry, and journalSince is the time at which that entry was added.
	journal      []journalEntry
	logged       int
	journalSince netsim.Time
	now          netsim.Time
	mediaWrite   mediaWriteFunc
	dirtyFiles   []*inode // files with data that is not in the log, oldest first
}

// mediaWriteFunc models writing part of a file to the physical medium. It returns the inode number and offset where the
// data lands, and the data as stored. Nil data means that the write is lost.
type mediaWriteFunc func(i *inode, at int, data []byte) (number uint64, to int, written []byte)

// journalEntry is a metadata change in the file system's journal: a change to directory entries, to a file's length or
// to its attributes.
type journalEntry struct {
	record []byte
	// directories are the directories whose entries change; the second is nil if there is only one. Both are nil for
	// a change of length.
	directories [2]*inode
	file        *inode
	attrsOnly   bool   // changes neither names nor content
	description string // description for reports of lost data: "the removal of log"
}

// inode is a file or a directory.
type inode struct {
	fileAttributes
	number      uint64
	entries     map[string]*inode // directory entries; nil for other files
	target      string            // target of a symbolic link
	device      descriptor        // for a device file, the descriptor that open returns; otherwise nil
	specialType byte              // typeStream for a Unix socket, typePipe for a pipe; otherwise zero
	links       int               // number of hard links
	parent      *inode            // directory of the newest link
	name        string            // name of the newest link
	lastEntry   int               // sequence number of the last journal entry that affects it
	modified    int64             // mtime, by the host's clock
	changed     int64             // ctime: also covers mode and names
	length      int
	data        []byte    // may be shorter than length, since programs preallocate; the rest reads as zeros
	treeFile    *treeFile // if not nil, data is shared with this file of a FileTree
	// journaledSize is the file's length as recorded in the node's durable log and in the journal. dirty holds the
	// pages that were written and are not yet in the log.
	journaledSize int
	dirty         pageSet
	truncated     bool        // truncated to zero and not closed since
	grownSize     int         // length after growth within the last page; journaled before the data
	grownAt       netsim.Time // when grownSize first exceeded journaledSize
	dirtySince    netsim.Time // when the oldest dirty page was written

	locks      []*openFile // holders of flock locks
	exclusive  bool        // the flock lock is exclusive
	rangeLocks []rangeLock // fcntl locks
}

// pageSize is the unit of atomic writes, in bytes.
const pageSize = 4096

// pageSet is a sorted set of page numbers.
type pageSet []int

func (p *pageSet) add(from, to int) {
	for page := from / pageSize; page*pageSize < to; page++ {
		if at, found := slices.BinarySearch(*p, page); !found {
			*p = slices.Insert(*p, at, page)
		}
	}
}

func (i *inode) isDir() bool { return i.entries != nil }

// newDisk builds a file system by starting from the files in tree and replaying the records of a node's durable log.
func newDisk(kind FileSystemModel, tree *FileTree, records [][]byte) *disk {
	root := &inode{fileAttributes: fileAttributes{mode: modeAll &^ defaultUmask}, entries: map[string]*inode{}}
	d := &disk{kind: kind, root: root, inodes: map[uint64]*inode{0: root}, mediaWrite: writeWithoutDiskFaults}
	d.addTree(tree)
	for _, record := range records {
		d.applyRecord(record)
	}
	return d
}

// copyTimestampsFrom copies the file timestamps to d from before, which is the same disk as it was before a power loss.
func (d *disk) copyTimestampsFrom(before *disk) {
	for number, i := range d.inodes {
		if was := before.inodes[number]; was != nil {
			i.modified, i.changed = was.modified, was.changed
		}
	}
}

// addToJournal appends c to the journal.
func (d *disk) addToJournal(c journalEntry) {
	if len(d.journal) == 0 {
		d.journalSince = d.now
	}
	d.journal = append(d.journal, c)
	for _, i := range []*inode{c.directories[0], c.directories[1], c.file} {
		if i != nil {
			i.lastEntry = d.logged + len(d.journal)
		}
	}
}

// create creates a file or a directory.
func (d *disk) create(in *inode, name string, dir bool, mode uint32) *inode {
	if dir {
		return d.createInode(resolvedPath{parent: in, name: name}, typeDirectory, mode, "")
	}
	return d.createInode(resolvedPath{parent: in, name: name}, typeFile, mode, "")
}

// symlink creates a symbolic link to target.
func (d *disk) symlink(at resolvedPath, target string) *inode {
	return d.createInode(at, typeLink, modeAll, target)
}

func (d *disk) createInode(at resolvedPath, kind byte, mode uint32, target string) *inode {
	number := d.lastInode + 1
	record := encodeCreate(at.parent.number, at.name, number, kind, mode, target)
	d.applyRecord(record)
	made := d.inodes[number]
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{at.parent}, file: made, description: "the new " + made.kindName() + " " + made.path()})
	return made
}

// link creates a hard link to i.
func (d *disk) link(i *inode, at resolvedPath) {
	record := encodeLink(at.parent.number, at.name, i.number)
	d.applyRecord(record)
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{at.parent}, file: nil, description: "the new name " + at.path()})
}

// path returns the file's current or last path, for display.
func (i *inode) path() string {
	path := i.name
	for in := i.parent; in != nil && in.parent != nil; in = in.parent {
		path = in.name + "/" + path
	}
	return quoteUnprintable(path)
}

// kindName returns "directory", "link" or "file".
func (i *inode) kindName() string {
	switch {
	case i.isDir():
		return "directory"
	case i.target != "":
		return "link"
	}
	return "file"
}

// remove deletes a directory entry.
func (d *disk) remove(at resolvedPath) {
	record := encodeRemove(at.parent.number, at.name)
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{at.parent}, file: at.inode, description: "the removal of " + at.inode.path()})
	d.applyRecord(record)
}

func (d *disk) rename(from, to resolvedPath) {
	record := encodeRename(from.parent.number, from.name, to.parent.number, to.name)
	d.applyRecord(record)
	if to.inode != nil {
		record = d.attachDirtyData(record, from.inode)
	}
	d.addToJournal(journalEntry{record: record, directories: [2]*inode{from.parent, to.parent}, file: from.inode, description: "the new name of " + from.inode.path()})
}

// write writes data to a file, extending it if necessary.
func (d *disk) write(i *inode, data []byte, at int) {
	if len(i.dirty) == 0 {
		i.dirtySince = d.now
		if !slices.Contains(d.dirtyFiles, i) { // after a truncation, a file without dirty pages may still be listed
			d.dirtyFiles = append(d.dirtyFiles, i)
		}
	}
	i.write(data, at)
	if end := at + len(data); end <= (i.journaledSize+pageSize-1)/pageSize*pageSize {
		if i.grownSize <= i.journaledSize {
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

// resize truncates or extends a file without writing data.
func (d *disk) resize(i *inode, size int) {
	if size == i.length {
		return
	}
	i.truncated = size == 0
	d.addToJournal(journalEntry{record: encodeResize(i.number, size), directories: [2]*inode{}, file: i, description: "the new length of " + i.path()})
	i.resize(size)
	i.journaledSize, i.grownSize = size, size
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

// readRange returns the file's content between two offsets.
func (i *inode) readRange(from, to int) []byte {
	if to <= len(i.data) {
		return i.data[from:to]
	}
	part := make([]byte, to-from)
	copy(part, i.data[min(from, len(i.data)):])
	return part
}
