package judgecmd

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
)

// validateOutputPath rejects an output path whose directory is missing, or that would overwrite the input.
func validateOutputPath(out, in string, stdin io.Reader) error {
	dir, err := os.Stat(filepath.Dir(resolveSymlinks(out)))
	if err != nil {
		return withoutPath(err)
	}
	source := statIfFile(stdin)
	if in != "-" {
		source, _ = os.Stat(in) // reading it will report the error
	}
	if source == nil {
		return nil
	}
	if target, err := os.Stat(out); err == nil && os.SameFile(source, target) {
		return errors.New("the output is the input file; choose another name")
	}
	if os.SameFile(source, dir) {
		return errors.New("the output is inside the input directory; choose another location")
	}
	return nil
}

// resolveSymlinks returns path with its symbolic links resolved, or the cleaned path if that fails.
func resolveSymlinks(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return filepath.Clean(path)
}

// atomicFileWriter writes files under a temporary name and renames them when complete. Its errors include no path.
type atomicFileWriter struct {
	mu       sync.Mutex
	tempPath string // the file being written
	aborted  bool
}

// writeFile writes or replaces a file. A device or a pipe is written directly.
func (o *atomicFileWriter) writeFile(path string, write func(io.Writer) error) error {
	before, err := os.Stat(path)
	if err == nil && !before.Mode().IsRegular() {
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return withoutPath(err)
		}
		defer file.Close()
		return withoutPath(write(file))
	}
	var file *os.File
	create := func(temp string) (err error) {
		file, err = os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
		return err
	}
	return o.replaceAtomically(path, create, func(string) error {
		defer file.Close()
		if before != nil {
			_ = file.Chmod(before.Mode().Perm()) // not every file system has modes
		}
		if err := write(file); err != nil {
			return err
		}
		if err := file.Sync(); err != nil {
			return err
		}
		return file.Close()
	})
}

// writeDirectory calls write to fill a temporary directory, and then renames that directory to path. path must not
// exist, or must be an empty directory.
func (o *atomicFileWriter) writeDirectory(path string, write func(dir string) error) error {
	if entries, err := os.ReadDir(path); len(entries) > 0 || err != nil && !errors.Is(err, os.ErrNotExist) {
		return errors.New("the output already exists; choose a new or empty directory")
	}
	return o.replaceAtomically(path, func(temp string) error { return os.Mkdir(temp, 0o777) }, func(temp string) error {
		if err := write(temp); err != nil {
			return err
		}
		_ = os.Remove(resolveSymlinks(path)) // an existing empty directory would block the rename
		return nil
	})
}

func (o *atomicFileWriter) replaceAtomically(path string, create, fill func(temp string) error) error {
	path = resolveSymlinks(path)
	temp := filepath.Join(filepath.Dir(path), fmt.Sprintf(".judge-%016x", rand.Uint64()))
	err := o.runUnlessAborted(func() error {
		o.tempPath = temp
		return create(temp)
	})
	if err != nil {
		return withoutPath(err)
	}
	defer func() { _ = os.RemoveAll(temp) }()
	if err := fill(temp); err != nil {
		return withoutPath(err)
	}
	return withoutPath(o.runUnlessAborted(func() error { return os.Rename(temp, path) }))
}

func (o *atomicFileWriter) runUnlessAborted(do func() error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.aborted {
		return errors.New("interrupted")
	}
	return do()
}

// abort removes the temporary file and prevents further writes, because the program is about to exit.
func (o *atomicFileWriter) abort() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.aborted = true; o.tempPath != "" {
		_ = os.RemoveAll(o.tempPath)
	}
}
