//go:build ignore

// The process is out of file descriptors for a moment, while a queue has a backlog of ten files.
package main

import (
	"fmt"
	"log"
	"os"
	"path/filepath"
	"syscall"
	"time"

	diskqueue "github.com/nsqio/go-diskqueue"
)

func main() {
	dir, _ := os.MkdirTemp("", "queue")
	defer os.RemoveAll(dir)
	logf := func(_ diskqueue.LogLevel, f string, args ...interface{}) { log.Printf(f, args...) }
	queue := diskqueue.New("q", dir, 1000, 1, 1000, 2500, 2*time.Second, logf)
	defer queue.Close()
	for i := 0; i < 100; i++ {
		queue.Put(make([]byte, 96)) // ten to a file
	}
	fmt.Println("depth:", queue.Depth())

	var limit syscall.Rlimit
	syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 0, Max: limit.Max})
	delivered := 0
	for ; delivered < 10; delivered++ { // the first file is open already
		<-queue.ReadChan()
	}
	fmt.Println("depth after 10 reads without a free descriptor:", queue.Depth())
	syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)

	for ; queue.Depth() > 0; delivered++ {
		<-queue.ReadChan()
	}
	bad, _ := filepath.Glob(filepath.Join(dir, "*.bad"))
	fmt.Println("delivered:", delivered, "bad files:", len(bad))
}
