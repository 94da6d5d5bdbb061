//go:build !race

package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxSyscallBytes bounds the size of one system call, because the garbage collector cannot stop the world during a
// raw call.
const maxSyscallBytes = 256 << 10

// maxConsecutiveRawReads limits how many consecutive reads use raw system calls. The next read goes through the Go
// runtime and wakes its monitor thread (sysmon), without which a goroutine that never blocks would never be preempted.
const maxConsecutiveRawReads = 16

type rawSyscallConn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out syscallState
}

// syscallState holds the state of the raw system calls for one direction of a connection, reading or writing.
type syscallState struct {
	mu       sync.Mutex
	trap     uintptr
	try      func(fd uintptr) (done bool) // d.trySyscall, bound once because a method value allocates
	p        []byte
	blocking bool
	n        int
	errno    syscall.Errno
	streak   int // reads since the last one that had to wait
}

func wrapTCPConn(tcp *net.TCPConn) net.Conn {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return tcp
	}
	c := &rawSyscallConn{TCPConn: tcp, raw: raw, in: syscallState{trap: unix.SYS_RECVFROM}, out: syscallState{trap: unix.SYS_SENDTO}}
	c.in.try, c.out.try = c.in.trySyscall, c.out.trySyscall
	return c
}

func (d *syscallState) trySyscall(fd uintptr) (done bool) {
	for {
		n, _, errno := syscall.RawSyscall6(d.trap, fd, uintptr(unsafe.Pointer(&d.p[0])), uintptr(min(len(d.p), maxSyscallBytes)), 0, 0, 0)
		if d.errno = errno; errno == 0 {
			d.n = int(n)
		}
		if errno == syscall.EAGAIN {
			d.streak = 0
			return !d.blocking
		}
		if errno != syscall.EINTR {
			return true
		}
	}
}

// transfer reads or writes some bytes of p, which must not be empty. The caller holds d.mu.
func (c *rawSyscallConn) transfer(d *syscallState, p []byte, blocking bool) (n int, err error) {
	d.p, d.blocking, d.n, d.errno = p, blocking, 0, 0
	op := "read"
	if d == &c.in {
		err = c.raw.Read(d.try)
	} else {
		op, err = "write", c.raw.Write(d.try)
	}
	switch d.p = nil; {
	case err != nil:
		err = errors.Unwrap(err) // the wrapper names the raw operation
	case d.errno != 0:
		err = os.NewSyscallError(op, d.errno)
	default:
		return d.n, nil
	}
	return 0, &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *rawSyscallConn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return c.TCPConn.Read(p)
	}
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	if c.in.streak++; c.in.streak > maxConsecutiveRawReads {
		c.in.streak = 0
		return c.TCPConn.Read(p)
	}
	n, err := c.transfer(&c.in, p, true)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *rawSyscallConn) Write(p []byte) (n int, err error) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	for n < len(p) && err == nil {
		var more int
		more, err = c.transfer(&c.out, p[n:], true)
		n += more
	}
	return n, err
}

func (c *rawSyscallConn) TryWrite(p []byte) (n int) {
	if len(p) == 0 || !c.out.mu.TryLock() {
		return 0
	}
	defer c.out.mu.Unlock()
	n, _ = c.transfer(&c.out, p, false)
	return n
}
