package recording

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/sequitur-kv/sequitur/core"
)

// maxQueued bounds the blocks that wait for the disk: some seconds of a busy node.
const maxQueued = 256

// How long a node waits for a disk that does nothing.
const (
	startTimeout = 5 * time.Second // when it starts
	closeTimeout = time.Second     // when it ends
)

// File is a recording on disk. A disk that is slower than the machine ends the recording, not the machine.
type File struct {
	*Writer
	path     string
	maxBytes int64       // bytes
	blocks   chan []byte // to the disk
	free     chan []byte // back from it
	done     chan struct{}
	err      atomic.Pointer[error] // why nothing is written any more
}

// Create begins a recording in a directory, which has room for most bytes of this node: half of them are for this
// recording, and of the earlier ones the newest are kept. If the disk does not answer, the recording has ended when it begins.
func Create(dir string, maxBytes int64, header Header, records []core.Record) (*File, error) {
	node := strings.NewReplacer(":", "-", "[", "", "]", "").Replace(header.Machine.Address) + "_"
	node = strings.TrimLeft(node, "-") // a name that begins with it looks like a flag
	path := filepath.Join(dir, node+header.Time.UTC().Format("2006-01-02T15-04-05.000Z")+Extension)
	f := &File{path: path, maxBytes: maxBytes / 2, blocks: make(chan []byte, maxQueued), free: make(chan []byte, maxQueued), done: make(chan struct{})}
	return f, f.begin(header, records, func() (*os.File, error) { return makeFile(path, node, maxBytes/2) })
}

// begin writes what a recording begins with. All that may hang is done by a goroutine.
func (f *File) begin(header Header, records []core.Record, create func() (*os.File, error)) (err error) {
	made := make(chan error, 1)
	go func() {
		defer close(f.done)
		file, err := create()
		made <- err
		switch {
		case err != nil:
		case f.Err() != nil: // nobody waits for it any more
			_ = errors.Join(file.Close(), os.Remove(f.path))
		default:
			f.write(file)
		}
		for range f.blocks { // nobody may wait for this one
		}
	}()
	select {
	case err := <-made:
		if err != nil {
			close(f.blocks)
			return fmt.Errorf("recording: %w", err)
		}
	case <-time.After(startTimeout):
		f.fail(errSlow)
	}
	f.Writer, err = NewWriter(header, records, f.sendBlocking)
	if err == nil {
		f.emit = f.sendNonBlocking
	}
	return err
}

// makeFile makes the file of a recording, and room for it.
func makeFile(path, node string, maxBytes int64) (*os.File, error) {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := pruneOld(dir, node, maxBytes); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// pruneOld removes the oldest recordings of a node until the others take at most so many bytes.
func pruneOld(dir, node string, maxBytes int64) error {
	entries, err := os.ReadDir(dir) // by name, and so by time
	if err != nil {
		return err
	}
	kept := false
	for i := len(entries) - 1; i >= 0; i-- {
		name := entries[i].Name()
		if !strings.HasPrefix(name, node) || !strings.HasSuffix(name, Extension) {
			continue
		}
		info, err := entries[i].Info()
		if err != nil {
			return err
		}
		maxBytes -= info.Size()
		if maxBytes < 0 && (kept || maxBytes < -2*blockSize) { // the newest one may be full, and so have a block too much
			if err := os.Remove(filepath.Join(dir, name)); err != nil {
				return err
			}
			continue
		}
		kept = true
	}
	return nil
}

// Path is where the file is.
func (f *File) Path() string { return f.path }

// Err is why no more is written, nil while it is.
func (f *File) Err() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Errors of a recording that ends before its node.
var (
	ErrFull = errors.New("the recording is as large as it may get")
	ErrGone = errors.New("the file of the recording was deleted or moved")
	errSlow = errors.New("the disk of the recording is too slow")
)

func (f *File) fail(err error) { f.err.CompareAndSwap(nil, &err) }

func (f *File) newBlock() []byte {
	select {
	case block := <-f.free:
		return block
	default:
		return make([]byte, 0, blockSize+blockSize/4)
	}
}

// sendBlocking passes a block on. A node that starts waits for a disk that does something.
func (f *File) sendBlocking(block []byte) []byte {
	if f.Err() != nil {
		return block
	}
	select {
	case f.blocks <- block:
		return f.newBlock()
	case <-time.After(startTimeout):
		f.fail(errSlow)
		return block
	}
}

// sendNonBlocking passes a block on, and never waits.
func (f *File) sendNonBlocking(block []byte) []byte {
	if f.Err() != nil {
		return block
	}
	select {
	case f.blocks <- block:
		return f.newBlock()
	default:
		f.fail(errSlow)
		return block
	}
}

// write brings blocks to the disk until there are no more, or until they cannot be written.
func (f *File) write(file *os.File) {
	counted := &counter{w: file}
	_, err := io.WriteString(counted, magic)
	compressed := s2.NewWriter(counted, s2.WriterConcurrency(1), s2.WriterFlushOnWrite())
	why := "the node was stopped"
	if err == nil {
		err = f.copy(compressed, func() error {
			if counted.n > f.maxBytes {
				return ErrFull
			}
			return f.checkExists(file)
		})
	}
	if err != nil {
		f.fail(err)
		why = err.Error()
	}
	(&Writer{emit: func(block []byte) []byte {
		_, err = compressed.Write(block)
		return block
	}}).End(why)
	if err := errors.Join(err, compressed.Close(), file.Close()); err != nil {
		f.fail(err)
	}
}

// checkExists tells whether the file is still where people look for it.
func (f *File) checkExists(file *os.File) error {
	own, err := file.Stat()
	if err != nil {
		return err
	}
	if there, err := os.Stat(f.path); errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(own, there) {
		return ErrGone
	}
	return nil
}

func (f *File) copy(w *s2.Writer, check func() error) error {
	for block := range f.blocks {
		if err := f.Err(); err != nil {
			return err
		}
		if _, err := w.Write(block); err != nil {
			return err
		}
		if err := check(); err != nil {
			return err
		}
		select {
		case f.free <- block[:0]:
		default:
		}
	}
	return nil
}

// Close writes what is left, if the disk takes that soon. The error is that of Err, or of the disk. A recording that has ended can be
// closed while the machine goes on: nothing of it is read.
func (f *File) Close() error {
	if f.Err() == nil {
		f.writeDigest()
		f.Flush()
	}
	close(f.blocks)
	select {
	case <-f.done:
	case <-time.After(closeTimeout):
		f.fail(errSlow)
	}
	return f.Err()
}

// counter counts the bytes that it passes on.
type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}
