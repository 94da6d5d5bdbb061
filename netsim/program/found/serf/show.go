//go:build ignore

// A node is killed during a compaction ("kill"), or its snapshot is deleted before one ("delete").
package main

import (
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"time"

	"github.com/hashicorp/serf/serf"
	"golang.org/x/sys/unix"
)

func main() {
	if len(os.Args) == 3 {
		node(os.Args[1], os.Args[2])
		return
	}
	dir, _ := os.MkdirTemp("", "serf")
	defer os.RemoveAll(dir)
	child := exec.Command(os.Args[0], os.Args[1], dir)
	child.Stderr = os.Stderr
	child.Run()
	_, restarted := open(dir)
	fmt.Printf("%v; nodes to rejoin after a restart: %v\n", child.ProcessState, restarted.AliveNodes())
}

func open(dir string) (chan<- serf.Event, *serf.Snapshotter) {
	events, s, err := serf.NewSnapshotter(dir+"/snapshot", 128<<10, false, log.Default(), new(serf.LamportClock), nil, nil)
	if err != nil {
		panic(err)
	}
	return events, s
}

func node(fault, dir string) {
	events, _ := open(dir)
	peer := serf.Member{Name: "peer", Addr: net.IPv4(127, 0, 0, 1), Port: 7946}
	events <- serf.MemberEvent{Type: serf.EventMemberJoin, Members: []serf.Member{peer}}
	if fault == "delete" {
		os.Remove(dir + "/snapshot")
	} else { // Linux sends SIGKILL right after the first unlink or rename in dir.
		fd, _ := unix.InotifyInit()
		unix.InotifyAddWatch(fd, dir, unix.IN_DELETE|unix.IN_MOVED_TO)
		unix.FcntlInt(uintptr(fd), unix.F_SETOWN, os.Getpid())
		unix.FcntlInt(uintptr(fd), unix.F_SETSIG, int(unix.SIGKILL))
		unix.FcntlInt(uintptr(fd), unix.F_SETFL, unix.O_ASYNC)
	}
	for i := range 10000 { // enough for one compaction
		events <- serf.UserEvent{LTime: serf.LamportTime(i)}
		if i%100 == 0 {
			time.Sleep(30 * time.Millisecond)
		}
	}
	time.Sleep(5 * time.Second)
}
