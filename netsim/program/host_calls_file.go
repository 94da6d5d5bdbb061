//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/tetratelabs/wazero/api"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Flags of path_open.
const (
	openCreate, openDirectory, openExclusive, openTruncate = 1, 2, 4, 8

	rightRead, rightWrite = 1 << 1, 1 << 6

	flagAppend, flagDataSync, flagSync = 1, 2, 16

	followLinks = 1
)

// fileCalls are the host calls for files and directories.
var fileCalls = []hostCall{
	{"path_open", "iiiiillii", hostPathOpen},
	{"fd_sync", "i", withOpenFile(func(p *process, _ api.Memory, f *openFile, _ []uint64) errno { return p.syncAndBlockProcess(f) })},
	{"fd_pread", "iiili", withOpenFile(func(_ *process, m api.Memory, f *openFile, a []uint64) errno {
		at := int(a[3])
		return forEachIovec(m, a[1], a[2], a[4], func(buf []byte) (int, errno) {
			count, err := f.readAt(buf, at)
			at += count
			return count, err
		})
	})},
	{"fd_pwrite", "iiili", withOpenFile(func(p *process, m api.Memory, f *openFile, a []uint64) errno {
		at := int(a[3])
		err := forEachIovec(m, a[1], a[2], a[4], func(buf []byte) (int, errno) {
			count, err := f.writeAt(buf, at)
			at += count
			return count, err
		})
		if f.syncEachWrite && err == ok {
			return p.syncAndBlockProcess(f)
		}
		return err
	})},
	{"fd_seek", "ilii", withOpenFile(func(_ *process, m api.Memory, f *openFile, a []uint64) errno {
		at := int(int64(a[1]))
		switch a[2] {
		case 1:
			at += f.offset
		case 2:
			at += f.inode.length
		}
		if at < 0 || a[2] > 2 {
			return eInval
		}
		f.offset = at
		m.WriteUint64Le(uint32(a[3]), uint64(at))
		return ok
	})},
	{"fd_filestat_get", "ii", func(p *process, m api.Memory, a []uint64) errno {
		switch d := p.descriptor(a[0]).(type) {
		case nil:
			return eBadf
		case *openFile:
			return d.inode.writeStat(m, a[1])
		case pipeReader, pipeWriter:
			return (&inode{fileAttributes: fileAttributes{mode: modePipe}, specialType: typePipe}).writeStat(m, a[1])
		}
		return (&inode{fileAttributes: fileAttributes{mode: modeDevice}}).writeStat(m, a[1])
	}},
	{"fd_filestat_set_size", "il", withOpenFile(func(p *process, _ api.Memory, f *openFile, a []uint64) errno {
		if int64(a[1]) < 0 || !f.writes {
			return eInval
		}
		p.node.flushMappings(f.inode)
		p.node.disk.resize(f.inode, int(a[1]))
		p.node.traceFile("truncated", f.inode, fmt.Sprintf("to %d bytes", a[1]))
		p.node.truncateMappings(f.inode)
		p.touchFiles(f.inode)
		p.notifyFile(f.location(), inModify)
		return ok
	})},
	{"fd_readdir", "iiili", withOpenFile(hostReadDir)},
	{"path_filestat_get", "iiiii", func(p *process, m api.Memory, a []uint64) errno {
		at, err := p.resolvePathArg(m, a[0], a[2], a[3], a[1]&followLinks != 0)
		if at.inode == nil {
			at.inode = p.builtinFile(readString(m, a[2], a[3]))
		}
		switch {
		case at.inode != nil:
			return at.inode.writeStat(m, a[4])
		case err != ok:
			return err
		}
		return eNoEnt
	}},
	{"path_create_directory", "iii", withResolvedPath(1, func(p *process, _ api.Memory, at resolvedPath, _ []uint64) errno {
		if at.inode != nil {
			return eExist
		}
		if p.node.out.DiskFull() && p.node.spareBytes == 0 { // unlike an empty file, a directory needs space
			return eNoSpace
		}
		made := p.node.disk.create(at.parent, at.name, true, p.attributesForNewFile().mode)
		p.node.traceFile("created", made, "")
		p.touchFiles(made, at.parent)
		p.notifyCreate(at, made)
		return ok
	})},
	{"path_unlink_file", "iii", withResolvedPath(1, func(p *process, _ api.Memory, at resolvedPath, _ []uint64) errno {
		switch {
		case at.inode == nil:
			return eNoEnt
		case at.inode.isDir():
			return eIsDir
		}
		p.touchFiles(at.parent)
		p.node.traceFile("removed", at.inode, "")
		p.node.disk.remove(at)
		p.notifyRemove(at)
		return ok
	})},
	{"path_remove_directory", "iii", withResolvedPath(1, func(p *process, _ api.Memory, at resolvedPath, _ []uint64) errno {
		switch {
		case at.inode == nil:
			return eNoEnt
		case !at.inode.isDir():
			return eNotDir
		case len(at.inode.entries) > 0:
			return eNotEmpty
		case at.parent == nil:
			return eInval
		}
		p.touchFiles(at.parent)
		p.node.traceFile("removed", at.inode, "")
		p.node.disk.remove(at)
		p.notifyRemove(at)
		return ok
	})},
	{"path_rename", "iiiiii", withResolvedPath(1, func(p *process, m api.Memory, from resolvedPath, a []uint64) errno {
		to, err := p.resolvePathArg(m, a[3], a[4], a[5], false)
		switch {
		case err != ok:
			return err
		case from.inode == nil:
			return eNoEnt
		case from.inode == to.inode:
			return ok
		case from.inode.isAncestorOf(to.parent):
			return eInval
		case to.inode != nil && to.inode.isDir() && !from.inode.isDir():
			return eIsDir
		case to.inode != nil && !to.inode.isDir() && from.inode.isDir():
			return eNotDir
		case to.inode != nil && len(to.inode.entries) > 0:
			return eNotEmpty
		}
		p.touchFiles(from.parent, to.parent)
		p.node.traceFile("renamed", from.inode, "to "+to.path())
		p.node.disk.rename(from, to)
		from.inode.changed = p.wallClock()
		p.notifyRename(from, to)
		return ok
	})},
	{"path_filestat_set_times", "iiiilli", withResolvedPath(2, func(p *process, _ api.Memory, at resolvedPath, a []uint64) errno {
		const given, now = 4, 8
		switch {
		case at.inode == nil:
			return eNoEnt
		case a[6]&given != 0:
			at.inode.modified, at.inode.changed = int64(a[5]), p.wallClock()
		case a[6]&now != 0:
			p.touchFiles(at.inode)
		}
		p.notifyFile(at, inAttrib)
		return ok
	})},
	{"path_link", "iiiiiii", withResolvedPath(2, func(p *process, m api.Memory, from resolvedPath, a []uint64) errno {
		to, err := p.resolvePathArg(m, a[4], a[5], a[6], false)
		switch {
		case err != ok:
			return err
		case from.inode == nil:
			return eNoEnt
		case to.inode != nil:
			return eExist
		case from.inode.isDir():
			return ePerm
		}
		p.touchFiles(to.parent)
		p.node.traceFile("linked", from.inode, "to "+to.path())
		p.node.disk.link(from.inode, to)
		p.notifyCreate(to, from.inode)
		return ok
	})},
	{"path_symlink", "iiiii", func(p *process, m api.Memory, a []uint64) errno {
		at, err := p.resolvePathArg(m, a[2], a[3], a[4], false)
		switch {
		case err != ok:
			return err
		case at.inode != nil:
			return eExist
		case a[1] == 0:
			return eNoEnt
		}
		made := p.node.disk.symlink(at, readString(m, a[0], a[1]))
		p.node.traceFile("created", made, "as a symlink to "+quoteUnprintable(made.target))
		p.touchFiles(made, at.parent)
		p.notifyCreate(at, made)
		return ok
	}},
	{"path_readlink", "iiiiii", withResolvedPath(1, func(_ *process, m api.Memory, at resolvedPath, a []uint64) errno {
		switch {
		case at.inode == nil:
			return eNoEnt
		case at.inode.target == "":
			return eInval
		}
		buf, _ := m.Read(uint32(a[3]), uint32(a[4]))
		m.WriteUint32Le(uint32(a[5]), uint32(copy(buf, at.inode.target)))
		return ok
	})},
}

