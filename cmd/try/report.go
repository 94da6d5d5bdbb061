package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/fatih/color"

	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program/keep"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// report is all that a trial found out, as --json prints it.
type report struct {
	Verdict      string         `json:"verdict"` // holds, violated or undecided
	Why          string         `json:"why,omitempty"`
	Port         int            `json:"port,omitempty"`
	StartsWithin netsim.Time    `json:"starts_within_ns"`
	Requests     []trait        `json:"requests"`
	Tried        []tried        `json:"tried"`
	Answers      map[string]int `json:"answers"`           // by status
	Reached      map[string]int `json:"reached,omitempty"` // situations that programs reported, by package sim
	Skipped      []string       `json:"skipped,omitempty"` // routes in the source that no request fitted
	Warnings     []string       `json:"warnings,omitempty"`
}

// tried is what a kind of faults came to.
type tried struct {
	Faults  string   `json:"faults"`
	Runs    uint64   `json:"runs"`
	Verdict string   `json:"verdict"`
	Seconds float64  `json:"seconds"`
	Failure *failure `json:"failure,omitempty"`
}

type failure struct {
	Rule       string     `json:"rule"`
	Text       string     `json:"text"`
	Details    string     `json:"details,omitempty"`
	Seed       uint64     `json:"seed"`
	Story      []sentence `json:"story"`
	Conditions []string   `json:"conditions,omitempty"`
	Reproduce  string     `json:"reproduce"`
	// KeepsNothing: no program has written a file, so what is lost is all there was.
	KeepsNothing bool `json:"keeps_nothing,omitempty"`
}

type sentence struct {
	Seconds float64 `json:"seconds"`
	Text    string  `json:"text"`
	Wrong   bool    `json:"wrong,omitempty"`
}

// count adds up how requests were answered.
func (r *report) count(s *lab.Swept) {
	if r.Answers == nil {
		r.Answers, r.Reached = map[string]int{}, map[string]int{}
	}
	for _, p := range s.Probes {
		r.Reached[p.Name] += int(p.Count)
	}
	for _, o := range s.Outcomes {
		r.Answers[o.Name] += int(o.Count)
	}
}

var (
	good = color.New(color.FgGreen).SprintFunc()
	bad  = color.New(color.FgRed, color.Bold).SprintFunc()
)

// tell prints what a kind of faults came to. The story of a rule that was broken before is not told again.
func (t *trial) tell(about *tried) {
	f := about.Failure
	if f == nil {
		t.say("", "%-24s %s, %s", groupOf(about.Faults).trouble, good("holds"), words.Counted(about.Runs, "run"))
		return
	}
	t.say("", "%-24s %s", groupOf(about.Faults).trouble, bad(f.Text))
	if f.KeepsNothing {
		t.say("", "%-24s if that is meant, --faults none,network,time,goroutines leaves it out", "")
		return
	}
	if t.isKnown(about.Faults, f.Rule) {
		t.say("", "%-24s as above; its story: %s", "", f.Reproduce)
		return
	}
	if t.json {
		return
	}
	var b strings.Builder
	b.WriteByte('\n')
	const longest = 40
	for _, s := range withoutRepeats(f.Story[max(0, len(f.Story)-longest):]) {
		mark := ""
		if s.Wrong {
			mark = "   " + bad("<- this")
		}
		fmt.Fprintf(&b, "    %8.3f s  %s%s\n", s.Seconds, s.Text, mark)
	}
	for _, text := range append(f.Conditions, f.Details) {
		if text != "" {
			fmt.Fprintf(&b, "    %s\n", shorter(text, "      "))
		}
	}
	fmt.Fprintf(&b, "\n    again: %s\n\n", f.Reproduce)
	_, _ = fmt.Fprint(t.out, b.String())
}

// withoutRepeats leaves out most ends of a program that does not start, and says the same each time but for numbers.
func withoutRepeats(story []sentence) (short []sentence) {
	seen := map[string]int{}
	for i, s := range story {
		about := strings.Map(func(r rune) rune {
			if unicode.IsDigit(r) {
				return -1
			}
			return r
		}, s.Text)
		if seen[about]++; seen[about] > 3 && strings.Contains(about, " ended with exit status ") && !s.Wrong && i < len(story)-1 {
			continue
		}
		short = append(short, s)
	}
	if left := len(story) - len(short); left > 0 {
		last := len(short) - 1
		short = append(short[:last:last], sentence{Seconds: short[last].Seconds, Text: fmt.Sprintf("(%s like those above)", words.Counted(left, "line"))}, short[last])
	}
	return short
}

// shorter is the beginning of a text of many lines, which is where a panic says why.
func shorter(text, indent string) string {
	const most = 16
	lines := strings.Split(text, "\n")
	if len(lines) > most {
		lines = append(lines[:most], "…")
	}
	return strings.Join(lines, "\n"+indent)
}

