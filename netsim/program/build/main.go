//go:build !js && !wasip1

// Command build is go build for programs that netsim/program runs. It accepts the arguments of go build, plus
// -interrupt=MODULE, which adds interruption points to the code of another module.
//
//	go run github.com/sequitur-kv/sequitur/netsim/program/build -o x.wasm ./cmd/x
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
)

func main() {
	output, err := wasmbuild.Build(context.Background(), os.Args[1:]...)
	fmt.Fprint(os.Stderr, output)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
