package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"unsafe"
)

// kept is memory that is passed to system calls as a uintptr, so it must not be moved or freed.
var kept = [][]byte{make([]byte, 200)}

// calls makes raw system calls, as C code does.
func calls() {
	here := -100 // AT_FDCWD
	call := func(number uintptr, a ...uintptr) string {
		a = append(a, make([]uintptr, 6-len(a))...)
		result, _, err := syscall.Syscall6(number, a[0], a[1], a[2], a[3], a[4], a[5])
		if err != 0 {
			return err.Error()
		}
		return fmt.Sprint(int(result))
	}
	text := func(s string) uintptr {
		kept = append(kept, []byte(s+"\x00"))
		return uintptr(unsafe.Pointer(&kept[len(kept)-1][0]))
	}
	buffer := kept[0]
	at := uintptr(unsafe.Pointer(&buffer[0]))
	size := func() int64 { return *(*int64)(unsafe.Pointer(&buffer[48])) } // of struct stat

	put("f", "0123456789")
	f := open("f", os.O_RDWR)
	fd := f.Fd()
	say("read", call(syscall.SYS_READ, fd, at, 4), string(buffer[:4]))
	say("read from a place", call(syscall.SYS_PREAD64, fd, at, 4, 6), string(buffer[:4]))
	say("write to a place", call(syscall.SYS_PWRITE64, fd, text("xyz"), 3, 8), get("f"))
	say("where it is", call(syscall.SYS_LSEEK, fd, 0, 1))
	parts := &[3][2]uintptr{{text("ab"), 2}, {0, 0}, {text("cde"), 3}}
	say("write in parts", call(syscall.SYS_WRITEV, fd, uintptr(unsafe.Pointer(parts)), 3), get("f"))
	say("its size", call(syscall.SYS_FSTAT, fd, at), size())
	say("cut", call(syscall.SYS_FTRUNCATE, fd, 3), get("f"))
	say("sync", call(syscall.SYS_FSYNC, fd), call(syscall.SYS_FDATASYNC, fd))
	lock := syscall.Flock_t{Type: syscall.F_WRLCK, Len: 1}
	say("lock", call(syscall.SYS_FCNTL, fd, syscall.F_SETLK, uintptr(unsafe.Pointer(&lock))))
	say("no terminal", call(syscall.SYS_IOCTL, fd, 0x5401, at))
	say("close", call(syscall.SYS_CLOSE, fd), call(syscall.SYS_CLOSE, fd), call(syscall.SYS_READ, fd, at, 1))

	say("open what is not there", call(syscall.SYS_OPENAT, uintptr(here), text("g"), 0, 0))
	made := call(syscall.SYS_OPENAT, uintptr(here), text("g"), syscall.O_CREAT|syscall.O_RDWR, 0o640)
	say("make a file", strings.Trim(made, "0123456789") == "", get("g") == "", mode("g"))
	say("make it again", call(syscall.SYS_OPENAT, uintptr(here), text("g"), syscall.O_CREAT|syscall.O_EXCL, 0o600))
	say("a directory", call(syscall.SYS_MKDIRAT, uintptr(here), text("d"), 0o750), mode("d"), call(syscall.SYS_MKDIRAT, uintptr(here), text("d"), 0o700))
	say("remove it as a file", call(syscall.SYS_UNLINKAT, uintptr(here), text("d"), 0))
	say("remove it", call(syscall.SYS_UNLINKAT, uintptr(here), text("d"), 0x200), call(syscall.SYS_UNLINKAT, uintptr(here), text("d"), 0x200))
	check(os.Symlink("target", "l"))
	say("where a link leads", call(syscall.SYS_READLINKAT, uintptr(here), text("l"), at, 100), string(buffer[:6]))
	say("too little room for a path", call(syscall.SYS_GETCWD, at, 1))

	say("a page", os.Getpagesize())
	const pages = 3 * 4096
	memory, _, err := syscall.Syscall6(syscall.SYS_MMAP, 0, pages, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE, ^uintptr(0), 0)
	say("memory", err == 0, memory%4096)
	say("given back in parts", call(syscall.SYS_MUNMAP, memory, 4096), call(syscall.SYS_MUNMAP, memory+4096, 2*4096))
	say("no length", call(syscall.SYS_MMAP, 0, 0, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE, ^uintptr(0), 0))
}

func mode(name string) os.FileMode {
	info, err := os.Stat(name)
	check(err)
	return info.Mode()
}
