package routes

import (
	"fmt"
	"go/token"
	"slices"
	"strings"
)

// A handler that inspects the method or the path acts as a router. The interpreter gives it a path whose unknown
// segments are wildcards, which compare unequal to every literal. When the handler compares a wildcard with a literal,
// the interpreter notes the path that would have matched, and later walks the handler again with that path.

// wildcard is the control character that stands for the first unknown segment of a path. Later unknown segments use the
// control characters that follow it.
const wildcard = "\x01"

const (
	maxWildcards = 6
	maxPaths     = 150
)

func isWildcard(r rune) bool { return r >= 1 && r <= maxWildcards }

// numberWildcards gives each wildcard in path its own control character, so that the segments can be told apart.
func numberWildcards(path string) string {
	n := rune(0)
	return strings.Map(func(r rune) rune {
		if isWildcard(r) {
			n = min(n+1, maxWildcards)
			return n
		}
		return r
	}, path)
}

// proposePath adds path to the paths with which the handler will be walked next, unless it is too long or malformed.
func (v *requestWalk) proposePath(path string) {
	if strings.Count(path, "/") <= 8 && !strings.Contains(path, "//") && !strings.Contains(path, unknownText) {
		v.proposals = appendUnique(v.proposals, numberWildcards(path))
	}
}

// recordBranch records that the handler took or skipped a branch because of the request's method or path.
func (v *requestWalk) recordBranch(where token.Pos, taken bool, from requestLineParts) {
	v.routed, v.dispatched, v.matched = true, true, taken
	if from&fromPath != 0 {
		v.trace += fmt.Sprint(where, taken)
	}
}

// recordComparison records that the handler compares the request's method or a part of its path with a literal, and
// proposes the path that would make them equal.
func (v *requestWalk) recordComparison(piece scalar, literal string) {
	s, _ := piece.is.(string)
	if piece.from&fromMethod != 0 {
		method, rest, both := strings.Cut(literal, " ")
		if method = strings.ToUpper(method); slices.Contains(reportedMethods, method) {
			v.mentioned = appendUnique(v.mentioned, method)
		}
		if _, s, _ = strings.Cut(s, " "); !both {
			return
		}
		literal = rest
	}
	i := strings.IndexFunc(s, isWildcard)
	if i < 0 || piece.from&fromPath == 0 || !strings.HasPrefix(literal, s[:i]) || !strings.HasSuffix(literal[i:], s[i+1:]) {
		return
	}
	if middle := strings.TrimSuffix(literal[i:], s[i+1:]); !strings.Contains(middle, "..") && middle != "." {
		v.proposePath(strings.Replace(v.requestPath, s[i:i+1], middle, 1))
	}
}

// proposeLongerPath proposes the current request path with n more unknown segments.
func (v *requestWalk) proposeLongerPath(n int) {
	if n > 0 && n <= 4 {
		v.proposePath(strings.TrimSuffix(v.requestPath, "/") + strings.Repeat("/"+wildcard, n))
	}
}

// recordStringSearch records that the handler calls the named function of package strings to search for literal in s,
// which is a part of the request path. It proposes paths for which the search would succeed.
func (v *requestWalk) recordStringSearch(function, s, literal string) {
	v.slicedPath = v.slicedPath || !isOneOf(function, "HasPrefix", "HasSuffix", "Contains", "EqualFold")
	i := strings.IndexFunc(s, isWildcard)
	if i < 0 || literal == "" || strings.Contains(literal, ".") {
		return
	}
	switch function {
	case "HasPrefix", "CutPrefix", "TrimPrefix":
		if more, ok := strings.CutPrefix(literal, s[:i]); ok && more != "" && more != "/" {
			v.proposePath(strings.Replace(v.requestPath, s[i:i+1], strings.TrimSuffix(more, "/")+"/"+wildcard, 1))
			v.proposePath(strings.Replace(v.requestPath, s[i:i+1], more, 1))
		}
	case "HasSuffix", "CutSuffix", "Contains", "Cut", "Index":
		if strings.Contains(s, literal) || !strings.ContainsAny(literal[:1], "/:") || literal == "/" && strings.HasSuffix(function, "Suffix") {
			return
		}
		if strings.HasSuffix(literal, "/") {
			literal += wildcard
		}
		v.proposePath(v.requestPath + literal)
	}
}

