//go:build unix

package inlinehttp

import (
	"errors"
	"io"
	"syscall"
)

const canPoll = true

// readAvailable reads the data that has already arrived.
func readAvailable(raw syscall.RawConn, p []byte) (n int, err error) {
	if closed := raw.Control(func(fd uintptr) { n, err = syscall.Read(int(fd), p) }); closed != nil {
		return 0, closed
	}
	switch {
	case errors.Is(err, syscall.EAGAIN):
		return 0, errNoData
	case err != nil:
		return 0, err
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}
