package main

import (
	"fmt"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// progressBar is a progress bar for reading keys. It is shown only on a terminal.
type progressBar struct {
	container *mpb.Progress
	bar       *mpb.Bar
	done      uint64
}

// keysPerBarUpdate is the number of keys between updates of the bar.
const keysPerBarUpdate = 1024

// newProgressBar shows a progress bar on standard error, if that is a terminal. keys is an estimate of the total.
func newProgressBar(env environment, what string, keys uint64) *progressBar {
	b := &progressBar{}
	if !isTerminal(env.stderr) {
		return b
	}
	b.container = mpb.New(mpb.WithOutput(env.stderr), mpb.WithWidth(24), mpb.WithRefreshRate(150*time.Millisecond))
	b.bar = b.container.New(int64(max(keys, 1)), mpb.BarStyle().Lbound("").Filler("━").Tip("━").Padding(" ").Rbound(""),
		mpb.BarRemoveOnComplete(),
		mpb.PrependDecorators(decor.Name(what+"  ")),
		mpb.AppendDecorators(decor.Percentage(decor.WCSyncSpace), decor.Any(func(s decor.Statistics) string {
			return fmt.Sprintf("   %s keys", words.Grouped(uint64(s.Current)))
		})),
	)
	return b
}

func (b *progressBar) increment() {
	if b.done++; b.bar != nil && b.done%keysPerBarUpdate == 0 {
		b.bar.SetCurrent(int64(b.done))
	}
}

// finish removes the bar.
func (b *progressBar) finish() {
	if b.bar != nil {
		b.bar.Abort(true)
		b.container.Wait()
	}
}
