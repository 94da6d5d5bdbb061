package interleave

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// A Finding is a schedule that violates a rule.
type Finding struct {
	Rule string `json:"-"`
	Text string `json:"-"` // a headline, possibly followed by details
	Seed uint64 `json:"-"` // for Options.Only
	// Messages holds all requests and responses, in which the caller can look for secrets.
	Messages []program.Message `json:"-"`

	Setup    []string `json:"setup,omitempty"`
	Requests []string `json:"requests"` // called A, B and C
	Steps    []Step   `json:"steps"`
	Outcomes []string `json:"outcomes,omitempty"` // what differs between this schedule and the serial orders

	task  int // its position in the search
	steps []int
}

func (f *Finding) isServerError() bool { return f.Rule == ServerErrorRule }

// A Step is a statement of a request, or the response to the request.
type Step struct {
	Request int `json:"request"` // index in Finding.Requests
	program.Statement
	Source string `json:"source,omitempty"` // file:line
}

func describe(m program.Message) string {
	m.Header = ""
	return m.String()
}

// newFinding returns a finding with the setup and the steps of an outcome.
func newFinding(o *outcome, rule, text, module string) *Finding {
	f := &Finding{Rule: rule, Text: text, Messages: slices.Concat(o.sent, o.responses), Steps: o.steps(module)}
	for _, e := range o.setup {
		f.Setup, f.Messages = append(f.Setup, fmt.Sprint(describe(e.sent), " → ", e.response.Status)), append(f.Messages, e.sent, e.response)
		for _, token := range e.tokensIn(o.sent) { // its name may not reveal that it is a secret
			f.Messages = append(f.Messages, program.Message{Body: "token=" + token})
		}
	}
	return f
}

func (g *group) newFinding(o *outcome, rule, text string) *Finding {
	f := newFinding(o, rule, text, g.Module)
	if i := slices.IndexFunc(f.Steps, func(s Step) bool { return s.Text == o.uncommitted }); i >= 0 {
		f.Steps[i].Result += " (not yet committed)"
	}
	for i, m := range o.sent {
		text := describe(m)
		if i == 1 && g.replica > 0 {
			text += " (on the second node)"
		}
		for line := range strings.Lines(m.Header) {
			if name, _, _ := strings.Cut(line, ":"); m.Get(name) != o.sent[0].Get(name) {
				text += " (with another " + name + ")"
			}
		}
		f.Requests = append(f.Requests, text)
	}
	if rule == RaceRule || rule == ServerErrorRule {
		f.Outcomes = g.describeOutcomes(o)
	} else if o.pauses == nil {
		f.Outcomes = []string{"These requests ran one after the other, so the failure does not need concurrency."}
	}
	return f
}

var (
	goroutineID = regexp.MustCompile(`goroutine (\d+)`) // its own, and then its parent's
	stackFrame  = regexp.MustCompile(`(?m)^(.*)\n\t(\S+\.go:\d+)`)
)

// steps assigns each statement to a call. A goroutine belongs to the call of its parent, or else to the call that was
// running at its first statement. A handler's goroutine belongs to a call that has no handler yet.
func (o *outcome) steps(module string) (all []Step) {
	owners, unhandled := map[string]int{}, o.order
	for _, e := range o.events {
		if ids := goroutineID.FindAllString(e.stack, 2); ids != nil {
			self, parent := fmt.Sprint(e.node, ids[0]), fmt.Sprint(e.node, ids[len(ids)-1])
			if owner, known := owners[self]; known {
				e.call = owner
			} else if owner, known := owners[parent]; known {
				e.call = owner
			} else if strings.Contains(e.stack, "net/http.(*conn).serve(") && len(unhandled) > 0 {
				e.call = unhandled[max(0, slices.Index(unhandled, e.call))]
				unhandled = without(unhandled, e.call)
			}
			owners[self] = e.call
		}
		for _, s := range e.statements {
			all = append(all, Step{e.call, s, o.sourceLine(e, module)})
		}
		if e.statements == nil {
			all = append(all, Step{Request: e.call, Statement: program.Statement{Text: "responds " + describe(o.responses[e.call])}})
		}
	}
	return all
}

// ownPositions returns the positions in a stack trace that are in the service's own code, innermost first.
func ownPositions(stack, module string) (all []string) {
	for _, frame := range stackFrame.FindAllStringSubmatch(stack, -1) {
		if position, own := strings.CutPrefix(frame[2], module+"/"); own || strings.HasPrefix(frame[1], "main.") {
			all = append(all, position)
		}
	}
	return all
}

// sourceLine returns the position of the code that ran the statements of e. It skips helper functions, which it
// recognizes because they also run other statements.
func (o *outcome) sourceLine(e event, module string) string {
	positions := ownPositions(e.stack, module)
	for _, position := range positions {
		if !slices.ContainsFunc(o.events, func(other event) bool {
			return slices.Contains(ownPositions(other.stack, module), position) && other.statements[0].Text != e.statements[0].Text
		}) {
			return position
		}
	}
	return cmp.Or(positions...)
}

