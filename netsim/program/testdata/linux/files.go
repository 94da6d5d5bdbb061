package main

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// files reads and writes as logs do.
func files() {
	put("log", "one")
	f := open("log", os.O_RDWR|os.O_APPEND)
	say("append", second(f.WriteString(" two")), get("log"))
	say("back to the begin", second(f.Seek(0, io.SeekStart)))
	buf := make([]byte, 3)
	say("read", second(io.ReadFull(f, buf)), string(buf))
	say("append after a read", second(f.WriteString(" three")), get("log"))
	at, err := f.Seek(0, io.SeekCurrent)
	say("position after it", at, err)
	say("WriteAt of an appending file", second(f.WriteAt([]byte("x"), 0)))
	count, err := syscall.Pwrite(int(f.Fd()), []byte("X"), 0)
	say("pwrite of an appending file", count, err, get("log"))
	other := open("log", os.O_WRONLY|os.O_APPEND)
	for i := range 3 {
		for _, each := range []*os.File{f, other} {
			fmt.Fprint(each, i)
		}
	}
	say("two append in turns", get("log"))
	say("close", f.Close())
	say("close again", f.Close())
	say("write to a closed file", second(f.WriteString("x")))
	say("sync of a closed file", f.Sync())

	put("text", "0123456789")
	f = open("text", os.O_RDWR)
	say("at the end", second(f.Seek(0, io.SeekEnd)), second(f.Read(buf)))
	say("an empty read at the end", second(f.Read(nil)))
	count, err = f.ReadAt(buf, 8)
	say("ReadAt over the end", count, err)
	count, err = f.ReadAt(buf, 100)
	say("ReadAt beyond the end", count, err)
	say("ReadAt before the begin", second(f.ReadAt(buf, -1)))
	say("seek before the begin", second(f.Seek(-1, io.SeekStart)))
	say("seek from nowhere", second(f.Seek(0, 9)))
	say("position after bad seeks", second(f.Seek(0, io.SeekCurrent)))
	say("overwrite", second(f.WriteAt([]byte("abc"), 4)), get("text"))
	say("sync", f.Sync())

	// Many writes of odd lengths at odd places make the same file.
	f = open("large", os.O_CREATE|os.O_RDWR)
	for i := range 300 {
		_, err := f.WriteAt(bytes.Repeat([]byte{byte(i)}, i*37%5000), int64(i*7919%100_000))
		check(err)
	}
	large, err := os.ReadFile("large")
	say("odd writes", len(large), crc32.ChecksumIEEE(large), err)
	source, err := os.Open("large")
	check(err)
	copied, err := os.Create("copy")
	check(err)
	length, err := io.Copy(copied, source)
	say("copy", length, err, get("copy") == string(large))

	var wait sync.WaitGroup
	f = open("shared", os.O_CREATE|os.O_WRONLY|os.O_APPEND)
	for i := range 8 {
		wait.Go(func() {
			for range 20 {
				fmt.Fprintf(f, "%d%d%d\n", i, i, i)
			}
		})
	}
	wait.Wait()
	whole := 0
	for line := range bytes.Lines([]byte(get("shared"))) {
		if len(line) == 4 && line[0] == line[1] && line[1] == line[2] {
			whole++
		}
	}
	say("goroutines append whole lines", whole)
}

// flags opens files in all ways.
func flags() {
	put("f", "text")
	for _, way := range []struct {
		name  string
		flags int
	}{
		{"f", os.O_CREATE | os.O_EXCL | os.O_WRONLY}, {"none", os.O_WRONLY}, {"none", os.O_RDONLY}, {"none", os.O_RDWR | os.O_APPEND},
		{"f", os.O_RDONLY | os.O_CREATE}, {"new", os.O_RDONLY | os.O_CREATE}, {"f", os.O_RDWR | os.O_SYNC}, {"f", os.O_WRONLY | os.O_TRUNC},
		{".", os.O_RDWR}, {".", os.O_WRONLY | os.O_CREATE}, {".", os.O_RDONLY}, {"no/f", os.O_WRONLY | os.O_CREATE}, {"f/g", os.O_WRONLY | os.O_CREATE},
	} {
		f, err := os.OpenFile(way.name, way.flags, 0o600)
		what := fmt.Sprintf("open %s %#x", way.name, way.flags&^os.O_SYNC)
		say(what, err, errors.Is(err, fs.ErrExist), errors.Is(err, fs.ErrNotExist))
		if err != nil {
			continue
		}
		_, reading := f.Read(make([]byte, 1))
		_, writing := f.Write([]byte("x"))
		say(what+" then", reading, writing, f.Truncate(2), f.Sync(), f.Close())
	}
}

