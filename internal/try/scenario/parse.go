// Package scenario reads and writes scenario files, which are Hurl files (https://hurl.dev) with directives for try in
// comments. It translates each request into a template of package web, and rejects all other constructs.
package scenario

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/hurl"
	"github.com/sequitur-kv/sequitur/internal/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A Scenario is the content of a scenario file.
type Scenario struct {
	Entries  []Entry  // the login, then the setup, then the requests to test
	Checks   []string // queries that must return no rows
	Discover bool     // also test the routes that no entry names
	Warnings []string // about the places where try differs from Hurl
}

// An Entry is one request. Opens is set for the login and the setup.
type Entry struct {
	web.Request
	Line     int
	Login    bool
	Status   int // the expected status when the file runs from top to bottom, or 0
	Captured []Capture
}

// A Capture relates a variable to its placeholder, whose name differs if package web would not accept the variable's.
type Capture struct{ Name, Placeholder string }

var (
	directive    = regexp.MustCompile(`(?i)^#\s*try:\s*(\S*)\s*(.*)`)
	missingColon = regexp.MustCompile(`(?i)^#\s*try\s+(check\s+(select|with)\b|(login|setup|test|discover)$)`)
	sections     = []string{"login", "setup", "test"}
)

// oldIntroduction begins the drafts of release 0.5.0, which did not escape headers, left some placeholders of package
// web in the text, relied on that package to escape captured values in paths, and expected no stored cookies.
const oldIntroduction = "# The requests that try sends, in Hurl's format. try generates "

// A report collects the first error and the warnings of a file.
type report struct {
	file     string
	err      error
	warnings []string
}

func (r *report) fail(at hurl.Pos, format string, args ...any) {
	r.err = cmp.Or(r.err, fmt.Errorf("%s:%w", r.file, at.Errorf(format, args...)))
}

func (r *report) warn(at hurl.Pos, format string, args ...any) {
	r.warnings = append(r.warnings, fmt.Sprintf("%s:%v", r.file, at.Errorf(format, args...)))
}

// A translator turns the syntax tree of a file into a Scenario.
type translator struct {
	*report
	scenario Scenario
	section  string
	oldDraft bool // the file has oldIntroduction
	scope    *scope
	server   string // the first that a URL names
}

// Parse parses the content of the named scenario file. getenv looks up an environment variable. Errors and warnings
// start with the file's name and the position.
func Parse(name string, data []byte, getenv func(name string) (string, bool)) (Scenario, error) {
	text, err := pasted.DecodeText(data)
	if err != nil {
		return Scenario{}, fmt.Errorf("%s: %w", name, err)
	}
	file, err := hurl.Parse(text)
	if err != nil {
		return Scenario{}, fmt.Errorf("%s:%w", name, err)
	}
	t := translator{report: &report{file: name}}
	t.oldDraft = slices.ContainsFunc(file.Comments, func(c hurl.Comment) bool { return strings.HasPrefix(c.Text, oldIntroduction) })
	t.scope = newScope(t.report, getenv, t.oldDraft)
	s, comments := &t.scenario, file.Comments
	for _, e := range file.Entries {
		for ; len(comments) > 0 && comments[0].Line < e.Line; comments = comments[1:] {
			t.comment(comments[0])
		}
		s.Entries = append(s.Entries, t.entry(e))
	}
	for _, c := range comments {
		t.comment(c)
	}
	if t.err != nil {
		return Scenario{}, t.err
	}
	for _, c := range t.scope.captures {
		e := &s.Entries[c.entry]
		e.Captured = append(e.Captured, c.Capture)
		for _, query := range c.queries {
			e.Captures += c.Placeholder[1:] + "=" + query + "\n"
		}
	}
	s.Discover, s.Warnings = s.Discover || len(s.Entries) == 0 || s.Entries[len(s.Entries)-1].Opens, t.warnings
	return *s, nil
}

// comment applies the directive in a comment, if it has one.
func (t *translator) comment(c hurl.Comment) {
	m := directive.FindStringSubmatch(c.Text)
	if m == nil {
		if missingColon.MatchString(c.Text) {
			t.fail(c.Pos, `want a colon after "# try"`)
		}
		if strings.Contains(c.Text, "@cookie_storage_") {
			t.warn(c.Pos, "try ignores this comment; Hurl would change its cookies")
		}
		return
	}
	switch name, argument := strings.ToLower(m[1]), m[2]; {
	case name == "check" && argument != "":
		t.scenario.Checks = append(t.scenario.Checks, argument)
	case name == "discover" && argument == "":
		t.scenario.Discover = true
	case !slices.Contains(sections, name) || argument != "":
		t.fail(c.Pos, `want login, setup, test, discover or check QUERY after "# try:"`)
	case slices.Index(sections, name) < slices.Index(sections, t.section):
		t.fail(c.Pos, "the %s requests must precede the %s requests", name, t.section)
	default:
		t.section = name
	}
}

func (t *translator) entry(source hurl.Entry) Entry {
	t.section = cmp.Or(t.section, "test")
	e := Entry{Request: t.request(source), Line: source.Line, Login: t.section == "login"}
	e.Opens, e.KeepsCookies, e.Verbatim = t.section != "test", !t.oldDraft, !t.oldDraft
	e.Status = t.status(source.Status)
	t.response(source.Response)
	t.scope.endEntry()
	return e
}
