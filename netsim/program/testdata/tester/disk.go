package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// machine prints whether the standard files of a node exist. Its own file survives a crash.
func machine() {
	const name = "old"
	info, err := os.Stat(name)
	if err == nil {
		fmt.Println("its file is", time.Since(info.ModTime()).Round(time.Second), "old")
		return
	}
	f, err := os.Create(name)
	check(err)
	check(f.Sync())
	info, err = f.Stat()
	check(err)
	fmt.Println("a new file is", time.Since(info.ModTime()).Round(time.Second), "old")
	check(os.Chtimes(name, time.Time{}, time.Now().Add(-time.Hour)))
	info, err = os.Stat(name)
	check(err)
	fmt.Println("it can be", time.Since(info.ModTime()).Round(time.Second), "old")
	_, err = f.Write([]byte("new"))
	check(err)
	check(f.Sync())
	dir, err := os.MkdirTemp("", "")
	check(err)
	check(os.WriteFile(dir+"/file", nil, 0o600))
	check(os.WriteFile(os.DevNull, []byte("nothing"), 0))
	null, err := os.ReadFile(os.DevNull)
	check(err)
	input, err := io.ReadAll(os.Stdin)
	check(err)
	zone, err := time.LoadLocation("Asia/Kolkata")
	check(err)
	fmt.Println(len(null), len(input), time.Unix(0, 0).In(zone).Format("15:04"))
	time.Sleep(time.Hour)
}

// files prints the surviving files, and then writes in every way that a power loss can distinguish.
func files() {
	for _, name := range []string{"synced", "half", "unsynced", "renamed durably", "renamed"} {
		data, err := os.ReadFile("/data/" + name)
		if errors.Is(err, os.ErrNotExist) {
			data = []byte("gone")
		} else {
			check(err)
		}
		fmt.Printf("%s: %q\n", name, data)
	}
	check(os.RemoveAll("/data"))
	check(os.MkdirAll("/data", 0o755))
	check(os.MkdirAll("/data", 0o755))
	write("/data/synced", "kept").Close()
	write("/data/tmp", "kept").Close()
	check(os.Rename("/data/tmp", "/data/renamed durably"))
	dir, err := os.Open("/data")
	check(err)
	check(dir.Sync())
	half := write("/data/half", "kept")
	_, err = half.WriteString(" lost")
	check(err)
	write("/data/tmp", "kept").Close()
	check(os.Rename("/data/tmp", "/data/renamed"))
	check(os.WriteFile("/data/unsynced", []byte("lost"), 0o644))
	list, err := os.ReadDir("/data")
	check(err)
	for _, entry := range list {
		info, err := os.Stat("/data/" + entry.Name())
		check(err)
		fmt.Println(entry.Name(), info.Size(), info.Mode())
	}
	time.Sleep(time.Hour)
}

func write(name, text string) *os.File {
	f, err := os.Create(name)
	check(err)
	_, err = f.WriteString(text)
	check(err)
	check(f.Sync())
	return f
}

// likeUnix prints the results of Unix behavior that programs rely on or get wrong.
func likeUnix() {
	check(os.Mkdir("segments", 0o755))
	for i := range 400 {
		check(os.WriteFile(fmt.Sprintf("segments/%06d", i), nil, 0o644))
	}
	directory, err := os.Open("segments")
	check(err)
	for {
		entries, err := directory.ReadDir(50)
		for _, entry := range entries {
			check(os.Remove("segments/" + entry.Name()))
		}
		if err != nil {
			break
		}
	}
	left, err := os.ReadDir("segments")
	fmt.Println(len(left), err)
	fmt.Println(os.Rename("segments", "segments/a/b"), os.Rename("segments", "segments/a"))
	check(os.WriteFile("f", []byte("text"), 0o644))
	read, err := os.Open("f")
	check(err)
	_, err = read.WriteAt([]byte("T"), 0)
	fmt.Println(err, read.Truncate(1))
	write, err := os.OpenFile("f", os.O_WRONLY, 0)
	check(err)
	_, err = write.Read(make([]byte, 1))
	fmt.Println(err, write.Truncate(-1))
	_, err = write.WriteAt([]byte("T"), 1<<40)
	fmt.Println(err)
	fmt.Println(syscall.Flock(int(read.Fd()), syscall.LOCK_EX), syscall.Flock(int(write.Fd()), syscall.LOCK_EX|syscall.LOCK_NB))
	time.AfterFunc(time.Second, func() { check(read.Close()) })
	start := time.Now()
	fmt.Println(syscall.Flock(int(write.Fd()), syscall.LOCK_EX), time.Since(start).Round(time.Second))
	_, err = write.WriteString("x")
	check(err)
	go func() { check(errors.Join(write.Sync(), write.Close())) }() // the holder of the lock waits for the disk
	read, err = os.Open("f")
	check(err)
	fmt.Println("after a sync:", syscall.Flock(int(read.Fd()), syscall.LOCK_EX))
	_, err = net.Listen("tcp", "10.0.0.77:80")
	fmt.Println(err)
	_, err = os.Stat("/dev/null")
	fmt.Println(err)
	unmapNeighbors()
}

// unmapNeighbors checks that unmapping a small mapping leaves the adjacent ones alone.
func unmapNeighbors() {
	mappings := make([][]byte, 64)
	for i := range mappings {
		var err error
		mappings[i], err = syscall.Mmap(-1, 0, 100, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
		check(err)
	}
	for i := len(mappings) - 1; i >= 0; i-- {
		check(syscall.Munmap(mappings[i]))
	}
}

// mapped writes to a memory-mapped file. After a restart it prints the surviving content.
func mapped(at int) {
	const name, size = "/mapped", 3 * 4096
	before, err := os.ReadFile(name)
	if len(before) == size {
		fmt.Printf("%q is left, %v\n", before[at:at+6], err)
		return
	}
	f, err := os.Create(name)
	check(err)
	check(f.Truncate(size))
	data, err := syscall.Mmap(int(f.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	check(err)
	copy(data, "synced")
	check(unix.Msync(data, unix.MS_SYNC))
	twin, err := syscall.Mmap(int(f.Fd()), 4096, 4096, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	check(err)
	copy(data[4096:], "writ")
	copy(twin[4:], "ten")
	_, err = f.WriteAt([]byte("with a file"), 8192)
	check(err)
	now, err := os.ReadFile(name)
	fmt.Printf("%q %q %q %v\n", now[:6], now[4096:4103], data[8192:8203], err)
}

// syncs shows that a sync blocks only the calling goroutine.
func syncs() {
	f, err := os.Create("/f")
	check(err)
	_, err = f.WriteString("x")
	check(err)
	var wait sync.WaitGroup
	wait.Go(func() { check(f.Sync()); fmt.Println("synced") })
	wait.Go(func() { time.Sleep(time.Millisecond); fmt.Println("meanwhile") })
	wait.Wait()
}

// journal appends a line to a file every 10 ms, and prints any error.
func journal() {
	f, err := os.OpenFile("/journal", os.O_CREATE|os.O_WRONLY|os.O_APPEND|os.O_SYNC, 0o644)
	check(err)
	for {
		if _, err := f.WriteString("line\n"); err != nil {
			fmt.Println(err)
			time.Sleep(time.Second)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