// withOpenFile adapts the handler of a host call whose first argument is the descriptor of an open file.
func withOpenFile(do func(p *process, m api.Memory, f *openFile, a []uint64) errno) func(*process, api.Memory, []uint64) errno {
	return func(p *process, m api.Memory, a []uint64) errno {
		if f := p.openFileByFD(a[0]); f != nil {
			return do(p, m, f, a)
		}
		return eBadf
	}
}

// withResolvedPath adapts the handler of a host call that takes a directory descriptor as its first argument, and a
// path relative to that directory. The address and the length of the path are the arguments at the indexes path and
// path+1.
func withResolvedPath(path int, do func(p *process, m api.Memory, at resolvedPath, a []uint64) errno) func(*process, api.Memory, []uint64) errno {
	return func(p *process, m api.Memory, a []uint64) errno {
		at, err := p.resolvePathArg(m, a[0], a[path], a[path+1], false)
		if err != ok {
			return err
		}
		return do(p, m, at, a)
	}
}

func hostPathOpen(p *process, m api.Memory, a []uint64) errno {
	path, flags, disk := readString(m, a[2], a[3]), a[4], p.node.disk
	at, err := p.resolvePathArg(m, a[0], a[2], a[3], a[1]&followLinks != 0)
	i := at.inode
	if i == nil {
		if i = p.builtinFile(path); i != nil {
			err = ok
		}
	}
	switch {
	case i != nil && i.device != nil:
		m.WriteUint32Le(uint32(a[8]), p.addDescriptor(i.device))
		return ok
	case p.node.out.DiskFails(netsim.FailFiles):
		p.node.traceText("could not open " + quoteUnprintable(path))
		return eIO
	case err != ok:
		return err
	case i == nil && flags&openCreate == 0:
		return eNoEnt
	case i == nil && strings.HasSuffix(path, "/"):
		return eIsDir
	case i == nil:
		i = disk.create(at.parent, at.name, false, p.attributesForNewFile().mode)
		p.touchFiles(i, at.parent)
		p.notifyCreate(at, i)
	case flags&openExclusive != 0 && flags&openCreate != 0:
		return eExist
	case !i.isDir() && flags&openDirectory != 0:
		return eNotDir
	case i.specialType == typeStream:
		return eNoDevice
	case i.isDir() && a[5]&rightWrite != 0:
		return eIsDir
	}
	if err := i.loadFromTree(); err != ok {
		return err
	}
	if flags&openTruncate != 0 && !i.isDir() {
		disk.resize(i, 0)
		p.node.truncateMappings(i)
		p.touchFiles(i)
	}
	f := &openFile{
		node: p.node, inode: i, parent: at.parent, name: at.name,
		appends: a[7]&flagAppend != 0, syncEachWrite: a[7]&(flagDataSync|flagSync) != 0,
		reads: a[5]&rightRead != 0, writes: a[5]&rightWrite != 0,
	}
	if f.writes {
		p.node.program.module.openedForWriting.Store(true)
	}
	p.notifyFile(f.location(), inOpen)
	if existed := at.inode != nil; existed && flags&openTruncate != 0 {
		p.notifyFile(at, inModify)
	}
	m.WriteUint32Le(uint32(a[8]), p.addDescriptor(f))
	return ok
}

