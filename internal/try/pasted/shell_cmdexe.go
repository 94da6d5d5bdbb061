package pasted

import (
	"regexp"
	"strings"
)

var (
	cmdSyntax   = regexp.MustCompile(`\s\^(?:"|\s|$)|\^\\\^"|\^%\^|"\[?\{""`)
	posixSyntax = regexp.MustCompile("\\s\\$?'|\\s[\\\\`]\\s*$")
	// caretLines matches a cmd.exe command line, including the lines that continue it after a trailing ^.
	caretLines = regexp.MustCompile(`^(?:.*\^[ \t\r]*\n(?:\r?\n)?)*.*`)
	// browserEscapes matches commands copied from a browser, which puts a caret before every special character, even
	// within quotes.
	browserEscapes = regexp.MustCompile(`\^"|\^%\^|\^&`)
	caretGap       = regexp.MustCompile(`^\^(?:[ \t\r]*\n|[ \t]+)`)
)

// isWindowsCommand reports whether a command is written for cmd.exe, judging by its first line.
func isWindowsCommand(text string) bool {
	line, _, _ := strings.Cut(text, "\n")
	cmd, shell := cmdSyntax.FindStringIndex(line), posixSyntax.FindStringIndex(line)
	if cmd == nil {
		return shell == nil && strings.HasPrefix(strings.ToLower(line), "curl.exe")
	}
	return shell == nil || cmd[0] < shell[0]
}

// splitWindowsCommand splits the first command in text into words. On Windows, cmd.exe first removes the carets, and
// then the program splits the line.
func splitWindowsCommand(text string) (words []string, rest string, err error) {
	lines := caretLines.FindString(text)
	copied := browserEscapes.MatchString(lines)
	line := removeCaretEscapes(strings.ReplaceAll(lines, "\r\n", "\n"), copied)
	for {
		line = strings.TrimLeft(line, " \t\r\n")
		if strings.HasPrefix(line, "& ") || strings.HasPrefix(line, "&& ") {
			return words, strings.TrimLeft(line, "&") + text[len(lines):], nil
		}
		if line == "" || strings.ContainsRune("&|>", rune(line[0])) {
			return words, text[len(lines):], nil
		}
		var word string
		if word, line, err = readWindowsWord(line, copied); err != nil {
			return nil, "", err
		}
		words = append(words, word)
	}
}

// removeCaretEscapes removes the ^ escape characters from a command line, as cmd.exe does. If the command was copied
// from a browser (fromBrowser), it also removes those inside quotes.
func removeCaretEscapes(line string, fromBrowser bool) string {
	var b strings.Builder
	quoted := false
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c != '^' || quoted && !fromBrowser:
			quoted = quoted != (c == '"')
			b.WriteByte(c)
		case strings.HasPrefix(line[i:], "^\n\n"): // the second line break is data
			b.WriteByte('\n')
			i += 2
		case caretGap.MatchString(line[i:]):
			b.WriteByte(' ')
			i += len(caretGap.FindString(line[i:])) - 1
		case i+1 < len(line):
			i++
			b.WriteByte(line[i])
		}
	}
	return b.String()
}

// readWindowsWord reads one word as the Windows C runtime does, where a backslash is an escape only before a quote.
// Browsers double all backslashes, and Firefox adds one before $ and `. If fromBrowser is true, those backslashes are
// removed, because the recorded request did not have them.
func readWindowsWord(line string, fromBrowser bool) (word, rest string, err error) {
	var b strings.Builder
	quoted := false
	for line != "" && (quoted || !strings.ContainsRune(" \t\r\n", rune(line[0]))) {
		after := strings.TrimLeft(line, `\`)
		count := len(line) - len(after)
		switch {
		case fromBrowser && count > 0 && len(line) > 1 && strings.ContainsRune("\\\"$`", rune(line[1])), quoted && strings.HasPrefix(line, `""`):
			b.WriteByte(line[1])
			line = line[2:]
		case count > 0 && strings.HasPrefix(after, `"`):
			b.WriteString(line[:count/2] + after[:count%2])
			line = after[count%2:]
		case line[0] == '"':
			quoted, line = !quoted, line[1:]
		default:
			b.WriteString(line[:max(count, 1)])
			line = line[max(count, 1):]
		}
	}
	if quoted {
		return "", "", errOpenQuote
	}
	return b.String(), line, nil
}
