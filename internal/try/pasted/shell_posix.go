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
	words, _, err := splitPOSIX(line, false)
	return words, err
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
	// wordPart captures the content of $'…', of '…' or of "…", or else one character, possibly after a backslash.
	wordPart     = regexp.MustCompile(`(?s)^(?:\$'((?:[^'\\]|\\.)*)'|'([^']*)'|"((?:[^"\\]|\\.)*)"|\\\r?\n|\\(.)|(\$\(|[^'"\\]))`)
	substitution = regexp.MustCompile("(?:^|[^\\\\])(?:\\\\\\\\)*(?:\\$\\(|`)")
	backtickEnd  = regexp.MustCompile("^`[ \t\r]*\n")

	doubleQuoteEscapes = strings.NewReplacer("\\\n", "", "\\\r\n", "", `\"`, `"`, `\\`, `\`, `\$`, "$", "\\`", "`")
)

// splitPOSIX splits text into words. For a command, it stops at the end of the command, and rejects syntax that needs a
// real shell.
func splitPOSIX(text string, isCommand bool) (words []string, rest string, err error) {
	for {
		text = text[len(wordSeparator.FindString(text)):]
		switch end := endOfCommand.FindString(text); {
		case text == "", isCommand && end != "":
			return words, text[len(end):], nil
		case text[0] == '\n':
			text = text[1:]
			continue
		case isCommand && text[0] == '<':
			return nil, "", errors.New("input redirection with < is not supported; give the body with -d TEXT or -d @FILE")
		}
		var word strings.Builder
		for !endOfWord.MatchString(text) && (!isCommand || !lastOfLine.MatchString(text)) {
			m := wordPart.FindStringSubmatch(text)
			switch {
			case text == `\`:
				return nil, "", errors.New("the command ends with a backslash; its next line is missing")
			case m == nil:
				return nil, "", errOpenQuote
			case isCommand && backtickEnd.MatchString(text):
				return nil, "", errPowerShell
			case isCommand && substitution.MatchString(m[3]+m[5]):
				return nil, "", errors.New("command substitution with $(…) or `…` is not supported; replace it with its output")
			}
			word.WriteString(escapeSequence.ReplaceAllStringFunc(m[1], decodeEscape) + m[2] + doubleQuoteEscapes.Replace(m[3]) + m[4] + m[5])
			text = text[len(m[0]):]
		}
		words = append(words, word.String())
	}
}

var escapeSequence = regexp.MustCompile(`\\(?:[0-7]{1,3}|x[[:xdigit:]]{1,2}|u[dD][89abAB][[:xdigit:]]{2}\\u[[:xdigit:]]{4}|u[[:xdigit:]]{1,4}|U[[:xdigit:]]{1,8}|[abeEfnrtv\\'"?])`)

// decodeEscape decodes an escape sequence within $'…'. Browsers write some characters as UTF-16 surrogate pairs.
func decodeEscape(found string) string {
	number := func(digits string, base int) rune {
		n, _ := strconv.ParseInt(digits, base, 32) // an out-of-range value is an invalid rune anyway
		return rune(n)
	}
	switch kind, digits := found[1], found[2:]; {
	case kind >= '0' && kind <= '7':
		return string([]byte{byte(number(found[1:], 8))})
	case kind == 'x':
		return string([]byte{byte(number(digits, 16))})
	case kind == 'u' && len(digits) > 4:
		return string(utf16.DecodeRune(number(digits[:4], 16), number(digits[6:], 16)))
	case kind == 'u' || kind == 'U':
		return string(number(digits, 16))
	default:
		return string("\a\b\x1b\x1b\f\n\r\t\v\\'\"?"[strings.IndexByte(`abeEfnrtv\'"?`, kind)])
	}
}