// again is the command that shows a failure again.
func (t *trial) again(faults string, seed uint64) string {
	line := []string{"go run github.com/sequitur-kv/sequitur/cmd/try@latest"}
	add := func(name, usual string, values ...string) {
		for _, value := range values {
			if value != usual {
				line = append(line, name, words.ForShell(value))
			}
		}
	}
	add("--request", "", t.asks...)
	add("--requests", "", t.file)
	add("--name", "s", t.name)
	add("--machines", "1", fmt.Sprint(t.count))
	add("--with", "", t.others...)
	add("--env", "", t.env...)
	add("--file", "", t.files...)
	add("--tags", "", t.tags)
	add("--port", "0", fmt.Sprint(t.port))
	add("--faults", "", faults)
	add("--seed", "", fmt.Sprint(seed))
	for _, a := range append([]string{t.pkg}, t.arguments...) {
		line = append(line, words.ForShell(a))
	}
	return strings.Join(line, " ")
}

// hopeless is the end of a trial whose program never answered.
func (t *trial) hopeless(err error) error {
	why := unadvised(err.Error())
	t.report.Verdict, t.report.Why = lab.Undecided.String(), why
	if t.json {
		return t.print(exitUndecided)
	}
	t.say("stops", "%s", shorter(bad(why), "    "))
	if t.report.Port == 0 {
		t.say("", "what it may need: arguments, after %s; settings, by --env NAME=VALUE; a file, by --file PATH; another program, by --with", t.pkg)
	}
	return exit(exitUndecided)
}

// conclude prints the verdict.
func (t *trial) conclude() error {
	code := exitHolds
	t.report.Verdict = lab.Holds.String()
	answered, asked := 0, 0
	for outcome, n := range t.report.Answers {
		asked += n
		if outcome != lab.Unanswered && (outcome < "500" || outcome == "501") {
			answered += n
		}
	}
	if answered*2 < asked {
		t.warn(fmt.Sprintf("only %d %% of the requests were answered, so much was not tested", answered*100/asked))
	}
	refused := t.refused()
	if refused*2 > asked {
		t.warn(fmt.Sprintf("%d %% of the requests were refused, so much was not tested; --request says what clients may ask", refused*100/asked))
	}
	if !t.quiet && !slices.ContainsFunc(t.asked, func(r web.Request) bool { return !r.Reads() }) {
		t.warn("no request writes anything, so nothing could be lost; --request 'PUT /path $value' names one that does")
	}
	if few := t.cut(); few != "" {
		t.warn("there was no time for all " + words.Counted(t.seeds, "run") + " with " + few + "; --for 1m gives each kind of faults more")
	}
	if len(t.report.Skipped) > 0 {
		t.warn("not asked: " + strings.Join(t.report.Skipped, ", ") + "; --request says how")
	}
	for i := range t.report.Tried {
		if t.report.Tried[i].Failure != nil {
			code, t.report.Verdict = exitViolated, lab.Violated.String()
		}
	}
	if code == exitHolds && answered == refused && t.report.Reached[keep.Checked] == 0 {
		code, t.report.Verdict = exitUndecided, lab.Undecided.String()
	}
	if t.json {
		return t.print(code)
	}
	if asked > 0 {
		t.say("asked", "%s: %s", words.Counted(asked, "request"), counts(t.report.Answers))
	}
	if len(t.report.Reached) > 0 {
		t.say("reached", "%s", counts(t.report.Reached))
	}
	for _, w := range t.report.Warnings {
		t.say("warning", "%s", w)
	}
	if code == exitHolds {
		return nil
	}
	return exit(code)
}

// refused counts the requests that the program did not want: not those that met something else than they expected.
func (t *trial) refused() (sum int) {
	for answer, n := range t.report.Answers {
		switch status, _ := strconv.Atoi(answer); status {
		case http.StatusNotFound, http.StatusConflict, http.StatusGone, http.StatusPreconditionFailed:
		default:
			if status >= 400 && status < 500 || status == http.StatusNotImplemented {
				sum += n
			}
		}
	}
	return sum
}

// cut names the faults that held, and had the time for a few runs only.
func (t *trial) cut() string {
	const few = 10
	var names []string
	for i := range t.report.Tried {
		if tried := &t.report.Tried[i]; tried.Failure == nil && tried.Runs < uint64(min(few, t.seeds)) && t.seed == 0 {
			names = append(names, groupOf(tried.Faults).trouble)
		}
	}
	return words.List(names)
}

// counts are figures by their names.
func counts(all map[string]int) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if b.Len() > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "%s × %s", name, words.Grouped(uint64(all[name])))
	}
	return b.String()
}

func (t *trial) print(code int) error { return t.encode(&t.report, code) }

// encode prints a report as JSON, and returns the error for an exit code.
func (t *trial) encode(report any, code int) error {
	encoder := json.NewEncoder(t.out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(report); err != nil {
		return err
	}
	if code == exitHolds {
		return nil
	}
	return exit(code)
}
