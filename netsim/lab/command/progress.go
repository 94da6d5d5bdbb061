package command

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"
	"golang.org/x/term"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// progressBar is the progress bar of a sweep. It is shown only on a terminal.
type progressBar struct {
	container *mpb.Progress
	bar       *mpb.Bar
	begin     time.Time
}

// newProgressBar returns the progress bar for a range of seeds. It is shown on standard error if that is a terminal.
func newProgressBar(c *commandState, first, last uint64) *progressBar {
	p := &progressBar{begin: time.Now()}
	if !isTerminal(c.stderr) {
		return p
	}
	p.container = mpb.New(mpb.WithOutput(c.stderr), mpb.WithWidth(24), mpb.WithRefreshRate(150*time.Millisecond))
	style := mpb.BarStyle().Lbound("").Filler("━").Tip("━").Padding(" ").Rbound("")
	p.bar = p.container.New(int64(last-first+1), style,
		mpb.BarRemoveOnComplete(),
		mpb.PrependDecorators(decor.Name(fmt.Sprintf("seeds %d..%d  ", first, last))),
		mpb.AppendDecorators(decor.CountersNoUnit(" %d of %d runs"), decor.Any(p.formatSpeed)),
	)
	return p
}

// formatSpeed formats the average speed so far.
func (p *progressBar) formatSpeed(s decor.Statistics) string {
	seconds := max(time.Since(p.begin).Seconds(), 1e-9)
	return fmt.Sprintf(", %s per second", words.Grouped(uint64(float64(s.Current)/seconds)))
}

// update sets the progress. It must not be called concurrently.
func (p *progressBar) update(now lab.Progress) {
	if p.bar != nil {
		p.bar.SetCurrent(int64(now.Seeds))
	}
}

// finish removes the progress bar.
func (p *progressBar) finish() {
	if p.bar == nil {
		return
	}
	p.bar.Abort(true)
	p.container.Wait()
}

func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// statusLine is a terminal line that is overwritten in place. It prints nothing if the output is not a terminal.
type statusLine struct {
	out   io.Writer
	shown time.Time
}

func newStatusLine(c *commandState) *statusLine {
	if !isTerminal(c.stderr) {
		return &statusLine{}
	}
	return &statusLine{out: c.stderr}
}

func (l *statusLine) show(format string, args ...any) {
	if l.out != nil && time.Since(l.shown) > 100*time.Millisecond {
		l.shown = time.Now()
		_, _ = fmt.Fprintf(l.out, "\r\x1b[K"+format, args...)
	}
}

func (l *statusLine) clear() {
	if l.out != nil {
		_, _ = io.WriteString(l.out, "\r\x1b[K")
	}
}
