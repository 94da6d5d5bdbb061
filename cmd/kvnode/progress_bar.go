package main

import (
	"fmt"
	"io"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// progressBar shows the progress of reading keys: as a bar on a terminal, and otherwise as an occasional line.
type progressBar struct {
	container   *mpb.Progress
	bar         *mpb.Bar // nil without a terminal
	out         io.Writer
	what        string
	done, total uint64
	nextLine    time.Time
}

const (
	keysPerBarUpdate     = 64
	progressLineInterval = 10 * time.Second
)

// newProgressBar shows progress on standard error. keys is an estimate of the total, or 0 if there is none.
func newProgressBar(env environment, what string, keys uint64) *progressBar {
	b := &progressBar{out: env.stderr, what: what, total: keys, nextLine: time.Now().Add(progressLineInterval)}
	if !isTerminal(env.stderr) {
		return b
	}
	b.container = mpb.New(mpb.WithOutput(env.stderr), mpb.WithWidth(24), mpb.WithRefreshRate(150*time.Millisecond))
	count := decor.Any(func(s decor.Statistics) string { return fmt.Sprintf("   %s keys", words.Grouped(uint64(s.Current))) })
	style := mpb.NopStyle()
	figures := []decor.Decorator{count}
	if keys > 0 {
		style = mpb.BarStyle().Lbound("").Filler("━").Tip("━").Padding(" ").Rbound("")
		figures = []decor.Decorator{decor.Percentage(decor.WCSyncSpace), count}
	}
	// With an initial total, the bar would end as soon as it reaches the estimate.
	b.bar = b.container.New(0, style, mpb.BarRemoveOnComplete(),
		mpb.PrependDecorators(decor.Name(what+"  ")), mpb.AppendDecorators(figures...))
	return b
}

func (b *progressBar) increment() {
	b.done++
	switch {
	case b.done%keysPerBarUpdate != 0:
	case b.bar != nil:
		b.bar.SetTotal(int64(max(b.total, b.done)), false)
		b.bar.SetCurrent(int64(b.done))
	case time.Now().After(b.nextLine):
		b.nextLine = time.Now().Add(progressLineInterval)
		fmt.Fprintf(b.out, "%s: %s keys so far\n", b.what, words.Grouped(b.done))
	}
}

// finish removes the bar.
func (b *progressBar) finish() {
	if b.bar != nil {
		b.bar.Abort(true)
		b.container.Wait()
	}
}
