//go:build ignore

// A full disk or a power loss destroys the config that --resume needs.
package main

import (
	"fmt"
	"os"
	"syscall"

	"github.com/caddyserver/caddy/v2"
)

const (
	first  = `{"admin":{"disabled":true}}`
	second = `{"@id":"a-longer-config","admin":{"disabled":true}}`
)

func main() {
	caddy.ConfigAutosavePath = "autosave.json" // in the current directory
	switch os.Args[1] {
	case "full":
		defer os.Remove(caddy.ConfigAutosavePath)
		fmt.Println("Load:", caddy.Load([]byte(first), false)) // what POST /load calls

		var limit syscall.Rlimit
		syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit)
		syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: 32, Max: limit.Max})
		err := caddy.Load([]byte(second), false)
		syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit)
		fmt.Println("Load with room for 32 bytes:", err)
		fmt.Println("resume:", caddy.Load(saved(), true)) // what caddy run --resume calls
	case "before":
		fmt.Println("Load:", caddy.Load([]byte(first), false))
	case "after":
		saved()
	}
}

func saved() []byte {
	config, err := os.ReadFile(caddy.ConfigAutosavePath)
	if err != nil {
		panic(err)
	}
	fmt.Printf("autosave.json: `%s`\n", config)
	return config
}