// modes tests the modes and owners of files and directories.
func modes() {
	is := func(name string) any {
		info, err := os.Lstat(name)
		if err != nil {
			return err
		}
		return info.Mode()
	}
	syscall.Umask(0o022)
	for _, mode := range []fs.FileMode{0o600, 0o644, 0o666, 0o400, 0o755, 0o777, 0} {
		name := fmt.Sprintf("%o", uint32(mode))
		check(os.WriteFile(name, nil, mode))
		say("file "+name, is(name))
		if mode&0o200 != 0 {
			check(os.WriteFile(name, nil, 0o600))
			say("file "+name+" again", is(name))
		}
		say("file "+name+" by chmod", os.Chmod(name, mode), is(name))
		check(os.Mkdir("d"+name, mode))
		say("directory "+name, is("d"+name))
	}
	say("umask", syscall.Umask(0o077))
	put("f", "")
	check(os.MkdirAll("a/b", 0o777))
	say("with another umask", is("f"), is("a"), is("a/b"))
	f := open("f", os.O_RDWR)
	say("an open file", f.Chmod(0o640), is("f"))
	info, err := f.Stat()
	say("as it says itself", info.Mode(), err)
	say("special bits", os.Chmod("f", 0o711|fs.ModeSetuid|fs.ModeSetgid|fs.ModeSticky), is("f"))
	check(os.Symlink("f", "l"))
	say("by a link", os.Chmod("l", 0o604), is("f"), is("l"))
	say("renamed", os.Rename("f", "g"), is("g"))
	say("of none", os.Chmod("none", 0o600), os.Chown("none", os.Getuid(), os.Getgid()))
	say("of no name", os.Chmod("", 0o600))
	say("access", unix.Access("g", unix.R_OK|unix.W_OK), unix.Access("g", unix.X_OK), unix.Access("755", unix.X_OK), unix.Access("none", unix.F_OK))
	say("of a closed file", f.Close(), f.Chmod(0o600))
	say("machine", is("/dev/null"), is("/tmp"))

	say("chown to oneself", os.Chown("g", os.Getuid(), os.Getgid()), os.Chown("g", -1, -1), os.Lchown("l", os.Getuid(), -1))
	info, err = os.Stat("g")
	check(err)
	known := info.Sys().(*syscall.Stat_t)
	say("owner", int(known.Uid) == os.Getuid(), int(known.Gid) == os.Getgid(), known.Mode&syscall.S_IFMT == syscall.S_IFREG)

	root, err := os.OpenRoot(".")
	check(err)
	say("below a root", root.Mkdir("r", 0o750), is("r"), root.Chmod("g", 0o700), is("g"), root.Chown("g", os.Getuid(), os.Getgid()))
}

// lengths makes files shorter and longer.
func lengths() {
	put("f", "0123456789")
	f := open("f", os.O_RDWR)
	check(second(f.Seek(8, io.SeekStart)))
	say("shorter", f.Truncate(4), get("f"))
	say("a write beyond the new end", second(f.WriteString("ab")), []byte(get("f")))
	say("longer", f.Truncate(14), []byte(get("f")))
	say("shorter and longer", f.Truncate(2), f.Truncate(5), []byte(get("f")))
	say("less than nothing", f.Truncate(-1))
	say("by name", os.Truncate("f", 1), get("f"))
	say("of none", os.Truncate("none", 1))
	say("of a directory", os.Truncate(".", 1))
	at, err := f.Seek(5000, io.SeekEnd)
	info, _ := f.Stat()
	say("a seek makes nothing longer", at, err, info.Size())
	say("a hole", second(f.WriteString("end")), len(get("f")), crc32.ChecksumIEEE([]byte(get("f"))))
	check(f.Truncate(10 << 20))
	buf := make([]byte, 4)
	say("a sparse file", second(f.ReadAt(buf, 9<<20)), buf)
	say("an empty write far away", second(f.WriteAt(nil, 20<<20)))
	info, _ = f.Stat()
	say("length after that", info.Size())
	say("fallocate", syscall.Fallocate(int(f.Fd()), 0, 0, 11<<20))
	info, _ = f.Stat()
	say("length after fallocate", info.Size())
}

