package disk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
)

// scrubBurstBytes is the amount that a background check reads between two pauses.
const scrubBurstBytes = 256 << 10

var errChanged = errors.New("its contents differ from what was written")

// fileCheck is one pass over the files that a restart needs.
type fileCheck struct {
	log     *Log
	ctx     context.Context
	unpaced int   // bytes read since the last pause
	err     error // the first error that is not damage
}

// checkFiles reads all files, and notes their damage. It returns an error if it could not check them all.
func (l *Log) checkFiles(ctx context.Context) error {
	c := &fileCheck{log: l, ctx: ctx}
	c.checkSmallFiles()
	for _, path := range l.store.written.paths() {
		c.report(l.nameInStore(path), c.checkWrittenFile(path))
	}
	tables, err := l.tablesByFile()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		damage := c.checkTable(name)
		if damage == nil {
			continue
		}
		current, err := l.tablesByFile()
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		if current[name] != nil { // otherwise a compaction has removed it
			c.report(name, damage)
		}
	}
	if c.err == nil {
		l.scrub.update(func(s *diskcheck.Status) { s.Checks++ })
	}
	return c.err
}

// report handles the result of reading the named file.
func (c *fileCheck) report(name string, err error) {
	if err == nil {
		return
	}
	obstacle := cmp.Or(c.ctx.Err(), c.log.store.checkDirectory())
	if obstacle == nil && isDamage(err) {
		c.log.noteDamage(name, err)
	} else {
		c.err = cmp.Or(c.err, obstacle, err)
	}
}

// tablesByFile returns the current tables by the names of their files. A repair can leave several in one file.
func (l *Log) tablesByFile() (map[string][]pebble.SSTableInfo, error) {
	levels, err := l.store.db.SSTables()
	tables := make(map[string][]pebble.SSTableInfo)
	for _, table := range slices.Concat(levels...) {
		name := l.nameOfTable(&table)
		tables[name] = append(tables[name], table)
	}
	return tables, err
}

func (l *Log) nameOfTable(table *pebble.SSTableInfo) string {
	return l.nameInStore(table.BackingSSTNum.String() + ".sst")
}

func (c *fileCheck) checkSmallFiles() {
	l := c.log
	c.report(watermarkName, l.watermark.check(l.fs, l.path(watermarkName)))
	l.small.Lock()
	defer l.small.Unlock()
	for name, text := range l.small.contents {
		c.report(name, compareFile(l.fs, l.path(name), text))
	}
}

// compareFile returns an error unless the small file at path holds want.
func compareFile(fs vfs.FS, path string, want []byte) error {
	f, err := fs.Open(path)
	if err != nil {
		return err
	}
	dropCachedPages(f)
	text, err := io.ReadAll(io.LimitReader(f, int64(len(want))+1))
	if err == nil && !bytes.Equal(text, want) {
		err = errChanged
	}
	return errors.Join(err, f.Close())
}

// checkWrittenFile compares a file with its entry in writtenFiles, unless Pebble has removed or recycled it.
func (c *fileCheck) checkWrittenFile(path string) error {
	files := &c.log.store.written
	file := files.get(path)
	if file == nil {
		return nil
	}
	size, sum := file.written()
	err := c.comparePrefix(path, size, sum)
	if files.get(path) != file {
		return nil
	}
	return err
}

func (c *fileCheck) comparePrefix(path string, size int64, sum uint64) error {
	f, err := c.open(path)
	if err != nil {
		return err
	}
	digest := xxhash.New()
	_, err = io.Copy(digest, io.NewSectionReader(f, 0, size))
	if err == nil && digest.Sum64() != sum {
		err = errChanged
	}
	return errors.Join(err, f.Close())
}

// checkTable reads the footer and all blocks of a table, without Pebble's caches.
func (c *fileCheck) checkTable(name string) error {
	f, err := c.open(c.log.path(name))
	if err != nil {
		return err
	}
	return readTable(f, (*sstable.Reader).ValidateBlockChecksums)
}

// readTable calls read with the table in f, and closes f. The format number in the footer has no checksum. If it is
// wrong, Pebble can panic, or take the table for empty.
func readTable(f sstable.ReadableFile, read func(*sstable.Reader) error) (err error) {
	var closer io.Closer = f
	defer func() {
		failure := recover()
		if failure != nil {
			err = fmt.Errorf("it cannot be decoded: %v", failure)
		}
		err = cmp.Or(err, closer.Close())
	}()
	readable, err := sstable.NewSimpleReadable(checkedBlocks{f})
	if err != nil {
		return err
	}
	var options pebble.Options
	options.EnsureDefaults()
	reader, err := sstable.NewReader(context.Background(), readable, options.MakeReaderOptions())
	if err != nil {
		return err
	}
	closer = reader
	format, errFormat := reader.TableFormat()
	properties, err := reader.ReadPropertiesBlock(context.Background(), nil)
	if err := cmp.Or(errFormat, err); err != nil {
		return err
	}
	if properties.KeySchemaName != "" && !format.BlockColumnar() {
		return fmt.Errorf("its blocks are columnar, but its footer has the format %v", format)
	}
	return read(reader)
}

func (c *fileCheck) open(path string) (pacedFile, error) {
	if runtime.GOOS == "windows" && isSystemFS(c.log.fs) { // os.Open would keep Pebble from renaming or removing the file
		f, err := os.OpenInRoot(filepath.Split(path))
		return pacedFile{osFile{f}, c}, err
	}
	f, err := c.log.fs.Open(path)
	if err == nil {
		dropCachedPages(f)
	}
	return pacedFile{f, c}, err
}

type osFile struct{ *os.File }

func (f osFile) Stat() (vfs.FileInfo, error) { return vfs.Default.Stat(f.Name()) }

// pacedFile is a file that is read at the pace of a check.
type pacedFile struct {
	sstable.ReadableFile
	check *fileCheck
}

func (f pacedFile) ReadAt(p []byte, offset int64) (int, error) {
	c := f.check
	if !c.log.scrub.addProgress(len(p)) {
		c.unpaced += len(p)
	}
	if c.unpaced >= scrubBurstBytes {
		sleep(c.ctx, time.Duration(c.unpaced)*time.Second/scrubBytesPerSecond)
		c.unpaced = 0
	}
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return f.ReadableFile.ReadAt(p, offset)
}

// sleep returns after d, or when ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
