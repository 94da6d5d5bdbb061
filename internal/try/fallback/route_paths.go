package fallback

import (
	"regexp"
	"slices"
	"strings"
)

// AnySegment stands for an unknown segment of a request path, and is unequal to every string literal. Later unknown
// segments of the same path use the control characters that follow it.
const AnySegment = "\x01"

const maxUnknownSegments = 6

// IsUnknownSegment reports whether r stands for an unknown segment of a request path.
func IsUnknownSegment(r rune) bool { return r >= 1 && r <= maxUnknownSegments }

// numberUnknownSegments gives each unknown segment of path its own character, so that they can be told apart.
func numberUnknownSegments(path string) string {
	n := rune(0)
	return strings.Map(func(r rune) rune {
		if IsUnknownSegment(r) {
			n = min(n+1, maxUnknownSegments)
			return n
		}
		return r
	}, path)
}

// PathGuesser guesses the paths that a handler serves if it inspects the request path itself. The caller analyzes the
// handler for Path, and reports each test of that path. The guesser collects the paths that would pass those tests, and
// the caller analyzes the handler again for each of them.
type PathGuesser struct {
	Path       string // the request path, which may have unknown segments
	Candidates []string
}

// add adds a candidate, unless it is too long, malformed or partly unknown (a zero byte).
func (g *PathGuesser) add(path string) {
	path = numberUnknownSegments(path)
	if strings.Count(path, "/") <= 8 && !strings.Contains(path, "//") && !strings.Contains(path, "\x00") && !slices.Contains(g.Candidates, path) {
		g.Candidates = append(g.Candidates, path)
	}
}

// Compared records that the handler compares part, which is a part of the path, with a literal.
func (g *PathGuesser) Compared(part, literal string) {
	i := strings.IndexFunc(part, IsUnknownSegment)
	if i < 0 || !strings.HasPrefix(literal, part[:i]) {
		return
	}
	if middle, ok := strings.CutSuffix(literal[i:], part[i+1:]); ok && !strings.Contains(middle, "..") && middle != "." {
		g.add(strings.Replace(g.Path, part[i:i+1], middle, 1))
	}
}

// Counted records that the handler compares the number of path segments, which is got, with the number limit.
func (g *PathGuesser) Counted(got, limit int) {
	for _, more := range []int{limit - got, limit - got + 1} {
		if more > 0 && more <= 4 {
			g.add(strings.TrimSuffix(g.Path, "/") + strings.Repeat("/"+AnySegment, more))
		}
	}
}

// Searched records that the handler calls the named function of package strings to search for literal in part, which
// is a part of the path.
func (g *PathGuesser) Searched(function, part, literal string) {
	i := strings.IndexFunc(part, IsUnknownSegment)
	if i < 0 || literal == "" || strings.Contains(literal, ".") {
		return
	}
	switch function {
	case "HasPrefix", "CutPrefix", "TrimPrefix":
		if more, ok := strings.CutPrefix(literal, part[:i]); ok && more != "" && more != "/" {
			g.add(strings.Replace(g.Path, part[i:i+1], strings.TrimSuffix(more, "/")+"/"+AnySegment, 1))
			g.add(strings.Replace(g.Path, part[i:i+1], more, 1))
		}
	case "HasSuffix", "CutSuffix", "Contains", "Cut", "Index":
		if strings.Contains(part, literal) || !strings.ContainsAny(literal[:1], "/:") || literal == "/" && strings.HasSuffix(function, "Suffix") {
			return
		}
		if strings.HasSuffix(literal, "/") {
			literal += AnySegment
		}
		g.add(g.Path + literal)
	}
}

// Matched records that the handler matches the path with a regular expression, and returns the path that it accepts.
func (g *PathGuesser) Matched(re string) string {
	path := numberUnknownSegments(bracedPathParameter.ReplaceAllString(PathPatternOfRegexp(re), AnySegment))
	g.add(path)
	return path
}

var (
	namedPathCapture    = regexp.MustCompile(`\(\?P?<(\w+)>[^)]*\)`)
	unnamedPathCapture  = regexp.MustCompile(`\([^)]*\)[+*]?|(?:\[[^\]]*\]|\\[dw]|\.)[+*]`)
	bracedPathParameter = regexp.MustCompile(`\{[^}]*\}`)
)

// PathPatternOfRegexp converts a regular expression for paths, such as ^/users/(\d+)$, to a path pattern. A named group
// becomes {name}, and any other variable part becomes AnySegment.
func PathPatternOfRegexp(re string) string {
	re = unnamedPathCapture.ReplaceAllString(namedPathCapture.ReplaceAllString(re, "{$1}"), AnySegment)
	return strings.NewReplacer("^", "", "$", "", `\`, "", "/?", "", "/*", "").Replace(re)
}

var pathLoggingFunc = regexp.MustCompile(`^(log|slog|zap|logrus|attribute)\.|\.(Print|Log|Debug|Info|Warn|Error|Trace|With|Str$|Start$)`)

// IsLoggingFunc reports whether a library function only logs or traces its arguments. A handler that does anything else
// with the request path may take a parameter from it. pkg is "" for a method.
func IsLoggingFunc(pkg, function string) bool {
	return pathLoggingFunc.MatchString(pkg + "." + function)
}

// TakesKey reports whether the first argument of a library function is likely a key or a file name. A segment of the
// request path that is passed there is a parameter. pkg is "" for a method.
func TakesKey(pkg, function string) bool {
	return pkg == "os" || slices.Contains([]string{"Get", "Put", "Set", "Load", "Store", "Delete"}, function)
}