// removed uses open files after they have been removed.
func removed() {
	put("f", "still here")
	f := open("f", os.O_RDWR)
	say("remove", os.Remove("f"), second(os.Stat("f")))
	text, err := io.ReadAll(f)
	say("read", string(text), err)
	info, err := f.Stat()
	say("write, sync, length", second(f.WriteString("!")), f.Sync(), info.Size(), err)
	put("f", "new")
	check(second(f.Seek(0, io.SeekStart)))
	text, _ = io.ReadAll(f)
	say("old and new", string(text), get("f"))
	g := open("f", os.O_RDWR)
	put("h", "over it")
	say("rename over an open file", os.Rename("h", "f"), get("f"))
	text, _ = io.ReadAll(g)
	say("who has the old one open", string(text))
	before, _ := os.Stat("f")
	now, _ := g.Stat()
	say("same file", os.SameFile(before, now), os.SameFile(before, before))

	check(os.Mkdir("d", 0o700))
	d, err := os.Open("d")
	check(err)
	check(os.Remove("d"))
	list, err := d.Readdirnames(-1)
	say("list a removed directory", list, err, d.Sync())
}

// times tests file times. old differs from the time on any clock.
func times() {
	old := time.Date(2020, 1, 2, 3, 4, 5, 6000, time.UTC)
	put("f", "x")
	is := func(name string) any {
		info, err := os.Stat(name)
		check(err)
		if age := time.Since(info.ModTime()); age > -time.Minute && age < time.Minute {
			return "now"
		}
		return info.ModTime().UTC()
	}
	reset := func(name string) { check(os.Chtimes(name, old, old)) }
	say("of a new file", is("f"))
	reset("f")
	say("chtimes", is("f"))
	info, err := os.Stat("f")
	check(err)
	known := info.Sys().(*syscall.Stat_t)
	changed := time.Since(time.Unix(known.Ctim.Unix()))
	say("in the fields of Linux", time.Unix(known.Atim.Unix()).Equal(old), time.Unix(known.Mtim.Unix()).Equal(old), changed > -time.Minute && changed < time.Minute, known.Blksize)
	f := open("f", os.O_RDWR)
	say("an empty write", second(f.Write(nil)), is("f"))
	say("a read", second(f.Read(make([]byte, 1))), is("f"))
	say("a write", second(f.Write([]byte("y"))), is("f"))
	reset("f")
	say("a truncation", f.Truncate(0), is("f"))
	reset("f")
	say("a rename", os.Rename("f", "g"), is("g"))
	say("a sync", f.Sync(), is("g"))
	say("only one of two", os.Chtimes("g", time.Now(), time.Time{}), is("g"))
	say("of none", os.Chtimes("none", old, old))
	check(os.Mkdir("d", 0o700))
	for _, step := range []struct {
		what string
		do   func()
	}{
		{"a new file in a directory", func() { put("d/x", "") }},
		{"a file in it overwritten", func() { put("d/x", "again") }},
		{"one renamed in it", func() { check(os.Rename("d/x", "d/y")) }},
		{"one removed from it", func() { check(os.Remove("d/y")) }},
		{"a directory in it", func() { check(os.Mkdir("d/e", 0o700)) }},
		{"a file below that", func() { put("d/e/x", "") }},
	} {
		reset("d")
		step.do()
		say(step.what, is("d"))
	}
}

