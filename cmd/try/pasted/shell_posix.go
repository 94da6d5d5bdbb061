package pasted

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
)

// SplitShellWords splits a line into words as a POSIX shell does. It handles quotes, $'…' and backslashes, but no other
// shell syntax.
func SplitShellWords(line string) ([]string, error) {
	s := shellLexer{rest: line}
	return s.readWords()
}

// shellLexer splits text into words as a POSIX shell does.
type shellLexer struct {
	rest    string
	command bool // stop at the end of a command, and reject syntax that needs a real shell
	word    strings.Builder
}

var (
	errOpenQuote = errors.New("unterminated quote")

	// wordSeparator matches the space between words. It includes a backslash followed by blanks, which is a line
	// continuation that lost its newline or has trailing blanks.
	wordSeparator = regexp.MustCompile(`^(?:[ \t\r\x{a0}]+|\\\r?\n|\\[ \t]+\r?\n?)*`)
	// endOfCommand matches the end of a command at a word boundary. Pipes and output redirections are discarded.
	endOfCommand = regexp.MustCompile(`^(?:\n|;|&&|&(?:\s|$)|#.*|(?:\||[12&]?>)(?:.*\\\r?\n)*.*)`)
	endOfWord    = regexp.MustCompile(`^(?:[ \t\r\n\x{a0}]|$)`)
	lastOfLine   = regexp.MustCompile(`^;[ \t\r]*(?:\n|$)`)
	backtickEnd  = regexp.MustCompile("^`[ \t\r]*\n")
)

func (s *shellLexer) readWords() (all []string, err error) {
	for {
		s.rest = s.rest[len(wordSeparator.FindString(s.rest)):]
		switch end := endOfCommand.FindString(s.rest); {
		case s.rest == "", s.command && end != "":
			s.rest = s.rest[len(end):]
			return all, nil
		case s.rest[0] == '\n':
			s.rest = s.rest[1:]
			continue
		case s.command && s.rest[0] == '<':
			return nil, errors.New("input redirection with < is not supported; give the body with -d TEXT or -d @FILE")
		}
		for s.word.Reset(); !endOfWord.MatchString(s.rest) && (!s.command || !lastOfLine.MatchString(s.rest)); {
			if err := s.readWordPart(); err != nil {
				return nil, err
			}
		}
		all = append(all, s.word.String())
	}
}

// consumePrefix consumes prefix, and reports whether it was present.
func (s *shellLexer) consumePrefix(prefix string) (found bool) {
	s.rest, found = strings.CutPrefix(s.rest, prefix)
	return found
}

// copyByte moves the next input byte to the current word. It fails at the end of the input, which means that a quote is
// unterminated.
func (s *shellLexer) copyByte() error {
	if s.rest == "" {
		return errOpenQuote
	}
	s.word.WriteByte(s.rest[0])
	s.rest = s.rest[1:]
	return nil
}

// readWordPart adds the next quoted string or single byte to the current word.
func (s *shellLexer) readWordPart() error {
	switch {
	case s.consumePrefix("\\\n"), s.consumePrefix("\\\r\n"):
		return nil
	case s.rest == `\`:
		return errors.New("the command ends with a backslash; its next line is missing")
	case s.consumePrefix(`\`):
		return s.copyByte()
	case s.consumePrefix(`$'`):
		return s.readUntilQuote(`'`, s.readEscapeSequence)
	case s.consumePrefix(`'`):
		return s.readUntilQuote(`'`, s.copyByte)
	case s.consumePrefix(`"`):
		return s.readUntilQuote(`"`, s.readDoubleQuotedByte)
	}
	return s.readLiteralByte()
}

func (s *shellLexer) readUntilQuote(quote string, readNext func() error) error {
	for !s.consumePrefix(quote) {
		if err := readNext(); err != nil {
			return err
		}
	}
	return nil
}

func (s *shellLexer) readDoubleQuotedByte() error {
	switch {
	case s.consumePrefix("\\\n"), s.consumePrefix("\\\r\n"):
		return nil
	case len(s.rest) > 1 && s.rest[0] == '\\' && strings.Contains("\"\\$`", s.rest[1:2]):
		s.rest = s.rest[1:]
		return s.copyByte()
	}
	return s.readLiteralByte()
}

// readLiteralByte adds the next byte to the current word. It fails if the byte starts a command substitution, which
// only a real shell could evaluate.
func (s *shellLexer) readLiteralByte() error {
	switch {
	case !s.command:
	case backtickEnd.MatchString(s.rest):
		return errPowerShell
	case strings.HasPrefix(s.rest, "$("), strings.HasPrefix(s.rest, "`"):
		return errors.New("command substitution with $(…) or `…` is not supported; replace it with its output")
	}
	return s.copyByte()
}

var escapeSequence = regexp.MustCompile(`^\\(?:[0-7]{1,3}|x[[:xdigit:]]{1,2}|u[dD][89abAB][[:xdigit:]]{2}\\u[[:xdigit:]]{4}|u[[:xdigit:]]{1,4}|U[[:xdigit:]]{1,8}|[abeEfnrtv\\'"?])`)

// readEscapeSequence reads a byte or an escape sequence within $'…'. Browsers write some characters as UTF-16 surrogate
// pairs.
func (s *shellLexer) readEscapeSequence() error {
	found := escapeSequence.FindString(s.rest)
	if found == "" {
		return s.copyByte()
	}
	s.rest = s.rest[len(found):]
	number := func(digits string, base int) rune {
		n, _ := strconv.ParseInt(digits, base, 32) // an out-of-range value is an invalid rune anyway
		return rune(n)
	}
	switch kind, digits := found[1], found[2:]; {
	case kind >= '0' && kind <= '7':
		s.word.WriteByte(byte(number(found[1:], 8)))
	case kind == 'x':
		s.word.WriteByte(byte(number(digits, 16)))
	case kind == 'u' && len(digits) > 4:
		s.word.WriteRune(utf16.DecodeRune(number(digits[:4], 16), number(digits[6:], 16)))
	case kind == 'u' || kind == 'U':
		s.word.WriteRune(number(digits, 16))
	default:
		s.word.WriteByte("\a\b\x1b\x1b\f\n\r\t\v\\'\"?"[strings.IndexByte(`abeEfnrtv\'"?`, kind)])
	}
	return nil
}
