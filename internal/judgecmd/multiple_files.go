package judgecmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// batchSummary is the result for several histories, and the output of --json for them.
type batchSummary struct {
	Holds     int          `json:"holds"`
	Violated  int          `json:"violated"`
	Undecided int          `json:"undecided"`
	Errors    int          `json:"errors"`
	Histories []resultJSON `json:"histories"`

	passedDefaultLevel bool // some history holds, and was not checked at stronger levels
}

// checkMultipleHistories checks the histories one after another, and continues past those that it cannot read.
func (j *judgeCommand) checkMultipleHistories(paths []string) (int, error) {
	var histories []string
	for _, path := range paths {
		found := j.findHistories(path)
		if len(found) == 0 {
			return 0, fmt.Errorf("%s: the directory contains no files", quoteIfUnprintable(path))
		}
		histories = append(histories, found...)
	}
	var s batchSummary
	var err error
	for i := 0; i < len(histories) && err == nil; i++ {
		err = j.checkAndAddToSummary(&s, histories[i])
	}
	if err == nil && j.json {
		err = printJSON(j.out, s)
	} else if err == nil {
		_, err = fmt.Fprintf(j.out, "\nhistories checked: %d (%d passed, %d violated, %d undecided); unreadable: %d\n",
			s.Holds+s.Violated+s.Undecided, s.Holds, s.Violated, s.Undecided, s.Errors)
		if err == nil && s.passedDefaultLevel {
			j.warnOfStrongerLevels()
		}
	}
	switch {
	case err != nil:
		return 0, fmt.Errorf("cannot write the result: %w", withoutPath(err))
	case s.Errors > 0:
		return ExitUsage, nil
	case s.Violated > 0:
		return ExitViolated, nil
	case s.Undecided > 0:
		return ExitUndecided, nil
	}
	return ExitHolds, nil
}

// checkAndAddToSummary checks the history at path, prints or stores its verdict, and counts it in s. An unreadable
// history is counted too; an error is returned only if the output cannot be written.
func (j *judgeCommand) checkAndAddToSummary(s *batchSummary, path string) error {
	r, problem := j.checkHistory(path)
	if problem != nil {
		s.Errors++
		if !j.json {
			return j.printSummaryLine("error", path, problem.Error())
		}
		entry := (&checkResult{path: path}).asJSON(problem.Error())
		entry.Verdict = "error"
		s.Histories = append(s.Histories, entry)
		return nil
	}
	switch r.report.Status() {
	case checker.Holds:
		s.Holds++
		s.passedDefaultLevel = s.passedDefaultLevel || j.passedOnlyDefaultLevel(r)
	case checker.Violated:
		s.Violated++
	case checker.Undecided:
		s.Undecided++
	}
	if j.json {
		text, err := r.explanation()
		s.Histories = append(s.Histories, r.asJSON(text))
		return err
	}
	for _, remark := range r.remarks {
		j.warn(path, remark)
	}
	return j.printSummaryLine(r.report.Status().String(), path, r.summaryLine())
}

func (j *judgeCommand) printSummaryLine(verdict, path, summary string) error {
	_, err := fmt.Fprintf(j.out, "%-9s  %s: %s\n", verdict, quoteIfUnprintable(path), quoteIfUnprintable(summary))
	return err
}

// summaryLine returns a one-line explanation of the verdict, which is printed when several histories are checked.
func (r *checkResult) summaryLine() string {
	if r.unread != "" {
		return r.unread
	}
	var parts []string
	if v, violated := r.weakestViolation(); violated {
		parts = append(parts, v.Level.String()+r.violationLineNumberSuffix(v.Witness))
	}
	for _, v := range r.report.Verdicts {
		if v.Status == checker.Undecided && len(parts) == 0 {
			parts = append(parts, v.Level.String()+" ("+v.Reason+")")
		}
	}
	var strongest, anomalies []string
	for _, level := range r.report.Strongest() {
		strongest = append(strongest, level.String())
	}
	if len(parts) == 0 {
		parts = append(parts, words.List(strongest))
	} else if len(strongest) > 0 {
		parts = append(parts, "holds: "+words.List(strongest))
	}
	for _, a := range r.report.Anomalies {
		anomalies = append(anomalies, a.Name)
	}
	if len(anomalies) > 0 {
		parts = append(parts, "anomalies: "+strings.Join(anomalies, ", "))
	}
	return strings.Join(parts, "; ")
}

// violationLineNumberSuffix returns ", by line N", where N is the last input line among the operations that prove a
// violation (the witness). It returns "" if those operations have no line numbers.
func (r *checkResult) violationLineNumberSuffix(witness []int) string {
	last := 0
	for _, i := range witness {
		last = max(last, r.history.Operations[i].Line)
	}
	if last == 0 {
		return ""
	}
	return fmt.Sprintf(", by line %d", last)
}

// isDirectoryOfHistories reports whether path is a directory that contains separate histories. It returns false for a
// directory whose files together form a single history, as in the Cobra format.
func (j *judgeCommand) isDirectoryOfHistories(path string) bool {
	if !isDirectory(path) {
		return false
	}
	r, err := format.Open(path, j.source.format.value)
	if err == nil {
		_ = r.Close()
	}
	var malformed *format.Error
	return err != nil && !errors.As(err, &malformed)
}

// findHistories returns path itself, or the histories below it, sorted by name. It skips hidden entries and does not
// follow symbolic links to directories.
func (j *judgeCommand) findHistories(path string) []string {
	if !j.isDirectoryOfHistories(path) {
		return []string{path}
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return []string{path} // reading it will report the error
	}
	var found []string
	for _, entry := range entries {
		below := filepath.Join(path, entry.Name())
		info, err := os.Stat(below)
		if !strings.HasPrefix(entry.Name(), ".") && (entry.IsDir() || err != nil || info.Mode().IsRegular()) {
			found = append(found, j.findHistories(below)...)
		}
	}
	return found
}
