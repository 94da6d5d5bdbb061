// Command tester is the program that the tests of package program simulate. Apart from package sim, it does not depend
// on the simulator.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/netsim/program/sim"
)

func main() {
	roles := map[string]func(){
		"count": count, "ask": ask, "give": give, "take": take, "dial": dial, "self": self, // network
		"files": files, "unix": likeUnix, "mapped": func() { mapped(0); time.Sleep(time.Hour) }, "leaves": func() { mapped(4096) }, "syncs": syncs, "journal": journal, "machine": machine, // disk
		"order": order, "later": func() { time.Sleep(time.Second); order() }, "keeps": keeps, "signals": signals, "spin": spin, "rule": rule, "marks": marks, "calls": calls, "pid": pid, // process
		"sockets": sockets, "addresses": addresses, "echo": echo, "near": near, "hold": hold, "rest": rest, "call": call, "shout": shout, "dup": func() {
			_, err := syscall.Dup(1)
			fmt.Println("dup:", err)
			os.Exit(1)
		},
		"kill": func() { fmt.Println(syscall.Kill(os.Getpid(), syscall.SIGTERM)) },
		"forever": func() {
			ready := false
			go func() { ready = true }()
			spinUntil(&ready)
		},
		"loop": func() {
			begin, over := time.Now(), false
			time.AfterFunc(time.Second, func() { over = true })
			for !over {
			}
			fmt.Println("over after", time.Since(begin).Round(time.Second/10))
		},
		"exit": func() { fmt.Println("bye"); os.Exit(3) }, "panic": func() { panic("oh") },
	}
	roles[os.Args[1]]()
}

// spinUntil is a busy loop without interruption points.
//
//go:nosplit
func spinUntil(ready *bool) {
	for !*ready {
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// order shows which goroutine runs first.
func order() {
	c := make(chan int, 8)
	for i := range 8 {
		go func() { runtime.Gosched(); c <- i }()
	}
	line := ""
	for range 8 {
		line += fmt.Sprint(<-c)
	}
	fmt.Println(line)
}

// keeps syncs one of two files.
func keeps() {
	f, err := os.Create("kept")
	check(err)
	_, err = f.WriteString("old")
	check(err)
	check(f.Sync())
	check(os.WriteFile("new", []byte("data"), 0o600))
	time.Sleep(time.Hour)
}

// signals waits for a signal, and for nothing else.
func signals() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGTERM)
	fmt.Println("waits")
	<-c
}

// spin polls the clock until a minute has passed, and then until it has received its own message.
func spin() {
	for start := time.Now(); time.Since(start) < time.Minute; {
	}
	l, err := net.Listen("tcp", "127.0.0.1:9000")
	check(err)
	var heard atomic.Bool
	go func() {
		_, err := l.Accept()
		check(err)
		time.Sleep(time.Second)
		heard.Store(true)
	}()
	go net.Dial("tcp", l.Addr().String())
	start := time.Now()
	for !heard.Load() && time.Now().Before(start.Add(time.Hour)) {
	}
	fmt.Println("heard after", time.Since(start).Round(time.Second))
}

// calls makes Linux system calls outside WASI, including one that the simulator does not support.
func calls() {
	f, err := os.Create("f")
	check(err)
	var disk syscall.Statfs_t
	check(syscall.Statfs(".", &disk))
	check(syscall.Fallocate(int(f.Fd()), 0, 0, 100))
	check(syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}))
	info, err := f.Stat()
	check(err)
	_, _, number := syscall.Syscall(syscall.SYS_MADVISE, 0, 0, syscall.MADV_RANDOM)
	fmt.Println(disk.Bavail > 0, info.Size(), number == 0, syscall.EWOULDBLOCK == syscall.EAGAIN)
	check(syscall.Mkfifo("pipe", 0o600))
}

// pid uses a PID file as daemons do.
func pid() {
	own := os.Getpid()
	text, err := os.ReadFile("pid")
	if err == nil {
		old, err := strconv.Atoi(string(text))
		check(err)
		fmt.Println(old == own, syscall.Kill(old, 0))
	}
	fmt.Println(errors.Is(err, os.ErrNotExist), syscall.Kill(own, 0))
	check(os.WriteFile("pid", []byte(strconv.Itoa(own)), 0o600))
	_, err = os.Open("")
	fmt.Println(err)
	_, err = os.Stat("")
	fmt.Println(err)
}

var variable [1 << 20]byte

// marks searches newly allocated memory for the marks of earlier processes, and leaves its own.
func marks() {
	heap, mark := make([]byte, 16<<20), []byte{0xa5}
	fmt.Println(bytes.Count(variable[:], mark), bytes.Count(heap, mark))
	for _, memory := range [][]byte{variable[:], heap} {
		copy(memory, bytes.Repeat(mark, len(memory)))
	}
}

// rule violates a rule.
func rule() {
	sim.Reached("late")
	sim.Always(true, "sums", "never said")
	sim.Always(false, "sums", "%d is not %d", 1, 2)
}
