package secret

import (
	"regexp"
	"strings"
)

var (
	// cutUserinfo matches USER:PASSWORD in a URL that was truncated before the @. A port has only digits.
	cutUserinfo = regexp.MustCompile(`://([^\s/:@"\[]*):(\d*[^\d\s/@…"][^\s/@…"]*)…`)

	keyBegins = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----`)
	keyEnds   = regexp.MustCompile(`-----END [A-Z ]*PRIVATE KEY-----`)
	// keyLine matches a line of a private key, which may be truncated, or follow the prefix of a log.
	keyLine   = regexp.MustCompile(`([A-Za-z0-9+/]{16,}={0,2})(?:….*|\s*)$`)
	lineBreak = regexp.MustCompile(`\n|(?:\\+r)?\\+n`) // also within a quoted string
)

// scanFragments collects the secrets of which text has only a part, because it was truncated or split. The patterns of
// scanText need both of their ends.
func (s *Set) scanFragments(text string) {
	printed := secretSource{kind: printedOutput} // a part is not a value that the user supplied
	if strings.Contains(text, "…") {
		for _, m := range cutUserinfo.FindAllStringSubmatch(text, -1) {
			s.addSecret(printed, "password", candidate{m[1] + ":", m[2], "…"}, false)
		}
	}
	if !strings.Contains(text, "PRIVATE KEY-----") {
		return
	}
	lines := lineBreak.Split(text, -1)
	add := func(i int) bool {
		if i < 0 || i >= len(lines) {
			return false
		}
		m := keyLine.FindStringSubmatch(lines[i])
		if m != nil {
			s.addSecret(printed, "private_key", candidate{value: m[1]}, true)
		}
		return m != nil
	}
	for i, line := range lines {
		for next := i + 1; keyBegins.MatchString(line) && add(next); {
			next++
		}
		for previous := i - 1; keyEnds.MatchString(line) && (add(previous) || previous == i-1); { // the last line can be short
			previous--
		}
	}
}

// UnfinishedKey returns the end of text if a private key begins there and does not end, and otherwise "". A caller that
// masks text in pieces passes it to AddOutput together with the next piece.
func UnfinishedKey(text string) string {
	const longest = 16 << 10 // more than a key of 16,384 bits
	at := strings.LastIndex(text, "-----BEGIN ")
	if at < 0 || len(text)-at > longest || !keyBegins.MatchString(text[at:]) || keyEnds.MatchString(text[at:]) {
		return ""
	}
	return text[at:]
}
