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

// maxQueuedBlocks limits the blocks of a recording that wait to be written to disk. It corresponds to a few seconds of
// a busy node's inputs.
const maxQueuedBlocks = 256

// Timeouts for an unresponsive disk.
const (
	startTimeout = 5 * time.Second // at startup
	closeTimeout = time.Second     // at shutdown
)

// File is a recording that is being written to disk. If the disk cannot keep up, the recording ends, so that it never
// slows the node down.
type File struct {
	*Writer
	path     string
	maxBytes int64       // size limit
	blocks   chan []byte // blocks to write
	free     chan []byte // written blocks, for reuse
	done     chan struct{}
	err      atomic.Pointer[error] // why writing has stopped
}

// Create starts a recording in dir. It limits the total size of this node's recordings to maxBytes: the new one may use
// half, and the oldest existing ones are deleted until the rest fit into the other half. If the disk does not respond,
// Create returns a recording that has already ended (see Err).
func Create(dir string, maxBytes int64, header Header, records []core.Record) (*File, error) {
	node := strings.NewReplacer(":", "-", "[", "", "]", "").Replace(header.Machine.Address) + "_"
	node = strings.TrimLeft(node, "-") // a leading dash would look like a flag
	path := filepath.Join(dir, node+header.Time.UTC().Format("2006-01-02T15-04-05.000Z")+Extension)
	f := &File{path: path, maxBytes: maxBytes / 2, blocks: make(chan []byte, maxQueuedBlocks), free: make(chan []byte, maxQueuedBlocks), done: make(chan struct{})}
	return f, f.startWriting(header, records, func() (*os.File, error) { return pruneAndCreateFile(path, node, maxBytes/2) })
}

// startWriting writes the header and the initial records. All IO that may hang runs in a separate goroutine.
func (f *File) startWriting(header Header, records []core.Record, create func() (*os.File, error)) (err error) {
	made := make(chan error, 1)
	go func() {
		defer close(f.done)
		file, err := create()
		made <- err
		switch {
		case err != nil:
		case f.Err() != nil: // startWriting has timed out
			_ = errors.Join(file.Close(), os.Remove(f.path))
		default:
			f.writeFile(file)
		}
		for range f.blocks { // drain, so that no sender blocks
		}
	}()
	select {
	case err := <-made:
		if err != nil {
			close(f.blocks)
			return fmt.Errorf("recording: %w", err)
		}
	case <-time.After(startTimeout):
		f.stopWithError(errDiskTooSlow)
	}
	f.Writer, err = NewWriter(header, records, f.queueBlockOrWait)
	if err == nil {
		f.emit = f.queueBlockOrStop
	}
	return err
}

// pruneAndCreateFile deletes old recordings as needed and creates the new file.
func pruneAndCreateFile(path, namePrefix string, maxBytes int64) (*os.File, error) {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := deleteOldRecordings(dir, namePrefix, maxBytes); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// deleteOldRecordings deletes the oldest recordings in dir whose names start with namePrefix, which identifies a node,
// until the rest take at most maxBytes.
func deleteOldRecordings(dir, namePrefix string, maxBytes int64) error {
	entries, err := os.ReadDir(dir) // sorted by name, and so by time
	if err != nil {
		return err
	}
	kept := false
	for i := len(entries) - 1; i >= 0; i-- {
		name := entries[i].Name()
		if !strings.HasPrefix(name, namePrefix) || !strings.HasSuffix(name, Extension) {
			continue
		}
		info, err := entries[i].Info()
		if err != nil {
			return err
		}
		maxBytes -= info.Size()
		if maxBytes < 0 && (kept || maxBytes < -2*blockSize) { // the newest may exceed its limit by a block
			if err := os.Remove(filepath.Join(dir, name)); err != nil {
				return err
			}
			continue
		}
		kept = true
	}
	return nil
}

// Path returns the path of the file.
func (f *File) Path() string { return f.path }

// Err returns the reason why the recording has stopped, or nil while it is running.
func (f *File) Err() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Reasons why a recording ends while its node is running.
var (
	ErrSizeLimit   = errors.New("the recording reached its size limit")
	ErrFileRemoved = errors.New("the recording file was deleted or moved")
	errDiskTooSlow = errors.New("the disk is too slow to keep up with the recording")
)

// stopWithError ends the recording and stores err as the reason, unless it has already ended.
func (f *File) stopWithError(err error) { f.err.CompareAndSwap(nil, &err) }

// newBlock returns an empty buffer for the next block. It reuses the buffer of a written block if one is free.
func (f *File) newBlock() []byte {
	select {
	case block := <-f.free:
		return block
	default:
		return make([]byte, 0, blockSize+blockSize/4)
	}
}

// queueBlockOrWait queues a block for the disk, waiting up to startTimeout for room. It is used at startup.
func (f *File) queueBlockOrWait(block []byte) []byte {
	if f.Err() != nil {
		return block
	}
	select {
	case f.blocks <- block:
		return f.newBlock()
	case <-time.After(startTimeout):
		f.stopWithError(errDiskTooSlow)
		return block
	}
}

// queueBlockOrStop queues a block for the disk, or ends the recording if the queue is full.
func (f *File) queueBlockOrStop(block []byte) []byte {
	if f.Err() != nil {
		return block
	}
	select {
	case f.blocks <- block:
		return f.newBlock()
	default:
		f.stopWithError(errDiskTooSlow)
		return block
	}
}

// writeFile compresses and writes blocks until the channel is closed or an error occurs.
func (f *File) writeFile(file *os.File) {
	counted := &countingWriter{w: file}
	_, err := io.WriteString(counted, magic)
	compressed := s2.NewWriter(counted, s2.WriterConcurrency(1), s2.WriterFlushOnWrite())
	why := "the node was stopped"
	if err == nil {
		err = f.writeQueuedBlocks(compressed, func() error {
			if counted.n > f.maxBytes {
				return ErrSizeLimit
			}
			return f.checkFileNotRemoved(file)
		})
	}
	if err != nil {
		f.stopWithError(err)
		why = err.Error()
	}
	(&Writer{emit: func(block []byte) []byte {
		_, err = compressed.Write(block)
		return block
	}}).RecordEnd(why)
	if err := errors.Join(err, compressed.Close(), file.Close()); err != nil {
		f.stopWithError(err)
	}
}

// checkFileNotRemoved returns ErrFileRemoved if the file is no longer at its path.
func (f *File) checkFileNotRemoved(file *os.File) error {
	own, err := file.Stat()
	if err != nil {
		return err
	}
	if there, err := os.Stat(f.path); errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(own, there) {
		return ErrFileRemoved
	}
	return nil
}

// writeQueuedBlocks writes the queued blocks to w, and calls check after each. It returns at the first error, or when
// the queue is closed.
func (f *File) writeQueuedBlocks(w *s2.Writer, check func() error) error {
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

// Close writes the remaining data, waiting at most closeTimeout for the disk, and returns the result of f.Err. If the
// recording has already ended, Close does not access the node's state machine, so it is then safe to call while the
// state machine is running.
func (f *File) Close() error {
	if f.Err() == nil {
		f.writeDigest()
		f.Flush()
	}
	close(f.blocks)
	select {
	case <-f.done:
	case <-time.After(closeTimeout):
		f.stopWithError(errDiskTooSlow)
	}
	return f.Err()
}

// countingWriter counts the bytes written to w.
type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}
