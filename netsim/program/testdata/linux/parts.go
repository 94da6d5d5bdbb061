package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Open file description locks, which belong to an open file rather than to a process.
const ofdGet, ofdSet, ofdWait = unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW

// parts tests byte-range locks, which databases use.
func parts() {
	put("f", "0123456789")
	one, two, r, w := open("f", os.O_RDWR), open("f", os.O_RDWR), open("f", os.O_RDONLY), open("f", os.O_WRONLY)
	lock := func(f *os.File, command int, kind int16, from, length int64) error {
		return unix.FcntlFlock(f.Fd(), command, &unix.Flock_t{Type: kind, Start: from, Len: length})
	}
	share := func(f *os.File, from, length int64) error { return lock(f, ofdSet, syscall.F_RDLCK, from, length) }
	alone := func(f *os.File, from, length int64) error { return lock(f, ofdSet, syscall.F_WRLCK, from, length) }
	unlock := func(f *os.File, from, length int64) error { return lock(f, ofdSet, syscall.F_UNLCK, from, length) }
	// against returns the lock that conflicts with a lock of two on the given range.
	against := func(command int, from, length int64) string {
		l := syscall.Flock_t{Type: syscall.F_WRLCK, Start: from, Len: length}
		if err := syscall.FcntlFlock(two.Fd(), command, &l); err != nil {
			return err.Error()
		}
		if l.Type == syscall.F_UNLCK {
			return fmt.Sprint("nothing from ", l.Start, " for ", l.Len)
		}
		return fmt.Sprint(map[int16]string{syscall.F_RDLCK: "shared", syscall.F_WRLCK: "alone"}[l.Type], " from ", l.Start, " for ", l.Len,
			" by ", map[int32]string{int32(os.Getpid()): "this process", -1: "whoever"}[l.Pid], " whence ", l.Whence)
	}

	say("two parts", alone(one, 0, 4), alone(two, 4, 4))
	say("what another one has", alone(two, 3, 1), share(two, 0, 1), alone(two, 0, 0))
	say("what is in the way", against(ofdGet, 0, 0), against(ofdGet, 8, 0))
	say("shared by three", share(one, 20, 10), share(two, 20, 10), share(r, 25, 1))
	say("upgrade beside others", alone(one, 20, 1))
	say("a middle is unlocked", unlock(one, 1, 2), against(ofdGet, 0, 1), against(ofdGet, 1, 2), against(ofdGet, 1, 3))
	say("and locked again", alone(one, 1, 2), against(ofdGet, 2, 1))
	say("a middle is shared", share(one, 1, 2), against(ofdGet, 1, 1), against(ofdGet, 3, 1), share(two, 1, 2), share(two, 1, 3))
	say("all is unlocked", unlock(two, 0, 0), against(ofdGet, 20, 1), unlock(one, 0, 0), unlock(r, 0, 0), against(ofdGet, 0, 0))
	say("up to the end of all", alone(one, 100, 0), against(ofdGet, 0, 0), alone(two, math.MaxInt64, 1), alone(two, 0, 100))
	say("a lock ends with its file", one.Close(), against(ofdGet, 0, 0))

	one = open("f", os.O_RDWR)
	set := func(f *os.File, kind int16, from, length int64) error {
		return lock(f, syscall.F_SETLK, kind, from, length)
	}
	say("a process is never in its own way", unlock(two, 0, 0), set(one, syscall.F_WRLCK, 0, 10), set(two, syscall.F_WRLCK, 5, 10), against(syscall.F_GETLK, 0, 0))
	say("but in that of others", against(ofdGet, 0, 0), alone(one, 0, 1))
	say("and they in its", alone(one, 50, 1), set(one, syscall.F_WRLCK, 50, 1), against(syscall.F_GETLK, 0, 0))
	say("it loses all with any of its files", open("f", os.O_RDONLY).Close(), against(ofdGet, 0, 20))

	say("a shared one of what is write only", share(w, 0, 1), set(w, syscall.F_RDLCK, 0, 1))
	say("one alone of what is read only", alone(r, 0, 1), set(r, syscall.F_WRLCK, 0, 1))
	check(second(one.Seek(4, io.SeekStart)))
	for _, l := range []syscall.Flock_t{
		{Whence: io.SeekCurrent, Start: -2, Len: 1}, {Whence: io.SeekEnd, Start: -2, Len: 1}, {Whence: io.SeekStart, Start: 10, Len: -5},
		{Whence: io.SeekCurrent, Start: -5}, {Whence: io.SeekStart, Start: 1, Len: -2}, {Whence: 3}, {Start: -1},
		{Start: math.MaxInt64, Len: 2}, {Start: math.MaxInt64, Whence: io.SeekEnd}, {Pid: 1}, {Type: 7}, {Type: -1},
	} {
		if l.Type == 0 {
			l.Type = syscall.F_WRLCK
		}
		name := fmt.Sprint("from ", l.Start, " for ", l.Len, " whence ", l.Whence, " pid ", l.Pid, " type ", l.Type)
		say(name, syscall.FcntlFlock(one.Fd(), ofdSet, &l), against(ofdGet, 0, 50), unlock(one, 0, 50))
	}
	say("to ask about no lock", lock(one, syscall.F_GETLK, syscall.F_UNLCK, 0, 1))
	say("no command", lock(one, 1000, syscall.F_WRLCK, 0, 1))
	say("what only another file system knows", second(unix.IoctlGetInt(int(one.Fd()), 0x8004f50c)))
	say("no file", syscall.FcntlFlock(999, syscall.F_SETLK, &syscall.Flock_t{}))

	waited := make(chan error)
	check(alone(one, 0, 1))
	go func() { waited <- lock(two, ofdWait, syscall.F_WRLCK, 0, 0) }()
	time.Sleep(50 * time.Millisecond) // there is no way to detect that the other goroutine is blocked
	select {
	case <-waited:
		say("waiting", "not at all")
	default:
		check(unlock(one, 0, 0))
		say("waiting", <-waited)
	}
	check(second(two.WriteString("x")))
	go func() { waited <- errors.Join(two.Sync(), unlock(two, 0, 0)) }()
	say("waiting for a holder that syncs", lock(one, ofdWait, syscall.F_WRLCK, 0, 0), <-waited)
}
