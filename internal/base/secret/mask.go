package secret

import (
	"strings"
)

// Placeholder replaces a secret in masked text.
const Placeholder = "SECRET"

// Mask returns text with Placeholder in place of each secret. It first collects the secrets that the text itself
// identifies, such as the password of a URL.
func (s *Set) Mask(text string) string {
	s.scan(source{kind: printed}, text)
	var b strings.Builder
	at := 0
	for _, m := range s.find(text, func(*pattern) bool { return true }) {
		b.WriteString(text[at:m.start])
		b.WriteString(Placeholder)
		at = m.end
		// A match of a multi-line secret can end in a line break, which must stay to separate the lines of the text.
		if end := m.start + len(strings.TrimRight(text[m.start:m.end], " \t\r\n")); strings.Contains(text[end:m.end], "\n") {
			at = end
		}
	}
	return b.String() + text[at:]
}

// A Part is a piece of a text.
type Part struct {
	Text   string
	Secret *Secret // not nil if Text is this secret, possibly encoded
}

// Split cuts a text at the secrets that the user supplied. The parts add up to the text.
func (s *Set) Split(text string) (parts []Part) {
	at := 0
	for _, m := range s.find(text, func(p *pattern) bool { return p.secret != nil }) {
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

// Leaked returns a secret of the user that text contains, or nil. It ignores matches that may be a coincidence.
func (s *Set) Leaked(text string) *Secret {
	if found := s.find(text, func(p *pattern) bool { return p.secret != nil && !p.word }); len(found) > 0 {
		return found[0].secret
	}
	return nil
}

// A match is the position of a secret in a text.
type match struct {
	start, end int
	secret     *Secret
}

// find returns the matches of the wanted patterns in order. Matches that overlap are merged.
func (s *Set) find(text string, wanted func(*pattern) bool) (matches []match) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	bare, offsets := withoutQuoting(text), make([]int, 0, len(text))
	for i := range len(text) {
		if strings.IndexByte(quoting, text[i]) < 0 {
			offsets = append(offsets, i)
		}
	}
	for at := 0; at+keyLength <= len(bare); at++ {
		patterns := s.patterns[bare[at:at+keyLength]]
		for i := range patterns {
			p := &patterns[i]
			end := p.matchEnd(bare[at:])
			if end == 0 || !wanted(p) || p.word && strings.Contains(s.public, p.text) {
				continue
			}
			m := match{offsets[at+p.start], offsets[at+end-1] + 1, p.secret}
			if p.start > 0 && m.end < len(text) && isAlphanumeric(text[m.end]) {
				continue // the context precedes a longer value
			}
			// The secret itself may begin or end with quoting characters.
			if start := m.start - len(p.encoded) + len(strings.TrimLeft(p.encoded, quoting)); start >= 0 && strings.HasPrefix(text[start:], p.encoded) {
				m.start, m.end = start, start+len(p.encoded)
			}
			matches = merge(matches, m)
		}
	}
	return matches
}

// matchEnd returns where the secret ends if text starts with the pattern, or 0. The text may have been truncated inside
// the secret: an ellipsis shows that, and so does a prefix that is too long for a coincidence.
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
	case strings.HasPrefix(text[n:], "…"), strings.HasPrefix(text[n:], "..."), n-p.start >= unmistakable && !readable(p.text[p.start:n]):
		return min(n, p.end)
	}
	return 0
}

// merge inserts m into sorted, disjoint matches. Of matches that overlap, the longest names the secret.
func merge(matches []match, m match) []match {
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
	return append(matches[:i], append([]match{m}, rest...)...)
}

// quoting holds the characters that JSON, Go, POSIX shells and cmd.exe insert when they quote. Matching skips them, so
// it finds a secret however often it has been quoted.
const quoting = `\^'"`

var withoutQuoting = strings.NewReplacer(`\`, "", "^", "", "'", "", `"`, "").Replace

func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }
