//go:build !linux

package ports

import (
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
)

// reserved has the ports that this process has reserved as its keys.
var reserved sync.Map

type reservation int

func (r reservation) Close() error {
	reserved.Delete(r)
	return nil
}

// bind checks that the port is free, and reserves it within this process.
func bind(port int) (io.Closer, error) {
	r := reservation(port)
	if _, taken := reserved.LoadOrStore(r, true); taken {
		return nil, syscall.EADDRINUSE
	}
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		reserved.Delete(r)
		return nil, err
	}
	return r, listener.Close()
}
