package routes

import (
	"fmt"
	"go/token"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// This file finds the routes of handlers that do their own routing by inspecting the request's method or path. See
// fallback.PathGuesser for how the paths are found.

// maxPaths limits the number of paths for which one handler is analyzed.
const maxPaths = 150

// recordRoutingBranch records that the handler took or skipped a branch because of the request's method or path.
func (v *handlerAnalysis) recordRoutingBranch(where token.Pos, taken bool, from requestLineParts) {
	v.routed, v.dispatched, v.matched = true, true, taken
	if from&fromPath != 0 {
		v.trace += fmt.Sprint(where, taken)
	}
}

// recordMethodOrPathComparison records that the handler compares piece with a string literal. piece may be the
// request's method, a part of its path, or both, as in "GET /users".
func (v *handlerAnalysis) recordMethodOrPathComparison(piece scalarValue, literal string) {
	s, _ := piece.is.(string)
	if piece.from&fromMethod != 0 {
		method, path, _ := strings.Cut(literal, " ")
		if method = strings.ToUpper(method); slices.Contains(reportedMethods, method) {
			v.mentioned = appendUnique(v.mentioned, method)
		}
		_, s, _ = strings.Cut(s, " ")
		literal = path
	}
	if piece.from&fromPath != 0 {
		v.paths.Compared(s, literal)
	}
}

// hasUnknownSegment reports whether v is a part of the request path that includes an unknown segment.
func hasUnknownSegment(v abstractValue) bool {
	s, _ := v.(scalarValue)
	text, _ := s.is.(string)
	return s.from&fromPath != 0 && strings.ContainsFunc(text, fallback.IsUnknownSegment)
}

// recordPathSegmentAsKey records that the handler uses key as a map key or a file name. If key comes from an unknown
// segment of the request path, that segment is a path parameter.
func (v *handlerAnalysis) recordPathSegmentAsKey(key abstractValue) {
	v.slicedPath = v.slicedPath || hasUnknownSegment(key)
}

// findAcceptedRequests analyzes the handler of r with different HTTP methods and with different paths below base. It
// returns one analysis for each combination of method and path that the handler accepts and handles in a distinct way.
func (w *interpreter) findAcceptedRequests(r *routeRegistration, base string) (accepted []*handlerAnalysis) {
	if !r.subtree && !strings.HasSuffix(base, "*") {
		visits, _ := w.analyzePerMethod(r, base, false)
		if accepted = slices.DeleteFunc(visits, (*handlerAnalysis).isRefused); len(accepted) > 0 {
			return accepted
		}
		visits, _ = w.analyzePerMethod(r, base, true) // the handler may parse the parameters of the pattern itself
		return slices.DeleteFunc(visits, func(v *handlerAnalysis) bool { return v.rejected && len(r.methods) == 0 })
	}
	base = strings.TrimSuffix(base, "*")
	accepted, branches := w.findPathsBelow(r, base)
	if !branches && len(accepted) > 0 {
		return accepted
	}
	// If all guessed paths of a method fail a test that is not understood, it gets one route for the subtree.
	visits, _ := w.analyzePerMethod(r, joinPath(base, fallback.AnySegment), true)
	for _, v := range visits {
		covered := slices.ContainsFunc(accepted, func(a *handlerAnalysis) bool { return a.method == v.method || a.method == "" })
		if named := slices.Contains(v.mentioned, v.method); !covered && !v.rejected && v.pathUses > 0 && (named || len(accepted) == 0) {
			v.slicedPath, accepted = true, append(accepted, v)
		}
	}
	return accepted
}

// isRefused reports whether the handler rejected the request, or ignored it because of its path.
func (v *handlerAnalysis) isRefused() bool {
	return v.rejected || v.trace != "" && !v.responded && !v.matched && v.body == None && v.delegate == nil
}

// findPathsBelow analyzes the handler of r, which receives all paths below base, for each path that it tests for. It
// also reports whether any branch depends on the path.
func (w *interpreter) findPathsBelow(r *routeRegistration, base string) (accepted []*handlerAnalysis, branches bool) {
	paths, seen := []string{joinPath(base, fallback.AnySegment), base}, map[string]bool{}
	for i := 0; i < len(paths) && i < maxPaths; i++ {
		visits, candidates := w.analyzePerMethod(r, paths[i], false)
		for _, p := range candidates {
			if strings.HasPrefix(p, base) {
				paths = appendUnique(paths, p)
			}
		}
		for _, v := range visits {
			if v.trace != "" {
				v.below, branches = base, true
			}
			key := v.method + " " + v.trace
			if v.isRefused() || seen[key] {
				continue
			}
			seen[key], v.slicedPath = true, v.slicedPath || v.pathUses > 0 && v.trace == ""
			if i == 0 && !v.slicedPath && r.subtree { // the handler ignores the rest of the path
				if v.requestPath = base; v.trace != "" && r.listens && v.delegate == nil {
					continue
				}
			}
			accepted = append(accepted, v)
		}
		if i == 0 && len(visits) > 0 && !branches && (!visits[0].slicedPath || len(candidates) == 0) {
			break
		}
	}
	return accepted, branches
}

// analyzePerMethod analyzes the handler of r for path, once for each HTTP method that r is registered for. If r
// specifies no methods, it uses those that the handler's code checks for. It also returns further paths to analyze.
func (w *interpreter) analyzePerMethod(r *routeRegistration, path string, opaque bool) (visits []*handlerAnalysis, candidates []string) {
	serve := func(method string) *handlerAnalysis {
		v := w.analyzeRequest(r, method, path, opaque)
		candidates = appendUnique(candidates, v.paths.Candidates...)
		return v
	}
	for _, m := range r.methods {
		if slices.Contains(reportedMethods, m) {
			visits = append(visits, serve(m))
		}
	}
	if len(r.methods) > 0 {
		return visits, candidates
	}
	other := serve("OTHER")
	named := other.mentioned
	if len(named) == 0 || other.delegate != nil {
		other.method = ""
		return []*handlerAnalysis{other}, candidates
	}
	for i := 0; i < len(named); i++ {
		v := serve(named[i])
		named, visits = appendUnique(named, v.mentioned...), append(visits, v)
	}
	switch { // the default branch serves GET or POST, whichever is not mentioned
	case other.rejected || !other.responded:
	case !slices.Contains(named, "GET"):
		other.method, visits = "GET", append(visits, other)
	case !slices.ContainsFunc(named, isWriteMethod) && other.body != None:
		other.method, visits = "POST", append(visits, other)
	}
	return visits, candidates
}
