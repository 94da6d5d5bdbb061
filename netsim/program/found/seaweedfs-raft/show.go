//go:build ignore

// A server without peers loses committed commands in a power loss.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/seaweedfs/raft"
)

type maxID struct{ ID int }

func (*maxID) CommandName() string             { return "maxID" }
func (*maxID) Apply(raft.Context) (any, error) { return nil, nil }

func main() {
	raft.RegisterCommand(&maxID{})
	server := must(raft.NewServer("s1", ".", raft.NewHTTPTransporter("/raft", time.Second), nil, nil, ""))
	check(server.Start())

	if os.Args[1] == "before" {
		must(server.Do(&raft.DefaultJoinCommand{Name: "s1"}))
		check(exec.Command("sync", "-f", ".").Run()) // the cluster is old, and safely on the disk
		for id := range 100 {
			must(server.Do(&maxID{id}))
		}
		fmt.Println("commands committed by Do: 100")
	}

	count := 0
	for _, entry := range server.LogEntries() {
		if entry.CommandName() == "maxID" {
			count++
		}
	}
	fmt.Println("commands in the log:", count)
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
