package nodeproc

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// killWithParent makes the kernel kill the process when the thread that starts it ends. Go ends a thread only with its
// process, or with a goroutine that is locked to it.
func killWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// checkDelivered returns an error if the signal is SIGSTOP, and a thread of the process has not stopped yet.
func checkDelivered(pid int, signal os.Signal) error {
	if signal != syscall.SIGSTOP {
		return nil
	}
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
	for _, path := range threads {
		if status, err := os.ReadFile(path); err == nil && !bytes.Contains(status, []byte("State:\tT")) {
			return fmt.Errorf("process %d has not stopped", pid)
		}
	}
	return nil
}