// describeOutcomes describes o and the outcome of each serial order, without the rows that they all share.
func (g *group) describeOutcomes(o *outcome) (lines []string) {
	serial := filter(g.serial, func(s *outcome) bool { return s.noise == 0 && !s.spaced && len(s.order) == len(g.racing) })
	all := append([]*outcome{o}, serial...)
	names := slices.Sorted(maps.Keys(o.state))
	differs := func(name string, s *outcome) bool {
		return g.volatile.format("."+name, o.state[name]) != g.volatile.format("."+name, s.state[name])
	}
	tables := filter(names, func(name string) bool { return strings.HasPrefix(name, "table ") })
	if every(serial, func(s *outcome) bool {
		return slices.ContainsFunc(tables, func(name string) bool { return differs(name, s) })
	}) {
		names = tables // the reads would only repeat them
	}
	names = filter(names, func(name string) bool {
		return slices.ContainsFunc(serial, func(s *outcome) bool { return differs(name, s) })
	})
	for _, one := range all {
		var calls []string
		for _, call := range one.order {
			calls = append(calls, fmt.Sprintf("%c gets %s", 'A'+call, describe(one.responses[call])))
		}
		if one == o {
			lines = append(lines, "concurrent: "+strings.Join(calls, "; "))
		} else {
			lines = append(lines, "serial: "+strings.Join(calls, "; then "))
		}
		for _, name := range names {
			lines = append(lines, g.volatile.describeRows(one, name, all))
		}
	}
	return lines
}

// describeRows lists the rows of a table or read in o, except those that occur equally often in all of others.
func (v volatileFields) describeRows(o *outcome, name string, others []*outcome) string {
	counts := map[*outcome]map[string]int{}
	for _, one := range others {
		counts[one] = map[string]int{}
		for _, row := range v.formatItems("."+name, one.state[name]) {
			counts[one][row]++
		}
	}
	var rows []string
	for _, row := range slices.Sorted(maps.Keys(counts[o])) {
		if slices.ContainsFunc(others, func(other *outcome) bool { return counts[other][row] != counts[o][row] }) {
			rows = append(rows, strings.TrimPrefix(fmt.Sprint(counts[o][row], " × ", row), "1 × "))
		}
	}
	return "  " + name + ": " + cmp.Or(strings.Join(rows, ", "), "no such row")
}

// Lines formats the finding with one column for each request. It applies mask to each text before it wraps the text.
func (f *Finding) Lines(mask func(string) string) (lines []string) {
	const pageWidth, maxSetup = 114, 8
	for i, text := range f.Setup {
		if i < maxSetup || i == len(f.Setup)-1 {
			lines = append(lines, wrap("setup: "+mask(text), pageWidth)...)
		} else if i == maxSetup {
			lines = append(lines, fmt.Sprintf("setup: (%d more)", len(f.Setup)-maxSetup-1))
		}
	}
	width := pageWidth/len(f.Requests) - len(" | ")
	cell := func(column int, text string) {
		for _, line := range wrap(mask(text), width) {
			row := slices.Repeat([]string{strings.Repeat(" ", width)}, len(f.Requests))
			row[column] = fmt.Sprintf("%-*s", width, line)
			lines = append(lines, strings.TrimRight(strings.Join(row, " | "), " "))
		}
	}
	started := map[int]bool{}
	start := func(i int) {
		if !started[i] {
			started[i] = true
			cell(i, fmt.Sprintf("%c: %s", 'A'+i, f.Requests[i]))
		}
	}
	for _, s := range f.Steps {
		start(s.Request)
		text := strings.TrimPrefix(s.Source+": ", ": ") + s.Text
		if s.Parameters != nil {
			text += " [" + strings.Join(s.Parameters, ", ") + "]"
		}
		if s.Result != "" && !strings.EqualFold(s.Result, s.Text) {
			text += " → " + s.Result
		}
		cell(s.Request, text)
	}
	for i := range f.Requests {
		start(i)
	}
	for _, text := range f.Outcomes {
		lines = append(lines, wrap(mask(text), pageWidth)...)
	}
	return lines
}

// wrap breaks text into lines of at most width characters, and omits the middle of a long text.
func wrap(text string, width int) (lines []string) {
	const indent, maxLines = "    ", 12
	rest := []rune(text[:len(text)-len(strings.TrimLeft(text, " "))] + strings.Join(strings.Fields(text), " "))
	if keep := maxLines * width / 2; len(rest) > 2*keep {
		rest = slices.Concat(rest[:keep], []rune(" … "), rest[len(rest)-keep:])
	}
	for len(rest) > width {
		end := width
		for end > width/2 && rest[end] != ' ' {
			end--
		}
		if rest[end] != ' ' {
			end = width
		}
		lines, rest = append(lines, string(rest[:end])), []rune(indent+strings.TrimSpace(string(rest[end:])))
	}
	return append(lines, string(rest))
}
