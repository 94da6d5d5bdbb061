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
	stop  chan struct{}
	wg    sync.WaitGroup

	mutex sync.Mutex
	text  string
}

const (
	redrawInterval   = 200 * time.Millisecond
	reminderInterval = 4 * time.Second // the longest time without output
)

func (t *serviceCommand) startProgress(text string) *progressLine {
	s := &progressLine{out: t.progress, begin: time.Now(), stop: make(chan struct{}), text: text}
	every := reminderInterval
	if s.out.IsTerminal() {
		every = redrawInterval
	}
	s.wg.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				s.show()
			case <-s.stop:
				return
			}
		}
	})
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

// end clears the progress line. It may be called more than once.
func (s *progressLine) end() {
	select {
	case <-s.stop:
		return
	default:
	}
	close(s.stop)
	s.wg.Wait()
	s.out.ShowStatus("")
}
