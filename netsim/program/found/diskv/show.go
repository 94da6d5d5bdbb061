//go:build ignore

// With TempDir, a power loss takes back a WriteStream with sync=true.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/peterbourgon/diskv/v3"
)

func main() {
	plain := diskv.New(diskv.Options{BasePath: "plain"})
	atomic := diskv.New(diskv.Options{BasePath: "atomic", TempDir: "temp"})

	if os.Args[1] == "before" {
		check(plain.WriteString("key", "old"))
		check(atomic.WriteString("key", "old"))
		check(exec.Command("sync", "-f", ".").Run()) // the old values are safely on the disk

		check(plain.WriteStream("key", strings.NewReader("new"), true))
		check(atomic.WriteStream("key", strings.NewReader("new"), true))
	}
	fmt.Printf("without TempDir: %q, with TempDir: %q\n", plain.ReadString("key"), atomic.ReadString("key"))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
