package judgecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// lookEvery is the minimum time between calls of Stream.Look for a history that arrives through a pipe.
const lookEvery = 500 * time.Millisecond

// sessionBytes is the approximate memory that a reader keeps per session.
const sessionBytes = 80

// prepareStream rejects the flags that need the whole history, and sets the default of --memory.
func (j *judgeCommand) prepareStream() error {
	switch {
	case !j.stream:
	case j.source.cut:
		return errors.New("--cut needs the whole history to find the reads whose writes were truncated; remove --stream")
	case j.attempts.value > 1:
		return errors.New("--attempts needs the whole history; remove --stream")
	case j.source.memory.bytes == 0:
		return j.source.memory.Set("400MiB")
	}
	return nil
}

// errInterrupted stops reading a stream, which must then give its verdict on the operations so far.
var errInterrupted = errors.New("interrupted")

// interrupt routes the interrupt signal. It ends the command immediately, unless a stream has claimed it.
type interrupt struct {
	offered bool // it may be claimed: there is only one history
	signal  context.Context
	detach  func() bool
}

// divert returns a context that is canceled with signal, unless the interrupt has been claimed by then.
func (i *interrupt) divert(signal context.Context) context.Context {
	ctx, cancel := context.WithCancel(context.WithoutCancel(signal))
	if i.signal, i.detach = signal, context.AfterFunc(signal, cancel); signal.Err() != nil {
		cancel()
	}
	return ctx
}

// claim takes over the interrupt, and returns the context that the caller must now watch. If the interrupt cannot be
// claimed, that context never ends.
func (i *interrupt) claim() context.Context {
	if i.offered && i.detach() {
		return i.signal
	}
	return context.Background()
}

// streamReader feeds a history to a checker.Stream. One goroutine reads, and may block on input forever. Another
// looks for violations meanwhile.
type streamReader struct {
	mu           sync.Mutex
	stream       *checker.Stream // nil before the first operation
	result       result
	line         int // of the last operation
	acknowledged bool
	reported     bool // a violation was reported and has not been retracted
	done         bool // the result has been taken
}

