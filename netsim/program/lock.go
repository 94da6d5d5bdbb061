//go:build !js && !wasip1

package program

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/tetratelabs/wazero/api"
)

// What flock is asked for.
const lockExclusive, lockUnlock = 2, 8

// lock locks a file against all others that opened it, or ends that.
func (f *openFile) lock(how uint64) errno {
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

// A part of a file that is locked: the bytes from one to another, both included.
type rangeLock struct {
	owner     *openFile // nil: the process, whichever way it opened the file
	from, to  int64
	exclusive bool
}

// What fcntl is asked for. With ofd a lock belongs to who opened the file, else to the process.
const (
	cmdGetLock, cmdSetLock, cmdSetLockWait = 5, 6, 7
	ofd                                    = 31 // added to those
)

// The kinds of locks that fcntl knows.
const readLock, writeLock, noLock = 0, 1, 2

// fcntl locks a part of a file, or tells who has locked it. The part is what Linux calls a flock, in memory.
func fcntl(p *process, m api.Memory, f *openFile, a []uint64) errno {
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
		other.encode(p, record)
		return ok
	case kind == readLock && !f.reads, kind == writeLock && !f.writes:
		return eBadf
	case kind != noLock && other != nil:
		return eAgain
	}
	f.inode.setRangeLock(wanted, kind != noLock)
	return ok
}

// parseRange finds out from where to where a part goes. A length of 0 is all that follows.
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

// encode writes a part down for who asked what is in its way.
func (l *rangeLock) encode(p *process, record []byte) {
	clear(record)
	if l.exclusive {
		binary.LittleEndian.PutUint16(record, writeLock)
	}
	binary.LittleEndian.PutUint64(record[8:], uint64(l.from))
	if l.to < math.MaxInt64 {
		binary.LittleEndian.PutUint64(record[16:], uint64(l.to-l.from+1))
	}
	owner := uint32(math.MaxUint32) // nobody in particular
	if l.owner == nil {
		owner = uint32(p.pid)
	}
	binary.LittleEndian.PutUint32(record[24:], owner)
}

// conflictingLock is a lock that another one cannot be beside.
func (i *inode) conflictingLock(wanted rangeLock) *rangeLock {
	for k := range i.rangeLocks {
		l := &i.rangeLocks[k]
		if l.owner != wanted.owner && (l.exclusive || wanted.exclusive) && l.from <= wanted.to && wanted.from <= l.to {
			return l
		}
	}
	return nil
}

// setRangeLock gives an owner a part, or takes it away, whatever the owner had there before.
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
			i.rangeLocks[last].to = l.to // neighbours are one lock
		} else {
			i.rangeLocks = append(i.rangeLocks, l)
		}
	}
}

// unlock gives up all that this file has locked. With any of its files a process gives up its own locks, too.
func (f *openFile) unlock() {
	f.lock(lockUnlock)
	f.inode.rangeLocks = slices.DeleteFunc(f.inode.rangeLocks, func(l rangeLock) bool { return l.owner == nil || l.owner == f })
}
