package inlinehttp

import (
	"context"
	"net"
	"os"
	"syscall"
)

// errNoData is a timeout, because a TLS connection survives no other error of a read.
var errNoData = os.ErrDeadlineExceeded

// socket is a TCP connection that can be read without blocking. A deadline in the past cannot do that, because it fails
// a read even if there is data.
type socket struct {
	net.Conn
	raw     syscall.RawConn
	polling bool // Read returns errNoData instead of blocking
}

func dialSocket(ctx context.Context, address string) (*socket, error) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	raw, err := c.(syscall.Conn).SyscallConn()
	if err != nil {
		c.Close()
		return nil, err
	}
	return &socket{Conn: c, raw: raw}, nil
}

func (s *socket) Read(p []byte) (int, error) {
	if s.polling {
		return readAvailable(s.raw, p)
	}
	return s.Conn.Read(p)
}