// checkStream implements decide for --stream.
func (j *judgeCommand) checkStream(path string) (*result, error) {
	f := &streamReader{result: result{path: path}}
	in, err := j.source.open(path, j.in)
	if err == nil {
		f.result.format = in.Format()
		err = f.watch(j, in)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.done = true
	r := &f.result
	switch {
	case errors.Is(err, errMemory), errors.Is(err, format.ErrTooMany):
		r.unread = fmt.Sprintf("reading the history needs more than --memory %s; raise it", j.source.memory.text)
		if errors.Is(err, errMemory) && int64(r.sessions)*sessionBytes > j.source.memory.usable()/8 {
			r.unread += fmt.Sprintf(", or use fewer sessions: the names of %d sessions stay in memory, "+
				"since a history does not mark the end of a session", r.sessions)
		}
		return r, nil
	case err == nil:
		r.report, r.history = f.stream.Violation()
		r.partial, r.remarks = true, append(r.remarks, f.stopped())
	case errors.Is(err, errInterrupted):
		if err := f.finishInterrupted(); err != nil {
			return nil, errors.New(translate(err.Error()))
		}
	case errors.Is(err, io.EOF):
		if r.report, r.history, err = f.stream.Close(); err != nil {
			return nil, errors.New(translate(err.Error()))
		}
		if r.partial = r.history.Omitted != 0; !f.acknowledged {
			r.remarks = append(r.remarks, nothingAcknowledged)
		}
	case errors.Is(err, checker.ErrMalformed):
		return nil, errors.New(translate(err.Error()))
	default:
		return nil, err
	}
	for i := range r.report.Verdicts {
		v := &r.report.Verdicts[i]
		v.Reason = translate(v.Reason)
	}
	return r, nil
}

// finishInterrupted computes the verdict on the operations so far. A read whose write is missing is not yet a
// violation.
func (f *streamReader) finishInterrupted() (err error) {
	r := &f.result
	if f.stream == nil {
		r.unread = "interrupted before the first operation"
		return nil
	}
	r.partial, r.unfinished, r.remarks = true, true, append(r.remarks, "interrupted: "+f.stopped())
	if f.stream.Look(); f.stream.Look() { // some reads count only at their second look
		r.report, r.history = f.stream.Violation()
		return nil
	}
	if r.report, r.history, err = f.stream.Close(); r.report.Status() == checker.Violated {
		r.report, r.unread = checker.Report{}, "a write that explains the reads so far may still arrive"
	}
	return err
}

// settled reports whether there is a violation that cannot be retracted. For any other violation, it prints a warning
// when it is found and when it is retracted.
func (f *streamReader) settled(j *judgeCommand) bool {
	violated := f.stream.Violated()
	switch {
	case f.stream.Exact:
		return violated
	case violated && !f.reported:
		j.warn(f.result.path, "violated so far, at "+f.place()+"; a later write may retract it, so reading continues")
		var text strings.Builder
		report, history := f.stream.Violation()
		if report.Explain(&text, history) == nil {
			for line := range strings.Lines(text.String()) {
				_, _ = io.WriteString(j.err, "  | "+line)
			}
		}
	case !violated && f.reported:
		j.warn(f.result.path, f.place()+" retracts that violation")
	}
	f.reported = violated
	return false
}

// place names the last operation.
func (f *streamReader) place() string {
	if f.line > 0 {
		return fmt.Sprintf("line %d", f.line)
	}
	return fmt.Sprintf("operation %d", f.result.operations-1)
}

// stopped returns the warning for a history that was not read to its end.
func (f *streamReader) stopped() string {
	text := "reading stopped after " + words.Counted(f.result.operations, "operation")
	if f.line > 0 {
		text += fmt.Sprintf(", at line %d", f.line)
	}
	return text + "; the verdict covers only these"
}

// watch reads the input and returns the error that ended it, or nil at a settled violation. It does not call Look for
// a regular file, so that the output for a file does not depend on timing.
func (f *streamReader) watch(j *judgeCommand, in *input) error {
	var looks <-chan time.Time
	if in.stream != nil {
		if info := stat(in.stream.Reader); info == nil || !info.Mode().IsRegular() {
			looks = time.After(lookEvery)
		}
	}
	signal := j.interrupt.claim()
	ended := make(chan error, 1)
	go func() {
		defer in.close()
		ended <- f.read(j, in)
	}()
	for looked, again := 0, false; ; {
		select {
		case err := <-ended:
			if err != nil && signal.Err() != nil { // the pipe's writer was interrupted too
				return errInterrupted
			}
			return err
		case <-signal.Done():
			return errInterrupted
		case <-looks:
		}
		begin := time.Now()
		f.mu.Lock()
		news := f.result.operations > looked
		f.done = (news || again) && f.stream.Look() && f.settled(j) // some reads count only at their second look
		looked, again = f.result.operations, news
		over := f.done
		f.mu.Unlock()
		if over {
			return nil
		}
		looks = time.After(max(lookEvery, 10*time.Since(begin)))
	}
}

// read adds operations until the input ends with an error, or a violation is settled.
func (f *streamReader) read(j *judgeCommand, in *input) error {
	in.Bound(int(min(j.source.memory.usable()/4/operationBytes, math.MaxInt32)))
	for {
		op, err := in.Next()
		f.mu.Lock()
		if !f.done && err == nil {
			err = f.add(j, in, op)
		}
		over := f.done || err != nil || f.settled(j)
		if over && !f.done {
			f.result.remarks = in.Warnings()
		}
		f.mu.Unlock()
		if over {
			return err
		}
	}
}

func (f *streamReader) add(j *judgeCommand, in *input, op checker.Operation) error {
	if f.stream == nil { // the first operation determines the options
		first := checker.History{Operations: []checker.Operation{op}}
		options := j.options(first, j.levelsFor(first))
		options.Limits.Bytes = j.source.memory.usable() / 4 * 3 // the reader needs some, too
		f.stream = checker.NewStream(options)
		f.stream.Exact = j.exact || in.Exact()
	}
	names := in.Sessions()
	f.result.operations, f.result.sessions, f.line = f.result.operations+1, len(names), op.Line
	if int64(len(names))*sessionBytes > j.source.memory.usable()/3 { // the rest is reserved for the stream
		return errMemory
	}
	f.acknowledged = f.acknowledged || op.Outcome == checker.Acknowledged
	err := f.stream.Add(op)
	if op.Session < len(names) {
		f.stream.Name(op.Session, names[op.Session])
	}
	if in.Buffered() == 0 { // a history does not mark the last operation of a session
		f.stream.End(op.Session)
	}
	return err
}
