// Command stores persists numbers in files, either correctly or with a bug that only a disk fault exposes. It prints
// each write that it starts, each that it completes, and the state that it recovers at startup.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The bugs.
const (
	syncsAgain    = "syncs-again"    // retries a failed sync and trusts the result
	startsAnew    = "starts-anew"    // treats an unreadable file as missing
	writesOn      = "writes-on"      // appends after a partial record
	appendsBehind = "appends-behind" // reads up to a partial record, but appends at the end of the file
	believes      = "believes"       // has no checksum
	oneCopy       = "one-copy"       // has no other page to compare with
	anyPlace      = "any-place"      // does not store a page's number in the page
	wantsBoth     = "wants-both"     // gives up if only one of two files is there
)

var bug = os.Args[2]

func main() {
	map[string]func(){"log": keepLog, "pages": keepPages, "pairs": keepPairs}[os.Args[1]]()
}

// insist retries until there is no error.
func insist(do func() error) {
	for do() != nil {
		time.Sleep(time.Millisecond)
	}
}

// line returns a log record.
func line(number int) string {
	text := strconv.Itoa(number)
	return fmt.Sprintf("%08x %s\n", crc32.ChecksumIEEE([]byte(text)), text)
}

// parse returns the number of valid records, and the offset of the first invalid one.
func parse(data string) (count, end int) {
	for record := range strings.Lines(data) {
		if record != line(count+1) {
			break
		}
		count++
		end += len(record)
	}
	return count, end
}

// keepLog appends a record every 20 ms, and syncs each third one.
func keepLog() {
	var data []byte
	insist(func() (err error) {
		data, err = os.ReadFile("log")
		if bug == startsAnew || errors.Is(err, os.ErrNotExist) {
			return nil
		}
		return err
	})
	count, end := parse(string(data))
	fmt.Println("finds log", count)
	var f *os.File
	insist(func() (err error) { f, err = os.OpenFile("log", os.O_CREATE|os.O_RDWR, 0o600); return err })
	if bug == appendsBehind {
		end = len(data)
	}
	for ; ; time.Sleep(20 * time.Millisecond) {
		insist(func() error { return f.Truncate(int64(end)) })
		insist(func() error { _, err := f.Seek(int64(end), io.SeekStart); return err })
		record := line(count + 1)
		fmt.Println("begins log", count+1)
		written, err := f.WriteString(record)
		if err != nil {
			if bug == writesOn {
				end += written
			}
			continue
		}
		if count, end = count+1, end+len(record); count%3 > 0 {
			continue
		}
		if err := f.Sync(); err != nil {
			if bug == syncsAgain {
				insist(f.Sync)
			} else {
				f = anew(count)
			}
		}
		fmt.Println("keeps log", count)
	}
}

// anew rewrites all records to another file, because a file's content is unknown after a failed sync.
func anew(count int) (f *os.File) {
	insist(func() (err error) {
		if f, err = os.Create("log.new"); err != nil {
			return err
		}
		for number := range count {
			if _, err := f.WriteString(line(number + 1)); err != nil {
				return err
			}
		}
		if err := f.Sync(); err != nil {
			return err
		}
		return os.Rename("log.new", "log")
	})
	insist(func() error {
		directory, err := os.Open(".")
		if err != nil {
			return err
		}
		defer directory.Close()
		return directory.Sync()
	})
	return f
}

// A page has a checksum, its own number, and many values, which are the same here.
const pages, size = 4, 4096

func page(number, value int) []byte {
	p := make([]byte, 16, size)
	binary.LittleEndian.PutUint64(p[8:], uint64(number))
	for len(p) < size {
		p = binary.LittleEndian.AppendUint64(p, uint64(value))
	}
	binary.LittleEndian.PutUint64(p, uint64(crc32.ChecksumIEEE(p[8:])))
	return p
}

// value returns the largest value in a page, or 0 if the page is corrupt.
func value(p []byte, number int) int {
	kept := 0
	for value := range slices.Chunk(p[16:], 8) {
		kept = max(kept, int(binary.LittleEndian.Uint64(value)))
	}
	own := int(binary.LittleEndian.Uint64(p[8:]))
	if bug == anyPlace {
		number = own
	}
	if bug != believes && !slices.Equal(p, page(number, kept)) {
		return 0
	}
	return kept
}

// keepPages overwrites one of its pages every 20 ms, and a copy of it.
func keepPages() {
	f, err := os.OpenFile("pages", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		panic(err)
	}
	last := 0
	for number := range pages {
		found := 0
		for copied := range 2 {
			p := make([]byte, size)
			if _, err := f.ReadAt(p, int64((copied*pages+number)*size)); err == nil && (copied == 0 || bug != oneCopy) {
				found = max(found, value(p, number))
			}
		}
		fmt.Printf("finds page%d %d\n", number, found)
		last = max(last, found)
	}
	for next := last + 1; ; next++ {
		number := next % pages
		fmt.Printf("begins page%d %d\n", number, next)
		for copied := range 2 {
			if _, err := f.WriteAt(page(number, next), int64((copied*pages+number)*size)); err != nil {
				panic(err)
			}
		}
		if err := f.Sync(); err != nil {
			panic(err)
		}
		fmt.Printf("keeps page%d %d\n", number, next)
		time.Sleep(20 * time.Millisecond)
	}
}

// keepPairs makes two files that belong together every half a second, each with a sync.
func keepPairs() {
	kept := 0
	for ; ; kept++ {
		_, first := os.Stat(fmt.Sprint(kept+1, ".data"))
		_, second := os.Stat(fmt.Sprint(kept+1, ".sum"))
		if first == nil && second != nil && bug == wantsBoth {
			kept = 0
			break
		}
		if second != nil {
			break
		}
	}
	fmt.Println("finds pair", kept)
	for ; ; time.Sleep(500 * time.Millisecond) {
		fmt.Println("begins pair", kept+1)
		for _, kind := range []string{".data", ".sum"} {
			f, err := os.Create(fmt.Sprint(kept+1, kind))
			if err == nil {
				err = errors.Join(f.Sync(), f.Close())
			}
			if err != nil {
				panic(err)
			}
		}
		kept++
		fmt.Println("keeps pair", kept)
	}
}
