package try

import (
	"fmt"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// progressLine displays the progress of a slow activity: as a line that is updated in place on a terminal, and as a new
// line every few seconds otherwise.
type progressLine struct {
	out   *output.Writer
	begin time.Time
	end   func() // clears the line; it may be called more than once

	mutex sync.Mutex
	text  string
}

const (
	redrawInterval   = 200 * time.Millisecond
	reminderInterval = 4 * time.Second // the longest time without output
)

func (t *serviceCommand) startProgress(text string) *progressLine {
	s := &progressLine{out: t.progress, begin: time.Now(), text: text}
	stop := make(chan struct{})
	s.end = sync.OnceFunc(func() {
		stop <- struct{}{}
		s.out.ShowStatus("")
	})
	every := reminderInterval
	if s.out.IsTerminal() {
		every = redrawInterval
	}
	go func() {
		for tick := time.Tick(every); ; {
			select {
			case <-tick:
				s.show()
			case <-stop:
				return
			}
		}
	}()
	return s
}

func (s *progressLine) show() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.out.ShowStatus(fmt.Sprintf("  … %s, %s", s.text, s.elapsed()))
}

// setText sets the description of the current activity.
func (s *progressLine) setText(format string, args ...any) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.text = fmt.Sprintf(format, args...)
}

func (s *progressLine) elapsed() time.Duration { return time.Since(s.begin).Round(time.Second) }
