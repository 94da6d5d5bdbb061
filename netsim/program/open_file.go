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
	parent        *inode // directory in which it was opened
	name          string // name by which it was opened
	offset        int    // position of the next read or write
	appends       bool   // O_APPEND
	syncEachWrite bool   // O_SYNC: each write is synced
	reads         bool   // opened for reading
	writes        bool   // opened for writing
	failNextWrite bool   // the last write was cut short by a fault

	listing []resolvedPath // snapshot of a directory being read, so that concurrent changes do not shift entries
}

// maxFileSize is the maximum size of a simulated file, in bytes. It is limited because files are held in memory.
const maxFileSize = 1 << 30

// location returns the file with the name by which it was opened.
func (f *openFile) location() resolvedPath { return resolvedPath{f.parent, f.name, f.inode} }

// readable implements descriptor.
func (f *openFile) readable() bool { return true }

// writable implements descriptor.
func (f *openFile) writable() bool { return true }

// close implements descriptor.
func (f *openFile) close() {
	f.releaseLocks()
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
	case f.inode.isDir():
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
	f.node.process.notifyFile(f.location(), inAccess)
	return copy(buf, f.inode.readRange(at, min(at+len(buf), f.inode.length))), ok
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

// writeAt writes at the given offset. As on Linux, the offset is ignored if the file was opened with O_APPEND.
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
		f.node.traceFile("had no space for", f.inode, "")
		return 0, eNoSpace
	case f.node.out.DiskFails(netsim.FailFiles):
		if room = int(f.node.faultRand.Below(uint64(len(buf)))); room == 0 {
			f.node.traceFile("could not write to", f.inode, "")
			return 0, eIO
		}
		f.failNextWrite = true // the caller gets the error when it writes the rest
	}
	f.node.disk.write(f.inode, buf[:room], at)
	f.node.process.touchFiles(f.inode)
	f.node.process.notifyFile(f.location(), inModify)
	f.node.refreshMappings(f.inode, at, at+room)
	f.node.traceWrite(f.inode, room)
	return room, ok
}

// SetSpareBytes sets by how many bytes files can still grow while a netsim.FillDisk fault is active. The default is zero.
func (n *Node) SetSpareBytes(bytes int) { n.spareBytes = bytes }

// SetCopyOnWrite sets whether overwriting data takes as much space on a full disk as appending it, as on Btrfs and ZFS.
// By default it takes none.
func (n *Node) SetCopyOnWrite(on bool) { n.copyOnWrite = on }

// writableBytes returns how many of the length bytes of a write at the offset at fit on the disk. As on Linux, the
// first write that does not fit is short, and the caller gets the error when it writes the rest.
func (n *Node) writableBytes(i *inode, at, length int) int {
	if !n.out.DiskFull() {
		n.diskFullReported = false
		return length
	}
	there := max(0, min(length, len(i.data)-at))
	if n.copyOnWrite {
		there = 0
	}
	if growth := length - there; growth <= n.spareBytes {
		n.spareBytes -= growth
		return length
	}
	n.spareBytes = 0
	if n.diskFullReported {
		return there
	}
	n.diskFullReported = true
	return there + int(n.faultRand.Below(uint64(length-there)))
}

// resolvedPath is the result of a path lookup: a parent directory, a name in it, and the inode with that name.
type resolvedPath struct {
	parent *inode // nil for the root
	name   string
	inode  *inode // nil if the entry does not exist
}

// path returns the location's path from the root.
func (at resolvedPath) path() string { return (&inode{parent: at.parent, name: at.name}).path() }

// resolvePathArg resolves the path argument of a host call, which is relative to an open directory. If followLast is
// set, it also follows a symbolic link in the last path element. The program's standard library has already cleaned the
// path.
func (p *process) resolvePathArg(m api.Memory, directory, path, length uint64, followLast bool) (resolvedPath, errno) {
	f := p.openFileByFD(directory)
	if f == nil || !f.inode.isDir() {
		return resolvedPath{}, eBadf
	}
	whole := readString(m, path, length)
	if strings.Contains(whole, "\x00") {
		return resolvedPath{}, eInval
	}
	p.inputs().readFile(f.inode, whole)
	at, err := p.walkPath(f.inode, whole, followLast, 0)
	if at.inode == nil {
		if inTree, found := p.node.program.Tree.cutRootAlias(whole); found {
			p.inputs().readFile(p.node.disk.root, inTree)
			return p.walkPath(p.node.disk.root, inTree, followLast, 0)
		}
	}
	return at, err
}

// maxSymlinkDepth limits the nesting of symbolic links in a path.
const maxSymlinkDepth = 40

func (p *process) walkPath(from *inode, path string, followLast bool, depth int) (resolvedPath, errno) {
	if depth > maxSymlinkDepth {
		return resolvedPath{}, eLoop
	}
	ends := strings.HasSuffix(path, "/") // must name a directory
	parts := strings.FieldsFunc(path, func(c rune) bool { return c == '/' })
	at := resolvedPath{inode: from}
	for i, part := range parts {
		switch {
		case part == ".":
			continue
		case at.inode == nil:
			return resolvedPath{}, eNoEnt
		case !at.inode.isDir():
			return resolvedPath{}, eNotDir
		case len(part) > 255:
			return resolvedPath{}, eLongName
		case part == "..": // only in link targets, since Go cleans paths
			at = resolvedPath{inode: cmp.Or(at.inode.parent, p.node.disk.root)}
			continue
		case (part == tempName || part == homeName) && at.inode == p.node.disk.root && at.inode.entries[part] == nil:
			p.touchFiles(p.node.disk.create(at.inode, part, true, map[string]uint32{tempName: modeTempDir, homeName: modeHomeDir}[part]))
		}
		at = resolvedPath{at.inode, part, at.inode.entries[part]}
		if at.inode == nil || at.inode.target == "" || i == len(parts)-1 && !followLast && !ends {
			continue
		}
		begin := at.parent
		if at.inode.target[0] == '/' {
			begin = p.node.disk.root
		}
		var err errno
		if at, err = p.walkPath(begin, at.inode.target, true, depth+1); err != ok {
			return resolvedPath{}, err
		}
	}
	if ends && at.inode != nil && !at.inode.isDir() {
		return resolvedPath{}, eNotDir
	}
	return at, ok
}
