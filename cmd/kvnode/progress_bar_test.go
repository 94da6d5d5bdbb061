//go:build linux

package main

import (
	"io"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"unsafe"
)

func TestProgressOnATerminal(t *testing.T) {
	t.Parallel()
	for total, want := range map[uint64]string{
		0:    `reading +1,024 keys`,
		4096: `reading +━{6} +25 ?% +1,024 keys`,
		10:   `reading +━{24} +100 ?% +1,024 keys`, // the estimate was too low
	} {
		terminal, screen := openTerminal(t)
		size := [4]uint16{24, 80}
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, terminal.Fd(), syscall.TIOCSWINSZ, uintptr(unsafe.Pointer(&size))); errno != 0 {
			t.Fatal(errno)
		}
		bar := newProgressBar(environment{stderr: terminal}, "reading", total)
		for range 1024 {
			bar.increment()
		}
		// A slow machine may draw the bar before the count is complete.
		pattern := regexp.MustCompile(want)
		for line, reads := "", 0; !pattern.MatchString(line); reads++ {
			if reads == 100 {
				t.Fatalf("got %q, want %q", line, want)
			}
			line, _ = screen.ReadString('\n')
		}
		bar.finish()
		terminal.Close()
		rest, _ := io.ReadAll(screen) // ends with EIO
		if !strings.HasSuffix(string(rest), "\x1b[J") {
			t.Errorf("the output ends with %q, which does not erase the bar", rest)
		}
	}
}
