// Command unreached lists the statements of the core that a sweep does not reach. Run it at the module root, or use
// "make unreached". Its arguments are those of "simulate sweep".
//
// It prints the sweep's output to standard error, and the list to standard output. It exits with 1 if the sweep does
// not pass or cannot be run.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	if err := run(context.Background(), os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "unreached:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, sweepArgs []string, stdout, stderr io.Writer) error {
	dir, err := os.MkdirTemp("", "unreached")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	module, err := runGo(ctx, "list", "-m")
	if err != nil {
		return err
	}
	// A program writes its counters only if its main package is instrumented too.
	simulate := filepath.Join(dir, "simulate.exe")
	if _, err := runGo(ctx, "build", "-cover", "-coverpkg=./core/...,./cmd/simulate", "-o", simulate, "./cmd/simulate"); err != nil {
		return err
	}

	sweep := exec.CommandContext(ctx, simulate, append([]string{"sweep"}, sweepArgs...)...)
	sweep.Env = append(os.Environ(), "GOCOVERDIR="+dir)
	sweep.Stdout = stderr
	sweep.Stderr = stderr
	sweepErr := sweep.Run()
	if sweepErr != nil {
		sweepErr = fmt.Errorf("the sweep did not pass: %w", sweepErr)
	}
	const exitViolated, exitUndecided = 1, 3
	code := sweep.ProcessState.ExitCode()
	if sweepErr != nil && code != exitViolated && code != exitUndecided {
		return sweepErr // it has no verdict, so its coverage means nothing
	}

	profile := filepath.Join(dir, "profile.txt")
	if _, err := runGo(ctx, "tool", "covdata", "textfmt", "-i", dir, "-pkg", module+"/core/...", "-o", profile); err != nil {
		return errors.Join(sweepErr, err)
	}
	files, err := readProfile(profile, module)
	if err != nil {
		return errors.Join(sweepErr, err)
	}
	_, err = io.WriteString(stdout, formatReport(files))
	return errors.Join(sweepErr, err)
}

// runGo runs the go command and returns its standard output.
func runGo(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	command := exec.CommandContext(ctx, "go", args...)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(output)), nil
}
