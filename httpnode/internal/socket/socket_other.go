//go:build !linux || race

package socket

import "net"

func wrapTCPConn(tcp *net.TCPConn) net.Conn { return tcp }
