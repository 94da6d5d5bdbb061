package ports

import (
	"io"
	"os"
	"syscall"
)

// bind binds a socket to the port at all IPv4 addresses. It sets SO_REUSEADDR only afterwards, so that it fails if any
// other socket has the port, but lets a server bind the port later.
func bind(port int) (io.Closer, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	socket := os.NewFile(uintptr(fd), "reserved port")
	if err = syscall.Bind(fd, &syscall.SockaddrInet4{Port: port}); err == nil {
		err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	}
	if err != nil {
		socket.Close()
		return nil, os.NewSyscallError("bind", err)
	}
	return socket, nil
}
