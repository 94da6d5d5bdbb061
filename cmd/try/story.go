package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// routine are the lines of a header that explain nothing, or are secret.
var routine = regexp.MustCompile(`(?im)^(content-type|accept[\w-]*|user-agent|origin|referer|sec-[\w-]+|authorization|cookie|[\w-]*(api-?key|token)):.*\n?`)

// describe is a message in a story.
func describe(m program.Message) string {
	m.Header = routine.ReplaceAllString(m.Header, "")
	return m.String()
}

var (
	writtenValue = regexp.MustCompile(`\bv\d{5}\b`)
	calmRead     = regexp.MustCompile(`^c\d+ asks \S+: GET .*; answer: (200|404)`)
)

// focus leaves out of a story what happened before the clients began, and the reads that have nothing to do with its value.
// Shrinking keeps some of those, since they let time pass.
func (f *failure) focus(begins netsim.Time) {
	value := writtenValue.FindString(f.Text)
	f.Story = slices.DeleteFunc(f.Story, func(s sentence) bool {
		idle := value != "" && calmRead.MatchString(s.Text) && !strings.Contains(s.Text, value)
		return !s.Wrong && (idle || s.Seconds < begins.Duration().Seconds())
	})
}

var sqliteFiles = regexp.MustCompile(`Lost: .*?\S-(wal|journal)\b`)

// cause is the known reason of a loss, by its story; "" if there is none.
func (f *failure) cause() string {
	for _, s := range f.Story {
		if m := sqliteFiles.FindStringSubmatch(s.Text); m != nil {
			return "SQLite may lose its last commits when the power fails, as its setting synchronous allows. If that is not meant, set it to " +
				map[string]string{"wal": "FULL", "journal": "EXTRA"}[m[1]]
		}
	}
	return ""
}

// withoutRepeats leaves out most ends of a program that does not start, and says the same each time but for numbers.
func withoutRepeats(story []sentence) (short []sentence) {
	seen := map[string]int{}
	for i, s := range story {
		about := strings.Map(func(r rune) rune {
			if unicode.IsDigit(r) {
				return -1
			}
			return r
		}, s.Text)
		if seen[about]++; seen[about] > 3 && strings.Contains(about, " ended with exit status ") && !s.Wrong && i < len(story)-1 {
			continue
		}
		short = append(short, s)
	}
	if left := len(story) - len(short); left > 0 {
		last := len(short) - 1
		short = append(short[:last:last], sentence{Seconds: short[last].Seconds, Text: fmt.Sprintf("(%s like those above)", words.Counted(left, "line"))}, short[last])
	}
	return short
}
