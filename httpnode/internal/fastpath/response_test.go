package fastpath

import (
	"bytes"
	"strconv"
	"testing"
	"time"
)

// TestLargeBodyIsNotGathered checks that a large body reaches the connection before the handler returns.
func TestLargeBodyIsNotGathered(t *testing.T) {
	conn, body := new(script), bytes.Repeat([]byte("x"), 2*maxBuffered)
	var w responseWriter
	w.init(conn, time.Minute)
	w.Header().Set("Content-Type", "text/plain")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	for _, part := range [][]byte{body[:1], body[1 : len(body)-1], body[len(body)-1:]} {
		if n, err := w.Write(part); n != len(part) || err != nil {
			t.Fatalf("Write of %d bytes returned %d, %v", len(part), n, err)
		}
	}
	if _, sent, _ := bytes.Cut(conn.responses.Bytes(), []byte("\r\n\r\n")); !bytes.Equal(sent, body) {
		t.Errorf("%d bytes of the body were sent, want %d", len(sent), len(body))
	}
	if sent := conn.responses.Len(); !w.finish(time.Now()) || conn.responses.Len() != sent {
		t.Errorf("finish closed the connection, or sent %d more bytes", conn.responses.Len()-sent)
	}
}
