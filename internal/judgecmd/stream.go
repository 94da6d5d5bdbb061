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

// violationPollInterval is the minimum time between two searches for a violation (Stream.CheckNow) while a history is
// being read from a pipe.
const violationPollInterval = 500 * time.Millisecond

// sessionBytes is the approximate memory that the history reader uses for each client session in the history.
const sessionBytes = 80

// validateStreamFlags does nothing without --stream. With it, it rejects the flags that need the whole history in
// memory, and sets a default for --memory.
func (j *judgeCommand) validateStreamFlags() error {
	switch {
	case !j.stream:
	case j.source.cut:
		return errors.New("--cut needs the whole history to find the reads whose writes were truncated; remove --stream")
	case j.attempts.value > 1:
		return errors.New("--attempts needs the whole history; remove --stream")
	case j.initial.byKey != nil:
		return errors.New("--initial cannot be combined with --stream; record the initial writes in the history")
	case j.source.memory.bytes == 0:
		return j.source.memory.Set("400MiB")
	}
	return nil
}

// errInterrupted is returned when an interrupt signal stops a --stream check. The command then reports a verdict on the
// operations read so far.
var errInterrupted = errors.New("interrupted")

// interruptSignalHandler decides who handles the interrupt signal. By default the signal ends the command immediately,
// but a streaming check can claim it in order to print a verdict first.
type interruptSignalHandler struct {
	offered bool // it may be claimed: there is only one history
	signal  context.Context
	detach  func() bool
}

// commandContext returns the context that ends the command. It is canceled when the parent context (the argument
// signal) is canceled, unless takeOverInterrupt has taken over the handling of the interrupt before that.
func (i *interruptSignalHandler) commandContext(signal context.Context) context.Context {
	ctx, cancel := context.WithCancel(context.WithoutCancel(signal))
	if i.signal, i.detach = signal, context.AfterFunc(signal, cancel); signal.Err() != nil {
		cancel()
	}
	return ctx
}

// takeOverInterrupt makes the caller responsible for handling the interrupt signal, and returns a context that the
// signal cancels. If the caller cannot take over the signal, the returned context is never canceled.
func (i *interruptSignalHandler) takeOverInterrupt() context.Context {
	if i.offered && i.detach() {
		return i.signal
	}
	return context.Background()
}

// streamChecker feeds a history to a checker.Stream. One goroutine reads, and may block on input forever. Another
// looks for violations meanwhile.
type streamChecker struct {
	mu           sync.Mutex
	stream       *checker.Stream // nil before the first operation
	result       checkResult
	line         int // of the last operation
	acknowledged bool
	lists        bool
	reported     bool // a violation was reported and has not been retracted
	done         bool // the result has been taken
}

