package main

import (
	"fmt"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/cmd/try/internal/output"
)

// step is something that takes a while. Somebody who waits sees what it is, and that it goes on: a line that
// changes on a terminal, a line every few seconds elsewhere.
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
	reminderInterval = 4 * time.Second // nobody waits for longer without a word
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

// next says what is done now.
func (s *step) next(format string, args ...any) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.text = fmt.Sprintf(format, args...)
}

func (s *step) took() time.Duration { return time.Since(s.begin).Round(time.Second) }

// end takes the line away. It may be called twice.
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
