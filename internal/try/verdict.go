package try

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// reportUndecided prints the verdict "undecided", with err as the reason. It is used when no workload could be found
// for the service.
func (t *serviceCommand) reportUndecided(err error) error {
	why := stripProgramRestartHint(err.Error())
	if len(t.unavailable) > 0 {
		why = t.unavailableMessage() + "\n" + why
	}
	t.report.Verdict, t.report.Why = lab.Undecided.String(), why
	const indent = "             "
	if why = strings.ReplaceAll(output.Truncate(why), "\n", "\n"+indent); t.report.Port != 0 {
		t.measureCoverage()
	} else if len(t.unavailable) == 0 {
		why += "\n" + indent + "the program may need arguments (after " + t.pkg + "), settings (--env NAME=VALUE), a file or directory (--file PATH), tables (--schema PATH) or a server (--real, --with)"
	}
	return t.printSummary(output.ExitUndecided, why, 0)
}

// printVerdict prints the overall verdict, and returns an error that carries the corresponding exit code. The service
// passes (the verdict "holds") only if it passes under every group of faults and enough routes were checked.
func (t *serviceCommand) printVerdict(interrupted bool) error {
	total := t.warnOfCoverageGaps()
	code, text := output.ExitOK, fmt.Sprintf("%s acknowledged, %s of them read back", words.Counted(t.report.Acknowledged, "write"), words.Grouped(uint64(t.report.ReadBack)))
	if t.report.ReadBack == 0 {
		text = "no failure was found; lost writes were not checked, which needs runs with faults and a write that can be read back"
	}
	uncovered := ""
	if t.noHTTP {
		text = "all committed values survived every restart"
	} else {
		uncovered = t.measureCoverage()
	}
	if skipped := len(t.report.Routes) - t.report.CheckedRoutes; skipped > 0 {
		text += "; " + words.Counted(skipped, "write route") + " skipped (see above), which you can describe in try.hurl"
	}
	t.report.Verdict = lab.Holds.String()
	var failed []string
	for _, tried := range t.report.Tried {
		switch tried.Verdict {
		case lab.Violated.String():
			failed = append(failed, faultGroupNamed(tried.Faults).description)
		case lab.Undecided.String():
			t.report.Why = cmp.Or(t.report.Why, tried.Why)
		}
	}
	switch {
	case len(failed) > 0:
		code, t.report.Verdict, t.report.Why, text = output.ExitFailed, lab.Violated.String(), "", "with "+strings.Join(slices.Compact(failed), "; with ")
	case interrupted:
		t.report.Why = "it was interrupted"
	case len(t.survey.Doubts) > 0 && t.needsReadBack():
		t.report.Why = t.unreadableWriteMessage()
	case len(t.report.Tried) == 0:
		t.report.Why = "none of the selected faults applies to this program"
	default:
		t.report.Why = cmp.Or(t.report.Why, uncovered)
	}
	if t.report.Why != "" {
		code, t.report.Verdict, text = output.ExitUndecided, lab.Undecided.String(), t.report.Why+t.suggestFlags()
	}
	return t.printSummary(code, text, total)
}

// printSummary prints the end of the report, or all of it as JSON, and returns an error that carries the exit code.
// total is the number of requests sent.
func (t *serviceCommand) printSummary(code int, text string, total int) error {
	if code != output.ExitOK {
		t.warnOfRedisRestrictions()
	}
	t.printCoverage()
	if total > 0 {
		t.printLine("sent", "%s: %s", words.Counted(total, "request"), formatCounts(t.report.Answers))
	}
	if len(t.report.Reached) > 0 {
		t.printLine("reached", "%s", formatCounts(t.report.Reached))
	}
	for _, w := range t.report.Warnings {
		t.printLine("warning", "%s", oneLine(w))
	}
	t.printLine(map[int]string{output.ExitOK: "holds", output.ExitFailed: "fails", output.ExitUndecided: "undecided"}[code], "%s", text)
	if t.json {
		return cmp.Or[error](t.out.WriteJSON(&t.report), exitError(code))
	}
	return exitError(code)
}

// needsReadBack reports whether a write that cannot be read back reliably leaves the verdict undecided. A guessed list
// may be a ranking or a sample, so it does not outweigh a search for races.
func (t *serviceCommand) needsReadBack() bool {
	return len(t.raced) == 0 || t.survey.Stale || slices.ContainsFunc(t.named, func(r web.Request) bool { return r.Reads() })
}

// unreadableWriteMessage describes the first write whose value a later read did not return, even in a run without
// faults. Only the user can decide whether that is data loss.
func (t *serviceCommand) unreadableWriteMessage() string {
	return oneLine(t.survey.Doubts[0]) + ", with one client and no faults. If this route is not meant to store its input, select the others with --request"
}

func (t *serviceCommand) unavailableMessage() string {
	return "the service connects to " + words.List(t.unavailable) + ", which try does not support"
}

// suggestFlags returns a hint on which flags to pass when a run verified no writes, or "" if no hint applies.
func (t *serviceCommand) suggestFlags() string {
	switch {
	case t.noHTTP || len(t.survey.Doubts) > 0 || t.report.ReadBack+len(t.raced) > 0 || len(t.report.Tried) == 0:
		return ""
	case len(t.writeRouteNames(t.script)) == 0:
		return "; no request writes data; add one with --request 'PUT /path $value'"
	case t.report.Acknowledged == 0:
		return "; --verbose prints the responses, which may show that the requests need a login, a setup or other values"
	}
	return "; add a read that returns the written values with --request 'GET /path'"
}

// warnOfCoverageGaps adds a warning for each reason why parts of the service went untested, such as rejected requests.
// It returns the total number of requests sent.
func (t *serviceCommand) warnOfCoverageGaps() (total int) {
	const fewRuns = 10
	failed := 0
	for outcome, n := range t.report.Answers {
		if total += n; outcome >= "400" && !slices.Contains([]string{"404", "409", "410", "412"}, outcome) { // these depend on the data
			failed += n
		}
	}
	if failed*2 > total {
		t.warn(fmt.Sprintf("%d %% of the requests were rejected or failed, so much was not tested; correct them with --request, --login or try.hurl", failed*100/total))
	}
	for _, tried := range t.report.Tried {
		if tried.Failure == nil && tried.Faults != racesGroup && tried.Runs < uint64(min(fewRuns, t.seeds)) && t.seed == 0 {
			t.warn("some kinds of fault had time for only a few runs; raise --for")
		}
	}
	if len(t.survey.Doubts) > 0 && !t.needsReadBack() {
		t.warn(t.unreadableWriteMessage())
	}
	if len(t.unavailable) > 0 {
		t.warn(t.unavailableMessage())
	}
	if t.needs != nil && t.needs.GRPC && !t.noHTTP {
		t.warn("the service uses gRPC, which try does not support, so only its HTTP routes were tested")
	}
	return total
}
