package judgecmd

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
)

// errMemoryLimit is returned when a history is too large to load within the --memory limit.
var errMemoryLimit = errors.New("loading the history needs more than --memory")

// inputOptions holds the flags that control how histories are read.
type inputOptions struct {
	format formatFlagValue
	cut    bool
	memory memoryLimit

	isInitial func(key, version string) bool // from --initial; may be nil
}

func (s *inputOptions) addFlags(c *cobra.Command, formatFlag string) {
	s.format.value = format.Auto
	c.Flags().Var(&s.format, formatFlag, "`NAME` of the input format")
	c.Flags().BoolVar(&s.cut, "cut", false, "accept a truncated log: ignore an incomplete last record")
	c.Flags().Var(&s.memory, "memory", "memory limit `SIZE`, such as 300MiB; beyond it the result is undecided (default: the available memory)")
}

// historyReader is a reader of a history, together with the underlying file or stream.
type historyReader struct {
	*format.Reader
	stream *memoryLimitedReader // nil for a directory
	file   *os.File
	path   string
}

// memoryLimitedReader is a reader that fails with errMemoryLimit when the memory limit is exceeded.
type memoryLimitedReader struct {
	io.Reader
	memory *memoryLimit
	sized  bool // Size has returned the size of a regular file
}

func (s *memoryLimitedReader) Read(p []byte) (int, error) {
	if s.memory.isExceeded() {
		return 0, errMemoryLimit
	}
	return s.Reader.Read(p)
}

// Size returns the size of the input if it is a regular file, and otherwise 0. format.Reader uses it to allocate memory
// for all operations at once, unless the file is compressed.
func (s *memoryLimitedReader) Size() int64 {
	info := statIfFile(s.Reader)
	if s.sized = info != nil && info.Mode().IsRegular(); !s.sized {
		return 0
	}
	return info.Size()
}

// open opens the history at path, which is a file, a directory, or "-" for standard input. Its errors do not include
// the path.
func (s *inputOptions) open(path string, stdin io.Reader) (in *historyReader, err error) {
	in = &historyReader{path: path}
	if isDirectory(path) {
		in.Reader, err = format.Open(path, s.format.value)
	} else {
		if path != "-" {
			if in.file, err = os.Open(path); err != nil {
				return nil, withoutPath(err)
			}
			stdin = in.file
		}
		in.stream = &memoryLimitedReader{Reader: stdin, memory: &s.memory}
		in.Reader, err = format.NewReader(in.stream, s.format.value)
	}
	if err != nil {
		in.close()
		return nil, withoutPath(err)
	}
	if s.cut {
		in.AllowTruncated()
		in.KeepInitialReads(s.isInitial)
	}
	return in, nil
}

// warnings returns the warnings about the input so far, and about the skipped files of a directory.
func (in *historyReader) warnings() []string {
	if in.stream == nil && in.Format() != format.Cobra && in.Format() != format.Viper {
		if entries, _ := os.ReadDir(in.path); len(entries) > 1 {
			return append(in.Warnings(), "only the file history.* in this directory is read; pass its other histories by name")
		}
	}
	return in.Warnings()
}

func (in *historyReader) close() {
	if in.Reader != nil {
		_ = in.Close()
	}
	if in.file != nil {
		_ = in.file.Close()
	}
}

// loadedHistory is a history with its format and the warnings from reading it.
type loadedHistory struct {
	history checker.History
	format  format.Format
	remarks []string
}

// load reads a whole history. Its errors do not name the path.
func (s *inputOptions) load(path string, stdin io.Reader) (l loadedHistory, err error) {
	in, err := s.open(path, stdin)
	if err == nil {
		defer in.close()
		most := s.memory.availableBytes() / operationBytes
		if in.stream == nil || !in.stream.sized {
			most = most * 2 / 5 // a slice that doubles briefly exists twice, in addition to the strings
		}
		in.SetMaxOperations(int(max(1, min(most, math.MaxInt32))))
		l.history, err = in.ReadAll()
		l.format, l.remarks = in.Format(), in.warnings()
		if err == nil && s.memory.availableBytes() < 0 {
			err = errMemoryLimit
		}
	}
	switch {
	case errors.Is(err, errMemoryLimit), errors.Is(err, format.ErrTooMany):
		return loadedHistory{format: l.format}, fmt.Errorf("%w %s; raise the memory limit", errMemoryLimit, s.memory.text)
	case errors.Is(err, format.ErrTruncated) && !s.cut:
		return loadedHistory{}, fmt.Errorf("%w; use --cut to read the complete records", err)
	case err != nil:
		return loadedHistory{}, err
	}
	return l, nil
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return path != "-" && err == nil && info.IsDir()
}

// statIfFile returns the FileInfo of stream if it is an *os.File, and otherwise nil.
func statIfFile(stream any) os.FileInfo {
	if file, ok := stream.(*os.File); ok {
		if info, err := file.Stat(); err == nil {
			return info
		}
	}
	return nil
}

// withoutPath strips the file paths from an error of package os. The caller's message already names the file, and the
// path in the error may be that of a temporary file.
func withoutPath(err error) error {
	switch cause := err.(type) { //nolint:errorlint // a wrapped error has context that must be kept
	case *os.PathError:
		return cause.Err
	case *os.LinkError:
		return cause.Err
	}
	return err
}