// hostCreateSocketFile creates the file that names a Unix socket.
func hostCreateSocketFile(p *process, _ api.Memory, at resolvedPath, _ []uint64) errno {
	if at.inode != nil {
		return eInUse
	}
	file := p.node.disk.createInode(at, typeStream, modeAll&^p.umask, "")
	p.node.traceFile("created", file, "as a socket")
	p.touchFiles(file, at.parent)
	p.notifyCreate(at, file)
	return ok
}

// wasiFileType returns the WASI file type.
func (i *inode) wasiFileType() byte {
	switch {
	case i.isDir():
		return typeDirectory
	case i.target != "":
		return typeLink
	case i.device != nil:
		return typeCharDevice
	case i.specialType != 0:
		return i.specialType
	}
	return typeFile
}

// touchFiles sets the modification and change times of files to now.
func (p *process) touchFiles(files ...*inode) {
	for _, i := range files {
		if i != nil {
			i.modified, i.changed = p.wallClock(), p.wallClock()
		}
	}
}

// writeStat writes the file's metadata to the address at. Access times are not tracked.
func (i *inode) writeStat(m api.Memory, at uint64) errno {
	buf, _ := m.Read(uint32(at), 80) // WASI defines 64 bytes; Go's struct has room for the rest
	clear(buf)
	binary.LittleEndian.PutUint64(buf[8:], i.number)
	buf[16] = i.wasiFileType()
	binary.LittleEndian.PutUint64(buf[24:], uint64(i.links))
	binary.LittleEndian.PutUint64(buf[32:], uint64(max(i.length, len(i.target))))
	for at, when := range map[int]int64{40: i.modified, 48: i.modified, 56: i.changed} {
		binary.LittleEndian.PutUint64(buf[at:], uint64(when))
	}
	binary.LittleEndian.PutUint64(buf[64:], uint64(typeBits[i.wasiFileType()]|i.mode))
	binary.LittleEndian.PutUint32(buf[72:], i.uid)
	binary.LittleEndian.PutUint32(buf[76:], i.gid)
	return ok
}

// startSync starts an fsync of f, and returns a function that reports whether it has completed. The fsync also waits
// for all earlier ones, because they may contain data that this one would otherwise have to write.
func (f *openFile) startSync() (isDurable func() bool, err errno) {
	n := f.node
	n.flushMappings(f.inode)
	if n.out.DiskFails(netsim.FailSync) {
		f.inode.dirty = nil // Linux marks the pages clean, so the next sync skips them
		n.traceFile("could not sync", f.inode, "")
		return nil, eIO
	}
	n.traceFile("synced", f.inode, "")
	n.appendToLog(n.disk.sync(f.inode), false)
	end := n.logged
	return func() bool { return n.durable >= end }, ok
}

// syncAndBlockProcess syncs f and blocks the whole process until it completes. os.File.Sync uses another call that
// blocks only the calling goroutine.
func (p *process) syncAndBlockProcess(f *openFile) errno {
	isDurable, err := f.startSync()
	if err == ok {
		p.suspendUntil(0, isDurable)
	}
	return err
}
