// Package socket reads and writes TCP connections without telling Go's scheduler.
//
// Go's sockets never block, yet each of their system calls counts as one that might. The first call
// after a pause wakes the runtime's monitor, which then polls every 20 µs, and hands the processor of
// a slow call to another thread. A node that answers bursts of its peers spends a third of its time so.
//
// socket_linux.go has the system calls. Elsewhere, and under the race detector, which learns the order
// of events from Go's own calls, connections stay as they are (socket_other.go).
package socket

import "net"

// Offerer is a connection that can be written to without waiting.
type Offerer interface {
	// Offer writes as much of p as the system takes at once. An error counts as no room, and is left to
	// the next Write.
	Offer(p []byte) (n int)
}

// Quick returns a connection that behaves as conn does. It is an Offerer if conn is one of TCP, on Linux.
func Quick(conn net.Conn) net.Conn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		return quick(tcp)
	}
	return conn
}