// locks tests flock, with which stores lock their directory.
func locks() {
	put("lock", "")
	one, two, three := open("lock", os.O_RDWR), open("lock", os.O_RDONLY), open("lock", os.O_WRONLY)
	lock := func(f *os.File, how int) error { return syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB) }
	say("shared by two", lock(one, syscall.LOCK_SH), lock(two, syscall.LOCK_SH))
	say("alone beside them", lock(three, syscall.LOCK_EX))
	say("upgrade beside another", lock(one, syscall.LOCK_EX))
	say("the upgrade gave nothing away", lock(three, syscall.LOCK_EX))
	check(two.Close())
	say("upgrade", lock(one, syscall.LOCK_EX), lock(three, syscall.LOCK_SH))
	say("again", lock(one, syscall.LOCK_EX))
	say("downgrade", lock(one, syscall.LOCK_SH), lock(three, syscall.LOCK_SH))
	say("unlock twice", lock(one, syscall.LOCK_UN), lock(one, syscall.LOCK_UN))
	check(three.Close())
	check(os.Remove("lock"))
	put("lock", "")
	four := open("lock", os.O_RDWR)
	say("a new file of the name", lock(one, syscall.LOCK_EX), lock(four, syscall.LOCK_EX))
	d, err := os.Open(".")
	check(err)
	say("a directory", lock(d, syscall.LOCK_EX))
	say("no file", syscall.Flock(999, syscall.LOCK_EX))
	waited := make(chan error)
	five := open("lock", os.O_RDWR)
	go func() { waited <- syscall.Flock(int(five.Fd()), syscall.LOCK_EX) }()
	time.Sleep(50 * time.Millisecond)
	select {
	case <-waited:
		say("waiting", "not at all")
	default:
		check(four.Close())
		say("waiting", <-waited)
	}
}

// maps tests memory-mapped files.
func maps() {
	const both = syscall.PROT_READ | syscall.PROT_WRITE
	put("m", "0123456789")
	f := open("m", os.O_RDWR)
	check(f.Truncate(8192))
	mapped := func(f *os.File, at int64, length, access, how int) error {
		memory, err := syscall.Mmap(int(f.Fd()), at, length, access, how)
		if err == nil {
			check(syscall.Munmap(memory))
		}
		return err
	}
	say("nothing", mapped(f, 0, 0, both, syscall.MAP_SHARED))
	say("not at a page", mapped(f, 100, 100, both, syscall.MAP_SHARED))
	say("the second page", mapped(f, 4096, 100, both, syscall.MAP_SHARED))
	say("neither shared nor private", mapped(f, 0, 100, both, 0))
	r, w := open("m", os.O_RDONLY), open("m", os.O_WRONLY)
	say("writing what is read only", mapped(r, 0, 100, both, syscall.MAP_SHARED))
	say("reading what is write only", mapped(w, 0, 100, syscall.PROT_READ, syscall.MAP_SHARED))
	say("a copy of what is read only", mapped(r, 0, 100, both, syscall.MAP_PRIVATE))
	memory, err := syscall.Mmap(int(f.Fd()), 0, 8192, both, syscall.MAP_SHARED)
	check(err)
	copy(memory[2:], "memory")
	say("written to memory", get("m")[:10])
	say("written to the file", second(f.WriteAt([]byte("file"), 5000)), string(memory[5000:5004]))
	own, err := syscall.Mmap(int(f.Fd()), 0, 10, both, syscall.MAP_PRIVATE)
	check(err)
	copy(own, "own")
	copy(own, "own")
	check(second(f.WriteAt([]byte("file"), 0)))
	say("a copy keeps what was written to it", string(own[:3]), get("m")[:4])
	check(syscall.Munmap(own))
	check(f.Close())
	copy(memory, "closed")
	say("after close", get("m")[:10])
	check(os.Remove("m"))
	copy(memory, "REMOVED")
	say("after remove", string(memory[:10]))
	say("unmap", syscall.Munmap(memory))
	say("unmap again", syscall.Munmap(memory))
	anonymous, err := syscall.Mmap(-1, 0, 4096, both, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	say("anonymous", len(anonymous), err, syscall.Munmap(anonymous))
}
