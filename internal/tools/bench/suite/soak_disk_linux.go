package suite

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// startWithSyncDelay starts a process in which each fsync and fdatasync first waits for the current value of delay, in
// nanoseconds. A seccomp filter reports these calls to this process, which takes neither privileges nor a change to the
// program. See seccomp_unotify(2).
func startWithSyncDelay(c *exec.Cmd, delay *atomic.Int64) error {
	started := make(chan error)
	go func() {
		// The child inherits the filter from this thread. The thread is never unlocked, so it ends with the goroutine.
		runtime.LockOSThread()
		listener, err := installSyncFilter()
		if err != nil {
			started <- fmt.Errorf("slow disks need seccomp notifications of Linux 5.8 or later: %w", err)
			return
		}
		go delaySyncs(listener, delay)
		c.SysProcAttr = nil // a parent-death signal would arrive when this thread ends
		started <- c.Start()
	}()
	return <-started
}

// installSyncFilter makes the syncs of the current thread wait for a response on the file that it returns.
func installSyncFilter() (*os.File, error) {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, err
	}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, errno
	}
	return os.NewFile(fd, "seccomp"), nil
}

// delaySyncs lets each sync that listener reports continue after delay, until the process has exited.
func delaySyncs(listener *os.File, delay *atomic.Int64) {
	defer listener.Close()
	raw, err := listener.SyscallConn()
	if err != nil {
		return
	}
	ioctl := func(request uintptr, argument unsafe.Pointer) (ok bool) {
		_ = raw.Control(func(fd uintptr) { // fails once the process has exited
			_, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(argument))
			ok = errno == 0
		})
		return ok
	}
	for events := []unix.PollFd{{Fd: int32(listener.Fd()), Events: unix.POLLIN}}; ; {
		if _, err := unix.Poll(events, -1); errors.Is(err, unix.EINTR) {
			continue
		} else if err != nil || events[0].Revents&unix.POLLHUP != 0 {
			return
		}
		var notification struct { // struct seccomp_notif
			id uint64
			_  [72]byte
		}
		// Either request fails if a signal interrupts the sync, which is then restarted and reported again.
		if !ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&notification)) {
			continue
		}
		response := struct { // struct seccomp_notif_resp
			id    uint64
			_     [12]byte
			flags uint32
		}{id: notification.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		resume := func() { ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response)) }
		if d := time.Duration(delay.Load()); d > 0 {
			time.AfterFunc(d, resume)
		} else {
			resume()
		}
	}
}
