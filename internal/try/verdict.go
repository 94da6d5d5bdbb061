package try

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// evidence holds everything on which the verdict rests. Its methods only read it.
type evidence struct {
	discovery
	options   *serviceOptions
	subject   *subject
	validated []survey.Trait // the statuses of the scenario, run from top to bottom
	results   testResults
}

// A verdict is the conclusion from the evidence.
type verdict struct {
	code     int    // the exit code
	text     string // for the last line of the report
	why      string // the reason why the verdict is undecided
	sent     int    // the number of requests in all runs
	coverage coverage
	warnings []string
}

// undecided returns the verdict for a service for which no workload could be found, with err as the reason.
func (e *evidence) undecided(err error) verdict {
	why := stripProgramRestartHint(err.Error())
	if len(e.unavailable) > 0 {
		why = e.unavailableMessage() + "\n" + why
	}
	v := verdict{code: output.ExitUndecided, why: why}
	const indent = "             "
	if why = strings.ReplaceAll(output.Truncate(why), "\n", "\n"+indent); e.deployment.port != 0 {
		v.coverage = e.measureCoverage()
	} else if len(e.unavailable) == 0 {
		why += "\n" + indent + "the program may need arguments (after " + e.options.pkg + "), settings (--env NAME=VALUE), a file or directory (--file PATH), tables (--schema PATH) or a server (--real, --with)"
	}
	v.text = why
	return v
}

// decide returns the overall verdict. The service passes (the verdict "holds") only if it passes under every group of
// faults and enough routes were checked.
func (e *evidence) decide(interrupted bool) (v verdict) {
	v.warnings, v.sent = e.coverageGaps()
	v.code, v.text = output.ExitOK, fmt.Sprintf("%s acknowledged, %s of them read back", words.Counted(e.results.acknowledged, "write"), words.Grouped(uint64(e.results.readBack)))
	if e.results.readBack == 0 {
		v.text = "no failure was found; lost writes were not checked, which needs runs with faults and a write that can be read back"
	}
	if e.deployment.noHTTP {
		v.text = "all committed values survived every restart"
	} else {
		v.coverage = e.measureCoverage()
	}
	if skipped := len(v.coverage.routes) - v.coverage.checked; skipped > 0 {
		v.text += "; " + words.Counted(skipped, "write route") + " skipped (see above), which you can describe in try.hurl"
	}
	var failed []string
	for _, tried := range e.results.tried {
		switch tried.Verdict {
		case lab.Violated.String():
			failed = append(failed, faultGroupNamed(tried.Faults).description)
		case lab.Undecided.String():
			v.why = cmp.Or(v.why, tried.Why)
		}
	}
	switch {
	case len(failed) > 0:
		v.code, v.why, v.text = output.ExitFailed, "", "with "+strings.Join(slices.Compact(failed), "; with ")
	case interrupted:
		v.why = "it was interrupted"
	case len(e.workload.Doubts) > 0 && e.workload.needsReadBack(e.subject.user.named, e.results.raced):
		v.why = e.workload.unreadableWriteMessage()
	case len(e.results.tried) == 0:
		v.why = "none of the selected faults applies to this program"
	default:
		v.why = cmp.Or(v.why, v.coverage.why)
	}
	if v.why != "" {
		v.code, v.text = output.ExitUndecided, v.why+e.suggestFlags()
	}
	return v
}

func (e *evidence) unavailableMessage() string {
	return "the service connects to " + words.List(e.unavailable) + ", which try does not support"
}

// suggestFlags returns a hint on which flags to pass when a run verified no writes, or "" if no hint applies.
func (e *evidence) suggestFlags() string {
	switch {
	case e.deployment.noHTTP || len(e.workload.Doubts) > 0 || e.results.readBack+len(e.results.raced) > 0 || len(e.results.tried) == 0:
		return ""
	case len(e.subject.routes.writeRouteNames(e.workload.Script)) == 0:
		return "; no request writes data; add one with --request 'PUT /path $value'"
	case e.results.acknowledged == 0:
		return "; --verbose prints the responses, which may show that the requests need a login, a setup or other values"
	}
	return "; add a read that returns the written values with --request 'GET /path'"
}

// coverageGaps returns a warning for each reason why parts of the service went untested, such as rejected requests. It
// also returns the total number of requests sent.
func (e *evidence) coverageGaps() (warnings []string, total int) {
	const fewRuns = 10
	failed := 0
	for outcome, n := range e.results.answers {
		if total += n; outcome >= "400" && !slices.Contains([]string{"404", "409", "410", "412"}, outcome) { // these depend on the data
			failed += n
		}
	}
	if failed*2 > total {
		warnings = append(warnings, fmt.Sprintf("%d %% of the requests were rejected or failed, so much was not tested; correct them with --request, --login or try.hurl", failed*100/total))
	}
	for _, tried := range e.results.tried {
		if tried.Failure == nil && tried.Faults != racesGroup && tried.Runs < uint64(min(fewRuns, e.options.seeds)) && e.options.seed == 0 {
			warnings = append(warnings, "some kinds of fault had time for only a few runs; raise --for")
		}
	}
	if len(e.workload.Doubts) > 0 && !e.workload.needsReadBack(e.subject.user.named, e.results.raced) {
		warnings = append(warnings, e.workload.unreadableWriteMessage())
	}
	if len(e.unavailable) > 0 {
		warnings = append(warnings, e.unavailableMessage())
	}
	if e.deployment.needs.GRPC && !e.deployment.noHTTP {
		warnings = append(warnings, "the service uses gRPC, which try does not support, so only its HTTP routes were tested")
	}
	return warnings, total
}
