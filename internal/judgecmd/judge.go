package judgecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/draw"
	"github.com/sequitur-kv/sequitur/checker/format"
	"github.com/sequitur-kv/sequitur/checker/linear"
	"github.com/sequitur-kv/sequitur/checker/record"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const nothingAcknowledged = "no operation is acknowledged, so there is nothing to check"

// judgeCommand holds the flags and state of the judge command.
type judgeCommand struct {
	console
	source          inputOptions
	levels          levelsFlag
	initial         initialFlag
	attempts, steps countFlag
	exact, json     bool
	stream          bool
	picture         string
	interrupt       interruptSignalHandler
}

// checkResult is the outcome of checking one history.
type checkResult struct {
	loadedHistory
	path       string
	operations int // in the file: without earlier attempts
	sessions   int
	partial    bool // history holds only the operations that a stream retained
	unfinished bool // an interrupt has ended the reading
	report     checker.Report
	unread     string          // why it is undecided, if it was too large to be read
	weaker     *checker.Report // the report on the levels below the default one, if they were checked
}

func (j *judgeCommand) run(paths []string) (int, error) {
	if j.exact && j.attempts.value > 1 {
		return 0, errors.New("--exact requires unique versions, but --attempts allows repeated ones; remove one of the flags")
	}
	if err := j.validateStreamFlags(); err != nil {
		return 0, err
	}
	j.source.isInitial = j.initial.matcher()
	defer j.source.memory.configureGC()()
	if len(paths) == 1 && !j.isDirectoryOfHistories(paths[0]) {
		j.interrupt.offered = true
		return j.checkSingleHistory(paths[0])
	}
	if j.picture != "" {
		return 0, errors.New("--picture requires a single history; pass only one file")
	}
	return j.checkMultipleHistories(paths)
}

// checkSingleHistory checks a single history and prints the full report.
func (j *judgeCommand) checkSingleHistory(path string) (int, error) {
	if j.picture != "" {
		if err := j.validatePicturePath(path); err != nil {
			return 0, fmt.Errorf("--picture %s: %w", quoteIfUnprintable(j.picture), err)
		}
	}
	r, err := j.checkHistory(path)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", quoteIfUnprintable(path), err)
	}
	if !j.levels.isSet() && !r.partial && len(r.report.Verdicts) == 1 && r.report.Status() == checker.Violated {
		options := j.checkerOptions(levelsWeakerThanCausalConvergence(r.history))
		if weaker, err := checker.Judge(r.history, options); err == nil {
			r.weaker = &weaker
		}
	}
	if err := j.printResult(r); err != nil {
		return 0, fmt.Errorf("cannot write the result: %w", withoutPath(err))
	}
	if j.picture != "" {
		if err := j.writeViolationDiagram(r); err != nil {
			return 0, fmt.Errorf("--picture %s: %w", quoteIfUnprintable(j.picture), err)
		}
	}
	return exitCode(r.status()), nil
}

// status returns the verdict on the whole history, which cannot hold if a part of it was not read.
func (r *checkResult) status() checker.Status {
	if r.unfinished && r.report.Status() == checker.Holds {
		return checker.Undecided
	}
	return r.report.Status()
}

// checkHistory reads and checks a history. Its errors do not include the path.
func (j *judgeCommand) checkHistory(path string) (*checkResult, error) {
	decide := j.checkInMemory
	if j.stream {
		decide = j.checkStream
	}
	r, err := decide(path)
	if err != nil {
		return nil, err
	}
	if r.history.Exact && r.report.Status() == checker.Violated {
		if err := requireVersionsOfReadWrites(r.history.Operations); err != nil {
			return nil, err
		}
	}
	for i := range r.report.Skipped {
		v := &r.report.Skipped[i]
		v.Reason = replaceAPINamesWithFlags(v.Reason)
	}
	if !j.levels.isSet() {
		r.skipUndecidedRealTimeLevels()
	} else if r.partial { // --level all must not pass if a stream could check only some levels
		r.report.Verdicts, r.report.Skipped = append(r.report.Verdicts, r.report.Skipped...), nil
		slices.SortFunc(r.report.Verdicts, func(a, b checker.Verdict) int {
			return slices.Index(checker.Levels(), a.Level) - slices.Index(checker.Levels(), b.Level)
		})
	}
	r.markUndecidedIfNothingAcknowledged()
	for i := range r.report.Skipped {
		if v := &r.report.Skipped[i]; !r.partial {
			v.Reason = "it needs the times of all operations"
			r.remarks = append(r.remarks, "the level "+levelFlagName(v.Level)+" is skipped: "+v.Reason)
		}
	}
	if j.initial.byKey == nil {
		r.remarks = append(r.remarks, r.initialStateHint()...)
	} else if r.report.Status() == checker.Violated {
		r.remarks = append(r.remarks, initialValuesRemark)
	}
	return r, nil
}

