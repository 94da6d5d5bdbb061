package main

import (
	"bytes"
	"io"
	"net"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"
)

func pipes() {
	r, w, err := os.Pipe()
	check(err)
	info, err := r.Stat()
	check(err)
	say("mode", info.Mode())
	say("wrong ends", second(r.WriteString("x")), second(w.Read(make([]byte, 1))))
	check(r.SetReadDeadline(time.Now().Add(patience)))
	say("empty", second(r.Read(make([]byte, 1))))
	check(r.SetReadDeadline(time.Time{}))
	sent := bytes.Repeat([]byte("0123456789"), 200_000)
	go func(w *os.File) {
		check(second(w.Write(sent)))
		check(w.Close())
	}(w)
	received, err := io.ReadAll(r)
	say("more than the capacity", bytes.Equal(received, sent), err, r.Close())

	r, w, err = os.Pipe()
	check(err)
	check(w.SetWriteDeadline(time.Now().Add(patience)))
	say("full", second(w.Write(sent)))
	check(w.SetWriteDeadline(time.Time{}))
	go r.Close()
	say("no reader", second(w.Write(sent)))
}

func signals() {
	raise := func(sig syscall.Signal) error { return syscall.Kill(os.Getpid(), sig) }
	say("harmless by default", raise(syscall.SIGUSR2), raise(syscall.SIGWINCH))
	say("invalid", raise(99))
	first, other := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(first, syscall.SIGTERM, syscall.SIGUSR1)
	signal.Notify(other, syscall.SIGTERM)
	say("two channels", raise(syscall.SIGTERM), <-first, <-other)
	say("one channel", raise(syscall.SIGUSR1), <-first, len(other))
	signal.Stop(other)
	say("stopped", raise(syscall.SIGTERM), <-first, len(other))
	signal.Ignore(syscall.SIGTERM)
	say("ignored", raise(syscall.SIGTERM), signal.Ignored(syscall.SIGTERM), len(first))
	signal.Notify(first, syscall.SIGTERM)
	say("handled again", raise(syscall.SIGTERM), <-first, signal.Ignored(syscall.SIGTERM))
}

// goroutines counts the goroutines that a leak detector would report after the use of signals and UDP.
func goroutines() {
	before := runtime.NumGoroutine()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(err)
	check(c.Close())
	say("after UDP", runtime.NumGoroutine()-before)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
	settled()
	stacks := make([]byte, 1<<16)
	stacks = stacks[:runtime.Stack(stacks, true)]
	say("waiting for I/O", strings.Count(string(stacks), "[IO wait"))
}

// socketFiles tests the files that name Unix sockets.
func socketFiles() {
	listen := func(name string) error { return second(net.Listen("unix", name)) }
	dial := func(name string) error { return second(net.Dial("unix", name)) }
	syscall.Umask(0o022)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: "s"})
	check(err)
	l.SetUnlinkOnClose(false)
	info, err := os.Stat("s")
	check(err)
	say("file", info.Mode(), os.Chmod("s", 0o600), get("s"))
	say("another spelling", dial("./s"), listen("./s"))
	say("renamed", os.Rename("s", "t"), dial("s"), dial("t"))
	say("old name", listen("s"))
	say("removed while listening", os.Remove("s"), dial("s"), listen("s"))
	say("stale", l.Close(), dial("t"), listen("t"))
	put("f", "")
	say("regular file", dial("f"), listen("f"))
	say("no directory", dial("no/s"), listen("no/s"))
}

// timeZone sets TZ before the first use of the local time zone.
func timeZone(name string) func() {
	return func() {
		check(os.Setenv("TZ", name))
		say("local", time.Local, time.Unix(1_700_000_000, 0), time.Unix(1_690_000_000, 0))
	}
}
