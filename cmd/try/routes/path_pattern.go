package routes

import (
	"fmt"
	"regexp"
	"strings"
)

var pathLike = regexp.MustCompile(`^(?:[A-Z]+\s+[\w.\x00-]*|\x00+)?/\S*$`)

func isPath(s string) bool { return pathLike.MatchString(s) }

// joinPath prepends the prefix of a route group to a path pattern, with one slash between them.
func joinPath(prefix, pattern string) string {
	pattern = strings.TrimLeft(pattern, unknownText) // a configurable prefix without a default is empty
	if pattern == "" {
		return prefix
	}
	return strings.TrimSuffix(prefix, "/") + "/" + strings.TrimLeft(pattern, "/")
}

// fullPrefix returns the prefix of a route group, including the prefixes of the enclosing groups.
func (f *externalValue) fullPrefix() string {
	if f == nil {
		return ""
	}
	return joinPath(f.parent.fullPrefix(), f.prefix)
}

var (
	bracedParameter = regexp.MustCompile(`\{(\w[\w-]*)(?:[^{}]|\{[^{}]*\})*\}`)
	colonParameter  = regexp.MustCompile(`(^|[/.@~-]):(\w+)(?:<[^>]*>|\([^)]*\))?\??`)
	starParameter   = regexp.MustCompile(`(?:\*|/\+$)(\w*)`)
	angledParameter = regexp.MustCompile(`<(?:\w+:)?(\w+)>`)
)

// canonicalPattern converts a path pattern from the syntax of any router to one in which each parameter is written
// {name}.
func canonicalPattern(pattern string) string {
	p := strings.ReplaceAll(pattern, "{$}", "")
	p = bracedParameter.ReplaceAllString(p, "{$1}")
	p = colonParameter.ReplaceAllString(p, "$1{$2}")
	p = angledParameter.ReplaceAllString(p, "{$1}")
	p = starParameter.ReplaceAllStringFunc(p, func(s string) string {
		if s == "/+" {
			return "/" + wildcard
		}
		if s == "*" {
			return wildcard
		}
		return "{" + s[1:] + "}"
	})
	var b strings.Builder
	n := 0
	for _, c := range []byte(p) {
		switch {
		case c >= ' ':
			b.WriteByte(c)
			continue
		case n == 0:
			b.WriteString("{rest}")
		default:
			fmt.Fprintf(&b, "{rest%d}", n+1)
		}
		n++
	}
	return joinPath("/", b.String())
}

var (
	namedCapture       = regexp.MustCompile(`\(\?P?<(\w+)>[^)]*\)`)
	unnamedWildcard    = regexp.MustCompile(`\([^)]*\)[+*]?|(?:\[[^\]]*\]|\\[dw]|\.)[+*]`)
	canonicalParameter = regexp.MustCompile(`\{[^}]*\}`)
)

// patternFromRegexp converts a regular expression for paths, such as ^/users/(\d+)$, to a path pattern.
func patternFromRegexp(re string) string {
	re = unnamedWildcard.ReplaceAllString(namedCapture.ReplaceAllString(re, "{$1}"), wildcard)
	return strings.NewReplacer("^", "", "$", "", `\`, "", "/?", "", "/*", "").Replace(re)
}

func parametersToWildcards(pattern string) string {
	return makeWildcardsDistinct(canonicalParameter.ReplaceAllString(pattern, wildcard))
}
