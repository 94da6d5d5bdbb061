//go:build linux

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

// openTerminal returns a pseudoterminal, and a reader of its output.
func openTerminal(t *testing.T) (terminal *os.File, screen *bufio.Reader) {
	terminal, master := openPseudoterminal(t)
	return terminal, bufio.NewReader(master)
}

// openPseudoterminal returns both ends of a pseudoterminal.
func openPseudoterminal(t *testing.T) (terminal, master *os.File) {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { master.Close() })
	var number uint32 // as an argument of TIOCSPTLCK, 0 unlocks the terminal
	for _, request := range []uintptr{syscall.TIOCSPTLCK, syscall.TIOCGPTN} {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, master.Fd(), request, uintptr(unsafe.Pointer(&number))); errno != 0 {
			t.Fatal(errno)
		}
	}
	if terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { terminal.Close() })
	return terminal, master
}

// TestJSONOnATerminal checks that all JSON output escapes the control characters that JSON allows in a string.
func TestJSONOnATerminal(t *testing.T) {
	t.Parallel()
	const raw, escaped = "\u009b2J\u202e\x7f", `\u009b2J\u202e\u007f`
	c := newCluster(t, 1)
	key := func(args ...string) []string { return append(args, "--json", "--no-session", "--endpoints", c.url(0)) }
	saved := t.TempDir() + "/" + raw
	for _, args := range [][]string{
		key("put", raw, raw), key("get", raw), key("list"), {"export", c.url(0)},
		{"backup", "--cluster", c.url(0), saved, "--json"}, {"restore", "--check", saved, "--json"},
	} {
		terminal, screen := openTerminal(t)
		code := run(t.Context(), args, environment{getenv: func(string) string { return "" }, stdout: terminal, stderr: io.Discard})
		terminal.Close()
		shown, _ := io.ReadAll(screen) // ends with EIO
		if code != exitOK || !strings.Contains(string(shown), escaped) || strings.ContainsAny(string(shown), "\u009b\u202e\x7f") {
			t.Errorf("%q: exit code %d, %q", args, code, shown)
		}
	}
	if stdout, _ := command(t, exitOK, "export", c.url(0)); !strings.Contains(stdout, `"value":"`+raw+`"`) {
		t.Errorf("an export to a file has changed the value: %q", stdout)
	}

	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	watched := ""
	output := outputFunc(func(text string) { watched += text; stop() })
	run(ctx, key("watch", raw, "--initial"), environment{getenv: func(string) string { return "" }, stdout: output, stderr: output})
	if stop(); strings.Count(watched, escaped) != 2 {
		t.Errorf("watch printed %q", watched)
	}

	terminal, screen := openTerminal(t)
	logger, err := settingSource{}.newLogger(&nodeOptions{logFormat: "json"}, terminal, slog.LevelInfo)
	if err != nil {
		t.Fatal(err)
	}
	logger.Info("request", "key", raw)
	if line, err := screen.ReadString('\n'); !strings.Contains(line, escaped) {
		t.Errorf("the log has %q: %v", line, err)
	}
}
