//go:build !js && !wasip1

// Command build is go build for programs that netsim/program runs: all arguments are those of go build. With
// -interrupt=MODULE goroutines are interrupted in the code of another module, too.
//
//	go run github.com/sequitur-kv/sequitur/netsim/program/build -o x.wasm ./cmd/x
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/netsim/program/compile"
)

func main() {
	said, err := compile.Build(context.Background(), os.Args[1:]...)
	fmt.Fprint(os.Stderr, said)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
