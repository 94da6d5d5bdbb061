//go:build !js && !wasip1

package program

import (
	"encoding/binary"

	"github.com/tetratelabs/wazero/api"
)

// WASI file types.
const (
	typeCharDevice = 2
	typeDirectory  = 3
	typeFile       = 4
	typeStream     = 6 // a socket
	typeLink       = 7
	typePipe       = 8 // not in WASI; programs recognize a pipe by its mode
)

// nonBlocking is the WASI flag of a non-blocking descriptor. The Go runtime waits for such descriptors with
// poll_oneoff.
const nonBlocking = 4

// allRights is the WASI rights mask that permits every operation.
const allRights = 1<<30 - 1

// Flags of sock_shutdown.
const shutRead, shutWrite = 1, 2

// rootDirectory is the number of the file descriptor for "/", which WASI opens before a program starts.
const rootDirectory = 3

// descriptorCalls are the host calls that apply to descriptors of any type.
var descriptorCalls = []hostCall{
	{"fd_read", "iiii", func(p *process, m api.Memory, a []uint64) errno {
		if d := p.descriptor(a[0]); d != nil {
			return forEachIovec(m, a[1], a[2], a[3], d.read)
		}
		return eBadf
	}},
	{"fd_write", "iiii", func(p *process, m api.Memory, a []uint64) errno {
		d := p.descriptor(a[0])
		if d == nil {
			return eBadf
		}
		err := forEachIovec(m, a[1], a[2], a[3], d.write)
		if f, found := d.(*openFile); found && f.syncEachWrite && err == ok {
			return p.syncAndBlockProcess(f)
		}
		return err
	}},
	{"fd_close", "i", func(p *process, _ api.Memory, a []uint64) errno {
		d := p.descriptor(a[0])
		if d == nil {
			return eBadf
		}
		p.descriptors[a[0]] = nil
		d.close()
		if f, isFile := d.(*openFile); isFile {
			p.notifyClose(f)
		}
		return ok
	}},
	{"fd_fdstat_get", "ii", func(p *process, m api.Memory, a []uint64) errno {
		buf, _ := m.Read(uint32(a[1]), 24)
		clear(buf)
		switch d := p.descriptor(a[0]).(type) {
		case nil:
			return eBadf
		case *processOutput:
			buf[0] = typeCharDevice
		case *openFile:
			buf[0] = d.inode.wasiFileType()
		default:
			buf[0], buf[2] = typeStream, nonBlocking
		}
		binary.LittleEndian.PutUint64(buf[8:], allRights)
		binary.LittleEndian.PutUint64(buf[16:], allRights)
		return ok
	}},
	{"fd_fdstat_set_flags", "ii", func(*process, api.Memory, []uint64) errno { return ok }},
	{"fd_fdstat_set_rights", "il", func(*process, api.Memory, []uint64) errno { return ok }},
	{"fd_prestat_get", "ii", func(_ *process, m api.Memory, a []uint64) errno {
		if a[0] != rootDirectory {
			return eBadf
		}
		m.WriteUint64Le(uint32(a[1]), 1<<32) // a directory with a one-byte name
		return ok
	}},
	{"fd_prestat_dir_name", "iii", func(_ *process, m api.Memory, a []uint64) errno {
		m.WriteByte(uint32(a[1]), '/')
		return ok
	}},
	{"sock_accept", "iii", func(p *process, m api.Memory, a []uint64) errno {
		l, found := p.descriptor(a[0]).(*listener)
		switch {
		case !found:
			return eInval
		case len(l.queue) == 0:
			return eAgain
		}
		m.WriteUint32Le(uint32(a[2]), p.addDescriptor(l.queue[0]))
		l.queue = l.queue[1:]
		return ok
	}},
	{"sock_shutdown", "ii", func(p *process, _ api.Memory, a []uint64) errno {
		c, found := p.descriptor(a[0]).(*tcpConn)
		if !found {
			return eInval
		}
		c.readShutdown = c.readShutdown || a[1]&shutRead != 0
		c.fin = c.fin || a[1]&shutWrite != 0
		return ok
	}},
}

// forEachIovec reads or writes each buffer of an iovec list in order, stopping after a short transfer. It stores the
// number of bytes transferred at the address total.
func forEachIovec(m api.Memory, list, length, total uint64, do func(buf []byte) (int, errno)) errno {
	sum := 0
	for i := range uint32(length) {
		at, _ := m.ReadUint32Le(uint32(list) + 8*i)
		size, _ := m.ReadUint32Le(uint32(list) + 8*i + 4)
		buf, _ := m.Read(at, size)
		count, err := do(buf)
		if err != ok && sum == 0 {
			return err
		}
		if sum += count; err != ok || count < len(buf) {
			break
		}
	}
	m.WriteUint32Le(uint32(total), uint32(sum))
	return ok
}