// requireVersionsOfReadWrites returns an error if a read may have returned a write without a version. An exact check
// compares only versions, so it would report that read as a violation.
func requireVersionsOfReadWrites(ops []checker.Operation) error {
	unversioned, written := make(map[string][]*checker.Operation), make(map[[2]string]bool)
	for i := range ops {
		if op := &ops[i]; op.Kind.Writes() && op.Outcome == checker.Indeterminate && op.Version == "" {
			unversioned[op.Key] = append(unversioned[op.Key], op)
		}
	}
	for i := range ops {
		if op := &ops[i]; op.Kind.Writes() && unversioned[op.Key] != nil {
			written[[2]string{op.Key, op.Version}] = true
		}
	}
	for _, op := range ops {
		if op.Kind == checker.Swap {
			op.Kind, op.Version, op.Value = checker.Read, op.Expected, ""
		}
		if op.Kind != checker.Read || op.Outcome != checker.Acknowledged || written[[2]string{op.Key, op.Version}] {
			continue
		}
		for _, w := range unversioned[op.Key] {
			if op.Value == "" || w.Kind != checker.Delete && (w.Value == "" || w.Value == op.Value) {
				return fmt.Errorf("line %d may have read the %s in line %d, which has no version; "+
					"record its version, or check without --exact", op.Line, w.Kind, w.Line)
			}
		}
	}
	return nil
}

// skipUndecidedRealTimeLevels sets aside the verdicts on linearizability and strict serializability if they are undecided
// because some operations have no timestamps.
func (r *checkResult) skipUndecidedRealTimeLevels() {
	untimed := func(op *checker.Operation) bool { return op.Outcome == checker.Acknowledged && op.Returned == 0 }
	r.report.Verdicts = slices.DeleteFunc(r.report.Verdicts, func(v checker.Verdict) bool {
		realTime := v.Level == checker.StrictSerializable || v.Level == checker.Linearizable
		skip := realTime && v.Status == checker.Undecided && anyOperation(r.history, untimed)
		if skip {
			r.report.Skipped = append(r.report.Skipped, v)
		}
		return skip
	})
}

