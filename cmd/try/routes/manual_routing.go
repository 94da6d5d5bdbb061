package routes

import (
	"fmt"
	"go/token"
	"slices"
	"strings"
)

// This file finds the routes of handlers that do their own routing by inspecting the request's method or path. The
// interpreter analyzes such a handler with a path whose unknown segments are wildcards, which are unequal to every
// string literal. When the handler compares a wildcard with a literal, the interpreter records the path that would have
// matched, and later analyzes the handler again with that path.

// wildcard is the control character that stands for the first unknown segment of a path. Later unknown segments use the
// control characters that follow it.
const wildcard = "\x01"

const (
	maxWildcards = 6
	maxPaths     = 150
)

func isWildcard(r rune) bool { return r >= 1 && r <= maxWildcards }

// makeWildcardsDistinct gives each wildcard in path its own control character, so that the segments can be told apart.
func makeWildcardsDistinct(path string) string {
	n := rune(0)
	return strings.Map(func(r rune) rune {
		if isWildcard(r) {
			n = min(n+1, maxWildcards)
			return n
		}
		return r
	}, path)
}

// addCandidatePath queues path as another request path with which to analyze the handler, unless it is too long or
// malformed.
func (v *handlerAnalysis) addCandidatePath(path string) {
	if strings.Count(path, "/") <= 8 && !strings.Contains(path, "//") && !strings.Contains(path, unknownText) {
		v.proposals = appendUnique(v.proposals, makeWildcardsDistinct(path))
	}
}

// recordRoutingBranch records that the handler took or skipped a branch because of the request's method or path.
func (v *handlerAnalysis) recordRoutingBranch(where token.Pos, taken bool, from requestLineParts) {
	v.routed, v.dispatched, v.matched = true, true, taken
	if from&fromPath != 0 {
		v.trace += fmt.Sprint(where, taken)
	}
}

// recordMethodOrPathComparison records that the handler compares the request's method, or a part of its path, with a
// string literal. For a path, it queues the path that would make the comparison true as a candidate route.
func (v *handlerAnalysis) recordMethodOrPathComparison(piece scalarValue, literal string) {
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
		v.addCandidatePath(strings.Replace(v.requestPath, s[i:i+1], middle, 1))
	}
}

// addLongerCandidatePath queues the current request path, extended by n wildcard segments, as another path with which
// to analyze the handler.
func (v *handlerAnalysis) addLongerCandidatePath(n int) {
	if n > 0 && n <= 4 {
		v.addCandidatePath(strings.TrimSuffix(v.requestPath, "/") + strings.Repeat("/"+wildcard, n))
	}
}

// recordPathSubstringSearch records that the handler calls the named function of package strings to search for literal
// in s, which is a part of the request path. It queues the paths for which the search would succeed as candidate
// routes.
func (v *handlerAnalysis) recordPathSubstringSearch(function, s, literal string) {
	v.slicedPath = v.slicedPath || !isOneOf(function, "HasPrefix", "HasSuffix", "Contains", "EqualFold")
	i := strings.IndexFunc(s, isWildcard)
	if i < 0 || literal == "" || strings.Contains(literal, ".") {
		return
	}
	switch function {
	case "HasPrefix", "CutPrefix", "TrimPrefix":
		if more, ok := strings.CutPrefix(literal, s[:i]); ok && more != "" && more != "/" {
			v.addCandidatePath(strings.Replace(v.requestPath, s[i:i+1], strings.TrimSuffix(more, "/")+"/"+wildcard, 1))
			v.addCandidatePath(strings.Replace(v.requestPath, s[i:i+1], more, 1))
		}
	case "HasSuffix", "CutSuffix", "Contains", "Cut", "Index":
		if strings.Contains(s, literal) || !strings.ContainsAny(literal[:1], "/:") || literal == "/" && strings.HasSuffix(function, "Suffix") {
			return
		}
		if strings.HasSuffix(literal, "/") {
			literal += wildcard
		}
		v.addCandidatePath(v.requestPath + literal)
	}
}

// recordRejectionStatus marks the request as rejected if a call's arguments include a status code that rejects the
// method or the path.
func (v *handlerAnalysis) recordRejectionStatus(args []abstractValue) {
	for _, a := range args {
		status, _ := scalarOf[int](a)
		if v.routed && slices.Contains([]int{301, 400, 404, 405, 500, 501}, status) {
			v.rejected = true
		}
	}
}

// findAcceptedRequests analyzes the handler of r with different HTTP methods and with different paths below base. It
// returns one analysis for each combination of method and path that the handler accepts and handles in a distinct way.
func (w *interpreter) findAcceptedRequests(r *routeRegistration, base string) (accepted []*handlerAnalysis) {
	paths := []string{base}
	open := r.subtree || strings.HasSuffix(base, "*")
	if open {
		base = strings.TrimSuffix(base, "*")
		paths = []string{strings.TrimSuffix(base, "/") + "/" + wildcard, base}
	}
	seen := map[string]bool{}
	for i := 0; i < len(paths) && i < maxPaths; i++ {
		visits, proposals := w.analyzeHandlerPerHTTPMethod(r, paths[i])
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
				accepted = append(accepted, w.analyzeRequest(r, m, base))
			}
		}
	}
	return accepted
}

// analyzeHandlerPerHTTPMethod analyzes the handler of r for path, once for each HTTP method that r is registered for.
// If r specifies no methods, it uses those that the handler's code checks for. It also returns further paths to
// analyze.
func (w *interpreter) analyzeHandlerPerHTTPMethod(r *routeRegistration, path string) (visits []*handlerAnalysis, proposals []string) {
	serve := func(method string) *handlerAnalysis {
		v := w.analyzeRequest(r, method, path)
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
		return []*handlerAnalysis{other}, proposals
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

// recordPathSegmentAsKey records that the handler uses key as a map key or a file name. If key comes from an unknown
// segment of the request path, that segment is a path parameter.
func (v *handlerAnalysis) recordPathSegmentAsKey(key abstractValue) {
	s, _ := key.(scalarValue)
	text, _ := s.is.(string)
	v.slicedPath = v.slicedPath || s.from&fromPath != 0 && strings.ContainsFunc(text, isWildcard)
}
