//go:build linux

package main

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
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
	if err := writer.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = writer.Write(make([]byte, 4096))
	}
	return writer
}

// TestUnreadLog checks that nodes keep serving, and shut down on SIGTERM, when their output is not read and their
// terminal closes.
func TestUnreadLog(t *testing.T) {
	t.Parallel()
	for name, gone := range map[string]bool{"gone": true, "paused": false} {
		for _, local := range []bool{false, true} {
			address := loopbackAddresses(t, 1)[0]
			args, variables := []string{"--log-level=debug"}, []string{"SOCKET_ADDRESS=" + address}
			if local {
				addresses, err := freeAddresses(1)
				if err != nil {
					t.Fatal(err)
				}
				address, name = addresses[0], name+", local"
				args, variables = append(args, "--local=1", "--port="+address[strings.Index(address, ":")+1:]), nil
			}
			t.Run(name, func(t *testing.T) {
				pipe := unreadPipe(t, gone)
				p := startBy(t, func(c *exec.Cmd) error {
					c.Args = append(c.Args, args...)
					c.Stdout, c.Stderr = pipe, pipe
					return c.Start()
				}, address, variables...)
				client := newClient(t)
				client.PollUntil(t, 10*time.Second, "http://"+address, "/readyz", func(a api.Response) bool { return a.Status == 200 })
				p.signal(t, syscall.SIGHUP)
				if got := client.MustSend(t, "http://"+address, "PUT", keysPath+"k", `{"value":1}`); got.Status != 201 {
					t.Error(got)
				}
				p.terminate(t)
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
		}, address, "SOCKET_ADDRESS="+address)
		select {
		case <-p.ended:
			if code := p.command.ProcessState.ExitCode(); code != exitFailed {
				t.Errorf("reader gone %v: exit code %d", gone, code)
			}
		case <-time.After(10 * time.Second):
			t.Errorf("reader gone %v: it does not end", gone)
		}
	}
}
