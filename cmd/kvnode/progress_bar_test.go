//go:build linux

package main

import (
	"io"
	"strings"
	"testing"
)

func TestProgressOnATerminal(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		what  string
		total uint64
		want  string
		width int
	}{
		{"reading", 0, "reading   1,000 keys", 20},
		{"reading", 4000, "reading  ━━━━━━                    25 %   1,000 keys", 52},
		{"reading", 10, "reading  ━━━━━━━━━━━━━━━━━━━━━━━━ 100 %   1,000 keys", 52},
		{strings.Repeat("鍵", 50), 0, strings.Repeat("鍵", 39), 78},
	} {
		terminal, screen := openTerminal(t)
		bar := newProgressBar(environment{stderr: terminal}, test.what, test.total)
		for range 1000 {
			bar.increment()
		}
		// A slow machine may draw the bar before the count is complete.
		for line, reads := "", 0; line != test.want+"\r"; reads++ {
			if reads == 20 {
				t.Fatalf("got %q, want %q", line, test.want)
			}
			line, _ = screen.ReadString('\r')
		}
		bar.finish()
		terminal.Close()
		rest, _ := io.ReadAll(screen) // ends with EIO
		if erase := "\r" + strings.Repeat(" ", test.width) + "\r"; !strings.HasSuffix("\r"+string(rest), erase) {
			t.Errorf("the output ends with %q, want %q", rest, erase)
		}
	}
}
