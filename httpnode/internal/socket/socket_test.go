package socket

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// pair returns both ends of a TCP connection.
func pair(t *testing.T) (near net.Conn, far *net.TCPConn) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if near, err = net.Dial("tcp", listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); accepted.Close() })
	return near, accepted.(*net.TCPConn)
}

// TestEcho sends more data than the kernel's buffers hold, in both directions at once.
func TestEcho(t *testing.T) {
	near, far := pair(t)
	c := WithRawSyscalls(near)
	sent := make([]byte, 24<<20)
	rand.Read(sent)
	go func() {
		echo := WithRawSyscalls(far)
		_, _ = io.Copy(struct{ io.Writer }{echo}, struct{ io.Reader }{echo}) // an error shows up in the echoed data
		echo.Close()
	}()
	go func() {
		_, _ = c.Write(sent)
		_ = c.(interface{ CloseWrite() error }).CloseWrite() // if this fails, the test hangs
	}()
	if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes come back: %v", len(got), len(sent), err)
	}
}

// TestSameErrors checks that errors look the same to callers as those of a net.TCPConn.
func TestSameErrors(t *testing.T) {
	for name, trouble := range map[string]func(near net.Conn, far *net.TCPConn) error{
		"end":      func(_ net.Conn, far *net.TCPConn) error { return far.Close() },
		"reset":    func(_ net.Conn, far *net.TCPConn) error { return errors.Join(far.SetLinger(0), far.Close()) },
		"closed":   func(near net.Conn, _ *net.TCPConn) error { return near.Close() },
		"deadline": func(near net.Conn, _ *net.TCPConn) error { return near.SetDeadline(time.Now().Add(time.Millisecond)) },
	} {
		var results [2]string
		for i, wrap := range []func(net.Conn) net.Conn{WithRawSyscalls, func(c net.Conn) net.Conn { return c }} {
			near, far := pair(t)
			c := wrap(near)
			if err := trouble(c, far); err != nil {
				t.Fatal(err)
			}
			_, read := c.Read(make([]byte, 1))
			_, written := c.Write(make([]byte, 1))
			for _, err := range []error{read, written} {
				results[i] += fmt.Sprintf("%T %v %v; ", err, errors.Is(err, net.ErrClosed), errors.Is(err, os.ErrDeadlineExceeded))
				if op := (*net.OpError)(nil); errors.As(err, &op) {
					results[i] += fmt.Sprintln(op.Op, op.Net, op.Err, op.Timeout())
				}
			}
		}
		if results[0] != results[1] {
			t.Errorf("%s: %q, want %q", name, results[0], results[1])
		}
	}
}
