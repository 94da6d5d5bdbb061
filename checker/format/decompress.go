package format

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

// maxWindow is the largest zstd window that is accepted, which bounds the decoder's memory. The zstd program has the
// same default.
const maxWindow = 128 << 20

// decompress returns the content of a gzip or zstd stream, or the stream itself if it is not compressed.
func decompress(in *bufio.Reader) (*bufio.Reader, error) {
	start, err := in.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, withoutPath(err)
	}
	var u decompressor
	switch {
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		u.name = "gzip"
		u.content, err = gzip.NewReader(in)
	case string(start) == "\x28\xb5\x2f\xfd", string(start) == "\x50\x2a\x4d\x18": // pzstd begins with the second
		u.name = "zstd"
		// With a concurrency of 1 the decoder starts no goroutine, and needs no Close.
		u.content, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	default:
		return in, nil
	}
	if err != nil {
		return nil, &Error{Err: u.rewriteError(err)}
	}
	return bufio.NewReader(&u), nil
}

// decompressor wraps a gzip or zstd reader and rewrites its errors for users.
type decompressor struct {
	name    string
	content io.Reader
	err     error // sticky
}

func (u *decompressor) Read(p []byte) (n int, err error) {
	if u.err == nil {
		n, err = u.content.Read(p)
		u.err = u.rewriteError(err)
	}
	return n, u.err
}

func (u *decompressor) rewriteError(err error) error {
	switch {
	case err == nil, errors.Is(err, io.EOF):
		return err
	case errors.Is(err, io.ErrUnexpectedEOF):
		return truncationError("the " + u.name + " stream")
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return fmt.Errorf("the zstd stream needs a window of more than %d MiB; decompress it first", maxWindow>>20)
	}
	return fmt.Errorf("the %s stream is damaged: %w", u.name, withoutPath(err))
}
