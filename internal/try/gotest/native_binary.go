//go:build !js && !wasip1

package gotest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"
)

// NativeBinary is the tests of a package, compiled for this computer.
type NativeBinary struct {
	pkg       Package
	path      string
	test2json []string // the command that converts its output
}

// BuildNative compiles the tests of a package into dir. It accepts the flags of go build.
func BuildNative(ctx context.Context, p Package, dir string, flags ...string) (*NativeBinary, error) {
	b := &NativeBinary{p, filepath.Join(dir, filepath.Base(p.ImportPath)+".test"), test2jsonCommand(ctx)}
	if runtime.GOOS == "windows" {
		b.path += ".exe"
	}
	args := append([]string{"test", "-c", "-vet=off", "-o", b.path, p.ImportPath}, flags...)
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("go test -c: %w\n%s", err, out)
	}
	return b, nil
}

// test2jsonCommand returns the command line of test2json. It bypasses the go command if possible, because that checks
// the build of the tool on every call.
func test2jsonCommand(ctx context.Context) []string {
	out, _ := exec.CommandContext(ctx, "go", "tool", "-n", "test2json").Output() // after an error, the fallback reports it
	if path, err := exec.LookPath(string(bytes.TrimSpace(out))); err == nil {
		return []string{path}
	}
	return []string{"go", "tool", "test2json"}
}

// quickProcess is a duration of a process above which its startup time does not matter.
const quickProcess = 200 * time.Millisecond

// Repetition specifies how often NativeBinary.Repeat runs the tests.
type Repetition struct {
	Runs      int           // the maximum number of runs
	For       time.Duration // no run starts after this time, except the first, and with UntilPass ten within a minute
	UntilPass bool          // stop after the first run that passes, instead of the first that fails
	// Count, if above one, makes each process run the tests up to that many times, like go test -count -failfast. With
	// UntilPass, that is one run. Otherwise each iteration is a run, and their number grows while processes end quickly.
	Count int
}

// Repeat runs the binary with the given arguments, and returns the output of the last process as events of
// go test -json. By default each run has its own process, so that tests may leave global state behind.
func (b *NativeBinary) Repeat(ctx context.Context, r Repetition, args ...string) ([]byte, error) {
	count := max(1, r.Count)
	if !r.UntilPass {
		count = min(count, 2)
	}
	for runs, begin := 1, time.Now(); ; runs++ {
		flags := []string{"-test.v=test2json", "-test.paniconexit0", fmt.Sprint("-test.count=", count), fmt.Sprint("-test.failfast=", count > 1)}
		cmd, started := exec.CommandContext(ctx, b.path, append(flags, args...)...), time.Now()
		cmd.Dir, cmd.WaitDelay = b.pkg.Dir, time.Second
		cmd.Env = append(cmd.Environ(), "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE")) // the default is a second per process
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			return nil, err
		}
		if count > 1 && !r.UntilPass {
			if runs += count - 1; time.Since(started) < max(quickProcess, r.For/50) {
				count = min(2*count, r.Count, r.Runs-runs)
			}
		}
		passed := cmd.ProcessState.Success()
		hasTime := time.Since(begin) < r.For || r.UntilPass && runs < 10 && time.Since(begin) < time.Minute
		if passed != r.UntilPass && runs < r.Runs && hasTime {
			continue
		}
		if !passed { // a crash prints no result, and TestMain can fail after printing PASS
			out = append(out, framingByte+"FAIL\n"...)
		}
		convert := exec.CommandContext(ctx, b.test2json[0], b.test2json[1:]...)
		convert.Args, convert.Stdin = append(convert.Args, "-p", b.pkg.ImportPath), bytes.NewReader(out)
		return convert.Output()
	}
}
