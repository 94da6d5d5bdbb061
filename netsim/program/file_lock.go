//go:build !js && !wasip1

package program

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/tetratelabs/wazero/api"
)

// Operations of flock: LOCK_EX and LOCK_UN.
const lockExclusive, lockUnlock = 2, 8

// flock implements flock: it acquires or releases a whole-file lock owned by this open file.
func (f *openFile) flock(how uint64) errno {
	i := f.inode
	others := slices.DeleteFunc(slices.Clone(i.locks), func(o *openFile) bool { return o == f })
	switch {
	case how&lockUnlock != 0:
		i.locks = others
		return ok
	case len(others) > 0 && (how&lockExclusive != 0 || i.exclusive):
		return eAgain
	}
	i.locks, i.exclusive = append(others, f), how&lockExclusive != 0
	return ok
}

// rangeLock is an fcntl lock on the bytes from through to, inclusive.
type rangeLock struct {
	owner     *openFile // nil if the process owns the lock
	from, to  int64
	exclusive bool
}

// Commands of fcntl. An open file description (OFD) lock belongs to the open file; other locks belong to the process.
const (
	cmdGetLock, cmdSetLock, cmdSetLockWait = 5, 6, 7
	ofd                                    = 31 // added to a command for its OFD variant
)

// Lock types of fcntl: F_RDLCK, F_WRLCK and F_UNLCK.
const readLock, writeLock, noLock = 0, 1, 2

// hostFcntl sets a byte-range lock or queries a conflicting one. The range is passed in memory as a Linux struct flock.
func hostFcntl(p *process, m api.Memory, f *openFile, a []uint64) errno {
	record, _ := m.Read(uint32(a[2]), 32)
	command, kind := a[1], binary.LittleEndian.Uint16(record)
	wanted := rangeLock{exclusive: kind == writeLock}
	if command >= cmdGetLock+ofd {
		command -= ofd
		wanted.owner = f
	}
	switch {
	case command < cmdGetLock || command > cmdSetLockWait,
		kind > noLock || kind == noLock && command == cmdGetLock,
		wanted.owner != nil && binary.LittleEndian.Uint32(record[24:]) != 0:
		return eInval
	}
	if err := wanted.parseRange(f, record); err != ok {
		return err
	}
	other := f.inode.conflictingLock(wanted)
	switch {
	case command == cmdGetLock && other == nil:
		binary.LittleEndian.PutUint16(record, noLock)
		return ok
	case command == cmdGetLock:
		other.encodeFlock(p, record)
		return ok
	case kind == readLock && !f.reads, kind == writeLock && !f.writes:
		return eBadf
	case kind != noLock && other != nil:
		return eAgain
	}
	f.inode.setRangeLock(wanted, kind != noLock)
	return ok
}

// parseRange sets l's range from a struct flock. A length of 0 covers everything after the start.
func (l *rangeLock) parseRange(f *openFile, record []byte) errno {
	begin, length := int64(binary.LittleEndian.Uint64(record[8:])), int64(binary.LittleEndian.Uint64(record[16:]))
	var base int
	switch binary.LittleEndian.Uint16(record[2:]) {
	case 0:
	case 1:
		base = f.offset
	case 2:
		base = f.inode.length
	default:
		return eInval
	}
	switch {
	case begin > math.MaxInt64-int64(base):
		return eOverflow
	case begin+int64(base) < 0, length < 0 && begin+int64(base)+length < 0:
		return eInval
	}
	l.from = begin + int64(base)
	switch {
	case length < 0:
		l.from, l.to = l.from+length, l.from-1
	case length == 0:
		l.to = math.MaxInt64
	case length-1 > math.MaxInt64-l.from:
		return eOverflow
	default:
		l.to = l.from + length - 1
	}
	return ok
}

// encodeFlock writes l to record as a struct flock, the result of F_GETLK.
func (l *rangeLock) encodeFlock(p *process, record []byte) {
	clear(record)
	if l.exclusive {
		binary.LittleEndian.PutUint16(record, writeLock)
	}
	binary.LittleEndian.PutUint64(record[8:], uint64(l.from))
	if l.to < math.MaxInt64 {
		binary.LittleEndian.PutUint64(record[16:], uint64(l.to-l.from+1))
	}
	owner := uint32(math.MaxUint32) // an OFD lock has no process ID
	if l.owner == nil {
		owner = uint32(p.pid)
	}
	binary.LittleEndian.PutUint32(record[24:], owner)
}

// conflictingLock returns a lock that conflicts with wanted, or nil.
func (i *inode) conflictingLock(wanted rangeLock) *rangeLock {
	for k := range i.rangeLocks {
		l := &i.rangeLocks[k]
		if l.owner != wanted.owner && (l.exclusive || wanted.exclusive) && l.from <= wanted.to && wanted.from <= l.to {
			return l
		}
	}
	return nil
}

// setRangeLock locks or unlocks a range for an owner, replacing the owner's earlier locks in that range.
func (i *inode) setRangeLock(wanted rangeLock, locks bool) {
	var others, own []rangeLock
	for _, l := range i.rangeLocks {
		switch {
		case l.owner != wanted.owner:
			others = append(others, l)
			continue
		case l.from < wanted.from:
			own = append(own, rangeLock{l.owner, l.from, min(l.to, wanted.from-1), l.exclusive})
		}
		if l.to > wanted.to {
			own = append(own, rangeLock{l.owner, max(l.from, wanted.to+1), l.to, l.exclusive})
		}
	}
	if locks {
		own = append(own, wanted)
	}
	slices.SortFunc(own, func(a, b rangeLock) int { return cmp.Compare(a.from, b.from) })
	i.rangeLocks = others
	for k, l := range own {
		if last := len(i.rangeLocks) - 1; k > 0 && i.rangeLocks[last].exclusive == l.exclusive && i.rangeLocks[last].to+1 == l.from {
			i.rangeLocks[last].to = l.to // merge adjacent locks
		} else {
			i.rangeLocks = append(i.rangeLocks, l)
		}
	}
}

// releaseLocks releases all locks of this open file. As in POSIX, closing any descriptor of a file also releases the
// process's locks on it.
func (f *openFile) releaseLocks() {
	f.flock(lockUnlock)
	f.inode.rangeLocks = slices.DeleteFunc(f.inode.rangeLocks, func(l rangeLock) bool { return l.owner == nil || l.owner == f })
}
