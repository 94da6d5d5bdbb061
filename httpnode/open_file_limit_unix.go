//go:build unix

package httpnode

import "syscall"

// maxOpenFiles returns the file descriptor limit of the process, or 0 if it is unknown.
func maxOpenFiles() uint64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return uint64(limit.Cur)
}
