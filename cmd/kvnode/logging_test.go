//go:build linux

package main

import (
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// unreadPipe returns the write end of a pipe that is never read: it is closed if gone is true, and full otherwise.
func unreadPipe(t *testing.T, gone bool) (writer *os.File) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { reader.Close(); writer.Close() })
	if gone {
		reader.Close()
		return writer
	}
	capacity, _, errno := syscall.Syscall(syscall.SYS_FCNTL, writer.Fd(), syscall.F_GETPIPE_SZ, 0)
	if errno != 0 {
		t.Fatal(errno)
	}
	if _, err := writer.Write(make([]byte, capacity)); err != nil {
		t.Fatal(err)
	}
	return writer
}

// TestUnreadLog checks that nodes keep serving, and shut down on SIGTERM, when their output is not read and their
// terminal closes.
func TestUnreadLog(t *testing.T) {
	t.Parallel()
	for name, gone := range map[string]bool{"gone": true, "paused": false} {
		for _, local := range []bool{false, true} {
			address := ports.For(t, 1)[0]
			args, variables := []string{"--log-level=debug"}, []string{"SOCKET_ADDRESS=" + address, "IN_MEMORY=true"}
			if local {
				name += ", local"
				args, variables = append(args, "--local=1", "--in-memory", "--port="+ports.Of(address)), nil
			}
			t.Run(name, func(t *testing.T) {
				pipe := unreadPipe(t, gone)
				p := startBy(t, func(c *exec.Cmd) error {
					c.Args = append(c.Args, args...)
					c.Stdout, c.Stderr = pipe, pipe
					return c.Start()
				}, variables...)
				client := newClient(t)
				client.PollUntil(t, "http://"+address, "/readyz", isOK)
				sendSignal(t, p, syscall.SIGHUP)
				if got := client.MustSend(t, "http://"+address, "PUT", keysPath+"k", `{"value":1}`); got.Status != 201 {
					t.Error(got)
				}
				terminate(t, p)
			})
		}
	}
}

// TestUnreadError starts a node whose port is in use. It must exit even though its error message is not read.
func TestUnreadError(t *testing.T) {
	t.Parallel()
	for _, gone := range []bool{true, false} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		address := listener.Addr().String()
		pipe := unreadPipe(t, gone)
		p := startBy(t, func(c *exec.Cmd) error {
			c.Stderr = pipe
			return c.Start()
		}, "SOCKET_ADDRESS="+address, "IN_MEMORY=true")
		wantExit(t, p, exitFailed)
	}
}
