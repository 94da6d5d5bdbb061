// Package socket reads and writes TCP connections with raw system calls, which bypass Go's scheduler.
//
// Go's sockets never block, but the runtime treats each of their system calls as if it might. The first call after an
// idle period wakes the runtime's monitor thread (sysmon), which then polls every 20 µs and hands the processor of a
// slow call to another thread. A node that serves bursts from its peers spends a third of its time on this.
//
// socket_linux.go has the system calls. On other systems, connections are left unchanged (socket_other.go). The same
// holds under the race detector, which needs Go's own system calls to see the order of events.
package socket

import "net"

// NonBlockingWriter is a connection that supports non-blocking writes.
type NonBlockingWriter interface {
	// TryWrite writes as much of p as the kernel accepts immediately. On an error it returns 0 and leaves the error for
	// the next Write.
	TryWrite(p []byte) (n int)
}

// WithRawSyscalls returns a connection that behaves like conn but uses raw system calls where possible. For a TCP
// connection on Linux, the result is a NonBlockingWriter.
func WithRawSyscalls(conn net.Conn) net.Conn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		return wrapTCPConn(tcp)
	}
	return conn
}
