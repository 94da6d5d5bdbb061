package try

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// progressLine displays the progress of a slow activity: as a line that is updated in place on a terminal, and as a new
// line every few seconds otherwise.
type progressLine struct {
	begin time.Time
	text  atomic.Pointer[string]
	end   func() // clears the line; it may be called more than once
}

const (
	redrawInterval   = 200 * time.Millisecond
	reminderInterval = 4 * time.Second // the longest time without output
)

func (c console) startProgress(text string) *progressLine {
	s := &progressLine{begin: time.Now()}
	s.text.Store(&text)
	stop := make(chan struct{})
	s.end = sync.OnceFunc(func() {
		stop <- struct{}{}
		c.progress.ShowStatus("")
	})
	every := reminderInterval
	if c.progress.IsTerminal() {
		every = redrawInterval
	}
	go func() {
		for tick := time.Tick(every); ; {
			select {
			case <-tick:
				c.progress.ShowStatus(fmt.Sprintf("  … %s, %s", *s.text.Load(), s.elapsed()))
			case <-stop:
				return
			}
		}
	}()
	return s
}

// setText sets the description of the current activity.
func (s *progressLine) setText(format string, args ...any) {
	s.text.Store(new(fmt.Sprintf(format, args...)))
}

func (s *progressLine) elapsed() time.Duration { return time.Since(s.begin).Round(time.Second) }