// recordRejectionStatus marks the request as rejected if a call's arguments include a status code that rejects the
// method or the path.
func (v *requestWalk) recordRejectionStatus(args []abstractValue) {
	for _, a := range args {
		status, _ := scalarOf[int](a)
		if v.routed && slices.Contains([]int{301, 400, 404, 405, 500, 501}, status) {
			v.rejected = true
		}
	}
}

// probeHandler walks the handler of r with different methods and paths below base. It returns one walk for each method
// and path that the handler accepts and treats differently from the others.
func (w *interpreter) probeHandler(r *registration, base string) (accepted []*requestWalk) {
	paths := []string{base}
	open := r.subtree || strings.HasSuffix(base, "*")
	if open {
		base = strings.TrimSuffix(base, "*")
		paths = []string{strings.TrimSuffix(base, "/") + "/" + wildcard, base}
	}
	seen := map[string]bool{}
	for i := 0; i < len(paths) && i < maxPaths; i++ {
		visits, proposals := w.probeMethods(r, paths[i])
		for _, p := range proposals {
			if open && strings.HasPrefix(p, base) {
				paths = appendUnique(paths, p)
			}
		}
		for _, v := range visits {
			key := v.method + " " + v.trace
			if v.rejected || seen[key] || v.trace != "" && !v.responded && !v.matched && v.body == None && v.delegate == nil {
				continue
			}
			seen[key] = true
			if open && i == 0 && !v.slicedPath && r.subtree { // the handler ignores the rest of the path
				if v.requestPath = base; v.trace != "" && r.listens && v.delegate == nil {
					continue
				}
			}
			accepted = append(accepted, v)
		}
		if i == 0 && len(visits) > 0 && visits[0].trace == "" && (!visits[0].slicedPath || len(proposals) == 0) {
			break // no branch depends on the path
		}
	}
	if len(accepted) == 0 && !open {
		for _, m := range r.methods {
			if slices.Contains(reportedMethods, m) {
				accepted = append(accepted, w.walkRequest(r, m, base))
			}
		}
	}
	return accepted
}

// probeMethods walks path with each method of the registration or, if it has none, with each method that the handler
// mentions.
func (w *interpreter) probeMethods(r *registration, path string) (visits []*requestWalk, proposals []string) {
	serve := func(method string) *requestWalk {
		v := w.walkRequest(r, method, path)
		proposals = appendUnique(proposals, v.proposals...)
		return v
	}
	if len(r.methods) > 0 {
		for _, m := range r.methods {
			if slices.Contains(reportedMethods, m) {
				visits = append(visits, serve(m))
			}
		}
		return visits, proposals
	}
	other := serve("OTHER")
	named := other.mentioned
	if len(named) == 0 || other.delegate != nil {
		other.method = ""
		return []*requestWalk{other}, proposals
	}
	for i := 0; i < len(named); i++ {
		v := serve(named[i])
		named = appendUnique(named, v.mentioned...)
		visits = append(visits, v)
	}
	if !other.rejected && other.responded { // the default branch serves GET or POST, whichever is not mentioned
		if !slices.Contains(named, "GET") {
			other.method = "GET"
			visits = append(visits, other)
		} else if !slices.ContainsFunc(named, isWriteMethod) && other.body != None {
			other.method = "POST"
			visits = append(visits, other)
		}
	}
	return visits, proposals
}

// recordKeyUse records that the handler uses key as a map key or a file name. If key comes from an unknown segment of
// the request path, that segment is a path parameter.
func (v *requestWalk) recordKeyUse(key abstractValue) {
	s, _ := key.(scalar)
	text, _ := s.is.(string)
	v.slicedPath = v.slicedPath || s.from&fromPath != 0 && strings.ContainsFunc(text, isWildcard)
}
