// Package errno classifies the errors of the operating system. On Windows, package syscall defines constants such as
// ENOSPC, but no system call returns them, so portable code must not compare errors with them.
package errno

import (
	"errors"
	"runtime"
	"slices"
	"syscall"
)

// A Class is a set of error numbers with the same meaning.
type Class struct{ posix, windows []syscall.Errno }

// The Windows error codes. Unlike the constants of x/sys/windows, these can be tested on any system.
const (
	errorInvalidFunction    = 1
	errorPathNotFound       = 3
	errorWriteProtect       = 19
	errorCRC                = 23
	errorSharingViolation   = 32
	errorLockViolation      = 33
	errorHandleDiskFull     = 39
	errorNotSupported       = 50
	errorNetnameDeleted     = 64
	errorDiskFull           = 112
	errorIODevice           = 1117
	errorConnectionRefused  = 1225
	errorNetworkUnreachable = 1231
	errorHostUnreachable    = 1232
	errorDiskQuotaExceeded  = 1295
	wsaeNetUnreach          = 10051
	wsaeConnAborted         = 10053
	wsaeConnReset           = 10054
	wsaeConnRefused         = 10061
	wsaeHostUnreach         = 10065
)

type numbers = []syscall.Errno

// The classes of file errors.
var (
	// NoSpace means that a disk is full, or that a quota is exhausted.
	NoSpace = Class{numbers{syscall.ENOSPC, syscall.EDQUOT}, numbers{errorDiskFull, errorHandleDiskFull, errorDiskQuotaExceeded}}
	// Locked means that another process holds the lock of a file.
	Locked = Class{numbers{syscall.EAGAIN}, numbers{errorSharingViolation, errorLockViolation}}
	// NotDirectory means that a path leads through something other than a directory.
	NotDirectory = Class{numbers{syscall.ENOTDIR}, numbers{errorPathNotFound}}
	// BadDevice means that a disk has failed to read or write.
	BadDevice = Class{numbers{syscall.EIO}, numbers{errorCRC, errorIODevice}}
	// CannotSync means that a file system is read-only, or does not support syncing the file.
	CannotSync = Class{numbers{syscall.EROFS, syscall.EINVAL, syscall.ENOTSUP}, numbers{errorWriteProtect, errorInvalidFunction, errorNotSupported}}
)

// The classes of network errors.
var (
	ConnectionRefused  = Class{numbers{syscall.ECONNREFUSED}, numbers{wsaeConnRefused, errorConnectionRefused}}
	ConnectionReset    = Class{numbers{syscall.ECONNRESET}, numbers{wsaeConnReset, wsaeConnAborted, errorNetnameDeleted}}
	HostUnreachable    = Class{numbers{syscall.EHOSTUNREACH}, numbers{wsaeHostUnreach, errorHostUnreachable}}
	NetworkUnreachable = Class{numbers{syscall.ENETUNREACH}, numbers{wsaeNetUnreach, errorNetworkUnreachable}}
)

// Is reports whether err wraps an error number of one of the classes.
func Is(err error, classes ...Class) bool { return isOn(runtime.GOOS, err, classes) }

func isOn(system string, err error, classes []Class) bool {
	wraps := func(number syscall.Errno) bool { return errors.Is(err, number) }
	return slices.ContainsFunc(classes, func(c Class) bool {
		return slices.ContainsFunc(c.posix, wraps) || system == "windows" && slices.ContainsFunc(c.windows, wraps)
	})
}
