// Package scenario reads and writes scenario files. They use a subset of the Hurl format (https://hurl.dev), with
// directives for try in comments.
package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A Scenario is the content of a scenario file.
type Scenario struct {
	Entries  []Entry  // the login, then the setup, then the requests to test
	Checks   []string // queries that must return no rows
	Discover bool     // also test the routes that no entry names
}

// An Entry is one request. Opens is set for the login and the setup.
type Entry struct {
	web.Request
	Line   int
	Login  bool
	Status int // the expected status when the file runs from top to bottom, or 0
}

// generatedVariables maps the variables whose values try generates to the placeholders of package web.
var generatedVariables = map[string]string{"value": "$value", "number": "$number", "client": "$client", "newUuid": "$newid"}

var (
	directive    = regexp.MustCompile(`(?i)^#\s*try:\s*(\S*)\s*(.*)`)
	requestLine  = regexp.MustCompile(`^([A-Z]+)\s+(?:https?://[^/]*|\{\{\w+\}\})?(/\S*)(?:\s+#.*)?$`)
	statusLine   = regexp.MustCompile(`^HTTP(?:/[\d.]+)?\s+(\d{3}|\*)(?:\s+#.*)?$`)
	missingColon = regexp.MustCompile(`(?i)^#\s*try\s+(check\s+(select|with)\b|(login|setup|test|discover)$)`)
	headerLine   = regexp.MustCompile(`^[\w-]+\s*:`)
	sectionLine  = regexp.MustCompile(`^\[[A-Z]\w+\]$`)
	captureLine  = regexp.MustCompile(`^([A-Za-z]\w*)\s*:\s*(.*)`)
	variable     = regexp.MustCompile(`\{\{\s*([^{}\s]*)\s*\}\}(\w?)`)
	reservedName = regexp.MustCompile(`^(value|number|(client|newid|newUuid)$)`)
	sections     = []string{"login", "setup", "test"}
)

type parser struct {
	Scenario
	lookup   func(name string) (string, bool)
	section  string
	part     part
	captured []string
}

// part identifies the part of an entry that the next line belongs to.
type part int

const (
	inHeader part = iota
	inBody
	inFence // between two lines of three backquotes
	inResponse
	inCaptures
)

