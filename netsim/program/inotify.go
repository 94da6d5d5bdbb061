//go:build !js && !wasip1

package program

import (
	"encoding/binary"
	"slices"

	"github.com/tetratelabs/wazero/api"
)

// The events of inotify(7).
const (
	inAccess = 1 << iota
	inModify
	inAttrib
	inCloseWrite
	inCloseNoWrite
	inOpen
	inMovedFrom
	inMovedTo
	inCreate
	inDelete
	inDeleteSelf
	inMoveSelf

	inAllEvents = 1<<iota - 1
)

// The other bits of an event's mask, and the options of a watch.
const (
	inOverflow   = 1 << 14
	inIgnored    = 1 << 15
	inOnlyDir    = 1 << 24
	inDontFollow = 1 << 25
	inExclUnlink = 1 << 26
	inMaskCreate = 1 << 28
	inMaskAdd    = 1 << 29
	inIsDir      = 1 << 30
	inOneShot    = 1 << 31
)

const (
	maxInotifyEvents  = 16384 // fs.inotify.max_queued_events on Linux
	inotifyHeaderSize = 16    // bytes before an event's name, which is padded to a multiple of this size
)

// inotify is an inotify instance: a descriptor that yields the events of the files that it watches.
type inotify struct {
	noopDescriptor
	process     *process
	watches     map[*inode]inotifyWatch
	lastWatchID int32
	queue       []inotifyEvent
}

type inotifyWatch struct {
	id   int32
	mask uint32
}

type inotifyEvent struct {
	watchID int32
	mask    uint32
	cookie  uint32 // pairs the two events of a rename
	name    string // an entry of the watched directory; empty for the watched file itself
}

var inotifyCalls = []hostCall{
	{"inotify_init", "", func(p *process, _ api.Memory, _ []uint64) errno {
		in := &inotify{process: p, watches: map[*inode]inotifyWatch{}}
		p.inotifies = append(p.inotifies, in)
		return errno(p.addDescriptor(in))
	}},
	{"inotify_add_watch", "iiiii", func(p *process, m api.Memory, a []uint64) errno {
		in, found := p.descriptor(a[0]).(*inotify)
		if !found {
			return negErrno(eBadf)
		}
		at, err := p.resolvePathArg(m, a[1], a[2], a[3], a[4]&inDontFollow == 0)
		if at.inode == nil {
			at.inode = p.builtinFile(readString(m, a[2], a[3]))
		}
		if at.inode == nil && err != ok {
			return negErrno(err)
		}
		if err := in.addWatch(at.inode, uint32(a[4])); err != ok {
			return negErrno(err)
		}
		return errno(in.watches[at.inode].id)
	}},
	{"inotify_rm_watch", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		in, found := p.descriptor(a[0]).(*inotify)
		if !found {
			return eBadf
		}
		for file, w := range in.watches {
			if w.id == int32(a[1]) {
				in.removeWatch(file)
				return ok
			}
		}
		return eInval
	}},
}

// addWatch starts to watch a file, or changes the mask of its watch.
func (in *inotify) addWatch(file *inode, mask uint32) errno {
	w, exists := in.watches[file]
	switch {
	case mask == 0:
		return eInval
	case file == nil:
		return eNoEnt
	case mask&inOnlyDir != 0 && !file.isDir():
		return eNotDir
	case !exists:
		in.lastWatchID++
		w.id = in.lastWatchID
	case mask&inMaskCreate != 0:
		return eExist
	case mask&inMaskAdd != 0:
		mask |= w.mask
	}
	in.watches[file] = inotifyWatch{w.id, mask}
	return ok
}

func (in *inotify) removeWatch(file *inode) {
	if w, exists := in.watches[file]; exists {
		delete(in.watches, file)
		in.enqueue(inotifyEvent{watchID: w.id, mask: inIgnored})
	}
}

// report queues e if the file has a watch for that kind of event.
func (in *inotify) report(file *inode, e inotifyEvent) {
	w := in.watches[file]
	if w.mask&e.mask&inAllEvents == 0 {
		return
	}
	e.watchID = w.id
	in.enqueue(e)
	if w.mask&inOneShot != 0 {
		in.removeWatch(file)
	}
}

// enqueue appends e to the queue. As on Linux, it is dropped if it repeats the last unread event.
func (in *inotify) enqueue(e inotifyEvent) {
	if len(in.queue) >= maxInotifyEvents {
		e = inotifyEvent{watchID: -1, mask: inOverflow}
	}
	if len(in.queue) == 0 || in.queue[len(in.queue)-1] != e {
		in.queue = append(in.queue, e)
	}
}

func (in *inotify) readable() bool { return len(in.queue) > 0 }

// read returns as many whole events as fit into buf.
func (in *inotify) read(buf []byte) (int, errno) {
	if !in.readable() {
		return 0, eAgain
	}
	count := 0
	for len(in.queue) > 0 {
		record := in.queue[0].encode()
		if count+len(record) > len(buf) {
			break
		}
		count += copy(buf[count:], record)
		in.queue = in.queue[1:]
	}
	if count == 0 {
		return 0, eInval
	}
	return count, ok
}

func (in *inotify) close() {
	in.process.inotifies = slices.DeleteFunc(in.process.inotifies, func(other *inotify) bool { return other == in })
}

// encode returns the event as a struct inotify_event.
func (e inotifyEvent) encode() []byte {
	nameSize := 0
	if e.name != "" {
		nameSize = (len(e.name)/inotifyHeaderSize + 1) * inotifyHeaderSize
	}
	record := make([]byte, inotifyHeaderSize+nameSize)
	for i, field := range []uint32{uint32(e.watchID), e.mask, e.cookie, uint32(nameSize)} {
		binary.LittleEndian.PutUint32(record[4*i:], field)
	}
	copy(record[inotifyHeaderSize:], e.name)
	return record
}
