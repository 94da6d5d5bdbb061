package main

import (
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"syscall"
)

// watches prints the inotify events that file operations cause.
func watches() {
	fd, err := syscall.InotifyInit1(syscall.IN_NONBLOCK)
	check(err)
	watch := func(name string, mask uint32) error { return second(syscall.InotifyAddWatch(fd, name, mask)) }
	step := func(name string, results ...any) { say(name, append(results, readEvents(fd))...) }
	const changes = syscall.IN_ALL_EVENTS &^ (syscall.IN_OPEN | syscall.IN_ACCESS | syscall.IN_CLOSE)

	step("missing", watch("d", changes))
	step("watch", os.Mkdir("d", 0o700), watch("d", syscall.IN_ALL_EVENTS))
	step("create", os.WriteFile("d/f", []byte("x"), 0o600))
	step("read", get("d/f"))
	step("not a directory", watch("d/f", changes|syscall.IN_ONLYDIR))
	step("change the mask", watch("d", changes), watch("d/f", changes), get("d/f"))
	step("chmod", os.Chmod("d/f", 0o644))
	step("truncate", os.Truncate("d/f", 0))
	step("rename", os.Rename("d/f", "d/name-of-16-bytes"), os.Rename("d/name-of-16-bytes", "d/g"))
	step("link", os.Link("d/g", "d/h"), os.Symlink("g", "d/l"))
	f := open("d/g", os.O_WRONLY)
	step("write to the older link", second(f.WriteString("x")))
	step("unlink", os.Remove("d/h"), os.Remove("d/l"))
	step("remove while open", os.Remove("d/g"))
	step("close", f.Close())
	put("d/old", "x")
	put("new", "x")
	step("replace", watch("d/old", changes), os.Rename("new", "d/old"))
	step("merge equal events", os.Chmod("d/old", 0o644), os.Chmod("d/old", 0o600))
	step("one shot", watch("d/old", changes|syscall.IN_ONESHOT), os.Chmod("d/old", 0o644), os.Remove("d/old"))
	step("subdirectory", os.Mkdir("d/sub", 0o700), watch("d/sub", changes), os.Remove("d/sub"))
	step("remove the watch", second(syscall.InotifyRmWatch(fd, 1)), second(syscall.InotifyRmWatch(fd, 1)), os.Remove("d"))
}

// readEvents returns the queued events by watch, because their order across watches depends on the kernel version.
func readEvents(fd int) map[uint32][]string {
	buf := make([]byte, 4096)
	count, err := syscall.Read(fd, buf)
	if err == syscall.EAGAIN {
		return nil
	}
	check(err)
	events := map[uint32][]string{}
	for buf = buf[:count]; len(buf) > 0; {
		var e struct{ Watch, Mask, Cookie, Length uint32 }
		start, err := binary.Decode(buf, binary.NativeEndian, &e)
		check(err)
		end := start + int(e.Length)
		name := strings.TrimRight(string(buf[start:end]), "\x00")
		events[e.Watch] = append(events[e.Watch], fmt.Sprintf("%#x/%s/%d/%t", e.Mask, name, e.Length, e.Cookie != 0))
		buf = buf[end:]
	}
	return events
}
