//go:build ignore

// One Put fails on a full disk. Then there is space again, and 100 others succeed.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"
	"syscall"
	"time"

	diskqueue "github.com/nsqio/go-diskqueue"
)

func main() {
	dir, _ := os.MkdirTemp("", "queue")
	defer os.RemoveAll(dir)
	logf := func(_ diskqueue.LogLevel, f string, args ...interface{}) { log.Printf(f, args...) }
	queue := diskqueue.New("q", dir, 100<<20, 1, 1<<20, 2500, 2*time.Second, logf)
	defer queue.Close()
	queue.Put(make([]byte, 1<<20))
	queue.Put([]byte("old"))

	// The "disk" has room for 10 more bytes.
	var limit syscall.Rlimit
	syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit)
	syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: (4 + 1<<20) + (4 + 3) + 10, Max: limit.Max})
	err := queue.Put([]byte("REFUSED MESSAGE"))
	syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit)
	fmt.Println("Put on a full disk fails:", err != nil)
	<-queue.ReadChan() // the consumer catches up
	<-queue.ReadChan()

	accepted, delivered := 0, 0
	for i := 0; i < 100; i++ {
		if queue.Put([]byte(fmt.Sprint("accepted message ", i))) == nil {
			accepted++
		}
	}
	for queue.Depth() > 0 {
		if message := string(<-queue.ReadChan()); strings.HasPrefix(message, "accepted message ") {
			delivered++
		} else {
			fmt.Printf("delivered, but never written: %q\n", message)
		}
	}
	fmt.Println("accepted afterwards:", accepted, "delivered:", delivered)
}
