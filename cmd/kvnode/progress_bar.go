package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// progressBar shows the progress of reading keys: as a bar on a terminal, and otherwise as an occasional line. It does
// not use the simulator's library for progress bars, whose Unicode tables are too large for the container image.
type progressBar struct {
	out      io.Writer
	what     string
	total    uint64
	done     atomic.Uint64
	nextLine time.Time
	finished chan struct{} // nil without a terminal
	drawing  sync.WaitGroup
}

const (
	barColumns           = 24
	barInterval          = 150 * time.Millisecond
	keysPerClockCheck    = 64
	progressLineInterval = 10 * time.Second
)

// newProgressBar shows progress on standard error. keys is an estimate of the total, or 0 if there is none.
func newProgressBar(env environment, what string, keys uint64) *progressBar {
	b := &progressBar{out: env.stderr, what: what, total: keys, nextLine: time.Now().Add(progressLineInterval)}
	if terminal, ok := env.stderr.(*os.File); ok && isTerminal(terminal) {
		b.finished = make(chan struct{})
		b.drawing.Go(func() { b.draw(terminal) })
	}
	return b
}

func (b *progressBar) increment() {
	if done := b.done.Add(1); b.finished == nil && done%keysPerClockCheck == 0 && time.Now().After(b.nextLine) {
		b.nextLine = time.Now().Add(progressLineInterval)
		fmt.Fprintf(b.out, "%s: %s keys so far\n", b.what, words.Grouped(done))
	}
}

// finish removes the bar.
func (b *progressBar) finish() {
	if b.finished != nil {
		close(b.finished)
		b.drawing.Wait()
	}
}

// draw updates the bar until finish is called. It erases with spaces, because some consoles lack escape sequences.
func (b *progressBar) draw(terminal *os.File) {
	ticker := time.NewTicker(barInterval)
	defer ticker.Stop()
	for erase := ""; ; {
		select {
		case <-b.finished:
			fmt.Fprint(terminal, erase)
			return
		case <-ticker.C:
		}
		columns, _, err := term.GetSize(int(terminal.Fd()))
		if err != nil || columns == 0 {
			columns = 80
		}
		// A line that fills the last column may wrap, and a carriage return cannot go back to its start.
		line, width := cutToColumns(b.line(), columns-1)
		fmt.Fprint(terminal, erase+line+"\r")
		erase = strings.Repeat(" ", width) + "\r"
	}
}

// line returns the text of the bar. Without an estimate of the total, it has only the number of keys.
func (b *progressBar) line() string {
	done, bar := b.done.Load(), ""
	if b.total > 0 {
		total := max(b.total, done)
		filled := int(done * barColumns / total)
		bar = fmt.Sprintf("  %s%s %3d %%", strings.Repeat("━", filled), strings.Repeat(" ", barColumns-filled), done*100/total)
	}
	return fmt.Sprintf("%s%s   %s keys", b.what, bar, words.Grouped(done))
}

// cutToColumns returns a prefix of line that fits into the given number of columns, and an upper bound of its width.
func cutToColumns(line string, columns int) (prefix string, width int) {
	const firstWide = '\u1100' // no earlier character takes two columns
	for i, r := range line {
		next := width + 1
		if r >= firstWide && r != '━' {
			next++
		}
		if next > columns {
			return line[:i], width
		}
		width = next
	}
	return line, width
}
