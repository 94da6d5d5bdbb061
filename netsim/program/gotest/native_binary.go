//go:build !js && !wasip1

package gotest

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"
)

// NativeBinary is the tests of a package, compiled for this computer.
type NativeBinary struct {
	pkg  Package
	path string
}

// BuildNative compiles the tests of a package into dir. It accepts the flags of go build.
func BuildNative(ctx context.Context, p Package, dir string, flags ...string) (*NativeBinary, error) {
	b := &NativeBinary{p, filepath.Join(dir, filepath.Base(p.ImportPath)+".test")}
	if runtime.GOOS == "windows" {
		b.path += ".exe"
	}
	args := append([]string{"test", "-c", "-vet=off", "-o", b.path, p.ImportPath}, flags...)
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("go test -c: %w\n%s", err, out)
	}
	return b, nil
}

// Repetition specifies how often NativeBinary.Repeat runs the tests.
type Repetition struct {
	Runs      int           // the maximum number of runs
	For       time.Duration // no run starts after this time, except the first, and with UntilPass ten within a minute
	UntilPass bool          // stop after the first run that passes, instead of the first that fails
}

// Repeat runs the binary with the given arguments, and returns the last run as events of go test -json. Unlike with
// go test -count, each run has its own process, so that tests may leave global state behind.
func (b *NativeBinary) Repeat(ctx context.Context, r Repetition, args ...string) ([]byte, error) {
	for runs, begin := 1, time.Now(); ; runs++ {
		cmd := exec.CommandContext(ctx, b.path, append([]string{"-test.v=test2json", "-test.paniconexit0"}, args...)...)
		cmd.Dir, cmd.WaitDelay = b.pkg.Dir, time.Second
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			return nil, err
		}
		passed := cmd.ProcessState.Success()
		hasTime := time.Since(begin) < r.For || r.UntilPass && runs < 10 && time.Since(begin) < time.Minute
		if passed != r.UntilPass && runs < r.Runs && hasTime {
			continue
		}
		if !passed { // a crash prints no result, and TestMain can fail after printing PASS
			out = append(out, framingByte+"FAIL\n"...)
		}
		convert := exec.CommandContext(ctx, "go", "tool", "test2json", "-p", b.pkg.ImportPath)
		convert.Stdin = bytes.NewReader(out)
		return convert.Output()
	}
}
