//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// splitPattern splits a pattern of go test -run into its alternatives, and each of those into one regular expression
// per level of subtests. Separators inside brackets and parentheses do not count.
func splitPattern(pattern string) [][]string {
	alternatives := [][]string{nil}
	depth, inClass, from := 0, false, 0
	endLevel := func(at int) {
		last := &alternatives[len(alternatives)-1]
		*last, from = append(*last, pattern[from:at]), at+1
	}
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case inClass, c == '[':
			inClass = c != ']'
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == '/' && depth == 0:
			endLevel(i)
		case c == '|' && depth == 0:
			endLevel(i)
			alternatives = append(alternatives, nil)
		}
	}
	endLevel(len(pattern))
	return alternatives
}

// matchingAlternatives returns the alternatives of a valid pattern whose first level matches a top-level test.
func matchingAlternatives(pattern, test string) [][]string {
	return slices.DeleteFunc(splitPattern(pattern), func(levels []string) bool {
		matched, _ := regexp.MatchString(levels[0], test)
		return !matched
	})
}

// selectsOnlySubtests reports whether a pattern matches a top-level test only in order to reach some of its subtests.
func selectsOnlySubtests(pattern, test string) bool {
	alternatives := matchingAlternatives(pattern, test)
	return len(alternatives) > 0 && !slices.ContainsFunc(alternatives, func(levels []string) bool { return len(levels) == 1 || levels[1] == "" })
}

// SelectTests returns those of the top-level tests that go test runs with the given values of -run and -skip.
func SelectTests(names []string, run, skip string) ([]string, error) {
	for _, option := range [][2]string{{"-run", run}, {"-skip", skip}} {
		for _, level := range slices.Concat(splitPattern(option[1])...) {
			if _, err := regexp.Compile(level); err != nil {
				return nil, fmt.Errorf("%s: %w", option[0], err)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return len(matchingAlternatives(run, name)) == 0 ||
			skip != "" && slices.ContainsFunc(matchingAlternatives(skip, name), func(levels []string) bool { return len(levels) == 1 })
	}), nil
}

// NarrowPattern returns a pattern for go test -run that matches exactly the given top-level tests, and those of their
// subtests that pattern matches.
func NarrowPattern(pattern string, tests ...string) string {
	var narrowed []string
	for _, test := range tests {
		alternatives := matchingAlternatives(pattern, test)
		if len(alternatives) == 0 {
			alternatives = splitPattern(pattern)
		}
		for _, levels := range alternatives {
			levels[0] = "^" + regexp.QuoteMeta(test) + "$"
			narrowed = append(narrowed, strings.Join(levels, "/"))
		}
	}
	return strings.Join(slices.Compact(narrowed), "|")
}

// exactPattern returns a pattern that matches the named tests or subtests, and their subtests.
func exactPattern(names []string) string {
	var alternatives []string
	for _, name := range names {
		alternatives = append(alternatives, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	return strings.Join(alternatives, "|")
}

// Patterns returns the values of go test -run and -skip that select the subtests of the run, given the user's values.
func (run *Run) Patterns(pattern, skip string) (_, _ string) {
	if skip != "" && run.Skip != nil {
		skip += "|"
	}
	return cmp.Or(exactPattern(run.Subtests), pattern), skip + exactPattern(run.Skip)
}

// topLevel returns the test to which a subtest belongs.
func topLevel(name string) string {
	top, _, _ := strings.Cut(name, "/")
	return top
}

// isWithin reports whether name is the given test or one of its subtests.
func isWithin(name, test string) bool { return name == test || strings.HasPrefix(name, test+"/") }
