package secret

import (
	"strings"
)

// Placeholder replaces a secret in masked text.
const Placeholder = "SECRET"

// Mask returns text with Placeholder in place of each secret. It first collects the secrets that the text itself
// identifies, such as the password of a URL.
func (s *Set) Mask(text string) string {
	s.AddOutput(text)
	var b strings.Builder
	at := 0
	for _, m := range s.findMatches(text, func(*pattern) bool { return true }) {
		b.WriteString(text[at:m.start])
		b.WriteString(Placeholder)
		at = m.end
		// If the match of a multi-line secret ends in a line break, keep that line break in the output, so that the
		// following line is not joined to the placeholder.
		if end := m.start + len(strings.TrimRight(text[m.start:m.end], " \t\r\n")); strings.Contains(text[end:m.end], "\n") {
			at = end
		}
	}
	return b.String() + text[at:]
}

// A Part is a piece of the text that Set.Split was given: either a secret or the text between secrets.
type Part struct {
	Text   string
	Secret *Secret // not nil if Text is this secret, possibly encoded
}

// Split splits text into user-supplied secrets and the text between them. Concatenating the parts yields text again.
func (s *Set) Split(text string) (parts []Part) {
	at := 0
	for _, m := range s.findMatches(text, func(p *pattern) bool { return p.secret != nil }) {
		if at < m.start {
			parts = append(parts, Part{Text: text[at:m.start]})
		}
		parts, at = append(parts, Part{text[m.start:m.end], m.secret}), m.end
	}
	if at < len(text) {
		parts = append(parts, Part{Text: text[at:]})
	}
	return parts
}

// FindLeak returns a user-supplied secret that occurs in text, or nil. It ignores matches that may be a coincidence.
func (s *Set) FindLeak(text string) *Secret {
	if found := s.findMatches(text, func(p *pattern) bool { return p.secret != nil && !p.word }); len(found) > 0 {
		return found[0].secret
	}
	return nil
}

// secretMatch is the position of a secret in a text.
type secretMatch struct {
	start, end int
	secret     *Secret
}

// findMatches returns the positions of secrets in text, in order. It searches only for the patterns for which wanted
// returns true. Overlapping matches are merged.
func (s *Set) findMatches(text string, wanted func(*pattern) bool) (matches []secretMatch) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	bare, offsets := withoutQuoting(text), make([]int, 0, len(text))
	for i := range len(text) {
		if strings.IndexByte(quotingChars, text[i]) < 0 {
			offsets = append(offsets, i)
		}
	}
	for at := 0; at+minPatternLength <= len(bare); at++ {
		patterns := s.patterns[bare[at:at+minPatternLength]]
		for i := range patterns {
			p := &patterns[i]
			end := p.matchEnd(bare[at:])
			if end == 0 || !wanted(p) || p.word && strings.Contains(s.publicText, p.text) {
				continue
			}
			m := secretMatch{offsets[at+p.start], offsets[at+end-1] + 1, p.secret}
			if p.start > 0 && m.end < len(text) && isAlphanumeric(text[m.end]) {
				continue // the text has a longer value here, which only starts like the secret
			}
			// Matching skips quotes and backslashes. If the secret itself begins or ends with such characters, extend
			// the match to include them.
			if start := m.start - len(p.encoded) + len(strings.TrimLeft(p.encoded, quotingChars)); start >= 0 && strings.HasPrefix(text[start:], p.encoded) {
				m.start, m.end = start, start+len(p.encoded)
			}
			matches = insertMatch(matches, m)
		}
	}
	return matches
}

// matchEnd checks whether text starts with the pattern. If so, it returns the offset in text at which the secret ends,
// and otherwise 0. A truncated secret also matches, if an ellipsis follows it or if the matching prefix is too long to
// be a coincidence.
func (p *pattern) matchEnd(text string) int {
	const unmistakable = 12
	n := 0
	for n < len(text) && n < len(p.text) && text[n] == p.text[n] {
		n++
	}
	switch {
	case n == len(p.text):
		return p.end
	case n <= p.start:
		return 0
	case strings.HasPrefix(text[n:], "…"), strings.HasPrefix(text[n:], "..."), n-p.start >= unmistakable && !isWordsAndNumbers(p.text[p.start:n]):
		return min(n, p.end)
	}
	return 0
}

// insertMatch inserts m into a sorted list of disjoint matches. Overlapping matches are joined into one, which refers
// to the secret of the longest.
func insertMatch(matches []secretMatch, m secretMatch) []secretMatch {
	i := len(matches)
	for i > 0 && matches[i-1].end > m.start {
		i--
	}
	rest := matches[i:]
	for ; len(rest) > 0 && rest[0].start < m.end; rest = rest[1:] {
		other := rest[0]
		if other.end-other.start >= m.end-m.start {
			m.secret = other.secret
		}
		m.start, m.end = min(m.start, other.start), max(m.end, other.end)
	}
	return append(matches[:i], append([]secretMatch{m}, rest...)...)
}

// quotingChars holds the characters that JSON, Go, POSIX shells and cmd.exe insert when they quote. Matching skips
// them, so it finds a secret however often it has been quoted.
const quotingChars = `\^'"`

var withoutQuoting = strings.NewReplacer(`\`, "", "^", "", "'", "", `"`, "").Replace

func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }
