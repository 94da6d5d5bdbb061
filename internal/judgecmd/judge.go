package judgecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/draw"
	"github.com/sequitur-kv/sequitur/checker/linear"
	"github.com/sequitur-kv/sequitur/checker/record"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const nothingAcknowledged = "no operation is acknowledged, so there is nothing to check"

// judgeCommand holds the flags and state of the judge command.
type judgeCommand struct {
	console
	source          source
	levels          levels
	attempts, steps count
	exact, json     bool
	stream          bool
	picture         string
	interrupt       interrupt
}

// result is the outcome of checking one history.
type result struct {
	loaded
	path       string
	operations int // in the file: without earlier attempts
	sessions   int
	partial    bool // history holds only the operations that a stream retained
	unfinished bool // an interrupt has ended the reading
	report     checker.Report
	unread     string          // why it is undecided, if it was too large to be read
	weaker     *checker.Report // on the levels below the default one, if they were checked
}

func (j *judgeCommand) run(paths []string) (int, error) {
	if j.exact && j.attempts.value > 1 {
		return 0, errors.New("--exact requires unique versions, but --attempts allows repeated ones; remove one of the flags")
	}
	if err := j.prepareStream(); err != nil {
		return 0, err
	}
	defer j.source.memory.configureGC()()
	if len(paths) == 1 && !j.isCollection(paths[0]) {
		j.interrupt.offered = true
		return j.runOne(paths[0])
	}
	if j.picture != "" {
		return 0, errors.New("--picture requires a single history; pass only one file")
	}
	return j.runMany(paths)
}

// runOne checks a single history and prints the full report.
func (j *judgeCommand) runOne(path string) (int, error) {
	if j.picture != "" {
		if err := j.checkPicture(path); err != nil {
			return 0, fmt.Errorf("--picture %s: %w", printable(j.picture), err)
		}
	}
	r, err := j.decide(path)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", printable(path), err)
	}
	if !j.levels.given() && !r.partial && len(r.report.Verdicts) == 1 && r.report.Status() == checker.Violated {
		if weaker, err := checker.Judge(r.history, j.options(r.history, levelsBelow(r.history))); err == nil {
			r.weaker = &weaker
		}
	}
	if err := j.print(r); err != nil {
		return 0, fmt.Errorf("cannot write the result: %w", withoutPath(err))
	}
	if j.picture != "" {
		if err := j.draw(r); err != nil {
			return 0, fmt.Errorf("--picture %s: %w", printable(j.picture), err)
		}
	}
	if r.unfinished && r.report.Status() == checker.Holds {
		return ExitUndecided, nil
	}
	return exitCode(r.report.Status()), nil
}

// decide reads and checks a history. Its errors do not include the path.
func (j *judgeCommand) decide(path string) (*result, error) {
	decide := j.checkWhole
	if j.stream {
		decide = j.checkStream
	}
	r, err := decide(path)
	if err != nil {
		return nil, err
	}
	if !j.levels.given() {
		r.dropRealTime()
	}
	r.requireAcknowledged()
	r.remarks = append(r.remarks, r.initialHint()...)
	return r, nil
}

// dropRealTime removes the real-time levels that are undecided because the history has no times.
func (r *result) dropRealTime() {
	untimed := func(op *checker.Operation) bool { return op.Outcome == checker.Acknowledged && op.Returned == 0 }
	r.report.Verdicts = slices.DeleteFunc(r.report.Verdicts, func(v checker.Verdict) bool {
		realTime := v.Level == checker.StrictSerializable || v.Level == checker.Linearizable
		if !realTime || v.Status != checker.Undecided || !has(r.history, untimed) {
			return false
		}
		r.remarks = append(r.remarks,
			"the level "+flagName(v.Level)+" is skipped: it needs the times of all operations")
		return true
	})
}

// requireAcknowledged makes the levels that hold undecided if no operation was acknowledged. The warning about that
// becomes the reason.
func (r *result) requireAcknowledged() {
	at := slices.Index(r.remarks, nothingAcknowledged)
	if at < 0 {
		return
	}
	r.remarks = slices.Delete(r.remarks, at, at+1)
	for i := range r.report.Verdicts {
		if v := &r.report.Verdicts[i]; v.OK() {
			v.Status, v.Reason = checker.Undecided, nothingAcknowledged
		}
	}
}

// checkWhole implements decide without --stream.
func (j *judgeCommand) checkWhole(path string) (*result, error) {
	l, err := j.source.load(path, j.in)
	r := &result{loaded: l, path: path, operations: len(l.history.Operations), sessions: len(l.history.Sessions)}
	traits := traitsOf(r.history)
	r.remarks = append(r.remarks, traits.warnings(r.history)...)
	if err == nil && j.attempts.value > 1 {
		r.history, err = j.repeated(r.history)
		added := words.Counted(len(r.history.Operations)-r.operations, "earlier attempt")
		r.remarks = append(r.remarks, "the checked operations include "+added)
		if traits.appends {
			r.remarks = append(r.remarks, appendsOnce)
		}
	}
	if errors.Is(err, errMemory) {
		r.unread, r.remarks = err.Error(), l.remarks
		return r, nil
	} else if err != nil {
		return nil, err
	}
	r.history.Exact = r.history.Exact || j.exact
	if r.report, err = checker.Judge(r.history, j.options(r.history, j.levelsOf(traits))); err != nil {
		return nil, errors.New(translate(err.Error()))
	}
	for i := range r.report.Verdicts {
		v := &r.report.Verdicts[i]
		v.Reason = translate(v.Reason)
	}
	return r, nil
}

// repeated adds the earlier attempts of writes.
func (j *judgeCommand) repeated(h checker.History) (checker.History, error) {
	total := int64(len(h.Operations))
	for i := range h.Operations {
		if h.Operations[i].Kind.Writes() {
			total += j.attempts.value - 1
		}
	}
	if m := &j.source.memory; 2*total*operationBytes > m.available() { // they are gathered, and then put in order
		return h, fmt.Errorf("%w %s with --attempts %d; raise it", errMemory, m.text, j.attempts.value)
	}
	return record.Repeated(h, int(j.attempts.value)), nil
}

// levelsFor returns the levels to check; nil means all that apply to the history.
func (j *judgeCommand) levelsFor(h checker.History) []checker.Level { return j.levelsOf(traitsOf(h)) }

func (j *judgeCommand) levelsOf(t traits) []checker.Level {
	if j.levels.given() {
		return j.levels.named
	}
	if t.lists {
		return nil
	}
	return []checker.Level{checker.CausalConvergence}
}

// levelsBelow returns the levels that follow from causal convergence. None of them needs a search
// for an order. Those of transactions are among them only if the history has some.
func levelsBelow(h checker.History) []checker.Level {
	transactions := has(h, func(op *checker.Operation) bool { return op.Transaction != 0 })
	return slices.DeleteFunc(checker.Levels(), func(l checker.Level) bool {
		return l == checker.CausalConvergence || !checker.CausalConvergence.Implies(l) ||
			!transactions && checker.ReadAtomic.Implies(l)
	})
}

func has(h checker.History, fits func(*checker.Operation) bool) bool {
	for i := range h.Operations {
		if fits(&h.Operations[i]) {
			return true
		}
	}
	return false
}

func (j *judgeCommand) options(h checker.History, levels []checker.Level) checker.Options {
	limits := checker.Limits{Bytes: j.source.memory.forTables(), Steps: j.steps.value}
	options := checker.Options{Levels: levels, Limits: limits, Linearizer: linear.Judge}
	if levels == nil && !has(h, func(op *checker.Operation) bool { return op.Invoked != 0 || op.Returned != 0 }) {
		options.Linearizer = nil // linearizability does not apply without times
	}
	return options
}

func (j *judgeCommand) print(r *result) error {
	text, err := r.explanation()
	if err != nil {
		return err
	}
	if j.json {
		return printJSON(j.out, r.asJSON(text))
	}
	for _, remark := range r.remarks {
		j.warn(r.path, remark)
	}
	if r.weaker != nil {
		text += "\n" + stillHolds(*r.weaker) + "\n"
	}
	_, err = io.WriteString(j.out, text)
	return err
}

func (r *result) explanation() (string, error) {
	if r.unread != "" {
		return "undecided: " + r.unread + "\n", nil
	}
	var text strings.Builder
	err := r.report.Explain(&text, r.history)
	return text.String(), err
}

// stillHolds returns the summary line for the levels below a violated one.
func stillHolds(weaker checker.Report) string {
	text := "no weaker level holds"
	undecided := levelsWith(weaker, checker.Undecided, checker.Level.String)
	if holding := levelsWith(weaker, checker.Holds, checker.Level.String); len(holding) > 0 {
		text = "levels that still hold: " + words.List(holding)
	} else if len(undecided) > 0 {
		text = "no weaker level is known to hold"
	}
	if len(undecided) > 0 {
		text += "; undecided: " + words.List(undecided)
	}
	return text + " (--level all checks every level)"
}

// levelsWith names the levels that have a status.
func levelsWith(report checker.Report, status checker.Status, name func(checker.Level) string) []string {
	var names []string
	for _, v := range report.Verdicts {
		if v.Status == status {
			names = append(names, name(v.Level))
		}
	}
	return names
}

// violation is the verdict on the weakest level that is violated.
func (r *result) violation() (checker.Verdict, bool) {
	for _, v := range r.report.Verdicts {
		if v.Status == checker.Violated {
			return v, true
		}
	}
	return checker.Verdict{}, false
}

// checkPicture validates the path of --picture before the check runs.
func (j *judgeCommand) checkPicture(path string) error {
	if name := strings.ToLower(j.picture); !strings.HasSuffix(name, ".html") && !strings.HasSuffix(name, ".htm") {
		return errors.New("the picture is a web page, so its name must end in .html")
	}
	return checkOutput(j.picture, path, j.in)
}

// draw writes the picture of the violation, or else of the first anomaly.
func (j *judgeCommand) draw(r *result) error {
	title := r.path
	if title == "-" {
		title = "standard input"
	}
	err := draw.ErrNoWitness
	if v, violated := r.violation(); violated {
		err = j.files.file(j.picture, func(w io.Writer) error { return draw.Verdict(w, title, r.history, v) })
	} else if anomalies := r.report.Anomalies; len(anomalies) > 0 {
		err = j.files.file(j.picture, func(w io.Writer) error { return draw.Anomaly(w, title, r.history, anomalies[0]) })
	}
	if errors.Is(err, draw.ErrNoWitness) {
		j.warn(j.picture, "not written: there is no violation or anomaly to show")
		return nil
	}
	return err
}