// Parse parses a scenario file. lookup returns the value of a variable that no earlier entry captures.
func Parse(data []byte, lookup func(name string) (string, bool)) (Scenario, error) {
	text, err := pasted.DecodeText(data)
	if err != nil {
		return Scenario{}, err
	}
	p := parser{lookup: lookup}
	for i, line := range strings.Split(text, "\n") {
		if err := p.parseLine(line, i+1); err != nil {
			return Scenario{}, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if p.part == inFence || p.part == inBody {
		return Scenario{}, errors.New("the last body has no closing bracket or ```")
	}
	for i := range p.Entries {
		p.Entries[i].Request = pasted.WithJSONContentType(p.Entries[i].Request)
	}
	p.Discover = p.Discover || len(p.Entries) == 0 || p.Entries[len(p.Entries)-1].Opens
	return p.Scenario, nil
}

func (p *parser) parseLine(raw string, number int) (err error) {
	line := strings.TrimSpace(raw)
	switch m := requestLine.FindStringSubmatch(line); {
	case p.part == inFence:
	case directive.MatchString(line):
		m = directive.FindStringSubmatch(line)
		return p.parseDirective(strings.ToLower(m[1]), m[2])
	case missingColon.MatchString(line):
		return errors.New(`want a colon after "# try"`)
	case line == "" || line[0] == '#':
		return nil
	case p.part == inBody && (m != nil || statusLine.MatchString(line)):
		return errors.New("the body above has no closing bracket")
	case m != nil:
		p.section, p.part = cmp.Or(p.section, "test"), inHeader
		e := Entry{Request: web.Request{Method: m[1], Opens: p.section != "test"}, Line: number, Login: p.section == "login"}
		e.Path, err = p.expand(m[2])
		p.Entries = append(p.Entries, e)
		return err
	case len(p.Entries) == 0:
		return errors.New("want a request, such as POST {{host}}/orders")
	}
	if raw, err = p.expand(raw); err != nil {
		return err
	}
	return p.extendEntry(&p.Entries[len(p.Entries)-1], raw)
}

// extendEntry parses a line that follows the request line of e.
func (p *parser) extendEntry(e *Entry, raw string) error {
	switch line := strings.TrimSpace(raw); {
	case p.part == inFence && line == "```":
		p.part = inResponse
	case p.part == inFence:
		e.Body += raw + "\n"
	case statusLine.MatchString(line):
		e.Status, _ = strconv.Atoi(statusLine.FindStringSubmatch(line)[1]) // 0 for *
		p.part = inResponse
	case line == "[Captures]":
		p.part = inCaptures
	case sectionLine.MatchString(line):
		return fmt.Errorf("%s is not supported; the only supported section is [Captures]", line)
	case p.part == inCaptures:
		return p.parseCapture(e, line)
	case p.part == inHeader && headerLine.MatchString(line):
		e.Header += line + "\n"
	case p.part == inHeader && strings.HasPrefix(line, "```"):
		p.part = inFence
	case p.part == inHeader && len(line) > 1 && line[0] == '`' && strings.HasSuffix(line, "`"):
		body, err := strconv.Unquote(`"` + strings.NewReplacer(`\\`, `\\`, "\\`", "`", `"`, `\"`).Replace(line[1:len(line)-1]) + `"`)
		e.Body, p.part = body, inResponse
		return err
	case p.part == inBody || p.part == inHeader && strings.IndexAny(line, "{[") == 0:
		if e.Body, p.part = e.Body+line, inBody; isBalanced(e.Body) {
			p.part = inResponse
		}
	default:
		return errors.New("want a request such as POST {{host}}/orders, then its headers, a body in JSON or in backquotes, a line such as HTTP 200, and [Captures]")
	}
	return nil
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// isBalanced reports whether a JSON text, which may contain placeholders, closes all its brackets.
func isBalanced(text string) bool {
	text = jsonString.ReplaceAllString(text, "")
	return strings.Count(text, "{")+strings.Count(text, "[") <= strings.Count(text, "}")+strings.Count(text, "]")
}

func (p *parser) parseDirective(name, argument string) error {
	switch {
	case name == "check" && argument != "":
		p.Checks = append(p.Checks, argument)
	case name == "discover" && argument == "":
		p.Discover = true
	case !slices.Contains(sections, name) || argument != "":
		return errors.New(`want login, setup, test, discover or check QUERY after "# try:"`)
	case slices.Index(sections, name) < slices.Index(sections, p.section):
		return fmt.Errorf("the %s requests must precede the %s requests", name, p.section)
	default:
		p.section = name
	}
	return nil
}

// captureQueries translates Hurl's queries to those of web.Request.Captures.
var captureQueries = []struct {
	hurl  *regexp.Regexp
	query string
}{
	{regexp.MustCompile(`^jsonpath\s+"\$((?:\.[\w-]+|\[\d+\])+)"$`), "$$$1"},
	{regexp.MustCompile(`^jsonpath\s+"\$\.\.(\w+)"\s+nth\s+0$`), "$1"},
	{regexp.MustCompile(`^header\s+"([\w-]+)"$`), "header $1"},
	{regexp.MustCompile(`^` + regexp.QuoteMeta(locationQuery) + `$`), "location"},
}

const locationQuery = `header "Location" regex "([^/]+)$"`

func (p *parser) parseCapture(e *Entry, line string) error {
	m := captureLine.FindStringSubmatch(line)
	if m != nil && (reservedName.MatchString(m[1]) || slices.Contains(p.captured, m[1])) {
		return fmt.Errorf("the name %s is reserved or already captured; choose another", m[1])
	}
	for _, q := range captureQueries {
		if m != nil && q.hurl.MatchString(m[2]) {
			e.Captures += m[1] + "=" + q.hurl.ReplaceAllString(m[2], q.query) + "\n"
			p.captured = append(p.captured, m[1])
			return nil
		}
	}
	return errors.New(`want a capture such as order: jsonpath "$.items[0].id" or etag: header "ETag"`)
}

// expand replaces each variable in text with its placeholder or its value.
func (p *parser) expand(text string) (expanded string, err error) {
	expanded = variable.ReplaceAllStringFunc(text, func(match string) string {
		m := variable.FindStringSubmatch(match)
		name, next := m[1], m[2]
		if generatedVariables[name] == "" && !slices.Contains(p.captured, name) {
			value, found := p.lookup(name)
			if !found {
				err = fmt.Errorf("{{%s}} is not defined; capture it in an earlier request, or set the environment variable HURL_%[1]s", name)
			}
			return value + next
		}
		if next != "" && name != "value" && name != "number" {
			err = fmt.Errorf("{{%s}} must not be followed by a letter, a digit or an underscore", name)
		}
		return cmp.Or(generatedVariables[name], "$"+name) + next
	})
	return expanded, err
}
