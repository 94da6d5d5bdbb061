//go:build !linux

package suite

import (
	"errors"
	"os/exec"
	"sync/atomic"
)

func startWithSyncDelay(*exec.Cmd, *atomic.Int64) error {
	return errors.New("the soak test runs only on Linux, where it can slow down the disk of a node")
}