// markUndecidedIfNothingAcknowledged keeps a history without any acknowledged operation from passing the check. For
// such a history it changes every passing verdict to undecided, and gives the cause as the verdict's reason instead of
// as a warning.
func (r *checkResult) markUndecidedIfNothingAcknowledged() {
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

// checkInMemory reads a whole history into memory and checks it. It is used without --stream.
func (j *judgeCommand) checkInMemory(path string) (*checkResult, error) {
	l, err := j.source.load(path, j.in)
	r := &checkResult{
		loadedHistory: l, path: path, operations: len(l.history.Operations), sessions: len(l.history.Sessions),
	}
	traits := featuresOf(r.history)
	r.remarks = append(r.remarks, traits.warnings(r.history)...)
	if traits.unknownReads && (l.format == format.Text || l.format == format.JSONLines) { // others record no results
		r.remarks = append(r.remarks, "the reads of transactions with an unknown outcome are ignored")
	}
	if err == nil && j.attempts.value > 1 {
		r.history, err = j.addPossibleWriteRetries(r.history)
		added := words.Counted(len(r.history.Operations)-r.operations, "earlier attempt")
		r.remarks = append(r.remarks, "the checked operations include "+added)
		if traits.appends {
			r.remarks = append(r.remarks, appendsNotRepeatedWarning)
		}
	}
	if errors.Is(err, errMemoryLimit) {
		r.unread, r.remarks = err.Error(), l.remarks
		return r, nil
	} else if err != nil {
		return nil, err
	}
	r.history.Exact = r.history.Exact || j.exact
	if err := j.initial.apply(&r.loadedHistory); err != nil {
		return nil, err
	}
	for i := range r.history.Operations {
		j.versionWriteOfNil(r.format, &r.history.Operations[i])
	}
	if r.report, err = checker.Judge(r.history, j.checkerOptions(j.levelsFor(traits))); err != nil {
		return nil, errors.New(replaceAPINamesWithFlags(err.Error()))
	}
	for i := range r.report.Verdicts {
		v := &r.report.Verdicts[i]
		v.Reason = replaceAPINamesWithFlags(v.Reason)
	}
	return r, nil
}

// versionWriteOfNil gives a version to a deletion of unknown outcome in a Jepsen history. Its reads return values, so
// the checker must not suspect that an unwritten one is the version of a tombstone.
func (j *judgeCommand) versionWriteOfNil(f format.Format, op *checker.Operation) {
	jepsen := f == format.EDN || f == format.JepsenJSON || f == format.JepsenLog
	if jepsen && !j.exact && op.Kind == checker.Delete && op.Outcome == checker.Indeterminate && op.Version == "" {
		op.Version = absentVersion
	}
}

// addPossibleWriteRetries implements --attempts, for clients that may have retried writes without recording it. It
// returns h with each possible earlier attempt added as a write with an unknown outcome.
func (j *judgeCommand) addPossibleWriteRetries(h checker.History) (checker.History, error) {
	total := int64(len(h.Operations))
	for i := range h.Operations {
		if h.Operations[i].Kind.Writes() {
			total += j.attempts.value - 1
		}
	}
	if m := &j.source.memory; 2*total*operationBytes > m.availableBytes() { // adding retries needs two copies
		return h, fmt.Errorf("%w %s with --attempts %d; raise the memory limit", errMemoryLimit, m.text, j.attempts.value)
	}
	return record.WithPossibleRetries(h, int(j.attempts.value)), nil
}

func anyOperation(h checker.History, matches func(*checker.Operation) bool) bool {
	for i := range h.Operations {
		if matches(&h.Operations[i]) {
			return true
		}
	}
	return false
}

func (j *judgeCommand) checkerOptions(levels []checker.Level) checker.Options {
	limits := checker.Limits{Bytes: j.source.memory.checkerByteLimit(), Steps: j.steps.value}
	return checker.Options{Levels: levels, Limits: limits, Linearizer: linear.Judge}
}

func (j *judgeCommand) printResult(r *checkResult) error {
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
		text += "\n" + weakerLevelsSummary(*r.weaker) + "\n"
	}
	if _, err = io.WriteString(j.out, text); err == nil && j.passedOnlyDefaultLevel(r) {
		j.warnOfStrongerLevels()
	}
	return err
}

func (r *checkResult) explanation() (string, error) {
	if r.unread != "" {
		return "undecided: " + r.unread + "\n", nil
	}
	var text strings.Builder
	err := r.report.Explain(&text, r.history)
	return text.String(), err
}

// weakestViolation returns the verdict on the weakest level that is violated, and whether there is one.
func (r *checkResult) weakestViolation() (checker.Verdict, bool) {
	for _, v := range r.report.Verdicts {
		if v.Status == checker.Violated {
			return v, true
		}
	}
	return checker.Verdict{}, false
}

// validatePicturePath validates the path of --picture before the check runs.
func (j *judgeCommand) validatePicturePath(path string) error {
	if name := strings.ToLower(j.picture); !strings.HasSuffix(name, ".html") && !strings.HasSuffix(name, ".htm") {
		return errors.New("the diagram is written as a web page, so the file name must end in .html")
	}
	return validateOutputPath(j.picture, path, j.in)
}

// writeViolationDiagram writes an HTML diagram of the violation to the file given by --picture. If there is no
// violation, the diagram shows the first anomaly.
func (j *judgeCommand) writeViolationDiagram(r *checkResult) error {
	title := r.path
	if title == "-" {
		title = "standard input"
	}
	err := draw.ErrNoWitness
	if v, violated := r.weakestViolation(); violated {
		err = j.files.writeFile(j.picture, func(w io.Writer) error { return draw.Verdict(w, title, r.history, v) })
	} else if anomalies := r.report.Anomalies; len(anomalies) > 0 {
		err = j.files.writeFile(j.picture, func(w io.Writer) error {
			return draw.Anomaly(w, title, r.history, anomalies[0])
		})
	}
	if errors.Is(err, draw.ErrNoWitness) {
		j.warn(j.picture, "not written: there is no violation or anomaly to show")
		return nil
	}
	return err
}
