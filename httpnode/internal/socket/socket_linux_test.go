//go:build !race

package socket

import (
	"io"
	"testing"
)

// TestTryWrite fills a connection that is not being read, and checks that all accepted bytes arrive.
func TestTryWrite(t *testing.T) {
	near, far := pair(t)
	c, p, taken := WithRawSyscalls(near).(NonBlockingWriter), make([]byte, 100_000), int64(0)
	for n := len(p); n > 0; taken += int64(n) {
		n = c.TryWrite(p)
	}
	near.Close()
	if n, err := io.Copy(io.Discard, far); n != taken || n == 0 || err != nil {
		t.Errorf("%d bytes were taken, and %d arrive: %v", taken, n, err)
	}
	if n := c.TryWrite(p); n != 0 {
		t.Errorf("a closed connection takes %d bytes", n)
	}
}
