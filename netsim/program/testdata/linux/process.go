package main

import (
	"errors"
	"io"
	"net"
	"os"
	"os/user"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// process queries the properties of the process and its host.
func process() {
	name, err := os.Hostname()
	say("hostname", name != "", err)
	say("executable", second(os.Executable()))
	say("user", second(user.Current()))
	say("home", second(os.UserHomeDir()))
	say("temporary directory", os.TempDir(), second(os.Stat(os.TempDir())))
	say("path", os.Getenv("PATH") != "")
	say("numbers", os.Getpid() > 0, os.Getppid() >= 0, os.Getuid() >= 0)
	say("am I there", syscall.Kill(os.Getpid(), 0))
	p, err := os.FindProcess(os.Getpid())
	say("by os.Process", err, p.Signal(syscall.Signal(0)))
	say("processors", runtime.NumCPU() > 0)
	addresses, err := net.LookupHost("localhost")
	say("localhost", len(addresses) > 0, err)
	input, err := io.ReadAll(os.Stdin)
	say("standard input", len(input), err)
	zone, err := time.LoadLocation("Europe/Berlin")
	check(err)
	say("time zone", time.Unix(0, 0).In(zone).Format(time.DateTime))
	var coarse unix.Timespec
	err = unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &coarse)
	say("coarse wall clock", err, time.Since(time.Unix(coarse.Unix())).Abs() < time.Minute)
	reader, writer, err := os.Pipe()
	say("pipe", err)
	if err == nil {
		check(errors.Join(writer.Close(), reader.Close()))
	}
}

// texts prints the error messages that programs compare and log.
func texts() {
	for name, e := range map[string]syscall.Errno{
		"EACCES": syscall.EACCES, "EADDRINUSE": syscall.EADDRINUSE, "EADDRNOTAVAIL": syscall.EADDRNOTAVAIL, "EAGAIN": syscall.EAGAIN,
		"EBADF": syscall.EBADF, "EBUSY": syscall.EBUSY, "ECANCELED": syscall.ECANCELED, "ECONNABORTED": syscall.ECONNABORTED,
		"ECONNREFUSED": syscall.ECONNREFUSED, "ECONNRESET": syscall.ECONNRESET, "EDEADLK": syscall.EDEADLK, "EDQUOT": syscall.EDQUOT,
		"EEXIST": syscall.EEXIST, "EFBIG": syscall.EFBIG, "EHOSTUNREACH": syscall.EHOSTUNREACH, "EINTR": syscall.EINTR, "EINVAL": syscall.EINVAL,
		"EIO": syscall.EIO, "EISDIR": syscall.EISDIR, "ELOOP": syscall.ELOOP, "EMFILE": syscall.EMFILE, "EMSGSIZE": syscall.EMSGSIZE,
		"ENAMETOOLONG": syscall.ENAMETOOLONG, "ENETUNREACH": syscall.ENETUNREACH, "ENOBUFS": syscall.ENOBUFS, "ENODEV": syscall.ENODEV,
		"ENOENT": syscall.ENOENT, "ENOMEM": syscall.ENOMEM, "ENOSPC": syscall.ENOSPC, "ENOSYS": syscall.ENOSYS, "ENOTCONN": syscall.ENOTCONN,
		"ENOTDIR": syscall.ENOTDIR, "ENOTEMPTY": syscall.ENOTEMPTY, "ENOTSUP": syscall.ENOTSUP, "ENXIO": syscall.ENXIO, "EOVERFLOW": syscall.EOVERFLOW,
		"EPERM": syscall.EPERM, "EPIPE": syscall.EPIPE, "EPROTO": syscall.EPROTO, "EROFS": syscall.EROFS, "ESPIPE": syscall.ESPIPE,
		"ESTALE": syscall.ESTALE, "ETIMEDOUT": syscall.ETIMEDOUT, "EXDEV": syscall.EXDEV,
		"EAFNOSUPPORT": syscall.EAFNOSUPPORT, "EALREADY": syscall.EALREADY, "EBADMSG": syscall.EBADMSG, "EDOM": syscall.EDOM, "EILSEQ": syscall.EILSEQ,
		"EINPROGRESS": syscall.EINPROGRESS, "EISCONN": syscall.EISCONN, "ENETDOWN": syscall.ENETDOWN, "ENFILE": syscall.ENFILE, "ENOLCK": syscall.ENOLCK,
		"ENOLINK": syscall.ENOLINK, "ENOTTY": syscall.ENOTTY, "EPROTONOSUPPORT": syscall.EPROTONOSUPPORT, "ERANGE": syscall.ERANGE,
	} {
		say(name, e, errors.Is(e, os.ErrExist), errors.Is(e, os.ErrNotExist), errors.Is(e, os.ErrPermission), errors.Is(e, errors.ErrUnsupported), e.Temporary(), e.Timeout())
	}
}
