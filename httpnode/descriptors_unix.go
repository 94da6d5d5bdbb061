//go:build unix

package httpnode

import "syscall"

// maxOpenFiles is how many files and connections this process may have open, 0 if that is not known.
func maxOpenFiles() uint64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return uint64(limit.Cur)
}
