package routes

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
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
	starParameter   = regexp.MustCompile(`\*(\w+)`)
	angledParameter = regexp.MustCompile(`<(?:\w+:)?(\w+)>`)
)

// canonicalPattern converts a path pattern from the syntax of any router to one in which each parameter is written
// {name}.
func canonicalPattern(pattern string) string {
	p := strings.ReplaceAll(pattern, "{$}", "")
	p = bracedParameter.ReplaceAllString(p, "{$1}")
	p = colonParameter.ReplaceAllString(p, "$1{$2}")
	p = angledParameter.ReplaceAllString(p, "{$1}")
	p = starParameter.ReplaceAllString(p, "{$1}")
	p = strings.NewReplacer("*", unknownText, "/+", "/"+unknownText).Replace(p)
	p = strings.Map(func(r rune) rune {
		if fallback.IsUnknownSegment(r) {
			return rune(unknownText[0])
		}
		return r
	}, p)
	p = strings.Replace(p, unknownText, "{rest}", 1)
	for n := 2; strings.Contains(p, unknownText); n++ {
		p = strings.Replace(p, unknownText, fmt.Sprintf("{rest%d}", n), 1)
	}
	return joinPath("/", p)
}

var canonicalParameter = regexp.MustCompile(`\{[^}]*\}`)
