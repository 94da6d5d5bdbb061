package routes

import (
	"fmt"
	"go/token"
	"slices"
	"strings"
)

// A handler that inspects the method or the path acts as a router. The walker gives it a path whose unknown segments
// are placeholders, called holes. A hole is unequal to every literal. Each comparison of a hole with a literal
// proposes the path that would match, and that path is walked next.

// hole marks the first unknown segment of a path. Later segments use the following control characters.
const hole = "\x01"

const (
	maxHoles = 6
	maxPaths = 150
)

func isHole(r rune) bool { return r >= 1 && r <= maxHoles }

// numberHoles gives each hole in path a distinct character.
func numberHoles(path string) string {
	n := rune(0)
	return strings.Map(func(r rune) rune {
		if isHole(r) {
			n = min(n+1, maxHoles)
			return n
		}
		return r
	}, path)
}

func (v *requestWalk) propose(path string) {
	if strings.Count(path, "/") <= 8 && !strings.Contains(path, "//") && !strings.Contains(path, gap) {
		v.proposals = appendUnique(v.proposals, numberHoles(path))
	}
}

// recordBranch records a branch that the method or the path decided.
func (v *requestWalk) recordBranch(where token.Pos, truth bool, from origin) {
	v.routed, v.dispatched, v.matched = true, true, truth
	if from&fromPath != 0 {
		v.trace += fmt.Sprint(where, truth)
	}
}

// compared records that a part of the request line is compared with a literal.
func (v *requestWalk) compared(piece scalar, literal string) {
	s, _ := piece.is.(string)
	if piece.from&fromMethod != 0 {
		method, rest, both := strings.Cut(literal, " ")
		if method = strings.ToUpper(method); slices.Contains(methods, method) {
			v.mentioned = appendUnique(v.mentioned, method)
		}
		if _, s, _ = strings.Cut(s, " "); !both {
			return
		}
		literal = rest
	}
	i := strings.IndexFunc(s, isHole)
	if i < 0 || piece.from&fromPath == 0 || !strings.HasPrefix(literal, s[:i]) || !strings.HasSuffix(literal[i:], s[i+1:]) {
		return
	}
	if middle := strings.TrimSuffix(literal[i:], s[i+1:]); !strings.Contains(middle, "..") && middle != "." {
		v.propose(strings.Replace(v.requestPath, s[i:i+1], middle, 1))
	}
}

// lengthen proposes the path with n more segments.
func (v *requestWalk) lengthen(n int) {
	if n > 0 && n <= 4 {
		v.propose(strings.TrimSuffix(v.requestPath, "/") + strings.Repeat("/"+hole, n))
	}
}

// searched records that a function of package strings searches for literal in s, a part of the path.
func (v *requestWalk) searched(function, s, literal string) {
	v.slicedPath = v.slicedPath || !isOneOf(function, "HasPrefix", "HasSuffix", "Contains", "EqualFold")
	i := strings.IndexFunc(s, isHole)
	if i < 0 || literal == "" || strings.Contains(literal, ".") {
		return
	}
	switch function {
	case "HasPrefix", "CutPrefix", "TrimPrefix":
		if more, ok := strings.CutPrefix(literal, s[:i]); ok && more != "" && more != "/" {
			v.propose(strings.Replace(v.requestPath, s[i:i+1], strings.TrimSuffix(more, "/")+"/"+hole, 1))
			v.propose(strings.Replace(v.requestPath, s[i:i+1], more, 1))
		}
	case "HasSuffix", "CutSuffix", "Contains", "Cut", "Index":
		if strings.Contains(s, literal) || !strings.ContainsAny(literal[:1], "/:") || literal == "/" && strings.HasSuffix(function, "Suffix") {
			return
		}
		if strings.HasSuffix(literal, "/") {
			literal += hole
		}
		v.propose(v.requestPath + literal)
	}
}

// checkStatus marks the request as rejected if a call's arguments include a status code that rejects the method or
// the path.
func (v *requestWalk) checkStatus(args []value) {
	for _, a := range args {
		status, _ := scalarOf[int](a)
		if v.routed && slices.Contains([]int{301, 400, 404, 405, 500, 501}, status) {
			v.rejected = true
		}
	}
}

// probe walks the handler of r and returns the walks that it accepts, one for each method and path that it
// distinguishes.
func (w *walker) probe(r *registration, base string) (accepted []*requestWalk) {
	paths := []string{base}
	open := r.subtree || strings.HasSuffix(base, "*")
	if open {
		base = strings.TrimSuffix(base, "*")
		paths = []string{strings.TrimSuffix(base, "/") + "/" + hole, base}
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
			if slices.Contains(methods, m) {
				accepted = append(accepted, w.serve(r, m, base))
			}
		}
	}
	return accepted
}

// probeMethods walks path with each method of the registration or, if it has none, with each method that the handler
// mentions.
func (w *walker) probeMethods(r *registration, path string) (visits []*requestWalk, proposals []string) {
	serve := func(method string) *requestWalk {
		v := w.serve(r, method, path)
		proposals = appendUnique(proposals, v.proposals...)
		return v
	}
	if len(r.methods) > 0 {
		for _, m := range r.methods {
			if slices.Contains(methods, m) {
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
	if !other.rejected && other.responded { // the default branch serves the complementary method
		if !slices.Contains(named, "GET") {
			other.method = "GET"
			visits = append(visits, other)
		} else if !slices.ContainsFunc(named, writes) && other.body != None {
			other.method = "POST"
			visits = append(visits, other)
		}
	}
	return visits, proposals
}

// usedAsKey records that a value is used as a map key or a file name.
func (v *requestWalk) usedAsKey(key value) {
	s, _ := key.(scalar)
	text, _ := s.is.(string)
	v.slicedPath = v.slicedPath || s.from&fromPath != 0 && strings.ContainsFunc(text, isHole)
}
