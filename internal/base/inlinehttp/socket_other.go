//go:build !unix

package inlinehttp

import (
	"errors"
	"syscall"
)

const canPoll = false

func readAvailable(syscall.RawConn, []byte) (int, error) { return 0, errors.ErrUnsupported }
