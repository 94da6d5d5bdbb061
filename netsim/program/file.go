//go:build !js && !wasip1

package program

import (
	"cmp"
	"strings"

	"github.com/tetratelabs/wazero/api"

	"github.com/sequitur-kv/sequitur/netsim"
)

// openFile is a file or a directory that a process has open.
type openFile struct {
	node          *Node
	inode         *inode
	offset        int  // where the next read or write goes
	appends       bool // writes go to the end
	synced        bool // each write is synced, as with O_SYNC
	reads         bool // it was opened for that
	writes        bool // likewise
	failNextWrite bool // its next write, of which a part was written

	listing []location // of a directory that is being read: what comes and goes meanwhile does not move the others
}

// maxFileSize is how far a file can be written: it is all in memory.
const maxFileSize = 1 << 30

// readable implements descriptor.
func (f *openFile) readable() bool { return true }

// writable implements descriptor.
func (f *openFile) writable() bool { return true }

// close implements descriptor.
func (f *openFile) close() {
	f.unlock()
	f.node.disk.flushOnClose(f.inode)
}

// read implements descriptor.
func (f *openFile) read(buf []byte) (int, errno) {
	count, err := f.readAt(buf, f.offset)
	f.offset += count
	return count, err
}

func (f *openFile) readAt(buf []byte, at int) (int, errno) {
	switch {
	case f.inode.dir():
		return 0, eIsDir
	case !f.reads:
		return 0, eBadf
	case at >= f.inode.length:
		return 0, ok
	}
	if f.node.out.DiskFails(netsim.FailFiles) {
		f.node.traceFile("could not read", f.inode, "")
		return 0, eIO
	}
	f.node.flushMappings(f.inode)
	return copy(buf, f.inode.slice(at, min(at+len(buf), f.inode.length))), ok
}

// write implements descriptor.
func (f *openFile) write(buf []byte) (int, errno) {
	if f.appends {
		f.offset = f.inode.length
	}
	count, err := f.writeAt(buf, f.offset)
	f.offset += count
	return count, err
}

// writeAt writes elsewhere than where the next write goes, but for files that only grow: there
// Linux takes no notice of the place.
func (f *openFile) writeAt(buf []byte, at int) (int, errno) {
	if f.appends {
		at = f.inode.length
	}
	switch {
	case !f.writes:
		return 0, eBadf
	case len(buf) == 0:
		return 0, ok
	case at+len(buf) > maxFileSize:
		return 0, eTooLarge
	}
	room := f.node.writableBytes(f.inode, at, len(buf))
	switch {
	case f.failNextWrite:
		f.failNextWrite = false
		f.node.traceFile("could not write to", f.inode, "")
		return 0, eIO
	case room == 0:
		f.node.traceFile("had no room for", f.inode, "")
		return 0, eNoSpace
	case f.node.out.DiskFails(netsim.FailFiles):
		if room = int(f.node.faultRand.Below(uint64(len(buf)))); room == 0 {
			f.node.traceFile("could not write to", f.inode, "")
			return 0, eIO
		}
		f.failNextWrite = true // the caller hears of it when it writes the rest
	}
	f.node.disk.write(f.inode, buf[:room], at)
	f.node.process.touch(f.inode)
	f.node.refreshMappings(f.inode, at, at+room)
	f.node.traceWrite(f.inode, room)
	return room, ok
}

// writableBytes is how much of a write the disk has room for. What is there can always be overwritten. Of the
// first write that a full disk has no room for it takes a part, as Linux does: the caller hears of
// that when it writes the rest.
func (n *Node) writableBytes(i *inode, at, length int) int {
	if !n.out.DiskFull() {
		n.full = false
		return length
	}
	there := max(0, min(length, len(i.data)-at))
	if there == length || n.full {
		return there
	}
	n.full = true
	return there + int(n.faultRand.Below(uint64(length-there)))
}

// location is what a path names: what is there, in which directory, under which name.
type location struct {
	parent *inode // nil: it is the root
	name   string
	inode  *inode // nil: nothing is there
}

// path is what a place is called from the root.
func (at location) path() string { return (&inode{parent: at.parent, name: at.name}).path() }

// find follows a path, relative to an open directory, and a link at its end if that is asked for. Go cleans its
// paths before.
func (p *process) find(m api.Memory, directory, path, length uint64, links bool) (location, errno) {
	f := p.file(directory)
	if f == nil || !f.inode.dir() {
		return location{}, eBadf
	}
	whole := readString(m, path, length)
	if strings.Contains(whole, "\x00") {
		return location{}, eInval
	}
	at, err := p.follow(f.inode, whole, links, 0)
	if at.inode == nil {
		if own, is := p.node.program.Tree.aliased(whole); is {
			return p.follow(p.node.disk.root, own, links, 0)
		}
	}
	return at, err
}

// maxSymlinkDepth is how many links a path may lead through, one in the other.
const maxSymlinkDepth = 40

func (p *process) follow(from *inode, path string, links bool, depth int) (location, errno) {
	if depth > maxSymlinkDepth {
		return location{}, eLoop
	}
	ends := strings.HasSuffix(path, "/") // it has to be a directory
	parts := strings.FieldsFunc(path, func(c rune) bool { return c == '/' })
	at := location{inode: from}
	for i, part := range parts {
		switch {
		case part == ".":
			continue
		case at.inode == nil:
			return location{}, eNoEnt
		case !at.inode.dir():
			return location{}, eNotDir
		case len(part) > 255:
			return location{}, eLongName
		case part == "..": // only in a link: Go has cleaned the path
			at = location{inode: cmp.Or(at.inode.parent, p.node.disk.root)}
			continue
		case (part == tempName || part == homeName) && at.inode == p.node.disk.root && at.inode.entries[part] == nil:
			p.touch(p.node.disk.create(at.inode, part, true, map[string]uint32{tempName: modeTempDir, homeName: modeHomeDir}[part]))
		}
		at = location{at.inode, part, at.inode.entries[part]}
		if at.inode == nil || at.inode.target == "" || i == len(parts)-1 && !links && !ends {
			continue
		}
		begin := at.parent
		if at.inode.target[0] == '/' {
			begin = p.node.disk.root
		}
		var err errno
		if at, err = p.follow(begin, at.inode.target, true, depth+1); err != ok {
			return location{}, err
		}
	}
	if ends && at.inode != nil && !at.inode.dir() {
		return location{}, eNotDir
	}
	return at, ok
}
