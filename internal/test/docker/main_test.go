//go:build docker

// Package docker builds the image from the Dockerfile and tests real containers: the API of a six-node cluster,
// and its behavior when networks and nodes fail. It needs a Docker engine and the docker command; run it with "make
// test-with WHAT=docker".
//
// All resources that it creates on the engine have a unique prefix and are removed at the end.
package docker

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"
)

// maxDuration bounds a run. It is shorter than the timeout of "make test-with WHAT=docker", which would skip the
// cleanup.
const maxDuration = 19 * time.Minute

// timePerMiB is the additional time for the data of TestBeyondMemory.
const timePerMiB = 500 * time.Millisecond

// rig is the engine that all tests share.
var rig *engine

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	flag.Parse()
	ctx, cancel := context.WithTimeout(ctx, maxDuration+time.Duration(max(0, *dataMiB))*timePerMiB)
	defer cancel()
	var err error
	if rig, err = newEngine(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "docker tests:", err)
		return 1
	}
	code := 1
	if err := rig.buildImage(); err != nil {
		fmt.Fprintln(os.Stderr, "docker tests:", err)
	} else {
		code = m.Run()
	}
	if err := rig.close(); err != nil {
		fmt.Fprintln(os.Stderr, "docker tests: something is left on the engine:", err)
		return 1
	}
	return code
}
