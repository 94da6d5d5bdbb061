package recording

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/s2"
)

// TestCompressor checks that s2.Reader can read all data after each write.
func TestCompressor(t *testing.T) {
	random := make([]byte, maxChunkInput+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // never fails
	var stream bytes.Buffer
	var want []byte
	c := newCompressor(&stream)
	for _, data := range [][]byte{nil, []byte("x"), random, bytes.Repeat([]byte("input"), 1<<20), []byte("end")} {
		if err := c.write(data); err != nil {
			t.Fatal(err)
		}
		want = append(want, data...)
		if got, err := io.ReadAll(s2.NewReader(bytes.NewReader(stream.Bytes()))); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("read %d of %d bytes: %v", len(got), len(want), err)
		}
	}
	if stream.Len() > 2*len(random) {
		t.Errorf("%d bytes were compressed to %d", len(want), stream.Len())
	}
}

// secondWriteFails is a writer that counts its calls, and fails only the second.
type secondWriteFails int

func (calls *secondWriteFails) Write(data []byte) (int, error) {
	if *calls++; *calls == 2 {
		return 0, io.ErrShortWrite
	}
	return len(data), nil
}

// TestCompressorStopsAtAnError checks that no chunk follows a torn one.
func TestCompressorStopsAtAnError(t *testing.T) {
	var calls secondWriteFails
	c := newCompressor(&calls)
	for range 2 {
		if err := c.write([]byte("x")); !errors.Is(err, io.ErrShortWrite) || calls != 2 {
			t.Errorf("%v after %d writes", err, calls)
		}
	}
}
