// Package demo has helpers for the programs that reproduce a bug of a third-party library without the simulator.
package demo

import (
	"context"
	"os"
	"os/exec"
)

// Check panics if err is not nil.
func Check(err error) {
	if err != nil {
		panic(err)
	}
}

// Must returns v, and panics if err is not nil.
func Must[T any](v T, err error) T {
	Check(err)
	return v
}

// BeforePowerCut reports whether this is the first of the two runs that powercut.sh makes. It panics if the program
// was started in another way, before the program can write into a directory of the user.
func BeforePowerCut() bool {
	if len(os.Args) != 2 || os.Args[1] != "before" && os.Args[1] != "after" {
		panic("this program must be started by powercut.sh; see its README")
	}
	return os.Args[1] == "before"
}

// SyncDisk makes all earlier writes to the file system of the working directory durable.
func SyncDisk() {
	Check(exec.CommandContext(context.Background(), "sync", "-f", ".").Run())
}
