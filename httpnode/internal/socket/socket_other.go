//go:build !linux || race

package socket

import "net"

func quick(tcp *net.TCPConn) net.Conn { return tcp }
