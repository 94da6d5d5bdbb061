package routes

import (
	"fmt"
	"regexp"
	"strings"
)

var pathLike = regexp.MustCompile(`^(?:[A-Z]+\s+[\w.\x00-]*|\x00+)?/\S*$`)

func isPath(s string) bool { return pathLike.MatchString(s) }

// join puts a prefix before a pattern.
func join(prefix, pattern string) string {
	pattern = strings.TrimLeft(pattern, gap) // a configurable prefix without a default is empty
	if pattern == "" {
		return prefix
	}
	return strings.TrimSuffix(prefix, "/") + "/" + strings.TrimLeft(pattern, "/")
}

// fullPrefix returns the prefix of a route group, including the prefixes of the enclosing groups.
func (f *external) fullPrefix() string {
	if f == nil {
		return ""
	}
	return join(f.parent.fullPrefix(), f.prefix)
}

var (
	braced = regexp.MustCompile(`\{(\w[\w-]*)(?:[^{}]|\{[^{}]*\})*\}`)
	colon  = regexp.MustCompile(`(^|[/.@~-]):(\w+)(?:<[^>]*>|\([^)]*\))?\??`)
	star   = regexp.MustCompile(`(?:\*|/\+$)(\w*)`)
	angled = regexp.MustCompile(`<(?:\w+:)?(\w+)>`)
)

// canonical writes each parameter of a pattern as {name}.
func canonical(pattern string) string {
	p := strings.ReplaceAll(pattern, "{$}", "")
	p = braced.ReplaceAllString(p, "{$1}")
	p = colon.ReplaceAllString(p, "$1{$2}")
	p = angled.ReplaceAllString(p, "{$1}")
	p = star.ReplaceAllStringFunc(p, func(s string) string {
		if s == "/+" {
			return "/" + hole
		}
		if s == "*" {
			return hole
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
	return join("/", b.String())
}

var (
	capture   = regexp.MustCompile(`\(\?P?<(\w+)>[^)]*\)`)
	unnamed   = regexp.MustCompile(`\([^)]*\)[+*]?|(?:\[[^\]]*\]|\\[dw]|\.)[+*]`)
	parameter = regexp.MustCompile(`\{[^}]*\}`)
)

// pathOfExpression turns ^/users/(\d+)$ into a pattern.
func pathOfExpression(re string) string {
	re = unnamed.ReplaceAllString(capture.ReplaceAllString(re, "{$1}"), hole)
	return strings.NewReplacer("^", "", "$", "", `\`, "", "/?", "", "/*", "").Replace(re)
}

func withHoles(pattern string) string { return numberHoles(parameter.ReplaceAllString(pattern, hole)) }
