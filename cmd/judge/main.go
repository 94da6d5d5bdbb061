// Command judge checks a recorded history of any store for consistency. It provides the commands "simulate judge" and
// "simulate convert" without the simulator.
//
//	judge history.edn
//	judge --level all --picture witness.html history.jsonl
//	judge convert history.edn history.jsonl.zst
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/sequitur-kv/sequitur/internal/judgecmd"
	"github.com/sequitur-kv/sequitur/internal/version"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := judgecmd.Run(ctx, version.FormatVersionLine("judge"), os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
