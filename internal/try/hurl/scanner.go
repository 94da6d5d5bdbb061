package hurl

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A parser reads a file from left to right. After an error, it is at the end of the input.
type parser struct {
	rest     string // the unread input
	pos      Pos    // of rest
	indented bool   // only blanks precede rest on its line
	comments []Comment
	err      error
}

func newParser(text string, pos Pos) *parser { return &parser{rest: text, pos: pos, indented: true} }

func (p *parser) fail(at Pos, format string, args ...any) {
	if p.rest = ""; p.err == nil {
		p.err = at.Errorf(format, args...)
	}
}

// take consumes n bytes and returns them.
func (p *parser) take(n int) string {
	text := p.rest[:n]
	for _, c := range text {
		if p.pos.Column++; c == '\n' {
			p.pos = Pos{p.pos.Line + 1, 1}
		}
		p.indented = c == '\n' || p.indented && (c == ' ' || c == '\t')
	}
	p.rest = p.rest[n:]
	return text
}

func (p *parser) at(prefix string) bool { return strings.HasPrefix(p.rest, prefix) }

// accept consumes prefix, and reports whether it was there.
func (p *parser) accept(prefix string) bool { return p.at(prefix) && p.take(len(prefix)) != "" }

// match consumes a match of re, which must be anchored, and returns its groups or nil.
func (p *parser) match(re *regexp.Regexp) []string {
	m := re.FindStringSubmatch(p.rest)
	if m != nil {
		p.take(len(m[0]))
	}
	return m
}

func (p *parser) skipBlanks() { p.take(len(p.rest) - len(strings.TrimLeft(p.rest, " \t"))) }

// line returns the rest of the current line.
func (p *parser) line() string {
	line, _, _ := strings.Cut(p.rest, "\n")
	return line
}

// skipComment consumes a comment, if one starts here.
func (p *parser) skipComment() {
	if p.at("#") {
		if p.indented {
			p.comments = append(p.comments, Comment{p.pos, strings.TrimSpace(p.line())})
		}
		p.take(len(p.line()))
	}
}

// skipLines consumes white space and comments.
func (p *parser) skipLines() {
	for {
		p.take(len(p.rest) - len(strings.TrimLeftFunc(p.rest, unicode.IsSpace)))
		if !p.at("#") {
			return
		}
		p.skipComment()
	}
}

// endsLine reports whether text has only blanks and a comment before the end of its first line.
func endsLine(text string) bool {
	text = strings.TrimLeft(text, " \t")
	return text == "" || text[0] == '\n' || text[0] == '#'
}

// endLine requires the end of the line after the named construct, and advances to the next construct.
func (p *parser) endLine(after string) {
	if p.skipBlanks(); !endsLine(p.rest) {
		p.fail(p.pos, "want the end of the line after %s", after)
	}
	p.skipLines()
}

var placeholder = regexp.MustCompile("^\\{\\{[ \t]*([^{}\\s\"`]+)[ \t]*?([ \t](?:[^{}\n\"`]|\"[^{}\n\"]*\")*)?\\}\\}")

// An unescaper decodes the escape at the start of text, and returns its length, or 0 if there is none.
type unescaper func(text string) (decoded string, n int)

// template parses text and placeholders, until the input ends or stop is true of it. unescape may be nil.
func (p *parser) template(stop func(rest string) bool, unescape unescaper) (t Template) {
	for n := 0; ; {
		part, length := specialPart(p.rest[n:], unescape)
		if length == 0 && n < len(p.rest) && !stop(p.rest[n:]) {
			n++
			continue
		}
		if n > 0 {
			t = append(t, p.text(n))
		}
		if length == 0 {
			return t
		}
		part.Pos, n = p.pos, 0
		t = append(t, part)
		p.take(length)
	}
}

// text consumes n bytes as a literal part.
func (p *parser) text(n int) Part {
	at := p.pos
	return Part{Pos: at, Text: p.take(n)}
}

// specialPart returns the placeholder or escape at the start of text and its length, which is 0 if there is none.
func specialPart(text string, unescape unescaper) (Part, int) {
	if strings.HasPrefix(text, `\`) && unescape != nil {
		decoded, n := unescape(text)
		return Part{Kind: Escape, Text: decoded}, n
	}
	if !strings.HasPrefix(text, "{{") {
		return Part{}, 0
	}
	switch m := placeholder.FindStringSubmatch(text); {
	case m == nil:
		return Part{}, 0
	case strings.TrimSpace(m[2]) != "":
		return Part{Kind: Expression, Text: m[0]}, len(m[0])
	default:
		return Part{Kind: Variable, Text: m[1]}, len(m[0])
	}
}

// anyOf returns a stop condition for template that is true at each of the given ASCII characters.
func anyOf(chars string) func(string) bool {
	return func(rest string) bool { return strings.IndexByte(chars, rest[0]) >= 0 }
}

var codePoint = regexp.MustCompile(`^\\u\{([0-9A-Fa-f]+)\}`)

// escapesOf returns an unescaper for the escapes of all strings, and for a backslash before one of chars.
func escapesOf(chars string) unescaper {
	return func(text string) (string, int) {
		if m := codePoint.FindStringSubmatch(text); m != nil {
			if c, err := strconv.ParseInt(m[1], 16, 32); err == nil && utf8.ValidRune(rune(c)) {
				return string(rune(c)), len(m[0])
			}
		}
		if len(text) < 2 {
			return "", 0
		}
		if i := strings.IndexByte("bfnrt", text[1]); i >= 0 {
			return "\b\f\n\r\t"[i : i+1], 2
		}
		if strings.IndexByte(`\/#`+chars, text[1]) >= 0 {
			return text[1:2], 2
		}
		return "", 0
	}
}

var (
	stringEscape = escapesOf("\"`")
	keyEscape    = escapesOf(":")
)

// value parses the rest of a line up to its comment, without the surrounding blanks.
func (p *parser) value() Template {
	p.skipBlanks()
	return trimEnd(p.template(anyOf("#\n"), stringEscape))
}

func trimEnd(t Template) Template {
	if last := len(t) - 1; last >= 0 && t[last].Kind == Text {
		if t[last].Text = strings.TrimRight(t[last].Text, " \t"); t[last].Text == "" {
			return t[:last]
		}
	}
	return t
}

// quoted parses a string in double quotes, and returns its content.
func (p *parser) quoted(unescape unescaper) Template {
	start := p.pos
	p.take(1)
	t := p.template(anyOf("\"\n"), unescape)
	if !p.accept(`"`) {
		p.fail(start, "the string has no closing quote")
	}
	return t
}
