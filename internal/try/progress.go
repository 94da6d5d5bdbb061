package try

import (
	"fmt"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// step displays the progress of a slow activity: as a line that is updated in place on a terminal, and as a new line
// every few seconds otherwise.
type step struct {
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

func (t *trial) step(text string) *step {
	s := &step{out: t.progress, begin: time.Now(), stop: make(chan struct{}), text: text}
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

func (s *step) show() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.out.Status(fmt.Sprintf("  … %s, %s", s.text, s.took()))
}

// next sets the description of the current activity.
func (s *step) next(format string, args ...any) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.text = fmt.Sprintf(format, args...)
}

func (s *step) took() time.Duration { return time.Since(s.begin).Round(time.Second) }

// end clears the progress line. It may be called more than once.
func (s *step) end() {
	select {
	case <-s.stop:
		return
	default:
	}
	close(s.stop)
	s.wg.Wait()
	s.out.Status("")
}
