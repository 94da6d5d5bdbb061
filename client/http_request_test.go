package client

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
)

// TestReadBody checks that ContentLength is only a hint, since an application's transport may replace the body.
func TestReadBody(t *testing.T) {
	const want = "value"
	for _, length := range []int64{-1, 0, 2, 5, 9, 1 << 60} {
		for _, pace := range []func(io.Reader) io.Reader{iotest.DataErrReader, iotest.OneByteReader} {
			read := func(body io.Reader) ([]byte, error) {
				return readBody(&http.Response{ContentLength: length, Body: io.NopCloser(pace(body))})
			}
			if got, err := read(strings.NewReader(want)); string(got) != want || err != nil {
				t.Errorf("with length %d, readBody returns %q, %v; want %q", length, got, err, want)
			}
			truncated := io.MultiReader(strings.NewReader(want), iotest.ErrReader(io.ErrUnexpectedEOF))
			if _, err := read(truncated); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("with length %d, readBody returns the error %v for a truncated body", length, err)
			}
		}
	}
}