// checkStream checks a history incrementally as it is read. It is used with --stream.
func (j *judgeCommand) checkStream(path string) (*checkResult, error) {
	f := &streamChecker{result: checkResult{path: path}}
	in, err := j.source.open(path, j.in)
	if err == nil {
		f.result.format = in.Format()
		err = f.readAndPollForViolations(j, in)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.done = true
	r := &f.result
	switch {
	case errors.Is(err, errMemoryLimit), errors.Is(err, format.ErrTooMany):
		r.unread = fmt.Sprintf("reading the history needs more than --memory %s; raise the memory limit", j.source.memory.text)
		if errors.Is(err, errMemoryLimit) && int64(r.sessions)*sessionBytes > j.source.memory.heapLimit()/8 {
			r.unread += fmt.Sprintf(", or use fewer sessions: the names of %d sessions stay in memory, "+
				"since a history does not mark the end of a session", r.sessions)
		}
		return r, nil
	case err == nil:
		r.report, r.history = f.stream.Violation()
		r.partial, r.remarks = true, append(r.remarks, f.stoppedEarlyWarning())
	case errors.Is(err, errInterrupted):
		if err := f.finishAfterInterrupt(); err != nil {
			return nil, errors.New(replaceAPINamesWithFlags(err.Error()))
		}
	case errors.Is(err, io.EOF):
		if r.report, r.history, err = f.stream.Close(); err != nil {
			return nil, errors.New(replaceAPINamesWithFlags(err.Error()))
		}
		if r.partial = r.history.Omitted != 0; !f.acknowledged {
			r.remarks = append(r.remarks, nothingAcknowledged)
		}
	case errors.Is(err, checker.ErrMalformed):
		return nil, errors.New(replaceAPINamesWithFlags(err.Error()))
	default:
		return nil, err
	}
	for i := range r.report.Verdicts {
		v := &r.report.Verdicts[i]
		v.Reason = replaceAPINamesWithFlags(v.Reason)
	}
	return r, nil
}

// finishAfterInterrupt computes the verdict on the operations read before an interrupt. A read of a value with no
// matching write does not count as a violation, because the write may be in the unread input.
func (f *streamChecker) finishAfterInterrupt() (err error) {
	r := &f.result
	if f.stream == nil {
		r.unread = "interrupted before the first operation"
		return nil
	}
	r.partial, r.unfinished, r.remarks = true, true, append(r.remarks, "interrupted: "+f.stoppedEarlyWarning())
	if f.stream.CheckNow(); f.stream.CheckNow() { // some reads count only in the second call
		r.report, r.history = f.stream.Violation()
		return nil
	}
	if r.report, r.history, err = f.stream.Close(); r.report.Status() == checker.Violated {
		r.report, r.unread = checker.Report{}, "a write that explains the reads so far may still arrive"
	}
	return err
}

// hasDefiniteViolation reports whether the checker has found a violation that no later operation can explain. If later
// operations might explain a violation, it only prints a warning, and prints another one if they do.
func (f *streamChecker) hasDefiniteViolation(j *judgeCommand) bool {
	violated := f.stream.Violated()
	switch {
	case f.stream.Exact:
		return violated
	case violated && !f.reported:
		j.warn(f.result.path, "violated so far, at "+f.lastOperationLocation()+
			"; a later write may retract it, so reading continues")
		var text strings.Builder
		report, history := f.stream.Violation()
		if report.Explain(&text, history) == nil {
			for line := range strings.Lines(text.String()) {
				_, _ = io.WriteString(j.err, "  | "+line)
			}
		}
	case !violated && f.reported:
		j.warn(f.result.path, f.lastOperationLocation()+" retracts that violation")
	}
	f.reported = violated
	return false
}

// lastOperationLocation returns the position of the last operation read: "line N", or "operation N" if the input has no
// line numbers.
func (f *streamChecker) lastOperationLocation() string {
	if f.line > 0 {
		return fmt.Sprintf("line %d", f.line)
	}
	return fmt.Sprintf("operation %d", f.result.operations-1)
}

// stoppedEarlyWarning returns the warning for a history that was not read to its end.
func (f *streamChecker) stoppedEarlyWarning() string {
	text := "reading stopped after " + words.Counted(f.result.operations, "operation")
	if f.line > 0 {
		text += fmt.Sprintf(", at line %d", f.line)
	}
	return text + "; the verdict covers only these"
}

// readAndPollForViolations reads the input and periodically searches it for violations. It returns the error that ended
// the input, or nil if it stopped at a violation that no later operation can explain. It skips the periodic search for
// a regular file, so that the output for a file does not depend on timing.
func (f *streamChecker) readAndPollForViolations(j *judgeCommand, in *historyReader) error {
	var looks <-chan time.Time
	if in.stream != nil {
		if info := statIfFile(in.stream.Reader); info == nil || !info.Mode().IsRegular() {
			looks = time.After(violationPollInterval)
		}
	}
	signal := j.interrupt.takeOverInterrupt()
	ended := make(chan error, 1)
	go func() {
		defer in.close()
		ended <- f.readOperations(j, in)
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
		// Check once more after the input pauses, because CheckNow ignores a read that returned no value the first time
		// it sees it.
		f.done = (news || again) && f.stream.CheckNow() && f.hasDefiniteViolation(j)
		looked, again = f.result.operations, news
		over := f.done
		f.mu.Unlock()
		if over {
			return nil
		}
		looks = time.After(max(violationPollInterval, 10*time.Since(begin)))
	}
}

// readOperations passes operations from in to the checker until reading returns an error, including io.EOF, or the
// checker finds a violation that no later operation can explain.
func (f *streamChecker) readOperations(j *judgeCommand, in *historyReader) error {
	in.SetMaxOperations(int(min(j.source.memory.heapLimit()/4/operationBytes, math.MaxInt32)))
	for {
		op, err := in.Next()
		f.mu.Lock()
		if !f.done && err == nil {
			err = f.addOperation(j, in, op)
		}
		over := f.done || err != nil || f.hasDefiniteViolation(j)
		if over && !f.done {
			f.result.remarks = in.warnings()
		}
		f.mu.Unlock()
		if over {
			return err
		}
	}
}

func (f *streamChecker) addOperation(j *judgeCommand, in *historyReader, op checker.Operation) error {
	if f.stream == nil {
		options := j.checkerOptions(j.levelsFor(historyFeatures{}))
		options.Limits.Bytes = j.source.memory.heapLimit() / 4 * 3 // the reader needs some, too
		f.stream = checker.NewStream(options)
		f.stream.Exact = j.exact || in.Exact()
	}
	if !f.lists && (op.Kind == checker.Append || op.Kind == checker.ReadList) {
		f.lists = true
		f.stream.SetLevels(j.levelsFor(historyFeatures{lists: true})...)
	}
	names := in.Sessions()
	f.result.operations, f.result.sessions, f.line = f.result.operations+1, len(names), op.Line
	if int64(len(names))*sessionBytes > j.source.memory.heapLimit()/3 { // the rest is reserved for the stream
		return errMemoryLimit
	}
	f.acknowledged = f.acknowledged || op.Outcome == checker.Acknowledged
	j.versionWriteOfNil(in.Format(), &op)
	err := f.stream.Add(op)
	if op.Session < len(names) {
		f.stream.SetSessionName(op.Session, names[op.Session])
	}
	if in.Buffered() == 0 { // a history does not mark the last operation of a session
		f.stream.EndSession(op.Session)
	}
	return err
}
